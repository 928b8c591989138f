// The group context extension of a protected conversation. See docs/protocol.md.
import { fromHex, fromUtf8, toHex, toUtf8 } from '../base/bytes.js'
import { concat, Reader, vector } from '../base/tls.js'
import type { Group, Leaf } from '../mls/engine.js'
import { ACTIONS } from '../model/limits.js'
import type { Permission, Policy } from '../model/types.js'

const VERSION = 1
const PERMISSIONS: Permission[] = ['members', 'admins']

/** The members of a group and their roles. */
export interface Standing {
  members: string[]
  admins: string[]
  policy: Policy
}

/** What the MLS state of one epoch says about a protected conversation. Nothing in it is proven. */
export interface Charter extends Standing {
  /** The members that need no leaf to stay members. */
  deviceless: string[]
  /** In hexadecimal, or empty if there is no profile. */
  profileHash: string
}

export const union = <T extends string>(...lists: T[][]) => [...new Set(lists.flat())]

export function minus<T extends string>(list: T[], others: string[]): T[] {
  const set = new Set(others)
  return list.filter(item => !set.has(item))
}

export const both = <T extends string>(list: T[], others: string[]) => minus(list, minus(list, others))

export const accountsOf = (leaves: Pick<Leaf, 'did'>[]) => union(leaves.map(leaf => leaf.did))

const PLAIN: Policy = { add: 'members', remove: 'admins', profile: 'admins' }

/** Reports whether a member's role permits a change of the group. A plain group has no policy of its own. */
export const may = (
  { admins, policy = PLAIN }: { admins: string[]; policy?: Policy },
  did: string,
  action: keyof Policy,
): boolean => policy[action] === 'members' || admins.includes(did)

// DIDs are ASCII, so the default order is that of their bytes.
export const encodeAccounts = (dids: string[]) => vector(concat([...dids].sort().map(did => vector(toUtf8(did)))))

export const encodePolicy = (policy: Policy) => ACTIONS.map(action => PERMISSIONS.indexOf(policy[action]))

export function readAccounts(reader: Reader): string[] {
  const dids: string[] = []
  for (const list = new Reader(reader.vector()); !list.done;) dids.push(fromUtf8(list.vector()))
  return dids
}

export function readPolicy(reader: Reader): Policy {
  const permission = () => PERMISSIONS[reader.integer(1)] ?? 'admins'
  return { add: permission(), remove: permission(), profile: permission() }
}

export function encodeCharter({ admins, deviceless, policy, profileHash }: Omit<Charter, 'members'>): Uint8Array {
  const accounts = [encodeAccounts(admins), encodeAccounts(deviceless)]
  return concat([[VERSION], ...accounts, encodePolicy(policy), vector(fromHex(profileHash))])
}

/** Returns undefined if the extension is missing or malformed. */
export function readCharter({
  extension,
  leaves,
}: {
  extension?: Uint8Array
  leaves: Pick<Leaf, 'did'>[]
}): Charter | undefined {
  if (!extension) return undefined
  const reader = new Reader(extension)
  try {
    if (reader.integer(1) !== VERSION) return undefined
    const [admins, deviceless] = [readAccounts(reader), readAccounts(reader)]
    const policy = readPolicy(reader)
    const profileHash = toHex(reader.vector())
    const members = union(accountsOf(leaves), deviceless)
    return reader.done ? { members, admins, policy, deviceless, profileHash } : undefined
  } catch {
    return undefined
  }
}

const charters = new WeakMap<Leaf[], Charter | undefined>()

/** Returns the charter of the group's epoch, always as the same object. `self` is the account of this device. */
export function charterOf(group: Group | undefined, self: string): Charter | undefined {
  if (!group) return undefined
  const { peers, extension } = group
  if (!charters.has(peers)) charters.set(peers, readCharter({ extension, leaves: [{ did: self }, ...peers] }))
  return charters.get(peers)
}

/**
 * Returns the extension for an epoch with the members and roles of `next`, in which the accounts in `present` have a
 * leaf. Returns undefined if the current extension still fits, because a new one needs an update path, which is large.
 */
export function amend(current: Charter, next: Omit<Charter, 'deviceless'>, present: string[]): Uint8Array | undefined {
  const deviceless = minus(next.members, present)
  const fits =
    minus(deviceless, current.deviceless).length === 0 && minus(current.deviceless, next.members).length === 0
  const same = toHex(encodeCharter({ ...next, deviceless })) === toHex(encodeCharter({ ...current, deviceless }))
  return fits && same ? undefined : encodeCharter({ ...next, deviceless })
}
