// The operations that commands request from the process that has opened the device.
import { readJoinLink, type Attachment, type Catbird, type Conversation, type Message } from '@catbird/client'
import mime from 'mime'
import { awaitSuccessor, checkMember, checkWritable, findChat, latestOf, nameOf } from './chats.js'

/** How many stored entries `tail` searches for the last messages. Edits and reactions count too. */
const MAX_LOOKBACK = 2000

interface Position {
  convoId: string
  index: number
}

/** `tail` starts with the `last` messages, or continues at a position that it has reported. */
export interface TailStart {
  last: number
  position?: Position
}

export interface ShownMessage extends Position {
  id: string
  at: string
  sender: string
  /** The sender's verified handle, or else the DID. */
  from: string
  text: string
  replyTo?: string
  files: Pick<Attachment, 'name' | 'type' | 'size'>[]
}

/** What an operation reports before its result. */
export interface Progress {
  upload?: { name: string; done: number; total: number }
  stored?: true
  position?: Position
  message?: ShownMessage
  warning?: string
}

export interface Context {
  me: Catbird
  /** Aborted when the command's connection closes. */
  signal: AbortSignal
  report: (progress: Progress) => Promise<void>
  /** Resolves once the chats are current, or during an outage, if the operation can use the stored ones. */
  catchUp: () => Promise<void>
  /** Starts clearRefused() for a chat in the background. */
  onRefused: (chat: Conversation) => void
}

interface Post {
  chat: string
  /** A repetition of the operation has the same id, so that it sends nothing twice. */
  id: string
  text: string
}

const isText = ({ typed, erased }: Message) => !erased && (typed?.kind ?? 'message') === 'message'

export const operations = {
  async chats({ me, catchUp }: Context) {
    await catchUp()
    const describe = async ({ id, info }: Conversation) => ({
      id,
      name: info.directWith ? `@${await nameOf(me, info.directWith)}` : info.name,
      members: info.members.length,
      accepted: info.accepted,
      invitedBy: info.accepted || !info.invitedBy ? undefined : await nameOf(me, info.invitedBy),
    })
    return Promise.all(me.inbox().map(describe))
  },

  /** Returns the id of a chat that can take messages, after the ids of the replaced chats that lead to it. */
  async find(context: Context, typed: string) {
    const { me } = context
    const chat = await findChat(context, typed, true)
    checkWritable(me, chat)
    const earlier = me.conversations().filter(other => other.info.replacedBy && latestOf(me, other) === chat)
    return [...earlier, chat].map(({ id }) => id)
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
    const members = await Promise.all(accounts.map(account => context.me.resolve(account)))
    await chat.approve({ members, admins: [], permissions: [] })
  },

  /** Resolves once the server has the message. */
  async send(context: Context, post: Post, given: { name: string; base64: string }[]) {
    const { me, signal, report, onRefused } = context
    const chat = await findChat(context, post.chat, true)
    checkWritable(me, chat)
    const files: Attachment[] = []
    for (const { name, base64 } of given) {
      const onProgress = (done: number, total: number) => void report({ upload: { name, done, total } })
      const options = { name, type: mime.getType(name) ?? undefined, signal, onProgress }
      files.push(await chat.upload(Buffer.from(base64, 'base64'), options))
    }
    signal.throwIfAborted() // A command that has given up has already reported that nothing was sent.
    const options = { id: post.id, onStored: () => void report({ stored: true }) }
    await chat.post({ text: post.text, files }, options).catch((error: unknown) => {
      onRefused(chat)
      throw error
    })
  },

  /** Resolves once the message is in the outbox, even if the device is offline. `post.chat` is the id of a chat. */
  async enqueue({ me, onRefused }: Context, { chat: convoId, id, text }: Post) {
    const chat = latestOf(me, me.conversation(convoId))
    checkWritable(me, chat)
    const sent = new Promise<{ outcome: Promise<string> }>((resolve, reject) => {
      const onStored = () => {
        resolve({ outcome })
      }
      const outcome = chat.post(text, { id, onStored })
      outcome.catch(reject)
    })
    ;(await sent).outcome.catch(() => {
      onRefused(chat)
    })
  },

  async tail(context: Context, typed: string, { last, position: from }: TailStart) {
    const { me, signal, report } = context
    let chat = from ? me.conversation(from.convoId) : await findChat(context, typed)
    checkMember(chat)
    for (let index = from?.index ?? (await startOf(chat, last)); ; index = 0) {
      const convoId = chat.id
      await report({ position: { convoId, index } })
      for await (const message of chat.messages({ from: index, signal })) {
        const position = { convoId, index: message.index + 1 }
        if (isText(message)) await report({ position, message: await show(me, chat, message) })
      }
      signal.throwIfAborted()
      if (!chat.info.replacedBy) throw new Error('this account is no longer in the chat')
      const successor = await awaitSuccessor(me, chat)
      if (successor === chat) checkWritable(me, chat)
      chat = successor
    }
  },

  /** Does nothing, but fails if the device cannot be opened. */
  check: () => undefined,

  /** Never ends, so that some process keeps the device open and sends its outbox. */
  hold: () => new Promise<never>(() => undefined),
}

export type Operations = typeof operations

/** Returns the index at which the chat's `last` most recent text messages begin. */
async function startOf(chat: Conversation, last: number): Promise<number> {
  const end = chat.info.messageCount
  if (last === 0 || end === 0) return end
  const indexes: number[] = []
  for await (const message of chat.messages({ from: Math.max(0, end - MAX_LOOKBACK) })) {
    if (isText(message)) indexes.push(message.index)
    if (message.index + 1 >= end) break
  }
  return indexes.slice(-last)[0] ?? end
}

async function show(me: Catbird, chat: Conversation, message: Message): Promise<ShownMessage> {
  const { id, index, createdAt: at, sender, typed } = message
  const [convoId, { text }] = [chat.id, (await chat.entry(id)) ?? message] // The entry has the latest edit.
  const files = (typed?.files ?? []).map(({ name, type, size }) => ({ name, type, size }))
  return { convoId, index, id, at, sender, from: await nameOf(me, sender), text, replyTo: typed?.replyTo, files }
}
