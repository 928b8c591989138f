// The operations that read messages and their files.
import { writeFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { CatbirdError } from '@catbird/client'
import type { Attachment, Catbird, Conversation, Message, MessageEntry } from '@catbird/client'
import { awaitSuccessor, checkMember, checkWritable, findChat, latestOf, nameOf } from './chats.js'
import type { Context } from './operations.js'

/** How many entries are searched for the last messages, or for a file. Edits and reactions count too. */
const MAX_LOOKBACK = 2000
/** How long `tail` waits for shared history, and for its download to start if there are other messages to show. */
const LOADING_MS = 10_000
const STARTING_MS = 1000

export interface TailStart {
  /** Continues after a position that was reported earlier. */
  after?: string
  /** Otherwise, starts with this many earlier messages. Without it, `typed` is an id, and all messages come. */
  last?: number
  /** The id of the chat to which `after` must belong. */
  within?: string
  /** Ends instead of waiting for new messages. */
  poll?: boolean
}

export interface ShownMessage {
  convoId: string
  /** Missing for shared history. */
  index?: number
  /** The value for `after` with which the next message follows. */
  position: string
  id: string
  at: string
  sender: string
  /** The sender's verified handle, or else the DID. */
  from: string
  own: boolean
  text: string
  replyTo?: string
  mentions: string[]
  files: Pick<Attachment, 'name' | 'type' | 'size'>[]
}

const isText = ({ typed, erased }: Message) => !erased && (typed?.kind ?? 'message') === 'message'

/** Indexes differ between devices, so a position names its device. */
const positionOf = (me: Catbird, chat: Conversation, index: number) => `${me.deviceId}.${chat.id}.${String(index)}`

export async function tail(context: Context, typed: string, start: TailStart): Promise<void> {
  const { me, signal, report } = context
  let [chat, index] = await begin(context, typed, start)
  checkMember(chat)
  for (; ; index = 0) {
    await report({ position: positionOf(me, chat, index) })
    const end = start.poll ? chat.info.messageCount : Infinity
    for await (const message of index < end ? chat.messages({ from: index, signal }) : []) {
      const position = positionOf(me, chat, message.index + 1)
      const entry = isText(message) && (await chat.entry(message.id)) // The entry has the latest edit.
      if (entry && !entry.deleted) await report({ position, message: await show(me, entry, position, message.index) })
      if (message.index + 1 >= end) break
    }
    signal.throwIfAborted()
    if (start.poll && !chat.info.replacedBy) return
    if (!chat.info.replacedBy) throw new CatbirdError('NotMember', 'this account is no longer in the chat')
    const successor = await awaitSuccessor(me, chat)
    if (successor === chat) checkWritable(me, chat)
    chat = me.conversation(chat.info.replacedBy)
  }
}

/** Returns the chat and the index at which to start. It first reports the part of the last messages that was shared. */
async function begin(context: Context, typed: string, start: TailStart): Promise<[Conversation, number]> {
  const { me, signal, report } = context
  const { after, last, within } = start
  if (after) {
    const [, convoId, index] = /\.(\w+)\.(\d+)$/.exec(after) ?? []
    const chat = me.conversations().find(({ id }) => id === convoId)
    const isKnown = chat && after === positionOf(me, chat, Math.min(Number(index), chat.info.messageCount))
    if (isKnown && (!within || latestOf(me, chat) === latestOf(me, me.conversation(within))))
      return [chat, Number(index)]
    throw new CatbirdError(
      'InvalidRequest',
      'the position is not one that this device has given out for this chat: drop it',
    )
  }
  if (last === undefined) return [me.conversation(typed), 0]
  const chat = await findChat(context, typed)
  checkMember(chat)
  const mayGetMore = ({ loading, history, messageCount, lastMessage }: Conversation['info'], ms: number) =>
    loading ?? (history && messageCount <= last && (!lastMessage || ms < STARTING_MS))
  for (let ms = 0; last > 0 && ms < LOADING_MS && mayGetMore(chat.info, ms); ms += 50)
    await sleep(50, undefined, { signal })
  const end = chat.info.messageCount
  const indexes: number[] = []
  for await (const message of last > 0 && end > 0 ? chat.messages({ from: Math.max(0, end - MAX_LOOKBACK) }) : []) {
    if (isText(message)) indexes.push(message.index)
    if (message.index + 1 >= end) break
  }
  const index = indexes.slice(-last)[0] ?? end
  const position = positionOf(me, chat, index)
  const shared = indexes.length < last ? (await entriesOf(chat)).filter(({ sharedBy }) => sharedBy) : []
  for (const entry of shared.slice(indexes.length - last)) await report({ message: await show(me, entry, position) })
  return [chat, index]
}

async function entriesOf(chat: Conversation): Promise<MessageEntry[]> {
  const timeline = await chat.timeline({ limit: MAX_LOOKBACK })
  timeline.close()
  return timeline.entries.filter(entry => entry.kind === 'message').filter(({ deleted }) => !deleted)
}

async function show(me: Catbird, entry: MessageEntry, position: string, index?: number): Promise<ShownMessage> {
  const { convoId, id, at, sender, own, text, replyTo, mentions = [] } = entry
  const files = entry.files.map(({ name, type, size }) => ({ name, type, size }))
  const from = await nameOf(me, sender)
  return { convoId, index, position, id, at, sender, from, own, text, replyTo: replyTo?.id, mentions, files }
}

/** Writes a file to `path` in the spool, and returns its name. `wanted` is MESSAGE_ID/INDEX, or the name of a file. */
export async function save(context: Context, typed: string, wanted: string, path: string): Promise<string> {
  const { signal, report } = context
  const chat = await findChat(context, typed)
  const [, id, index] = /^([\da-f]{64})\/(\d+)$/.exec(wanted) ?? []
  const file = id
    ? (await chat.entry(id))?.files[Number(index)]
    : (await entriesOf(chat))
        .flatMap(({ files }) => files)
        .findLast(({ name }) => name.normalize() === wanted.normalize())
  if (!file) throw new CatbirdError('UploadNotFound', 'the chat has no such file: catbird tail shows the files')
  const onProgress = (done: number, total: number) => void report({ upload: { name: file.name, done, total } })
  await writeFile(path, await chat.downloadBytes(file, { signal, onProgress }), { flag: 'r+' })
  return file.name
}
