import { CatbirdError } from '../base/errors.js'
import type { Draft } from '../content/compose.js'

const MAX_REPORTED = 20

const ARGUMENTS = {
  draft: {
    known: ['text', 'replyTo', 'files', 'expiresIn', 'forwarded', 'custom', 'mentions'] satisfies (keyof Draft)[],
    explain: (name: string) => `post() does not send the field ${name}: put your own data in custom`,
  },
  postOptions: {
    known: ['id', 'onStored'],
    explain: (name: string) => `post() ignores the option ${name}: the fields of a message go into its first argument`,
  },
  editOptions: {
    known: ['custom', 'mentions', 'onStored'],
    explain: (name: string) => `edit() ignores the option ${name}: it changes only the text, custom and mentions`,
  },
}

/** Reports each field that a call ignores, once. The call must not fail, because earlier releases accepted them. */
export class UnknownFields {
  readonly #reported = new Set<string>()

  errorsFor(argument: keyof typeof ARGUMENTS, value: string | object): CatbirdError[] {
    const { known, explain } = ARGUMENTS[argument]
    const messages = (typeof value === 'string' ? [] : Object.entries(value))
      .filter(([name, field]) => field !== undefined && !known.some(other => other === name))
      .map(([name]) => explain(JSON.stringify(name.slice(0, 80))))
      .filter(message => !this.#reported.has(message))
    return messages.slice(0, MAX_REPORTED - this.#reported.size).map(message => {
      this.#reported.add(message)
      return new CatbirdError('UnknownField', message)
    })
  }
}
