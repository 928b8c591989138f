// An edit has the whole text, and is encrypted to today's members. Some of them could not read the message.
import type { Context } from '../account/context.js'
import type { Api, ConvoView } from '../api/api.js'
import { within } from '../base/async.js'
import { both, minus } from '../protection/extension.js'
import { readersOf } from '../state/epochs.js'
import type { Item } from '../state/snapshot.js'
import type { History } from './history.js'
import type { Message } from './view.js'

const PATIENCE_MS = 3000

/** Returns when the account joined, or 0 if it was there from the start. */
export function joinedAtIn({ members, createdAt }: ConvoView, self: string): number {
  const joinedAt = members?.find(member => member.did === self)?.joinedAt ?? createdAt
  return joinedAt > createdAt ? Date.parse(joinedAt) : 0
}

/**
 * Reports whether an edit of a message that the device lacks is of one from outside the account's membership.
 * Otherwise the message may still arrive, as from an archive. Release 0.3 does not state `sentAt`.
 */
export function isForEarlierMembers(
  history: History,
  edit: Pick<Item, 'sender' | 'deviceId'>,
  sentAt?: number,
): boolean {
  const chain = history.chain()
  const times = chain.flatMap(owner => owner.rows.progress.joinedAt ?? [])
  const joinedAt = times.length > 0 ? Math.min(...times) : 0
  // A device's held messages are released in order, so only another device or conversation can still have the original.
  const mayHoldIt = (owner: History) =>
    owner.state.current.holds.some(
      ({ sender }) => sender.did === edit.sender && (owner !== history || sender.deviceId !== edit.deviceId),
    )
  const lacksNothing = chain.every(owner => !mayHoldIt(owner) && owner.state.current.info.gaps.length === 0)
  if (sentAt === undefined) return history.registeredAt < joinedAt && lacksNothing
  // Such a device would have the message, had it been sent during an earlier membership.
  const wouldHaveIt = lacksNothing && history.registeredAt < sentAt
  const wasAway = ({ rows: { progress } }: History) =>
    (progress.joinedAt ?? 0) <= sentAt && sentAt < (progress.rejoinedAt ?? 0) && !progress.cleared
  // The server lists no membership that began and ended while the device was away.
  const isUnlisted = times.length === 0 && history.state.current.creator === undefined && !history.rows.progress.cleared
  return sentAt < joinedAt || (wouldHaveIt && (isUnlisted || chain.some(wasAway)))
}

function fetchMembers(api: Api, convoId: string) {
  const asked = api.call('getMembers', { convoId }, 1).catch(() => undefined)
  return within(PATIENCE_MS, asked, () => undefined)
}

/** Returns the members who have yet to accept. No event announces that, so offline the result may be out of date. */
export async function inviteesOf({ api }: Context, { id, state }: History): Promise<string[]> {
  const { members = [] } = (await fetchMembers(api, id)) ?? state.current.knownMembers ?? {}
  const invitees = members.flatMap(({ did, accepted }) => (accepted ? [] : [did]))
  return both(invitees, state.current.info.members)
}

/** Returns the members who were none when the message was sent. Offline, it uses what the device has seen. */
export async function newcomersSince({ api }: Context, history: History, { owner, row, change }: Message) {
  if (change) return []
  const { position, offset, at } = row.source
  const listed = await fetchMembers(api, owner.id)
  const earlier = listed
    ? listed.members.flatMap(({ did, joinedAt }) => (joinedAt <= at ? [did] : []))
    : readersOf(owner.state.current).flatMap(([did, from]) =>
        from <= (offset === undefined ? position : 0) ? [did] : [],
      )
  return minus(history.state.current.info.members, [...earlier, history.did])
}
