// When a device may have to ask its user, although the server is honest. Nothing here uses the client's roster.
import type { Conversation } from '@catbird/client'
import type { Device } from './device.js'
import type { Grant } from './ledger.js'
import type { World } from './world.js'

export const REASONS = {
  restore: 'the database or the store has gone back to a copy',
  accomplice: 'a hostile member has added somebody',
  deletedKey: 'the signer was reported stolen, has lost its record, or has deleted its account',
  refusedRemoval: 'the user has taken away a member or a role, and the server has not stored that',
  absence: 'members or roles were granted while the account was out of the group',
  readdition: 'a former member has returned between a second invitation and the first commit after it',
  noBookmark: 'no device of the account has stored a bookmark',
  oldBookmark: 'a new device has found a bookmark that lacks the latest changes',
  lateStart: 'members or roles were granted after an invitation, and the device lost its keys while it showed that',
  outage: "the signer's account is deactivated, or its PDS is down",
  lateBookmark: "the bookmark of the account's other device is still on its way",
}

export type Reason = keyof typeof REASONS

/** These questions must go away without an answer. */
export const isPassing = (reason: Reason) => reason === 'outage' || reason === 'lateBookmark'

/** Returns why the device may lack proof for what it shows as unconfirmed. */
export function whyUnconfirmed(world: World, device: Device, chat: Conversation): Reason | undefined {
  if (hasMissedChange(world, device, chat)) return 'restore'
  const { members = [], admins = [], permissions = [] } = chat.info.unconfirmed ?? {}
  const doubted = [...members, ...(admins.length + permissions.length > 0 ? [undefined] : [])]
  const reasons = doubted.map(did => whyDoubted(world, device, chat, did))
  return reasons.includes(undefined) ? undefined : (reasons.find(reason => reason && !isPassing(reason)) ?? reasons[0])
}

/** Returns why the device may show an invitation that its account has accepted. */
export function whyInvited(world: World, device: Device, chat: Conversation): Reason {
  const { ledger } = world
  const { account } = device
  const addedAt = ledger.grants.findLast(g => g.convo === chat.id && g.added.includes(account.name))?.at ?? 0
  const stored = ledger.bookmarks.filter(b => b.convo === chat.id && b.account === account.name && b.at > addedAt)
  if (ledger.setbacks({ from: addedAt, to: Infinity }, device.name).length > 0) return 'restore'
  if (account.pds !== 'up') return 'outage'
  if (stored.some(bookmark => ledger.hasLostKey(bookmark.device))) return 'deletedKey'
  return stored.length > 0 || hasWitness(world, device, chat) ? 'lateBookmark' : 'noBookmark'
}

/**
 * Reports whether members or roles have changed after the copy to which the database or the device's store has gone back,
 * and before the device has recovered. It has once it has read a message that was sent after the restore.
 */
function hasMissedChange({ consent, ledger }: World, { name }: Device, { id }: Conversation): boolean {
  const convos = consent.lineage(id)
  const changes = [...ledger.grants, ...ledger.removals.map(removal => ({ ...removal, at: removal.from }))]
  const read = [...ledger.sent.values()].filter(m => m.convo === id && m.readers?.some(r => r.device === name))
  return ledger.setbacks({ from: 0, to: Infinity }, name).some(({ from, to }) => {
    const recoveredAt = Math.min(...read.flatMap(m => (m.from > to ? m.to : [])))
    return changes.some(({ convo, at }) => convos.includes(convo) && from <= at && at < recoveredAt)
  })
}

/** Without `did`, the doubt is about a role. */
function whyDoubted(world: World, device: Device, chat: Conversation, did?: string): Reason | undefined {
  const { ledger, hostile } = world
  if (did !== undefined && did === hostile?.accomplice.did) return 'accomplice'
  const name = world.everybody.find(account => account.did === did)?.name
  // A successor inherits the doubts about its predecessor.
  const convos = world.consent.lineage(chat.id)
  const all = ledger.grants.filter(grant => convos.includes(grant.convo))
  // What an unproven member or admin grants is unproven too, so every earlier grant can be the reason.
  const last = name === undefined ? Infinity : (all.findLast(grant => grant.added.includes(name))?.at ?? Infinity)
  const grants = all.filter(grant => grant.at <= last)
  // An invitation whose signer is rejected proves nobody, not even those who were members before it.
  const invitations = all.filter(grant => grant.added.includes(device.account.name) && grant.at > device.installedAt)

  if ([...grants, ...invitations].some(grant => ledger.hasLostKey(grant.device))) return 'deletedKey'
  if (convos.some(convo => ledger.hasErasedFounder(convo))) return 'deletedKey'
  if (ledger.removals.some(r => r.device === device.name && convos.includes(r.convo) && !r.done))
    return 'refusedRemoval'
  const unseen = grants.map(grant => whyUnseen(world, device, grant, name === undefined))
  if (unseen.includes('absence')) return 'absence'
  if (unseen.includes('readdition') || grants.some(grant => isLockedByRejoin(world, device, grant))) return 'readdition'
  if (convos.some(convo => device.traffic.of(convo).mayLack(did))) {
    // A bookmark adds nothing once the device has encrypted something.
    const canLearn = !device.traffic.of(chat.id).hasEncrypted && hasWitness(world, device, chat)
    if (canLearn) return 'lateBookmark'
    return convos.some(convo => device.traffic.of(convo).bookmark?.length) ? 'oldBookmark' : 'noBookmark'
  }
  if (grants.some(grant => isBeforeLateStart(device, grant, all))) return 'lateStart'
  const signers = [device, ...world.devices.filter(({ name }) => grants.some(grant => grant.device === name))]
  const since = ledger.doubts.findLast(doubt => doubt.device === device.name && doubt.convo === chat.id)?.from ?? 0
  return signers.some(({ account }) => ledger.wasDown(account.name, since)) ? 'outage' : undefined
}

/** A role can be granted long after the call that causes it: the next commit names the successor of the last admin. */
function whyUnseen({ ledger }: World, device: Device, grant: Grant, isRole: boolean): Reason | undefined {
  const { convo, at } = grant
  const { name } = device.account
  for (const { from } of ledger.removals.filter(r => r.convo === convo && r.removed === name)) {
    const back = ledger.grants.find(g => g.convo === convo && g.added.includes(name) && g.at > from)
    if (!back || back.at < device.installedAt || grant === back || (at < from && !isRole)) continue
    if (at < back.at) return 'absence'
    if (!device.traffic.of(convo).commits.some(time => back.at < time && time < at)) return 'readdition'
  }
  return undefined
}

/**
 * An account cannot read the commits between two memberships. Its device's external commit then locks the removals that
 * it has missed, until its next one.
 */
function isLockedByRejoin({ ledger }: World, { account, traffic }: Device, { convo, added, at }: Grant): boolean {
  const { commits, rejoins } = traffic.of(convo)
  const last = commits.findLast(time => time < at)
  if (last === undefined || !rejoins.includes(last)) return false
  const removed = ledger.removals.filter(r => r.convo === convo && r.from < last).map(r => r.removed)
  return removed.includes(account.name) && added.some(name => removed.includes(name))
}

/** A roster starts in the state of the latest join, so the commits between the invitation and that join prove nothing. */
function isBeforeLateStart({ account, traffic }: Device, { convo, at }: Grant, all: Grant[]): boolean {
  const invitation = all.find(grant => grant.convo === convo && grant.added.includes(account.name))
  return invitation !== undefined && invitation.at < at && at < traffic.of(convo).joinedAsInviteeAt
}

/** Reports whether another device of the account is there to sign a bookmark. */
function hasWitness(world: World, asker: Device, { id }: Conversation): boolean {
  return world.remaining.some(device => {
    const info = device.chat(id)?.info
    const hasProof = info?.accepted && !info.unconfirmed && ['active', 'joining'].includes(info.status)
    return device !== asker && device.account === asker.account && device.client?.online && hasProof
  })
}

/** Returns the questions that are still open. */
export async function doubts(world: World): Promise<string[]> {
  const found = []
  for (const device of world.remaining) {
    for (const id of await world.writableBy(device.account)) {
      const info = device.chat(id)?.info
      if (info?.unconfirmed)
        found.push(`${device.name} in ${id}: ${JSON.stringify(info.unconfirmed)} stays unconfirmed`)
      if (info?.accepted === false) found.push(`${device.name} in ${id}: it stays an invitation`)
    }
  }
  return found
}
