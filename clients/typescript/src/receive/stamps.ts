// Each deletion carries its notice and the server's stamp, so that any reader can store the notice again after a
// restore. See docs/protocol.md.
import { MAX_ATTEMPTS } from '../api/api.js'
import { hasCode, ignore } from '../base/errors.js'
import type { Stamped } from '../protection/notice.js'
import { forgetStamps, NOTICE_LIFE_MS, type Stamp } from '../state/review.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { NO_ACCESS, putDeletion } from './putnotice.js'

export class Stamps {
  /** The notice that request() has stored, and the value of api.interruptions before that. */
  #stored?: { target: string; interruptions: number }

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
  ) {}

  /** Stores the notice of a deletion that is about to be encrypted. A refusal is left to ensureStored(). */
  async request(target: string): Promise<Stamped | undefined> {
    const { context } = this
    const { interruptions } = context.api
    const stamped = await putDeletion(context, target, { attempts: MAX_ATTEMPTS }).catch(
      ignore(...NO_ACCESS, 'QuotaExceeded'),
    )
    this.#stored = stamped && { target, interruptions }
    return stamped
  }

  /** Stores the original notice of a repeated deletion again. A new stamp would reflect today's roles and members. */
  async repeat(position: number): Promise<Stamped | undefined> {
    const first = await this.#at(position)
    await this.passOn(first)
    return this.state.current.stamped?.includes(position) ? first[0] : undefined
  }

  /** Stores the notice of a deletion that is about to be sent, unless the server still has it. */
  async ensureStored(target: string): Promise<void> {
    const { context } = this
    if (this.#stored?.target !== target || this.#stored.interruptions !== context.api.interruptions)
      await putDeletion(context, target)
  }

  /** Returns the notices that the server should have, and forgets those that have expired. */
  async kept(): Promise<Stamp[]> {
    const { state } = this
    const all = [...(state.current.importedStamps ?? [])]
    for (const position of state.current.stamped ?? []) all.push(...(await this.#at(position)))
    const hasExpired = ({ createdAt }: Stamp) => state.now() - Date.parse(createdAt) > NOTICE_LIFE_MS
    await state.ensure(forgetStamps(state.current, all.filter(hasExpired)))
    return all.filter(stamp => !hasExpired(stamp))
  }

  /** Makes the server announce the notices, and store any that it has lost. Returns false if it has no room. */
  async passOn(stamps: Stamp[]): Promise<boolean> {
    const { context, state } = this
    for (const kept of stamps) {
      const { sender, notice, stamp } = kept
      const input = {
        convoId: state.id,
        kind: 'deletion',
        sender,
        notice: { $bytes: notice },
        stamp: { $bytes: stamp },
      }
      try {
        await context.api.call('putNotice', input)
      } catch (error) {
        if (hasCode(error, ...NO_ACCESS)) return true // Joining again causes the next review.
        if (hasCode(error, 'QuotaExceeded')) return false
        if (!hasCode(error, 'NotAuthorized', 'InvalidRequest', 'MessageTooLarge')) throw error
        await state.ensure(forgetStamps(state.current, [kept]))
      }
    }
    return true
  }

  async #at(position: number): Promise<Stamp[]> {
    const { sender, stamped, createdAt } = await this.context.messages.read(position)
    return stamped ? [{ ...stamped, sender, createdAt, position }] : []
  }
}
