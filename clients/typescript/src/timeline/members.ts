// Decides who the timeline counts as a member at the device's place in the log.
import { listedIn } from '../state/info.js'
import type { Snapshot } from '../state/snapshot.js'

/**
 * Returns undefined if the update says nothing about the members. Nobody joins a removed conversation. An invitation
 * that a block hides and a conversation from an archive are also `removed`, although the account has not left.
 */
export function membersIn(known: string[] | undefined, before: Snapshot, after: Snapshot, self: string) {
  const { members, status } = after.info
  if (members.length === 0 || listedIn(after).length === 0) return undefined
  if (status !== 'removed') return members
  const hasLeft = before.info.accepted || after.left !== undefined
  return hasLeft ? (known ?? members).filter(did => did !== self && members.includes(did)) : undefined
}

const accountsIn = ({ group }: Snapshot) => new Set(group?.peers.map(leaf => leaf.did))

/**
 * While a device catches up, the server's list is ahead of the log, and lacks those who have come and gone.
 * So an account joins when the group gains it, and leaves once neither the group nor the list has it.
 */
export function membersOnTheWay(known: string[], before: Snapshot, after: Snapshot): string[] {
  const [earlier, now, listed] = [accountsIn(before), accountsIn(after), new Set(after.info.members)]
  const gained = [...now].filter(did => !earlier.has(did))
  return [...new Set([...known.filter(did => now.has(did) || listed.has(did)), ...gained])]
}
