// Keeps the joins and departures that `onMember` has yet to handle. Without that option, nothing here runs.
import type { Context } from '../account/context.js'
import type { Member } from '../api/api.js'
import { backoff } from '../base/async.js'
import { hasCode, toError } from '../base/errors.js'
import type { Scrollback } from '../messages/scrollback.js'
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

const isAccepted = ({ state, did }: Scrollback) => shownInfo(state.stored, did).accepted

function inputsOf({ state }: Scrollback): unknown[] {
  const { group, info, departed, knownMembers } = state.stored
  return [group?.epoch, info.members, info.unconfirmed, departed, knownMembers]
}

const newestOf = (members: Member[]) => members.reduce((time, { joinedAt }) => Math.max(time, Date.parse(joinedAt)), 0)

export class Passages {
  readonly #watches = new WeakMap<Scrollback, Watch>()
  #started?: number

  constructor(
    private readonly context: Context,
    private readonly scrollbacks: ReadonlyMap<string, Scrollback>,
    private readonly exclusive: <T>(work: () => Promise<T>) => Promise<T>,
  ) {}

  /** Reads the records of new conversations, and notes the invitations. Call it before the other methods. */
  async load(): Promise<void> {
    const isNew = (scrollback: Scrollback) => !this.#watches.has(scrollback)
    if (this.#started === undefined || [...this.scrollbacks.values()].some(isNew))
      await this.exclusive(async () => {
        const { api, records } = this.context
        const started = this.#started ?? (await records.get<number>(STARTED))
        this.#started = started ?? api.session.clock.estimate()
        if (started === undefined) await records.set(STARTED, this.#started)
        for (const scrollback of [...this.scrollbacks.values()].filter(isNew)) {
          const record = await records.get<Attendance>(attendanceKey(scrollback.id))
          const list = new MemberList(this.context, scrollback.state)
          this.#watches.set(scrollback, { record, list, inputs: [], dueAt: 0, failures: 0 })
        }
      })
    const now = this.context.api.session.clock.estimate()
    for (const scrollback of this.scrollbacks.values()) {
      const watch = this.#watches.get(scrollback)
      if (watch && !isAccepted(scrollback)) Object.assign(watch, { invitedUntil: now, dueAt: 0 })
    }
  }

  /** Compares the members of the conversations that are due. Reports whether there may be new events. */
  async review(): Promise<boolean> {
    await this.load()
    const results = await Promise.all(Array.from(this.scrollbacks.values(), scrollback => this.#review(scrollback)))
    return results.includes(true)
  }

  /** Reports whether before() has something to do, even without a message. */
  isDue(scrollback: Scrollback): boolean {
    return this.waitingIn(scrollback).length > 0 || this.#heritage(scrollback) !== undefined
  }

  waitingIn(scrollback: Scrollback): Attendance['waiting'] {
    return this.#watches.get(scrollback)?.record?.waiting ?? []
  }

  /**
   * Returns the event that comes before `item`, or without `item`, the next event. Call it while the index is locked,
   * and only after the predecessors have had their turn.
   */
  async before(scrollback: Scrollback, item?: Item): Promise<Passage | undefined> {
    const watch = this.#watches.get(scrollback)
    const heritage = this.#heritage(scrollback)
    const known = heritage ? inherit(heritage) : watch?.record
    if (!watch || !known) return undefined
    const isPassedOn = () => scrollback.successors().some(later => this.#watches.get(later)?.record)
    const record = item && watch.invitedUntil === undefined && !isPassedOn() ? noteSender(known, item) : known
    if (record !== watch.record) {
      await this.#save(scrollback, watch, record)
      watch.dueAt = 0
    }
    const [first] = record.waiting
    return first && (!item || first.at < Date.parse(item.createdAt)) ? first : undefined
  }

  handled(convoId: string, id: string): Promise<void> {
    return this.exclusive(async () => {
      const scrollback = this.scrollbacks.get(convoId)
      const watch = scrollback && this.#watches.get(scrollback)
      if (!scrollback || !watch?.record) return
      const waiting = watch.record.waiting.filter(event => event.id !== id)
      await this.#save(scrollback, watch, { ...watch.record, waiting })
    })
  }

  async #review(scrollback: Scrollback): Promise<boolean> {
    const watch = this.#watches.get(scrollback)
    if (!watch || !this.#isComparable(scrollback)) return false
    const inputs = inputsOf(scrollback)
    if (performance.now() < watch.dueAt && inputs.every((input, i) => input === watch.inputs[i])) return false
    Object.assign(watch, { inputs, dueAt: Infinity })
    try {
      const fetched = await watch.list.fetch(1)
      watch.failures = 0
      const pause = await this.exclusive(() => this.#compare(scrollback, watch, fetched))
      watch.dueAt = Math.min(watch.dueAt, performance.now() + pause)
    } catch (error) {
      this.context.lifetime.throwIfEnded()
      watch.dueAt = performance.now() + backoff(3 + watch.failures++)
      if (!toError(error).temporary && !hasCode(error, 'NotMember', 'ConvoNotFound'))
        this.context.report(error, scrollback.id)
    }
    return this.isDue(scrollback)
  }

  #isComparable(scrollback: Scrollback): boolean {
    const { stored } = scrollback.state
    if (!this.context.online || !stored.group || stored.info.status !== 'active' || !isAccepted(scrollback))
      return false
    if (successorOf(stored) !== undefined || this.waitingIn(scrollback).length >= MAX_WAITING) return false
    // A successor starts from the record of its predecessor, so both must have the replacement.
    const earlier = this.scrollbacks.get(predecessorOf(stored) ?? '')?.state.stored
    const isPending = earlier && earlier.info.status !== 'removed' && replacementState(earlier, stored) === 'pending'
    return !isPending && !this.#heritage(scrollback)
  }

  /** Returns the time until the next comparison. */
  async #compare(scrollback: Scrollback, watch: Watch, { members, epoch }: Fetched): Promise<number> {
    const { stored } = scrollback.state
    const own = members.find(({ did }) => did === scrollback.did)
    if (this.scrollbacks.get(scrollback.id) !== scrollback || !this.#isComparable(scrollback)) return 0
    if (!own?.accepted || epoch > (stored.group?.epoch ?? 0)) return MAX_POLL_MS
    const now = this.context.api.session.now()
    const known =
      watch.record && !hasRejoined(watch.record, own)
        ? watch.record
        : {
            ...begin(this.#residents(scrollback, watch, members, own), stored, now),
            waiting: this.waitingIn(scrollback),
          }
    const isComplete = now - newestOf(members) > SUCCESSOR_PATIENCE_MS || this.#isFilledAtOnce(scrollback)
    const record = compare(known, members, stored, scrollback.did, isComplete)
    if (JSON.stringify(record) !== JSON.stringify(watch.record)) await this.#save(scrollback, watch, record)
    watch.invitedUntil = undefined
    const expected = awaitsCarried(record) ? members : expectedIn(record, members)
    if (expected.length === 0) return Infinity
    const polled = [...this.scrollbacks.values()].filter(each => this.#isPolled(each)).length
    return Math.min((now - newestOf(expected)) * POLL_SHARE, Math.max(MAX_POLL_MS, polled * POLL_SPACING_MS))
  }

  #isPolled(scrollback: Scrollback): boolean {
    const { dueAt = 0 } = this.#watches.get(scrollback) ?? {}
    return dueAt < Infinity && dueAt > performance.now()
  }

  /** Returns the members who were there before this account, or before the app first asked for events. */
  #residents(scrollback: Scrollback, { invitedUntil = 0 }: Watch, members: Member[], own: Member): Member[] {
    const replaced = [...this.scrollbacks.values()].find(({ state }) => successorOf(state.stored) === scrollback.id)
    const carried = new Set(replaced?.state.stored.info.members)
    const isSuccessor = replaced !== undefined || predecessorOf(scrollback.state.stored) !== undefined
    const isLater = ({ joinedAt, addedBy }: Member) => {
      const time = Date.parse(joinedAt)
      if (isSuccessor || time <= (this.#started ?? Infinity)) return false
      return addedBy === own.did ? joinedAt >= own.joinedAt : joinedAt > own.joinedAt && time > invitedUntil
    }
    return members.filter(member => member === own || carried.has(member.did) || (member.accepted && !isLater(member)))
  }

  /** Reports whether replace() has added all members together with this one, or has finished on this device. */
  #isFilledAtOnce(scrollback: Scrollback): boolean {
    const earlier = scrollback.chain()[1]?.state.stored
    if (!earlier || earlier.outbox.some(({ kind }) => kind === 'replace')) return false
    return earlier.info.members.length <= MAX_ADDED && scrollback.state.stored.info.members.length > 1
  }

  /** Returns the record that a successor has yet to take over. */
  #heritage(scrollback: Scrollback): Attendance | undefined {
    const watch = this.#watches.get(scrollback)
    if (!watch || watch.record) return undefined
    const records = scrollback.chain().map(owner => (isAccepted(owner) ? this.#watches.get(owner)?.record : undefined))
    return records.find(record => record !== undefined)
  }

  async #save(scrollback: Scrollback, watch: Watch, record: Attendance): Promise<void> {
    await this.context.records.set(attendanceKey(scrollback.id), record)
    watch.record = record
  }
}
