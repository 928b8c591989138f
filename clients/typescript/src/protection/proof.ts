// Decides which members and roles of a protected conversation are proven. Pure. See docs/protocol.md.
import type { DeviceKey } from '../mls/engine.js'
import { ACTIONS } from '../model/limits.js'
import type { Policy, Unconfirmed } from '../model/types.js'
import { both, may, minus, union, type Charter, type Standing } from './extension.js'
import type { EncodedProfile } from './profile.js'

/** The members and roles for which a device has proof. */
export interface Proven extends Standing {
  /** Accounts that the device saw being added without the right to, or without proof and leaf. It keeps their leaves out. */
  barred: string[]
  /** Set if the device has started from a state that nobody has confirmed. It then confirms nothing itself. */
  assumed?: boolean
  /** The account in whose name the first welcome was signed, until one of its devices has been verified. */
  inviter?: string
  /** The hash of the last profile that was set without the right to. */
  refusedProfile?: string
}

/** A change or statement that counts only if its author turns out to be genuine. */
export interface Claim {
  /**
   * A `jump` is the difference to a state that came from the server, so it has no author. A `return` is the external
   * commit of another device of the inviter. It stands in for a first welcome whose signer has been removed since.
   */
  kind: 'commit' | 'confirmation' | 'welcome' | 'jump' | 'return'
  by?: DeviceKey
  /** Whether `by` was already verified when the claim was made. */
  verified?: boolean
  /** When the device stored the claim, by its own clock. */
  at: number
  added: string[]
  removed: string[]
  appointed: string[]
  /** All admins afterwards. */
  admins: string[]
  /** The permissions that it sets. */
  policy: Partial<Policy>
  /** The hash of the profile, if the claim changes it. */
  newProfileHash?: string
  profile?: EncodedProfile
}

export const provenFrom = ({ members, admins, policy }: Standing): Proven => ({ members, admins, policy, barred: [] })

/** Returns what a commit changes. `known` are all accounts that earlier claims have named. */
export function changesOf(before: Charter, after: Charter, known: string[]): Omit<Claim, 'kind' | 'at'> {
  const changed = ACTIONS.filter(action => before.policy[action] !== after.policy[action])
  return {
    added: minus(after.members, before.members),
    removed: minus(known, after.members),
    appointed: minus(after.admins, before.admins),
    admins: after.admins,
    policy: Object.fromEntries(changed.map(action => [action, after.policy[action]])),
    newProfileHash: before.profileHash === after.profileHash ? undefined : after.profileHash,
  }
}

/** Returns what a statement about the whole state adds to the proven one. */
export const statementOf = (charter: Charter, proven: Proven, known: string[]): Omit<Claim, 'kind' | 'at'> => ({
  added: minus(charter.members, proven.members),
  removed: minus(known, charter.members),
  appointed: charter.admins,
  admins: charter.admins,
  policy: charter.policy,
})

/**
 * Applies a claim. `author` is the account of `by` if that device is genuine, and `self` is this device's account.
 * It also returns the claim's profile if the device can show it.
 */
export function applyClaim(proven: Proven, claim: Claim, author: string | undefined, self: string) {
  if (claim.kind === 'return' && (author === undefined || author !== proven.inviter))
    return { proven, profile: undefined }
  const isMember = author !== undefined && proven.members.includes(author)
  const can = (action: keyof Policy) => author === self || (isMember && may(proven, author, action))
  const isAdmin = author === self || (isMember && proven.admins.includes(author))
  const setsRoles = isAdmin || (claim.kind === 'welcome' && can('add'))

  const members = union(minus(proven.members, claim.removed), can('add') ? claim.added : [], [self])
  const barred = union(minus(proven.barred, claim.removed), claim.kind === 'commit' ? claim.added : [])
  const admins = both(setsRoles ? both(union(proven.admins, claim.appointed), claim.admins) : proven.admins, members)
  const refusedProfile =
    claim.newProfileHash === undefined ? proven.refusedProfile : can('profile') ? undefined : claim.newProfileHash
  const next: Proven = {
    members,
    // Only the server knows who succeeds the last admin.
    admins: admins.length > 0 ? admins : both(claim.admins, members),
    policy: setsRoles ? { ...proven.policy, ...claim.policy } : proven.policy,
    barred: minus(barred, members),
    assumed: author === self && claim.kind === 'confirmation' ? undefined : claim.kind === 'return' || proven.assumed,
    inviter: author === proven.inviter && claim.kind !== 'commit' ? undefined : proven.inviter,
    refusedProfile,
  }
  const showsProfile = can('profile') || (isMember && claim.profile?.hash !== refusedProfile)
  return { proven: next, profile: showsProfile ? claim.profile : undefined }
}

/** Returns the part of an earlier claim that the charter still has. */
export function remainderOf(claim: Claim, charter: Charter): Claim {
  const current = ACTIONS.filter(action => claim.policy[action] === charter.policy[action])
  const isCurrent = claim.profile?.hash === charter.profileHash
  return {
    ...claim,
    added: both(claim.added, charter.members),
    removed: [],
    admins: charter.admins,
    policy: Object.fromEntries(current.map(action => [action, charter.policy[action]])),
    newProfileHash: isCurrent ? claim.newProfileHash : undefined,
    profile: isCurrent ? claim.profile : undefined,
  }
}

/** Returns what the charter grants without proof, or undefined if that is nothing. */
export function unconfirmedIn(charter: Charter, proven: Proven): Unconfirmed | undefined {
  const members = minus(charter.members, proven.members)
  const admins = minus(charter.admins, proven.admins)
  const permissions = ACTIONS.filter(
    action => charter.policy[action] === 'members' && proven.policy[action] === 'admins',
  )
  return members.length + admins.length + permissions.length > 0 ? { members, admins, permissions } : undefined
}

/** Returns the proven state after the user has approved what the app showed. */
export function approve(proven: Proven, charter: Charter, shown: Unconfirmed): Proven {
  const members = union(proven.members, both(shown.members, charter.members))
  const opened = both(shown.permissions, [...ACTIONS]).map((action): [string, string] => [action, 'members'])
  const next: Proven = {
    ...proven,
    members,
    admins: both(union(proven.admins, both(shown.admins, charter.admins)), members),
    policy: { ...proven.policy, ...Object.fromEntries(opened) },
    barred: minus(proven.barred, members),
  }
  return unconfirmedIn(charter, next) ? next : { ...next, admins: charter.admins, policy: charter.policy }
}
