// Derives what an app sees of a conversation's members, roles and profile.
import type { ConversationInfo } from '../model/types.js'
import { both, charterOf, minus } from '../protection/extension.js'
import { strangersIn } from '../protection/pair.js'
import { decodeProfile } from '../protection/profile.js'
import { unconfirmedIn } from '../protection/proof.js'
import type { Snapshot } from './snapshot.js'

/** Returns the accounts that the server has last listed. */
export const listedIn = ({ listed, info }: Snapshot) => listed ?? info.members

const SOURCES = ['creator', 'guarded', 'preview', 'proven', 'claims', 'profile'] as const

/** Most updates are messages, which change nothing that deriveInfo reads. */
export const affectsInfo = (before: Snapshot, next: Snapshot, listed: string[]) =>
  listed !== listedIn(before) ||
  next.group?.peers !== before.group?.peers ||
  next.info.accepted !== before.info.accepted ||
  next.info.directWith !== before.info.directWith ||
  SOURCES.some(name => next[name] !== before[name])

/** Returns the fields of `info` that follow from the snapshot and the server's list. Equal values keep their identity. */
export function deriveInfo(
  next: Snapshot,
  before: Snapshot,
  listed: string[],
  self: string,
): Partial<ConversationInfo> {
  const { info, proven, claims, creator, profile } = next
  const charter = charterOf(next.group, self)
  // Between two sets of keys, the group is taken to be as it was. An invitation has only the server's list.
  const inGroup = charter?.members ?? (proven && info.accepted ? before.info.members : [])
  const members = inGroup.length > 0 ? both(listed, inGroup) : listed
  const roles =
    (info.accepted && claims[0]?.kind !== 'welcome' ? proven : (charter ?? next.preview)) ?? next.preview ?? proven
  const admins = both(roles?.admins ?? [], members)
  const doubts =
    charter && proven && claims.length === 0
      ? unconfirmedIn({ ...charter, members, admins: both(charter.admins, members) }, proven)
      : undefined
  const { directWith } = info
  const pair = directWith !== undefined && {
    direct: minus(members, [self, directWith]).length + strangersIn(next.group, directWith, self).length === 0,
    admins: [],
  }
  const derived: Partial<ConversationInfo> = {
    protected: charter !== undefined || (next.group === undefined && (proven ?? next.guarded) !== undefined),
    members,
    admins: admins.length > 0 ? admins : both([creator ?? ''], members),
    policy: roles?.policy,
    unconfirmed: doubts,
    ...pair,
  }
  const differs = ([name, value]: [string, unknown]) =>
    JSON.stringify(value) !== JSON.stringify(info[name as keyof ConversationInfo])
  return {
    ...Object.fromEntries(Object.entries(derived).filter(differs)),
    ...(profile && profile.hash !== before.profile?.hash && decodeProfile(profile)),
  }
}
