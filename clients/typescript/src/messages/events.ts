// Events are the timeline entries that are not messages. They cannot be derived from the stored messages, so the update
// that causes an event also stores it. The event stays stored until the index has saved its row.
import { randomId } from '../base/bytes.js'
import { both, minus } from '../protection/extension.js'
import { whoPosts } from '../protection/extras.js'
import { standingOf } from '../protection/grants.js'
import { historyIn } from '../protection/profile.js'
import { hasStarted } from '../protection/roster.js'
import { successorOf } from '../state/chain.js'
import type { News } from '../state/patch.js'
import type { Snapshot } from '../state/snapshot.js'
import { rosterIn } from '../state/standing.js'
import { headKey } from '../store/heads.js'
import { drop, put, type Records, type Write } from '../store/store.js'
import type { Scrollback } from './scrollback.js'
import { affectsMembers, updateMembers, type MemberUpdate } from './members.js'
import { MAIN, type EventRow, type GroupChange } from './rows.js'

const MAX_WAITING = 1000

type Change =
  | ({ kind: 'members' } & MemberUpdate)
  | { kind: 'group'; change: GroupChange }
  | { kind: 'device'; did: string; deviceId: string }
  /** A commit has set a profile, which the device shows only once it has verified the signer. */
  | { kind: 'profile'; hash: string; did: string }
  /** The name that the device shows has changed. The first name counts as a renaming only if a commit was seen. */
  | { kind: 'name'; hash: string; name: string; isFirst: boolean }

/** The event comes before the stored message at `position`. */
type Event = Change & { position: number; at: string }

const eventsKey = (convoId: string) => headKey(convoId, 'events')

/** Returns the time of the log entry that an update has read, if any. */
const timeOf = (before: Snapshot, { anchor }: Snapshot) => (anchor === before.anchor ? undefined : anchor?.createdAt)

export class Events {
  #unsaved: Event[] = []
  /** How many of the unsaved events already have rows in the index. */
  #taken = 0
  #isStored = false

  constructor(
    private readonly scrollback: Scrollback,
    private readonly records: Records,
    private readonly now: () => string,
  ) {}

  get areWaiting(): boolean {
    return this.#taken < this.#unsaved.length
  }

  /** Call it after loading the state and the rows. */
  async load(): Promise<void> {
    this.#unsaved = (await this.records.get<Event[]>(eventsKey(this.scrollback.id))) ?? []
    this.#isStored = this.#unsaved.length > 0
    this.#noteMembers(this.scrollback.state.current, {}) // Earlier releases did not store the members.
  }

  /** Records the events of an update, and returns the writes that must be in the update's transaction. */
  writesFor(before: Snapshot, after: Snapshot, news: News): Write[] {
    const count = this.#unsaved.length
    this.#noteName(before, after, news)
    if (news.turnover || affectsMembers(before, after)) this.#noteMembers(after, news)
    if (before.rosterLog !== after.rosterLog) this.#noteRoles(before, after)
    this.#notePosting(before, after)
    return this.#unsaved.length > count ? this.#writes() : []
  }

  /** Returns the writes that must be in the transaction that saves the index. */
  writesWithRows(): Write[] {
    const saved = this.#unsaved.splice(0, this.#taken)
    this.#taken = 0
    return this.#isStored && saved.length > 0 ? this.#writes() : []
  }

  noteDevice(did: string, deviceId: string): void {
    this.#note(this.scrollback.state.stored, { kind: 'device', did, deviceId })
  }

  /** Adds the rows of the events that come before the message at `position`. */
  async addRows(position: number): Promise<void> {
    for (let event; (event = this.#unsaved[this.#taken]) && event.position <= position; this.#taken++) {
      const { at } = event
      if (event.kind === 'members') this.#addMembers(event, at)
      else if (event.kind === 'group') this.#append({ ...event.change, id: randomId(), at })
      else if (event.kind === 'name') await this.#addName(event, at)
      else if (event.kind === 'profile')
        this.#append({ kind: 'renamed', id: `profile/${event.hash}`, at, did: event.did, name: '', closed: true })
      else this.#append({ kind: 'device', id: randomId(), at, did: event.did, deviceId: event.deviceId })
      this.scrollback.touch()
    }
  }

  #noteMembers(after: Snapshot, { turnover }: News): void {
    const { members: known } =
      this.#unsaved.findLast(event => event.kind === 'members') ?? this.scrollback.rows.progress
    const update = updateMembers(known, after, this.scrollback.did, turnover)
    if (update.changes.length > 0 || (known === undefined) !== (update.members === undefined))
      this.#note(after, { kind: 'members', ...update })
  }

  #noteName(before: Snapshot, after: Snapshot, { profileSetBy }: News): void {
    const { profile, anchor, info } = after
    if (!before.info.accepted || info.directWith !== undefined) return
    const isRenamed = profile !== undefined && info.name !== before.info.name
    if (profileSetBy && (isRenamed || profileSetBy.hash !== profile?.hash))
      this.#note(after, { kind: 'profile', ...profileSetBy }, anchor?.createdAt)
    if (isRenamed) this.#note(after, { kind: 'name', hash: profile.hash, name: info.name, isFirst: !before.profile })
    if (!profile || !before.profile || profile === before.profile) return
    const author = profileSetBy?.hash === profile.hash && { did: profileSetBy.did }
    const note = (change: GroupChange) => {
      this.#note(after, { kind: 'group', change }, timeOf(before, after))
    }
    if (info.description !== before.info.description) note({ kind: 'described', ...author })
    const shared = historyIn(profile)
    if (shared !== historyIn(before.profile)) note({ kind: 'history', shared: shared === true, ...author })
  }

  /** Compares only the roster, so that the server cannot invent an event. A member who leaves gets no role event. */
  #noteRoles(before: Snapshot, after: Snapshot): void {
    const [old, next] = [rosterIn(before, this.scrollback.did), rosterIn(after, this.scrollback.did)]
    if (old.granted === next.granted || !hasStarted(old) || !hasStarted(next) || after.info.directWith !== undefined)
      return
    const [was, is] = [standingOf(old.granted), standingOf(next.granted)]
    const changed = [...minus(is.admins, was.admins), ...minus(was.admins, is.admins)]
    for (const did of both(both(changed, was.members), is.members))
      this.#note(
        after,
        { kind: 'group', change: { kind: 'role', did, admin: is.admins.includes(did) } },
        timeOf(before, after),
      )
    for (const action of ['add', 'remove', 'profile'] as const) {
      const who = is.policy[action]
      if (who !== was.policy[action])
        this.#note(after, { kind: 'group', change: { kind: 'permission', action, who } }, timeOf(before, after))
    }
  }

  /** Who may post depends on both the profile and the policy. Receiving either for the first time causes no event. */
  #notePosting(before: Snapshot, after: Snapshot): void {
    const isKnown = ({ profile, info }: Snapshot) => profile && info.policy && info.accepted && !info.direct
    const who = whoPosts(after.info)
    if (who !== whoPosts(before.info) && isKnown(before) && isKnown(after))
      this.#note(after, { kind: 'group', change: { kind: 'permission', action: 'post', who } }, timeOf(before, after))
  }

  #note({ info }: Snapshot, change: Change, at = this.now()): void {
    // If a change of the members is dropped here, the next change of the members includes it.
    if (this.#unsaved.length < MAX_WAITING) this.#unsaved.push({ ...change, position: info.messageCount, at })
  }

  #writes(): Write[] {
    const key = eventsKey(this.scrollback.id)
    this.#isStored = this.#unsaved.length > 0
    return [this.#isStored ? put(key, this.#unsaved) : drop(key)]
  }

  /** Members whom replace() carries over from the predecessor get no `joined` entry. */
  #addMembers({ members, changes }: MemberUpdate, now: string): void {
    const { rows } = this.scrollback
    const { progress } = rows
    const carried = new Set(rows.count(MAIN) === 0 ? this.#replaced()?.info.members : [])
    progress.members = members
    for (const { at, by, ...change } of changes) {
      if (change.kind === 'joined' && carried.has(change.did)) continue
      const joinedAt = change.earlierMessages && progress.joinedAt ? new Date(progress.joinedAt).toISOString() : now
      this.#append({ ...change, ...(by !== undefined && { by }), id: randomId(), at: at ?? joinedAt })
    }
  }

  /** Fills in the placeholder row that the profile's commit has added, or else appends a new row. */
  async #addName({ hash, name, isFirst }: Extract<Change, { kind: 'name' }>, at: string): Promise<void> {
    const { rows } = this.scrollback
    const kept = await rows.find(`profile/${hash}`)
    if (kept?.row.kind === 'renamed' && kept.row.closed) {
      const { closed: _closed, ...row } = kept.row
      rows.put({ ...kept, row: { ...row, name } })
    } else if (!isFirst) this.#append({ kind: 'renamed', id: randomId(), at, name })
  }

  /** Returns the predecessor. Unlike chain(), this works before the server has confirmed the successor's link to it. */
  #replaced(): Snapshot | undefined {
    const all = Array.from(this.scrollback.others.values(), ({ state }) => state.current)
    return all.find(snapshot => successorOf(snapshot) === this.scrollback.id)
  }

  #append(row: EventRow): void {
    this.scrollback.rows.append(MAIN, row)
  }
}
