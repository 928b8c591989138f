// The operations that post a message.
import { Readable } from 'node:stream'
import type { ReadableStream } from 'node:stream/web'
import { setTimeout as sleep } from 'node:timers/promises'
import { CatbirdError, findMentions, MAX_MENTIONS, removeMetadata } from '@catbird/client'
import type { Attachment, Catbird, Conversation, Draft } from '@catbird/client'
import mime from 'mime'
import { checkWritable, findChat, latestOf } from './chats.js'
import type { Context } from './operations.js'
import { WHOLE_TEXT } from './refused.js'
import { blobOf, Spool } from './spool.js'

/** How long a message waits for the handles of members that the device has not looked up yet. */
const LOOKUP_MS = 3000

export interface Post {
  chat: string
  /** A repetition of the operation has the same id, so that it sends nothing twice. */
  id: string
  text: string
  /** Files in the spool. One without a name is the input of `send`. */
  files: { name?: string; path: string }[]
  /** If `text` is shortened, the file in the spool that has all of it. */
  wholeText?: string
  reply?: string
  /** The handles or DIDs of members to mention, besides those that the text has. */
  mention?: string[]
  keepMetadata?: boolean
}

/** Resolves once the server has the message. */
export async function send(context: Context, post: Post): Promise<void> {
  const chat = await findChat(context, post.chat, true)
  const { sent } = await context.refused.store(chat, await draftOf(context, chat, post), post.id)
  await context.report({ stored: true })
  await sent
}

/** Resolves once the message is in the outbox. Without `files`, that works offline. `post.chat` is the id of a chat. */
export async function enqueue(context: Context, post: Post): Promise<void> {
  const chat = latestOf(context.me, context.me.conversation(post.chat))
  await context.refused.store(chat, await draftOf(context, chat, post), post.id)
}

async function draftOf(context: Context, chat: Conversation, post: Post): Promise<Draft> {
  checkWritable(context.me, chat)
  await context.refused.check(chat)
  const files: Draft['files'] = []
  // Uploading first lets the caller learn that the server refuses a file.
  for (const file of post.files) files.push(await upload(context, chat, file, post.keepMetadata))
  if (post.wholeText) files.push({ ...WHOLE_TEXT, data: await blobOf(post.wholeText) })
  const mentions = await mentionsIn(context.me, chat, post)
  context.signal.throwIfAborted() // A command that has given up has already reported that nothing was sent.
  return { text: post.text, replyTo: post.reply, files, mentions }
}

async function upload(
  { signal, report }: Context,
  chat: Conversation,
  file: Post['files'][number],
  keepMetadata = false,
): Promise<Attachment> {
  const whole = await blobOf(file.path)
  const explain = (error: unknown) => {
    if (!(error instanceof CatbirdError)) throw error
    const hint = 'To send it as it is, with any location in it, add --keep-metadata, or keep-metadata to the URL'
    throw new CatbirdError(error.code, `${file.name ?? 'the input'}: ${error.message}. ${hint}`)
  }
  const bare = keepMetadata ? whole : await removeMetadata(whole).catch(explain)
  using spool = new Spool()
  const data = bare === whole ? whole : await blobOf(await spool.add(Readable.fromWeb(bare.stream() as ReadableStream)))
  const name = file.name ?? `output.${mime.getExtension(bare.type || 'text/plain') ?? 'txt'}`
  const onProgress = (done: number, total: number) => void report({ upload: { name, done, total } })
  return await chat.upload(data, { name, type: mime.getType(name) ?? bare.type, signal, onProgress })
}

/** It looks up the members and not the handles in the text, because that would reveal a part of the text. */
async function mentionsIn(me: Catbird, chat: Conversation, { text, mention = [] }: Post): Promise<string[]> {
  const { members } = chat.info
  const wanted = [...mention.map(name => `@${name.trim().replace(/^@/, '')}`), text].join('\n')
  if (!/(?<![a-z\d])[@＠](did:|[a-z\d-]+\.)/i.test(wanted)) return []
  const tooLate = sleep(LOOKUP_MS, undefined, { ref: false })
  const withHandle = async (did: string) => ({
    did,
    handle: (await me.person(did)).handle ?? (await Promise.race([me.handleOf(did).catch(() => undefined), tooLate])),
  })
  const found = findMentions(wanted, await Promise.all(members.map(withHandle))).map(({ did }) => did)
  return [...new Set([...members.filter(did => mention.includes(did)), ...found])].slice(0, MAX_MENTIONS)
}
