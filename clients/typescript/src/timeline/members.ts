// Decides who the timeline counts as a member at the device's place in the log.
import type { Snapshot } from '../state/snapshot.js'

export const membersIn = ({ info }: Snapshot, self: string) =>
  info.status === 'removed' ? info.members.filter(did => did !== self) : info.members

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
