// The operations that list, join and run groups.
import { readJoinLink, type Conversation } from '@catbird/client'
import { checkMember, findChat, fold, nameOf } from './chats.js'
import type { Context } from './operations.js'

async function findGroup(context: Context, typed: string): Promise<Conversation> {
  const chat = await findChat(context, typed)
  checkMember(chat)
  if (chat.info.directWith) throw new Error('this is a direct chat, and not a group')
  return chat
}

const didsOf = ({ me }: Context, accounts: string[]) => Promise.all(accounts.map(account => me.resolve(account)))

/** The client would share in the background, but the command may exit before that. */
async function shareHistory({ report }: Context, chat: Conversation, dids: string[]): Promise<void> {
  if (!chat.info.history || dids.length === 0) return
  await chat.shareHistory(dids).catch(() => report({ warning: 'to share the history with them, run catbird serve' }))
}

export const groups = {
  async chats({ me, catchUp, report }: Context) {
    const list = () => Promise.all([me.joinRequests({ all: true }), me.ownJoinRequests()])
    const failed = (error: unknown) => void report({ warning: `cannot list the requests to join: ${String(error)}` })
    const [requests = [], asked = []] = ((await catchUp()) ? await list().catch(failed) : undefined) ?? []
    const describe = async ({ id, info }: Conversation) => ({
      id,
      name: info.directWith ? `@${await nameOf(me, info.directWith)}` : info.name,
      members: info.members.length,
      accepted: info.accepted,
      invitedBy: info.accepted || !info.invitedBy ? undefined : await nameOf(me, info.invitedBy),
      requests: requests.filter(({ convoId }) => convoId === id).length,
    })
    return {
      chats: await Promise.all(me.inbox().map(describe)),
      asked: await Promise.all(asked.map(async ({ name, creator }) => ({ name, waitsFor: await nameOf(me, creator) }))),
    }
  },

  async join({ me, catchUp }: Context, typed: string) {
    await catchUp()
    const link = readJoinLink(typed)
    const id = link ? await me.askToJoin(typed) : typed.trim()
    if (link && !id) return { name: link.name, waitsFor: await nameOf(me, link.creator) }
    const chat = me.inbox().find(chat => chat.id === id)
    if (!chat) throw new Error('this is neither a whole invitation link, nor an id that catbird chats lists')
    if (!chat.info.accepted) await chat.accept()
    return { name: chat.info.name }
  },

  async approve(context: Context, typed: string, accounts: string[]) {
    const chat = await findChat(context, typed)
    await chat.approve({ members: await didsOf(context, accounts), admins: [], permissions: [] })
  },

  /** It refuses a name that is in use, so that a repetition makes no second group. */
  async create({ me, catchUp }: Context, name: string, members: string[], history: boolean) {
    await catchUp()
    if (!fold(name)) throw new Error('the group needs a name')
    const same = me
      .inbox()
      .find(({ info }) => info.accepted && info.status !== 'removed' && fold(info.name) === fold(name))
    if (same) throw new Error(`the chat ${same.id} already has this name`)
    return (await me.create({ name, members, history })).id
  },

  async add(context: Context, typed: string, accounts: string[]) {
    const [chat, dids] = [await findGroup(context, typed), await didsOf(context, accounts)]
    const newcomers = dids.filter(did => !chat.info.members.includes(did))
    await chat.add(...dids)
    await shareHistory(context, chat, newcomers)
  },

  async remove(context: Context, typed: string, accounts: string[]) {
    const [chat, dids] = [await findGroup(context, typed), await didsOf(context, accounts)]
    const stranger = accounts.find((_, i) => !chat.info.members.includes(String(dids[i])))
    if (stranger) throw new Error(`${stranger} is not a member, so nobody was removed`)
    for (const did of dids) await chat.remove(did)
  },

  async link(context: Context, typed: string, appUrl: string, off: boolean) {
    const chat = await findGroup(context, typed)
    return off ? chat.turnOffLinks().then(() => undefined) : chat.link(appUrl)
  },

  async requests(context: Context, typed: string) {
    const requests = await (await findGroup(context, typed)).requests({ all: true })
    return Promise.all(
      requests.map(async ({ did, at, wasMember }) => ({ did, from: await nameOf(context.me, did), at, wasMember })),
    )
  },

  async answer(context: Context, typed: string, accounts: string[], admits: boolean) {
    const [chat, dids] = [await findGroup(context, typed), await didsOf(context, accounts)]
    const requests = await chat.requests({ all: true })
    for (const [i, account] of accounts.entries()) {
      const request = requests.find(({ did }) => did === dids[i])
      if (!request) throw new Error(`${account} has no request that waits, so none was answered`)
      if (admits && request.wasMember)
        throw new Error(`${account} was a member before: only catbird add brings it back`)
    }
    if (!admits) {
      for (const did of dids) await chat.refuse(did)
      return
    }
    const failures = await chat.letIn({ all: true }, ...dids)
    await shareHistory(
      context,
      chat,
      dids.filter(did => !failures.has(did)),
    )
    if (failures.size > 0)
      throw new Error([...failures].map(([did, { message }]) => `${did} still waits: ${message}`).join('\n'))
  },

  async leave(context: Context, typed: string) {
    const { me } = context
    await context.catchUp()
    const isTyped = ({ name }: { name: string }) => fold(name) === fold(typed)
    const asked = me.inbox().some(({ info }) => isTyped(info)) ? undefined : (await me.ownJoinRequests()).find(isTyped)
    await (asked ? me.withdrawJoinRequest(asked) : (await findChat(context, typed)).leave())
  },
}
