// When a device may lack proof of members or roles, although the server is honest and keeps all commits.
import type { Conversation } from '@catbird/client'
import type { Device } from './device.js'
import type { World } from './world.js'

/** Reports whether the user has to decide about what the device shows as unconfirmed. */
export function needsApproval(world: World, device: Device, chat: Conversation): boolean {
  if (world.wasRestored) return true
  return (
    world.ledger.hasUnprovableGrant(chat.id) && !world.remaining.some(other => canConfirm(world, other, device, chat))
  )
}

/** Reports whether `witness` certainly has the proof that `asker` lacks, and the role to pass it on. */
function canConfirm({ ledger }: World, witness: Device, asker: Device, { id, info }: Conversation): boolean {
  const seen = witness.chat(id)?.info
  const { did } = witness.account
  const { members = [], admins = [], permissions = [] } = info.unconfirmed ?? {}
  // A device that has joined without a welcome confirms nothing.
  const isNew = ledger.causes.some(cause => cause.kind === 'newDevice' && cause.device === witness.name)
  if (seen?.status !== 'active' || !seen.accepted || seen.unconfirmed || isNew || witness.soundSince === Infinity)
    return false
  if (witness.account === asker.account || info.admins.includes(did)) return true
  const isProven = info.members.includes(did) && !members.includes(did)
  return isProven && info.policy?.add === 'members' && admins.length + permissions.length === 0
}

/** Returns the devices that have no proof of an honest member. They keep messages from it, or send none. */
export async function doubts(world: World): Promise<string[]> {
  const found = []
  for (const device of world.remaining) {
    for (const id of await world.writableBy(device.account)) {
      const unconfirmed = device.chat(id)?.info.unconfirmed?.members ?? []
      for (const { did, name } of world.accounts)
        if (unconfirmed.includes(did)) found.push(`${device.name} in ${id}: ${name} stays unconfirmed`)
    }
  }
  return found
}
