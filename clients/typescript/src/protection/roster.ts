// The roster of a protected conversation, and the one function that changes it. Pure. See docs/protocol.md.
import type { DeviceKey } from '../mls/engine.js'
import type { Policy } from '../model/types.js'
import { both, minus, union } from './extension.js'
import { admin, adminsIn, isRole, member, membersIn, open, type Grant } from './grants.js'
import { writersAfter, type Writer } from './writers.js'

const MAX_REMOVALS = 10_000
const MAX_FORMER = 100

/** A grant that was taken away. Its times are not clock times: they count the conversation's events on this device. */
export interface Removal {
  grant: Grant
  at: number
  /** When a commit last took the grant away, and when the user last did. */
  byCommit?: number
  byUser?: number
  /** While set, no commit restores the grant. A commit that this device signs after this time ends the lock. */
  lockedAt?: number
}

export interface Roster {
  /** What the device's latest protected state grants. Nothing in it is proven. */
  state: Grant[]
  /** The part of `state` for which the device has proof. It is empty until the roster starts. */
  granted: Grant[]
  removed: Removal[]
  /**
   * Other accounts whose messages count. They cannot be derived from `removed`, which also has unproven grants, and
   * lacks the members of a roster that has ended.
   */
  writers?: Writer[]
  /** The former members according to the first bookmark. The server keeps only the latest bookmark. */
  former?: string[]
  /** While `granted` has no admin, the last admins that it had, or the admins among the grants that it started from. */
  lastAdmins?: string[]
  /** Whether bookmarks can still add grants to the roster. */
  provisional?: boolean
  /** The hash of the profile to show, and the hash of the last profile whose author lacked the right to set it. */
  profile?: string
  refusedProfile?: string
}

/** `verified` says whether the key is in its account's record. It is missing until the lookup has answered. */
export type Signed = { by?: DeviceKey; verified?: boolean }

/** `signedAt` is set only for a commit of this device. It is the roster's time when the commit was signed. */
export type Happening =
  /** With `withRoles`, the grants name only members, and the roles are those of the state. */
  | { kind: 'start'; grants: Grant[]; withRoles?: boolean; provisional?: boolean }
  | { kind: 'bookmark'; grants: Grant[]; former?: string[] }
  /** A commit that continues the device's state, or the commit of a welcome. `welcomed` are a welcome's members. */
  | ({ kind: 'commit'; gained: Grant[]; lost: Grant[]; signedAt?: number; welcomed?: Grant[] } & Signed)
  /** Any other new state. `isFollowed` says that the device has verified every commit from its last state to this one. */
  | { kind: 'rejoin'; state: Grant[]; signedAt?: number; isFollowed?: boolean }
  /** A member has set the profile, or passed it on. */
  | ({ kind: 'profile'; hash: string; isNew: boolean } & Signed)
  | { kind: 'remove'; grants: Grant[]; byUser: boolean }
  | { kind: 'approve'; grants: Grant[] }
  | { kind: 'encrypt' }
  | { kind: 'leave' }

export type RosterEvent = Happening & { at: number }
export type Commit = Extract<Happening, { kind: 'commit' }>

export const NO_ROSTER: Roster = { state: [], granted: [], removed: [] }

export const hasStarted = ({ granted }: Roster) => granted.length > 0

/** Returns what the state grants without proof. */
export const unconfirmedIn = ({ state, granted }: Roster) => minus(state, granted)

/** Returns the unconfirmed grants that a bookmark can prove. */
export function provableIn(roster: Roster): Grant[] {
  const removed = roster.removed.map(old => old.grant)
  return minus(unconfirmedIn(roster), removed)
}

/** Returns the accounts to which the device must encrypt nothing. */
export function unprovenAmong({ granted }: Roster, accounts: string[]): string[] {
  const proven = new Set(granted)
  return accounts.filter(did => !proven.has(member(did)))
}

/**
 * Returns who has removed the account since the user asked to add it at the time `since`. A removal by a commit is
 * ignored if the account was still in the state then: the user meant to undo a removal that the device had yet to read.
 */
export function removedSince({ removed }: Roster, did: string, since: number, wasInState: boolean) {
  const { byUser = -1, byCommit = -1 } = removed.find(({ grant }) => grant === member(did)) ?? {}
  if (byUser >= since) return 'user'
  return byCommit >= since && !wasInState ? 'commit' : undefined
}

/** Returns the roster after an event. `self` is the account of this device. */
export function apply(before: Roster, event: RosterEvent, self: string): Roster {
  const roster = succeed(change(before, event, self), before, self)
  const isSettled = roster.provisional && (event.kind === 'encrypt' || unconfirmedIn(roster).length === 0)
  const welcomed = event.kind === 'commit' && may(before, event, 'add') ? event.welcomed : undefined
  const writers = writersAfter(before, roster, event, welcomed)
  return { ...roster, ...(writers && { writers }), ...(isSettled && { provisional: undefined }) }
}

function change(roster: Roster, event: RosterEvent, self: string): Roster {
  switch (event.kind) {
    case 'start': {
      if (hasStarted(roster)) return roster
      const roles = event.withRoles ? roster.state.filter(isRole) : []
      return { ...start(roster, [...event.grants, ...roles], self), provisional: event.provisional }
    }
    case 'bookmark': {
      if (hasStarted(roster) && !roster.provisional) return roster
      const { former = union(event.former ?? [], membersIn(minus(event.grants, roster.state))) } = roster
      return { ...start(roster, event.grants, self), provisional: true, former: former.slice(0, MAX_FORMER) }
    }
    case 'commit':
      return commit(unlock(roster, event.signedAt), event, self)
    case 'rejoin': {
      // The server could return the device to an old state, and replay the additions after it. So removals are locked.
      const { at, signedAt = 0, state, isFollowed } = event
      const removed = roster.removed.map(old => (!isFollowed && old.at >= signedAt ? { ...old, lockedAt: at } : old))
      return take({ ...unlock({ ...roster, removed }, signedAt), state }, minus(roster.state, state), { at }, self)
    }
    case 'profile': {
      const { hash, isNew } = event
      if (may(roster, event, 'profile')) return { ...roster, profile: hash }
      // Without an admin, the server can appoint any member, so a refusal would only block honest profiles.
      if (isNew) return isVacant(roster) ? roster : { ...roster, refusedProfile: hash }
      return signerOf(roster, event) && hash !== roster.refusedProfile ? { ...roster, profile: hash } : roster
    }
    case 'remove': {
      const { at, byUser, grants } = event
      return take(roster, grants, byUser ? { at, byUser: at, lockedAt: at } : { at }, self)
    }
    case 'approve':
      return give(roster, event.grants, self)
    case 'encrypt':
      return roster
    case 'leave':
      return { ...NO_ROSTER, removed: roster.removed }
  }
}

function commit(before: Roster, event: Commit & { at: number }, self: string): Roster {
  const { at, gained, lost } = event
  const state = before.state.length > 0 ? union(minus(before.state, lost), gained) : []
  const roster = take({ ...before, state }, lost, { at, byCommit: at }, self)
  // This account was removed, so the next invitation starts a new roster. That is safe, because the signer has the
  // right to add any members anyway.
  if (lost.includes(member(self)) && may(before, event, 'add') && may(before, event, 'remove'))
    return { ...NO_ROSTER, removed: roster.removed }
  const allowed = grantedBy(before, event)
  return allowed.length > 0 ? give(roster, minus(allowed, lockedIn(roster)), self) : roster
}

/** Returns the grants that a commit adds, and that its signer has the right to give according to the roster. */
export function grantedBy(roster: Roster, event: Commit): Grant[] {
  const mayAdd = may(roster, event, 'add')
  return event.gained.filter(grant => (isRole(grant) ? may(roster, event) : mayAdd))
}

/** Returns the signer's account if it is a member, and the key was verified as belonging to it. */
function signerOf({ granted }: Roster, { by, verified }: Signed): string | undefined {
  return by && verified === true && granted.includes(member(by.did)) ? by.did : undefined
}

/** Reports whether the signer may perform `action`. Without `action`, reports whether the signer is an admin. */
function may(roster: Roster, event: Signed, action?: keyof Policy): boolean {
  const did = signerOf(roster, event)
  if (did === undefined) return false
  return roster.granted.includes(admin(did)) || (action !== undefined && roster.granted.includes(open(action)))
}

/** Reports whether the roster has no admin, and would accept the new admin that the server names. */
function isVacant(roster: Roster): boolean {
  const { granted, lastAdmins = [] } = roster
  return hasStarted(roster) && adminsIn(granted).length === 0 && !lastAdmins.some(did => granted.includes(member(did)))
}

const lockedIn = ({ removed }: Roster) => removed.filter(old => old.lockedAt !== undefined).map(old => old.grant)

/** Ends the locks that are older than `signedAt`. Commits that follow this device's own commit cannot be replays. */
function unlock(roster: Roster, signedAt = 0): Roster {
  const opened = ({ lockedAt, ...rest }: Removal) => (lockedAt === undefined || lockedAt < signedAt ? rest : undefined)
  return signedAt === 0 ? roster : { ...roster, removed: roster.removed.map(old => opened(old) ?? old) }
}

function start(roster: Roster, grants: Grant[], self: string): Roster {
  const removed = roster.removed.map(old => old.grant)
  const lastAdmins = hasStarted(roster) ? roster.lastAdmins : adminsIn(grants)
  return { ...give(roster, minus(grants, removed), self), lastAdmins }
}

/** Adds the grants that are also in the state. Only a member can be an admin. */
function give(roster: Roster, grants: Grant[], self: string): Roster {
  const all = new Set([...roster.granted, ...both(grants, roster.state), member(self)])
  for (const did of adminsIn(grants)) if (!all.has(member(did))) all.delete(admin(did))
  return { ...roster, granted: [...all], removed: roster.removed.filter(({ grant }) => !all.has(grant)) }
}

function take(roster: Roster, grants: Grant[], how: Omit<Removal, 'grant'>, self: string): Roster {
  const lost = new Set(grants)
  lost.delete(member(self))
  for (const did of adminsIn(roster.granted)) if (lost.has(member(did))) lost.add(admin(did))
  if (lost.size === 0) return roster
  const known = new Map(roster.removed.map(old => [old.grant, old]))
  const removed = [
    ...roster.removed.filter(({ grant }) => !lost.has(grant)),
    ...Array.from(lost, grant => ({ ...known.get(grant), grant, ...how })),
  ]
  // The server can invent removals, so the user's own removals are the last to be dropped from a full list.
  if (removed.length > MAX_REMOVALS) removed.sort((a, b) => (a.byUser ?? -1) - (b.byUser ?? -1))
  return { ...roster, granted: roster.granted.filter(grant => !lost.has(grant)), removed: removed.slice(-MAX_REMOVALS) }
}

/** Accepts the server's choice of a new admin once the last admin has left, but not while that admin is a member. */
function succeed(roster: Roster, before: Roster, self: string): Roster {
  if (!hasStarted(roster) || adminsIn(roster.granted).length > 0) return { ...roster, lastAdmins: undefined }
  const lastAdmins = roster.lastAdmins ?? adminsIn(before.granted)
  const stays = lastAdmins.some(did => roster.granted.includes(member(did)))
  const next = stays ? roster : give(roster, minus(adminsIn(roster.state).map(admin), lockedIn(roster)), self)
  return { ...next, lastAdmins: adminsIn(next.granted).length > 0 ? undefined : lastAdmins }
}
