// Finds the chat that the user means, and checks that it can take a message.
import { CatbirdError, type Catbird, type Conversation } from '@catbird/client'

const fold = (name: string) => name.normalize('NFKC').trim().replace(/\s+/g, ' ').toLowerCase()

/** Returns the handle of an account if it can be verified now, and otherwise its DID. */
export const nameOf = async (me: Catbird, did: string) => (await me.handleOf(did).catch(() => undefined)) ?? did

/** Finds a chat by its id, its name or an account. It never accepts an invitation. */
export async function findChat(me: Catbird, typed: string): Promise<Conversation> {
  await me.catchUp()
  const wanted = fold(typed)
  const byId = me.conversations().find(({ id }) => id === wanted)
  if (byId) return byId
  // Anybody can give a group the name of an account, so these forms never match a name.
  if (/^(@|did:|at:\/\/|https?:\/\/)/.test(wanted)) return directChat(me, await me.resolve(typed))

  const named = me.inbox().filter(({ info }) => wanted !== '' && info.accepted && fold(info.name) === wanted)
  const did = /^\S+\.\S+$/.test(wanted) ? await me.resolve(typed).catch(unlessUnknown) : undefined
  const choices = [...named.map(({ id }) => id), ...(did ? [`@${wanted}`] : [])]
  if (choices.length > 1) throw new Error(`"${typed}" is ambiguous: write ${choices.join(' or ')}`)
  if (did) return directChat(me, did)
  if (named[0]) return named[0]
  throw new Error(`no accepted chat or account is named "${typed}": catbird chats lists chats and invitations`)
}

function unlessUnknown(error: unknown): undefined {
  if (!(error instanceof CatbirdError && ['HandleNotFound', 'InvalidRequest'].includes(error.code))) throw error
}

/** direct() would accept an invitation. */
async function directChat(me: Catbird, did: string): Promise<Conversation> {
  return me.inbox().find(({ info }) => info.directWith === did && !info.accepted) ?? me.direct(did)
}

export function checkAccepted({ id, info }: Conversation): void {
  if (!info.accepted)
    throw new CatbirdError('NotAccepted', `this is an invitation: to accept it, run catbird join ${id}`)
}

export function checkWritable(chat: Conversation): void {
  const { id, status, replacedBy, unconfirmed } = chat.info
  if (status === 'removed') throw new CatbirdError('NotMember', 'this account is no longer in the chat')
  if (replacedBy) throw new CatbirdError('ConvoReplaced', `the chat continues in ${replacedBy}`)
  checkAccepted(chat)
  if (!unconfirmed?.members.length) return
  const members = unconfirmed.members.join(' ')
  throw new CatbirdError(
    'UnconfirmedMembers',
    `no member is known to have added ${members}. If they belong in the chat, run catbird approve ${id} ${members}`,
  )
}
