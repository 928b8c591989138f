// Finds the chat that the user means, and checks that it can take a message.
import { setTimeout as sleep } from 'node:timers/promises'
import { CatbirdError, mayPost, type Catbird, type Conversation } from '@catbird/client'
import type { Context } from './operations.js'

const RETRY_MS = 1000
/** How often to look for the successor of a chat, which the account joins a moment after the replacement. */
const SUCCESSOR_LOOKS = 20

export const fold = (name: string) =>
  name.normalize('NFKC').replaceAll('\ufe0f', '').replace(/[‘’]/g, "'").trim().replace(/\s+/g, ' ').toLowerCase()

/** Returns the handle of an account if it can be verified now, and otherwise its DID. */
export const nameOf = async (me: Catbird, did: string) => (await me.handleOf(did).catch(() => undefined)) ?? did

/** Follows a chat's successors, and returns the last one that the account has accepted, or else the chat itself. */
export function latestOf(me: Catbird, chat: Conversation, seen = new Set<Conversation>()): Conversation {
  const next = me.conversations().find(({ id, info }) => id === chat.info.replacedBy && info.replaces === chat.id)
  return next?.info.accepted && !seen.has(next) ? latestOf(me, next, seen.add(chat)) : chat
}

/** Waits for the successor of a replaced chat. Returns the chat itself if the account was left out of the successor. */
export async function awaitSuccessor(me: Catbird, chat: Conversation): Promise<Conversation> {
  for (let i = 0; i < SUCCESSOR_LOOKS && latestOf(me, chat) === chat; i++) await sleep(RETRY_MS)
  return latestOf(me, chat)
}

/** Finds a chat by its id, its name or an account. It accepts no invitation, and invites only with `mayInvite`. */
export async function findChat({ me, catchUp }: Context, typed: string, mayInvite = false): Promise<Conversation> {
  await catchUp()
  const wanted = fold(typed)
  const byId = me.conversations().find(({ id }) => id === wanted)
  if (byId) return byId.info.replacedBy ? awaitSuccessor(me, byId) : byId
  // Anybody can give a group the name of an account, so these forms never match a name.
  if (/^(@|did:|at:\/\/|https?:\/\/)/.test(wanted)) return directChat(me, await me.resolve(typed), mayInvite)

  const named = me.inbox().filter(({ info }) => wanted !== '' && info.accepted && fold(info.name) === wanted)
  const did = /^\S+\.\S+$/.test(wanted) ? await me.resolve(typed).catch(unlessUnknown) : undefined
  const choices = [...named.map(({ id }) => id), ...(did ? [`@${wanted}`] : [])]
  if (choices.length > 1) throw new Error(`"${typed}" is ambiguous: write ${choices.join(' or ')}`)
  if (did) return directChat(me, did, mayInvite)
  if (named[0]) return named[0]
  if (me.inbox().some(({ info }) => info.accepted && info.profileMissing))
    throw new Error('a new device learns the names of groups once a member opens an app: use the id from catbird chats')
  const invitation = me.inbox().find(({ info }) => wanted !== '' && fold(info.name) === wanted)
  if (invitation) checkMember(invitation)
  throw new Error(`no accepted chat or account is named "${typed}": catbird chats lists chats and invitations`)
}

function unlessUnknown(error: unknown): undefined {
  if (!(error instanceof CatbirdError && ['HandleNotFound', 'InvalidRequest'].includes(error.code))) throw error
}

/** Looks in the inbox first, because me.direct() would accept a pending invitation from the account. */
async function directChat(me: Catbird, did: string, mayInvite: boolean): Promise<Conversation> {
  if (did === me.did) throw new Error('this is the account of the command itself')
  const known = me.inbox().find(({ info }) => info.directWith === did && !(mayInvite && info.accepted))
  if (!known && !mayInvite) throw new Error('there is no chat with this account yet: catbird send starts one')
  return known ?? me.direct(did)
}

export function checkMember({ id, info }: Conversation): void {
  if (info.status === 'removed') throw new CatbirdError('NotMember', 'this account is no longer in the chat')
  if (!info.accepted)
    throw new CatbirdError('NotAccepted', `this is an invitation: to accept it, run catbird join ${id}`)
}

export function checkWritable(me: Catbird, chat: Conversation): void {
  const { id, replacedBy, unconfirmed } = chat.info
  checkMember(chat)
  if (replacedBy) throw new CatbirdError('ConvoReplaced', 'the chat was replaced by one that this account is not in')
  if (!mayPost(chat.info, me.did))
    throw new CatbirdError('NotAuthorized', 'only admins can write in this group: make this account an admin')
  if (!unconfirmed?.members.length) return
  const members = unconfirmed.members.join(' ')
  throw new CatbirdError(
    'UnconfirmedMembers',
    `no member is known to have added ${members}. If they belong in the chat, run catbird approve ${id} ${members}`,
  )
}
