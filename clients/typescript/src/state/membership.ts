// The changes of a conversation's status, members and consent. docs/architecture.md draws them.
import { nameOf } from '../account/lookups.js'
import type { ConvoView } from '../api/api.js'
import type { Group } from '../mls/engine.js'
import type { ArchivedConversation } from '../model/internal.js'
import type { ConversationInfo } from '../model/types.js'
import { relationsIn } from '../protection/pair.js'
import { mergeNeighbors } from './chain.js'
import { listedIn } from './info.js'
import { patchMembership, type Patch } from './patch.js'
import type { Snapshot } from './snapshot.js'

const MAX_EVICTED = 100

type Status = ConversationInfo['status']

const status = (next: Status) => patchMembership({ info: { status: next } })

/** The device has the group's keys, or has read all that an invitation shows. */
export const active = () => status('active')
/** The device needs new keys. */
export const joining = () => status('joining')
/** The device cannot join with what the server has. */
export const broken = () => status('broken')

/** The account can no longer write. A replaced conversation stays accepted, so that its successor inherits that. */
export const ended = ({ info, wasAccepted }: Snapshot, how: 'removed' | 'replaced') =>
  patchMembership({
    wasAccepted: info.accepted || (info.status === how && wasAccepted),
    info: { status: how, accepted: how === 'replaced' && info.accepted },
  })

/** The server has stored a change of the members by this device. */
export const withMembers = (members: string[]) => patchMembership({ info: { members } })

/** The server has listed the members, and this account among them. */
export const listed = (before: Snapshot, members: string[]): Patch => [
  withMembers(members),
  members.join() !== listedIn(before).join() && tagged(undefined),
  before.info.status === 'removed' && joining(),
]

/** Records the tag of a server's member list that has the same accounts as the device has stored. */
export const tagged = (membersTag: string | undefined) => patchMembership({ membersTag })

/** The server's list lacks the devices of these leaves. */
export const unlisted = (before: Snapshot, names: string[]): Patch =>
  names.join() === (before.unlisted ?? []).join() ? [] : patchMembership({ unlisted: names })

/** A device that returns after its leaf was removed is listed again, and no event announces that. */
export const leavesChanged = (before: Snapshot, { peers }: Group): Patch =>
  unlisted(before, before.unlisted?.filter(name => peers.some(leaf => nameOf(leaf) === name)) ?? [])

/** Records that this device created the conversation. A protected one has no `name`, because the profile has it. */
export const created = (self: string, others: string[], name?: string) =>
  patchMembership({
    creator: self,
    info: { members: [...new Set([self, ...others])], accepted: true, ...(name !== undefined && { name }) },
  })

export const direct = (directWith: string | undefined) => patchMembership({ info: { directWith } })

/** Records that this device has ended the membership that began at `joinedAt`. Pass undefined to clear the record. */
export const left = (joinedAt: string | undefined) => patchMembership({ left: joinedAt })

/**
 * Records that this device ends the membership of `did` that began at `joinedAt`, without a commit. Pass undefined to
 * clear the record.
 */
export function evicted(before: Snapshot, did: string, joinedAt: string | undefined): Patch {
  const others = before.evicted?.filter(([other]) => other !== did) ?? []
  return patchMembership({ evicted: joinedAt ? [...others.slice(1 - MAX_EVICTED), [did, joinedAt]] : others })
}

/**
 * Reports whether the device must still join the group. Only an invitation can be active without keys, or be replaced
 * before the device could read its log.
 */
const mustJoin = ({ group, info, locked }: Snapshot) =>
  info.status === 'replaced' ? locked === true : info.status === 'active' && !group

/** The server has stored this device's acceptance. */
export const consented = (before: Snapshot): Patch => [
  patchMembership({ locked: undefined, lostConsent: undefined, info: { accepted: true } }),
  mustJoin(before) && joining(),
]

/** Records whether the account has accepted, when this device did not send the acceptance itself. */
export const accepted = (value: boolean) => patchMembership({ info: { accepted: value } })

/** The server refuses the log until the account accepts, or has stopped doing so. */
export const locked = (value: boolean) => patchMembership({ locked: value || undefined })

/** Whether a restore may have undone the account's acceptance, which the device then repeats. */
export const consentLost = (value: boolean) => patchMembership({ lostConsent: value || undefined })

/**
 * Merges an entry of getConvos. The entry may be older than the snapshot, so its members are used only if none are
 * known. `isAccepted` overrides the entry's `accepted`. With `hasProfile`, the server's name for the group is ignored.
 */
export function viewed(before: Snapshot, view: ConvoView, self: string, isAccepted: boolean, hasProfile: boolean) {
  const { acceptedUntil, info, seq } = before
  const known = listedIn(before)
  // A protected group does not turn into a direct conversation, whose members cannot remove each other.
  const isSettled = before.rosterLog !== undefined && before.creator !== undefined
  return patchMembership({
    creator: view.creator,
    guarded: view.protected,
    locked: (view.protected && !isAccepted) || undefined,
    acceptedUntil: info.accepted && !isAccepted ? seq : acceptedUntil,
    info: {
      name: hasProfile ? info.name : (view.metadata?.name ?? ''),
      members: known.length === 0 && info.status !== 'removed' ? (view.members?.map(m => m.did) ?? known) : known,
      accepted: isAccepted,
      status: isAccepted && mustJoin(before) ? 'joining' : info.status,
      ...relationsIn(isSettled ? { ...view, directWith: undefined } : view, info, self),
      ...mergeNeighbors(view, info),
      muted: view.muted ? true : undefined,
      exceptMentions: view.exceptMentions ? true : undefined,
      archivedAt: view.archivedAt,
    },
  })
}

/** Describes a conversation that the device knows only from an archive. The server can still make it active. */
export function archived({ info, outbox }: Snapshot, from: ArchivedConversation, self: string): Patch {
  // A successor that the account has left is also unknown to the device, and so has no members.
  const isUnknown = info.members.length === 0 && outbox.length === 0
  if (!isUnknown && info.status !== 'removed') return []
  const neighbors = mergeNeighbors(info, from)
  if (info.members.length > 0) return patchMembership({ info: neighbors })
  const { name, description } = from
  const members = from.members.length > 0 ? from.members : [self]
  const directWith = from.direct ? members.find(did => did !== self) : undefined
  return patchMembership({ info: { ...neighbors, name, description, members, directWith, status: 'removed' } })
}
