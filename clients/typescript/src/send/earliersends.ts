import { shortId } from '../protection/backlink.js'
import type { Notices } from '../receive/notices.js'
import { possibleIds } from '../state/renames.js'
import type { Outgoing, Queued } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import { isDeleted } from '../messages/trail.js'

const mayBeSent = (change: Queued): change is Outgoing => change.kind === 'send' && change.mayRepeatSince !== undefined

/** Recognizes a queued message that a clone of this device's store has sent, and that was deleted since. */
export class EarlierSends {
  /** Whether a notice names the message, by the key of its change. */
  #isDeleted = new Map<string, boolean>()

  constructor(
    private readonly state: State,
    private readonly notices: Notices,
  ) {}

  async wasDeleted(change: Queued): Promise<boolean> {
    if (!mayBeSent(change)) return false
    const { current, self } = this.state
    if (this.#idsOf(change).some(id => isDeleted({ subject: shortId(id), parent: 0 }, self, current.deletions)))
      return true
    if (!this.#isDeleted.has(change.key)) await this.#readNotices(current.outbox.filter(mayBeSent))
    return this.#isDeleted.get(change.key) === true
  }

  async #readNotices(changes: Outgoing[]): Promise<void> {
    const messages = changes.flatMap(change => this.#idsOf(change).map(id => [id, { typed: !!change.typed }] as const))
    const deleted = await this.notices.findDeleted(new Map(messages))
    this.#isDeleted = new Map(changes.map(change => [change.key, this.#idsOf(change).some(id => deleted.includes(id))]))
  }

  #idsOf(change: Outgoing): string[] {
    return possibleIds(change, this.state.self, this.state.id)
  }
}
