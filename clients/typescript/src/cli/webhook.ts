// Turns a request to a chat's URL for posting into a message.
import { randomUUID } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import type { Connection } from './connection.js'
import { idOfKey, StoredIds } from './hooks.js'
import { BadRequest, textOf } from './payloads.js'
import type { Post } from './posting.js'
import { Spool } from './spool.js'

/** A text from a larger body is shortened, and is also sent whole as a file. */
const LONG_BODY_BYTES = 256 * 1024
const SHORTENED_LENGTH = 4000
/** A larger body is sent unchanged as a file, because converting it would hold up all chats. */
const MAX_CONVERTED_BYTES = 4 * 1024 * 1024
/** Each chat takes a burst of this many messages, and then `RATE` a second. */
const BURST = 100
const RATE = 40
const TIMEOUT_MS = 10_000

export class Webhooks {
  readonly #stored = new StoredIds()
  /** For each chat that has a URL, the time at which its burst is available again. */
  readonly #restedAt = new Map<string, number>()

  constructor(private readonly connection: Connection) {}

  /** Resolves once the message is in the outbox. */
  async post(request: IncomingMessage, chat: string, query: URLSearchParams): Promise<void> {
    const { 'idempotency-key': key, 'content-type': type = '', 'content-encoding': encoding } = request.headers
    const id = key ? idOfKey(chat, String(key)) : randomUUID()
    if (this.#stored.has(id)) return
    this.#checkRate(chat)
    if (/^multipart\//i.test(type) || (encoding ?? 'identity') !== 'identity')
      throw new BadRequest('send the body uncompressed and in one part. To send it as a file, add ?file=NAME', 415)
    using spool = new Spool()
    const path = await spool.add(request.iterator({ destroyOnReturn: false }))
    const post: Post = {
      chat,
      id,
      text: query.get('text') ?? '',
      files: [],
      reply: query.get('reply') || undefined,
      mention: query.getAll('mention'),
      keepMetadata: ['', '1', 'true'].includes(query.get('keep-metadata') ?? 'false'),
    }
    const { size } = statSync(path)
    if (query.has('file')) post.files.push({ name: query.get('file') || undefined, path })
    else if (size > MAX_CONVERTED_BYTES) {
      post.files.push({ name: type.includes('json') ? 'message.json' : undefined, path })
      post.text ||= 'This message is too large to show, so it is attached.'
    } else if (size > 0 || !post.text) post.text += (post.text && '\n') + textOf(readFileSync(path), type)
    if (size > LONG_BODY_BYTES && post.files.length === 0 && post.text.length > SHORTENED_LENGTH) {
      post.wholeText = await spool.add([Buffer.from(post.text)])
      post.text = `${post.text.slice(0, SHORTENED_LENGTH).replace(/\n.{0,500}$|[\ud800-\udbff]$/, '')}\n…`
    }
    await this.connection.call('enqueue', [post], { timeoutMs: TIMEOUT_MS })
    if (key) this.#stored.add(id)
  }

  #checkRate(chat: string): void {
    const now = performance.now()
    const at = Math.max(this.#restedAt.get(chat) ?? 0, now) + 1000 / RATE
    if (at - now > (1000 * BURST) / RATE)
      throw Object.assign(new Error(`a chat takes ${String(RATE)} messages a second`), { code: 'TooFast' })
    this.#restedAt.set(chat, at)
  }
}
