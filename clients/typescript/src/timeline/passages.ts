// Keeps the joins and departures that `onMember` has yet to handle. Without that option, nothing here runs.
import type { Context } from '../account/context.js'
import type { Member } from '../api/api.js'
import { backoff } from '../base/async.js'
import { hasCode, toError } from '../base/errors.js'
import type { History } from '../messages/history.js'
import { MAX_ADDED } from '../model/batches.js'
import { replacementState, predecessorOf, successorOf } from '../state/chain.js'
import type { Item } from '../state/snapshot.js'
import { shownInfo } from '../state/standing.js'
import { MemberList, type Fetched } from '../trust/memberlist.js'
import {
  awaitsCarried,
  begin,
  compare,
  expectedIn,
  hasRejoined,
  inherit,
  noteSender,
  type Attendance,
} from './attendance.js'
import type { Passage } from './types.js'

/** When the app first asked for these events. */
const STARTED = 'attendance'
/** With this many unhandled events, a conversation's members are not compared until the app has caught up. */
const MAX_WAITING = 1000
/** No event announces an acceptance, so the list is polled after this fraction of the newest invitation's age. */
const POLL_SHARE = 0.1
const MAX_POLL_MS = 30_000
/** With many conversations, the interval grows, so that old invitations together cause one request in this time. */
const POLL_SPACING_MS = 1000
/** A large successor is complete once nobody has been added for this long. */
const SUCCESSOR_PATIENCE_MS = 5 * 60_000

export const attendanceKey = (convoId: string) => `attendance/${convoId}`

interface Watch {
  record?: Attendance
  list: MemberList
  /** What the last comparison has read from the snapshot. */
  inputs: unknown[]
  /** When to compare again even if `inputs` stay the same, by performance.now(). */
  dueAt: number
  failures: number
  /** When the conversation was last seen as an invitation, until the next comparison. */
  invitedUntil?: number
}

const isAccepted = ({ state, did }: History) => shownInfo(state.stored, did).accepted

function inputsOf({ state }: History): unknown[] {
  const { group, info, departed, knownMembers } = state.stored
  return [group?.epoch, info.members, info.unconfirmed, departed, knownMembers]
}

const newestOf = (members: Member[]) => members.reduce((time, { joinedAt }) => Math.max(time, Date.parse(joinedAt)), 0)

export class Passages {
  readonly #watches = new WeakMap<History, Watch>()
  #started?: number

  constructor(
    private readonly context: Context,
    private readonly histories: ReadonlyMap<string, History>,
    private readonly exclusive: <T>(work: () => Promise<T>) => Promise<T>,
  ) {}

  /** Reads the records of new conversations, and notes the invitations. Call it before the other methods. */
  async load(): Promise<void> {
    const isNew = (history: History) => !this.#watches.has(history)
    if (this.#started === undefined || [...this.histories.values()].some(isNew))
      await this.exclusive(async () => {
        const { api, records } = this.context
        const started = this.#started ?? (await records.get<number>(STARTED))
        this.#started = started ?? api.session.clock.estimate()
        if (started === undefined) await records.set(STARTED, this.#started)
        for (const history of [...this.histories.values()].filter(isNew)) {
          const record = await records.get<Attendance>(attendanceKey(history.id))
          const list = new MemberList(this.context, history.state)
          this.#watches.set(history, { record, list, inputs: [], dueAt: 0, failures: 0 })
        }
      })
    const now = this.context.api.session.clock.estimate()
    for (const history of this.histories.values()) {
      const watch = this.#watches.get(history)
      if (watch && !isAccepted(history)) Object.assign(watch, { invitedUntil: now, dueAt: 0 })
    }
  }

  /** Compares the members of the conversations that are due. Reports whether there may be new events. */
  async review(): Promise<boolean> {
    await this.load()
    const results = await Promise.all(Array.from(this.histories.values(), history => this.#review(history)))
    return results.includes(true)
  }

  /** Reports whether before() has something to do, even without a message. */
  isDue(history: History): boolean {
    return this.waitingIn(history).length > 0 || this.#heritage(history) !== undefined
  }

  waitingIn(history: History): Attendance['waiting'] {
    return this.#watches.get(history)?.record?.waiting ?? []
  }

  /**
   * Returns the event that comes before `item`, or without `item`, the next event. Call it while the index is locked,
   * and only after the predecessors have had their turn.
   */
  async before(history: History, item?: Item): Promise<Passage | undefined> {
    const watch = this.#watches.get(history)
    const heritage = this.#heritage(history)
    const known = heritage ? inherit(heritage) : watch?.record
    if (!watch || !known) return undefined
    const isPassedOn = () => history.successors().some(later => this.#watches.get(later)?.record)
    const record = item && watch.invitedUntil === undefined && !isPassedOn() ? noteSender(known, item) : known
    if (record !== watch.record) {
      await this.#save(history, watch, record)
      watch.dueAt = 0
    }
    const [first] = record.waiting
    return first && (!item || first.at < Date.parse(item.createdAt)) ? first : undefined
  }

  handled(convoId: string, id: string): Promise<void> {
    return this.exclusive(async () => {
      const history = this.histories.get(convoId)
      const watch = history && this.#watches.get(history)
      if (!history || !watch?.record) return
      const waiting = watch.record.waiting.filter(event => event.id !== id)
      await this.#save(history, watch, { ...watch.record, waiting })
    })
  }

  async #review(history: History): Promise<boolean> {
    const watch = this.#watches.get(history)
    if (!watch || !this.#isComparable(history)) return false
    const inputs = inputsOf(history)
    if (performance.now() < watch.dueAt && inputs.every((input, i) => input === watch.inputs[i])) return false
    Object.assign(watch, { inputs, dueAt: Infinity })
    try {
      const fetched = await watch.list.fetch(1)
      watch.failures = 0
      const pause = await this.exclusive(() => this.#compare(history, watch, fetched))
      watch.dueAt = Math.min(watch.dueAt, performance.now() + pause)
    } catch (error) {
      this.context.lifetime.throwIfEnded()
      watch.dueAt = performance.now() + backoff(3 + watch.failures++)
      if (!toError(error).temporary && !hasCode(error, 'NotMember', 'ConvoNotFound'))
        this.context.report(error, history.id)
    }
    return this.isDue(history)
  }

  #isComparable(history: History): boolean {
    const { stored } = history.state
    if (!this.context.online || !stored.group || stored.info.status !== 'active' || !isAccepted(history)) return false
    if (successorOf(stored) !== undefined || this.waitingIn(history).length >= MAX_WAITING) return false
    // A successor starts from the record of its predecessor, so both must have the replacement.
    const earlier = this.histories.get(predecessorOf(stored) ?? '')?.state.stored
    const isPending = earlier && earlier.info.status !== 'removed' && replacementState(earlier, stored) === 'pending'
    return !isPending && !this.#heritage(history)
  }

  /** Returns the time until the next comparison. */
  async #compare(history: History, watch: Watch, { members, epoch }: Fetched): Promise<number> {
    const { stored } = history.state
    const own = members.find(({ did }) => did === history.did)
    if (this.histories.get(history.id) !== history || !this.#isComparable(history)) return 0
    if (!own?.accepted || epoch > (stored.group?.epoch ?? 0)) return MAX_POLL_MS
    const now = this.context.api.session.now()
    const known =
      watch.record && !hasRejoined(watch.record, own)
        ? watch.record
        : { ...begin(this.#residents(history, watch, members, own), stored, now), waiting: this.waitingIn(history) }
    const isComplete = now - newestOf(members) > SUCCESSOR_PATIENCE_MS || this.#isFilledAtOnce(history)
    const record = compare(known, members, stored, history.did, isComplete)
    if (JSON.stringify(record) !== JSON.stringify(watch.record)) await this.#save(history, watch, record)
    watch.invitedUntil = undefined
    const expected = awaitsCarried(record) ? members : expectedIn(record, members)
    if (expected.length === 0) return Infinity
    const polled = [...this.histories.values()].filter(each => this.#isPolled(each)).length
    return Math.min((now - newestOf(expected)) * POLL_SHARE, Math.max(MAX_POLL_MS, polled * POLL_SPACING_MS))
  }

  #isPolled(history: History): boolean {
    const { dueAt = 0 } = this.#watches.get(history) ?? {}
    return dueAt < Infinity && dueAt > performance.now()
  }

  /** Returns the members who were there before this account, or before the app first asked for events. */
  #residents(history: History, { invitedUntil = 0 }: Watch, members: Member[], own: Member): Member[] {
    const replaced = [...this.histories.values()].find(({ state }) => successorOf(state.stored) === history.id)
    const carried = new Set(replaced?.state.stored.info.members)
    const isSuccessor = replaced !== undefined || predecessorOf(history.state.stored) !== undefined
    const isLater = ({ joinedAt, addedBy }: Member) => {
      const time = Date.parse(joinedAt)
      if (isSuccessor || time <= (this.#started ?? Infinity)) return false
      return addedBy === own.did ? joinedAt >= own.joinedAt : joinedAt > own.joinedAt && time > invitedUntil
    }
    return members.filter(member => member === own || carried.has(member.did) || (member.accepted && !isLater(member)))
  }

  /** Reports whether replace() has added all members together with this one, or has finished on this device. */
  #isFilledAtOnce(history: History): boolean {
    const earlier = history.chain()[1]?.state.stored
    if (!earlier || earlier.outbox.some(({ kind }) => kind === 'replace')) return false
    return earlier.info.members.length <= MAX_ADDED && history.state.stored.info.members.length > 1
  }

  /** Returns the record that a successor has yet to take over. */
  #heritage(history: History): Attendance | undefined {
    const watch = this.#watches.get(history)
    if (!watch || watch.record) return undefined
    const records = history.chain().map(owner => (isAccepted(owner) ? this.#watches.get(owner)?.record : undefined))
    return records.find(record => record !== undefined)
  }

  async #save(history: History, watch: Watch, record: Attendance): Promise<void> {
    await this.context.records.set(attendanceKey(history.id), record)
    watch.record = record
  }
}
