// Works out who has joined or left a conversation since a bot last looked. Pure.
//
// Only the server's list shows who has accepted. Membership comes from MLS, so the list alone causes no event.
import type { Member } from '../api/api.js'
import { randomId } from '../base/bytes.js'
import { minus } from '../protection/extension.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import { accountsIn } from '../state/turnover.js'
import type { Passage } from './types.js'

/** The time in `present` for a member of the predecessor whom the successor has not listed yet. */
const CARRIED = 0

/** The stored record of a conversation: the only place that says which events the app has got. Times are in ms. */
export interface Attendance {
  /** The accounts that count as joined, including this account, each with a time during its membership. */
  present: [did: string, time: number][]
  /** The events that the app has yet to handle, in order. Each comes before the messages that are later than `at`. */
  waiting: (Passage & { at: number })[]
  /** When the record began. Earlier messages can be from accounts that had left by then. */
  since: number
}

const joinedAt = (member: Member) => Date.parse(member.joinedAt)
const lastEntryAt = ({ anchor }: Snapshot) => (anchor ? Date.parse(anchor.createdAt) : 0)

/** Starts a record with the members who cause no event. */
export const begin = (members: Member[], snapshot: Snapshot, now: number): Attendance => ({
  present: members.map(member => [member.did, joinedAt(member)]),
  waiting: [],
  since: Math.max(now, lastEntryAt(snapshot)),
})

/** Starts the record of a successor, to which the members are added again. */
export const inherit = ({ present }: Attendance): Attendance => ({
  present: present.map(([did]) => [did, CARRIED]),
  waiting: [],
  since: 0,
})

export const awaitsCarried = ({ present }: Attendance) => present.some(([, time]) => time === CARRIED)

/** Reports whether the account was added again since the record has noted it. */
export const hasRejoined = ({ present }: Attendance, member: Member) =>
  present.some(([did, time]) => did === member.did && time !== CARRIED && joinedAt(member) > time)

/** Returns the listed accounts that do not count as joined yet. */
export function expectedIn({ present }: Attendance, members: Member[]): Member[] {
  const known = new Map(present)
  return members.filter(({ did }) => !known.has(did))
}

/**
 * Adds the events that the server's list shows. The device must have read the log up to the list's epoch. `isComplete`
 * says that replace() will add no more members.
 */
export function compare(
  before: Attendance,
  members: Member[],
  snapshot: Snapshot,
  self: string,
  isComplete: boolean,
): Attendance {
  const { group, departed = [], info } = snapshot
  const listed = new Map(members.map(member => [member.did, member]))
  const inGroup = new Set(group && minus(accountsIn(group, self), departed))
  const proven = new Set(minus(info.members, info.unconfirmed?.members ?? []))
  const present = new Map(before.present)
  const waiting = [...before.waiting]
  const note = (kind: Passage['kind'], did: string, at: number) => {
    // The events of one account keep their order, whatever the times say.
    const earlier = waiting.findLast(event => event.did === did)?.at ?? at
    waiting.push({ id: randomId(), kind, did, at: Math.max(at, earlier) })
  }
  for (const [did, time] of before.present) {
    const member = listed.get(did)
    if (member && time === CARRIED) present.set(did, joinedAt(member))
    else if (member ? joinedAt(member) > time : !inGroup.has(did) && (time !== CARRIED || isComplete)) {
      present.delete(did)
      note('left', did, member ? joinedAt(member) : lastEntryAt(snapshot))
    }
  }
  for (const member of members) {
    if (!member.accepted || present.has(member.did) || !proven.has(member.did)) continue
    present.set(member.did, joinedAt(member))
    note('joined', member.did, joinedAt(member))
  }
  return { ...before, present: [...present], waiting: waiting.sort((a, b) => a.at - b.at) }
}

/** A message shows that its sender has accepted, even if no list shows that yet, or the sender has left since. */
export function noteSender(before: Attendance, { sender, createdAt, late, fromNotice }: Item): Attendance {
  const time = Date.parse(createdAt)
  const isKnown = before.present.some(([did]) => did === sender) || before.waiting.some(({ did }) => did === sender)
  if (isKnown || late || fromNotice || time <= before.since) return before
  return {
    ...before,
    present: [...before.present, [sender, time]],
    waiting: [{ id: randomId(), kind: 'joined', did: sender, at: time - 1 }, ...before.waiting],
  }
}
