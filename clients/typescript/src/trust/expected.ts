// Decides which invitations need no answer: the user has asked for them, or shares a group with all their members.
// The server's word that the account has accepted plays no part. See docs/protocol.md.
import type { WorkerContext } from '../account/context.js'
import { readLinks } from '../account/storedlinks.js'
import type { ConvoView } from '../api/api.js'
import { within } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import { both, minus } from '../protection/extension.js'
import { membersIn } from '../protection/grants.js'
import { hasSuccessor } from '../state/chain.js'
import type { Snapshot } from '../state/snapshot.js'
import { hasBasis, rosterIn } from '../state/standing.js'
import type { Welcomed } from './starts.js'

/** The wait for a lookup is short, because the other conversations wait meanwhile. */
const LOOKUP_PATIENCE_MS = 5000
const MAX_GROUPS_READ = 3

export type Expected = Welcomed & { isSubgroup: boolean }

/** The device's other conversations. */
export interface Groups {
  all(): Iterable<Snapshot> | AsyncIterable<Snapshot>
  /** Fetches a conversation, and reads its log. Returns undefined unless the account is a member. */
  read(convoId: string): Promise<{ view: ConvoView; snapshot: Snapshot } | undefined>
}

const undecided = (why: string) => new CatbirdError('IdentityUnavailable', why, { temporary: true })

const isGroup = (snapshot: Snapshot) =>
  snapshot.info.accepted && snapshot.info.directWith === undefined && !hasSuccessor(snapshot)

/** Reports whether this is the device's first invitation to a protected group. */
export function mayBeExpected({ protection, signer }: WorkerContext, snapshot: Snapshot, view: ConvoView): boolean {
  const hasEnded = snapshot.wasAccepted !== undefined || snapshot.left !== undefined || snapshot.outbox.length > 0
  const isOpen = view.protected === true && view.directWith === undefined && view.replacedBy === undefined
  return protection !== 'strict' && isOpen && !hasEnded && !hasBasis(snapshot, signer.did)
}

/**
 * Returns the welcome if its invitation needs no answer. The inviter is looked up only if the welcome matches a request
 * or a shared group. Throws IdentityUnavailable if that cannot be decided now. `isRepeated` says that an earlier check
 * has found that the invitation needs an answer.
 */
export async function checkExpected(
  context: WorkerContext,
  convoId: string,
  welcomed: Welcomed,
  groups?: Groups,
  isRepeated = false,
): Promise<Expected | undefined> {
  const { acceptSubgroups, lookups, records } = context
  const { by } = welcomed
  // A welcome from this account is handled like a bookmark instead.
  if (!by || by.did === context.signer.did) return undefined
  const promptly = (lookup: Promise<boolean>) =>
    within(LOOKUP_PATIENCE_MS, lookup, () => {
      throw undecided('the lookup of an inviter is slow')
    })
  const asked = (await readLinks(records)).asked.flatMap(({ record }) => record ?? [])
  const live = asked.filter(({ expiresAt }) => Date.now() < expiresAt)
  const record = live.findLast(link => link.convoId === convoId && [link.by.did, ...link.admins].includes(by.did))
  const isAsked = record !== undefined && (await promptly(lookups.hasSigned(record.by)))
  const unread = minus(
    live.map(link => link.convoId),
    [convoId],
  )
  const people = [by.did, ...membersIn(welcomed.grants)]
  const isSubgroup =
    !isAsked &&
    acceptSubgroups &&
    !!groups &&
    (await areFellows(context, people, groups, { asked: unread, isRepeated }))
  if (!isAsked && !isSubgroup) return undefined
  return (await promptly(lookups.verify(by))) ? { ...welcomed, isSubgroup } : undefined
}

/**
 * Reports whether one accepted group has all of `people`. The likeliest groups are fetched and read again, because a
 * stored roster can have too many or too few members, and the store can lack the groups in `asked`. A repeated check
 * fetches only a group whose stored roster has all of them, so that an open invitation costs no request.
 */
async function areFellows(
  { signer }: WorkerContext,
  people: string[],
  groups: Groups,
  { asked, isRepeated }: { asked: string[]; isRepeated: boolean },
) {
  const others = minus(people, [signer.did])
  const provenIn = (snapshot: Snapshot) => (isGroup(snapshot) ? membersIn(rosterIn(snapshot, signer.did).granted) : [])
  const candidates = new Map((isRepeated ? [] : asked).map(id => [id, { overlap: 1, activeAt: '' }]))
  for await (const snapshot of groups.all()) {
    const { id, activeAt } = snapshot.info
    const proven = provenIn(snapshot)
    const isCandidate = isRepeated ? minus(others, proven).length === 0 : proven.length > 0
    if (isCandidate) candidates.set(id, { overlap: both(others, proven).length, activeAt })
  }
  const likeliest = [...candidates].sort(
    ([, a], [, b]) => b.overlap - a.overlap || b.activeAt.localeCompare(a.activeAt),
  )
  for (const [id] of likeliest.slice(0, MAX_GROUPS_READ)) {
    const { view, snapshot } = (await groups.read(id)) ?? {}
    if (!view || !snapshot || !isGroup(snapshot)) continue
    // The server's list must have them too, because a member can leave without a commit.
    if (minus(others, view.members?.map(({ did }) => did) ?? []).length > 0) continue
    if (snapshot.seq < view.lastSeq) throw undecided('a shared group is not read to its end')
    if (minus(others, provenIn(snapshot)).length === 0) return true
  }
  return false
}
