// Each deletion carries its notice and the server's stamp, so that any reader can store the notice again after a
// restore. See docs/protocol.md.
import { MAX_ATTEMPTS } from '../api/api.js'
import { toBase64 } from '../base/bytes.js'
import { hasCode, ignore } from '../base/errors.js'
import type { Stamped } from '../protection/notice.js'
import { forgetStamped } from '../state/missed.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../state/taskcontext.js'
import { NO_ACCESS, putNotice, withNotices } from './putnotice.js'

const NOTICE_LIFE_MS = 366 * 86_400_000

/** A notice that the device keeps with the message at `position`. */
export type Kept = Stamped & { sender: string; position: number; key: string }

export const noticeKey = (sender: string, notice: Uint8Array) => `${sender} ${toBase64(notice)}`

export class Stamps {
  /** The notice that request() has stored, and the value of api.interruptions before that. */
  #stored?: { target: string; interruptions: number }

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
  ) {}

  /** Stores the notice of a deletion that is about to be encrypted. A refusal is left to ensureStored(). */
  async request(target: string): Promise<Stamped | undefined> {
    const { context, state } = this
    await context.wait(({ api }) => api.session.accessToken())
    const { interruptions } = context.api
    const stamped = await putNotice(context, state.id, { kind: 'deletion', target }, MAX_ATTEMPTS).catch(
      ignore(...NO_ACCESS, 'QuotaExceeded'),
    )
    this.#stored = stamped && { target, interruptions }
    return stamped
  }

  /** Stores the notice of a deletion that is about to be sent, unless the server still has it. */
  async ensureStored(target: string): Promise<void> {
    const { context, state } = this
    if (this.#stored?.target !== target || this.#stored.interruptions !== context.api.interruptions)
      await putNotice(context, state.id, { kind: 'deletion', target })
  }

  /** Returns the notices that the server should have, and forgets those that have expired. */
  async kept(): Promise<Kept[]> {
    const { state } = this
    const [kept, expired]: [Kept[], number[]] = [[], []]
    for (const position of state.current.stamped ?? []) {
      const { sender, stamped, createdAt } = await state.readMessage(position)
      if (!stamped || state.now() - Date.parse(createdAt) > NOTICE_LIFE_MS) expired.push(position)
      else kept.push({ ...stamped, sender, position, key: noticeKey(sender, stamped.notice) })
    }
    await state.ensure(forgetStamped(state.current, expired))
    return kept
  }

  /** Stores notices again that the server has lost. Returns false if it has no room for them. */
  async passOn(lost: Kept[]): Promise<boolean> {
    const { context, state } = this
    if (!context.api.session.features.includes('notices')) return true
    for (const { sender, notice, stamp, position } of lost) {
      const input = {
        convoId: state.id,
        kind: 'deletion',
        sender,
        notice: { $bytes: notice },
        stamp: { $bytes: stamp },
      }
      try {
        await withNotices(context, () => context.api.call('putNotice', input))
      } catch (error) {
        if (hasCode(error, ...NO_ACCESS)) return true // Joining again causes the next review.
        if (hasCode(error, 'QuotaExceeded')) return false
        if (!hasCode(error, 'NotAuthorized', 'InvalidRequest', 'MessageTooLarge')) throw error
        await state.ensure(forgetStamped(state.current, [position]))
      }
    }
    return true
  }
}
