// Derives what an app sees of a conversation's members, roles and profile.
import { nameOf } from '../account/lookups.js'
import type { ConversationInfo, Unconfirmed } from '../model/types.js'
import { both, charterOf, minus, type Standing } from '../protection/extension.js'
import { fromLists, member, membersIn, standingOf, toLists } from '../protection/grants.js'
import { strangersIn } from '../protection/pair.js'
import { profileInfo } from '../protection/profile.js'
import { hasStarted, unconfirmedIn, unprovenAmong } from '../protection/roster.js'
import { hasSuccessor } from './chain.js'
import { historySetting, lacksProfile, shownProfile } from './profiles.js'
import { nextSetting, queuedSetting } from './queue.js'
import { owedIn } from './sharing.js'
import type { Queued, Snapshot } from './snapshot.js'
import { hasBasis, isNeverPlain, leaflessIn, rosterIn } from './standing.js'

/** Returns the accounts that the server has last listed. */
export const listedIn = ({ listed, info }: Snapshot) => listed ?? info.members

const SOURCES = [
  'creator',
  'guarded',
  'rosterLog',
  'offer',
  'vouched',
  'profile',
  'spareProfile',
  'unlisted',
  'timers',
  'recipients',
] as const

const hasUnsentShare = ({ outbox }: Snapshot) => outbox.some(change => change.kind === 'send' && change.typed?.share)

/** Most updates are messages, which change nothing that deriveInfo reads. */
export const affectsInfo = (before: Snapshot, next: Snapshot, listed: string[]) =>
  listed !== listedIn(before) ||
  next.group?.peers !== before.group?.peers ||
  next.info.accepted !== before.info.accepted ||
  next.info.directWith !== before.info.directWith ||
  hasSuccessor(next) !== hasSuccessor(before) ||
  queuedSetting(next) !== queuedSetting(before) ||
  isRemoving(next) !== isRemoving(before) ||
  hasUnsentShare(next) !== hasUnsentShare(before) ||
  SOURCES.some(name => next[name] !== before[name])

/** Returns the fields of `info` that follow from the snapshot and the server's list. Equal values keep their identity. */
export function deriveInfo(
  next: Snapshot,
  before: Snapshot,
  listed: string[],
  self: string,
): Partial<ConversationInfo> {
  const { info, creator, unlisted = [] } = next
  const profile = shownProfile(next, self)
  const { members, ...roles } = standingIn(next, listed, self)
  const admins = both(roles.admins ?? [], members)
  const unconfirmed = doubtsIn(next, members, self)
  const peers = next.group?.peers.filter(leaf => !unlisted.includes(nameOf(leaf)))
  const unreachable = peers ? leaflessIn(peers, members, self) : []
  const { directWith } = info
  const isAdmin = admins.includes(self)
  const offered =
    next.recipients?.flatMap(({ did, by, step }) => (step === 'offered' && (isAdmin || by === self) ? did : [])) ?? []
  const history = historySetting(next, self)
  const toShareWith = history ? both(offered, members) : []
  const isOwed = both(owedIn(next), minus(members, unreachable)).length > 0
  const timer = nextSetting(next)?.seconds ?? 0
  const pair = directWith !== undefined && {
    direct: minus(members, [self, directWith]).length + strangersIn(next.group, directWith, self).length === 0,
    admins: [],
  }
  const derived: Partial<ConversationInfo> = {
    protected: next.group ? charterOf(next.group, self) !== undefined : isNeverPlain(next) || next.guarded === true,
    members,
    admins: admins.length > 0 ? admins : minus(both([creator ?? ''], members), unconfirmed?.admins ?? []),
    policy: roles.policy,
    unconfirmed,
    unreachable: unreachable.length > 0 ? unreachable : undefined,
    toShareWith: toShareWith.length > 0 ? toShareWith : undefined,
    sharing: (history && (isOwed || hasUnsentShare(next))) || undefined,
    history,
    profileMissing: lacksProfile(next, self) || undefined,
    timer: timer > 0 ? timer : undefined,
    timerSetBy: timer === 0 ? undefined : queuedSetting(next) ? self : next.timers?.at(-1)?.by,
    ...pair,
  }
  const differs = ([name, value]: [string, unknown]) =>
    JSON.stringify(value) !== JSON.stringify(info[name as keyof ConversationInfo])
  return {
    ...Object.fromEntries(Object.entries(derived).filter(differs)),
    ...(profile && profile.hash !== shownProfile(before, self)?.hash && profileInfo(profile)),
  }
}

function standingIn(snapshot: Snapshot, listed: string[], self: string): Partial<Standing> & { members: string[] } {
  const { info, offer: seed, vouched } = snapshot
  const roster = rosterIn(snapshot, self)
  const isShown = seed?.kind === 'invitation' && !(info.accepted && hasBasis(snapshot, self))
  if (isShown) {
    const { members, ...roles } = standingOf(seed.grants)
    // A direct invitation has only one other member, so the server's list may be used to show that the inviter left.
    const gone = minus(info.directWith === undefined ? [] : [info.directWith], listed)
    return { ...(!seed.withRoles && roles), members: minus(members, gone) }
  }
  // While the device has no keys, the group is assumed to be unchanged.
  const isPlain = snapshot.group !== undefined && !charterOf(snapshot.group, self)
  const inGroup = info.accepted && !isPlain ? membersIn(roster.state) : []
  const roles = hasStarted(roster) ? roster.granted : (vouched ?? (seed?.withRoles ? undefined : seed?.grants))
  return { ...(roles && standingOf(roles)), members: inGroup.length > 0 ? both(listed, inGroup) : listed }
}

const isRemoval = ({ kind }: Queued) => kind === 'remove' || kind === 'configure'
const isRemoving = ({ outbox, redo }: Snapshot) => outbox.some(isRemoval) || redo.some(isRemoval)

/** Returns the unconfirmed grants, except those of departed accounts and those that the user is about to remove. */
function doubtsIn(snapshot: Snapshot, members: string[], self: string): Unconfirmed | undefined {
  const roster = rosterIn(snapshot, self)
  if (!hasStarted(roster) || hasSuccessor(snapshot)) return undefined
  const going = isRemoving(snapshot) ? roster.removed.filter(old => old.byUser).map(old => old.grant) : []
  // If a group has lost its protection, its creator protects it again only once all members are in the roster.
  const mustUpgrade = snapshot.creator === self && snapshot.group !== undefined && !charterOf(snapshot.group, self)
  const unproven = mustUpgrade ? unprovenAmong(roster, members).map(member) : unconfirmedIn(roster)
  const all = toLists(minus(unproven, going))
  const admins = snapshot.info.directWith === undefined ? both(all.admins, members) : []
  const doubts = { ...all, members: both(all.members, members), admins }
  return fromLists(doubts).length > 0 ? doubts : undefined
}
