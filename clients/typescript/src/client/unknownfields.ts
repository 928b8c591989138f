import { CatbirdError } from '../base/errors.js'
import { unknownFieldsOf, type Draft } from '../content/compose.js'

const MAX_REPORTED = 20

/** Names each field that post() does not send, once. Earlier releases have ignored them, so the call must not fail. */
export class UnknownFields {
  readonly #reported = new Set<string>()

  errorsFor(draft: string | Draft): CatbirdError[] {
    const names = unknownFieldsOf(draft).filter(name => !this.#reported.has(name))
    return names.slice(0, MAX_REPORTED - this.#reported.size).map(name => {
      this.#reported.add(name)
      const message = `post() does not send the field ${JSON.stringify(name.slice(0, 80))}: put your own data in custom`
      return new CatbirdError('UnknownField', message)
    })
  }
}
