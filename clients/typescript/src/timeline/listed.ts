// What only the server's list of the members says: when each has joined, and who has accepted.
import type { Context } from '../account/context.js'
import type { ConvoView } from '../api/api.js'
import { within } from '../base/async.js'
import { both } from '../protection/extension.js'
import type { Scrollback } from '../messages/scrollback.js'

const PATIENCE_MS = 3000

/** Returns when the account joined, or 0 if it was there from the start. */
export function joinedAtIn({ members, createdAt }: ConvoView, self: string): number {
  const joinedAt = members?.find(member => member.did === self)?.joinedAt ?? createdAt
  return joinedAt > createdAt ? Date.parse(joinedAt) : 0
}

/** Returns the server's list of the members, or when offline, the last list that the device has stored, if any. */
export async function listedMembers({ api }: Context, { id, state }: Scrollback) {
  const asked = api.call('getMembers', { convoId: id }, 1).catch(() => undefined)
  return ((await within(PATIENCE_MS, asked, () => undefined)) ?? state.current.knownMembers)?.members
}

/** Returns the members who have yet to accept. No event announces that, so offline the result may be out of date. */
export async function inviteesOf(context: Context, scrollback: Scrollback): Promise<string[]> {
  const members = (await listedMembers(context, scrollback)) ?? []
  const invitees = members.flatMap(({ did, accepted }) => (accepted ? [] : [did]))
  return both(invitees, scrollback.state.current.info.members)
}
