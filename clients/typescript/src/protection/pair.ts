// The rules of a direct conversation, which the device applies whatever the server allows.
import type { ConvoView } from '../api/api.js'
import { CatbirdError } from '../base/errors.js'
import type { Group } from '../mls/engine.js'
import type { Intent } from '../model/changes.js'
import type { ConversationInfo, Policy } from '../model/types.js'
import { accountsOf, charterOf, minus } from './extension.js'

/** Either member can change the profile, and add the other again after it has left. */
export const DIRECT_POLICY: Policy = { add: 'members', remove: 'admins', profile: 'members' }

/** Returns the accounts in the group of a direct conversation that do not belong there. */
export function strangersIn(group: Group | undefined, other: string | undefined, self: string): string[] {
  if (!group || other === undefined) return []
  return minus(charterOf(group, self)?.members ?? accountsOf(group.peers), [self, other])
}

/** Returns the direct partner and the inviter from an entry of getConvos. Once known, `directWith` never changes. */
export function relationsIn(view: ConvoView, info: ConversationInfo, self: string) {
  const addedBy = view.members?.find(member => member.did === self)?.addedBy?.split('#')[0]
  return {
    directWith: info.directWith ?? view.directWith,
    invitedBy: addedBy === self ? undefined : (addedBy ?? info.invitedBy),
  }
}

/** Throws if the conversation is direct, and the change would make its members unequal or add a third account. */
export function checkEquals({ directWith }: ConversationInfo, change: Intent, self: string): void {
  const refusal = directWith === undefined ? undefined : refusalOf(change, directWith, self)
  if (refusal) throw new CatbirdError('NotAuthorized', refusal)
}

/** Throws if the other account of a direct conversation has left it, so that nobody would get a message. */
export function checkPartner(directWith: string | undefined, listed: string[]): void {
  if (directWith !== undefined && !listed.includes(directWith))
    throw new CatbirdError('TargetNotMember', `${directWith} has left this conversation; call direct() to reach it`)
}

function refusalOf(change: Intent, other: string, self: string): string | undefined {
  const removes = change.kind === 'remove' ? [change.did] : change.kind === 'replace' ? change.without : []
  if (removes?.includes(other)) return 'the other member cannot be removed from a direct conversation; leave it instead'
  if (change.kind === 'add' && minus(change.dids, [self, other]).length > 0)
    return 'nobody else can be added to a direct conversation; create a group instead'
  if (change.kind === 'configure' && change.profile?.history) return 'a direct conversation has no new members'
  return change.kind === 'configure' && !change.profile ? 'a direct conversation has no roles' : undefined
}
