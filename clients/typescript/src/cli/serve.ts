// The HTTP server that turns webhooks into messages.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { chatOfPath, idOfKey, noteAddress, StoredIds } from './hooks.js'
import type { Connection } from './connection.js'
import { textOf } from './payloads.js'
import { readUpTo, warn } from './terminal.js'

const MAX_BODY_BYTES = 256 * 1024
/** Each chat takes a burst of this many messages, and then `RATE` a second. */
const BURST = 100
const RATE = 40
const MAX_CONNECTIONS = 256
const TIMEOUT_MS = 10_000
/** The log has each refusal at most once in this time. */
const QUIET_MS = 60_000

type Answer = [status: number, text: string]

/** The errors' own messages are only logged, because they can name members. */
const ANSWER_TO_ERROR: Record<string, Answer | undefined> = {
  QueueFull: [429, 'the outbox of the chat is full: try again later'],
  NotAuthorized: [403, 'only admins can write in the group'],
  NotMember: [410, 'the account is no longer in the chat'],
  ConvoNotFound: [410, 'the account is no longer in the chat'],
  NotAccepted: [409, 'the account must first accept its invitation: see the log of catbird serve'],
  UnconfirmedMembers: [409, 'a member must first be approved: see the log of catbird serve'],
  ERR_ENCODING_NOT_SUPPORTED: [415, 'the charset is unknown'],
}

/** Listens on `address`, and returns the bound address with the actual port. */
export async function serve(connection: Connection, address: string): Promise<string> {
  const [, host = '127.0.0.1', port] = /^(?:\[?(.+?)\]?:|:)?(\d{1,5})$/.exec(address.trim()) ?? []
  if (!port) throw new Error('--listen needs a port, or an address and a port, such as 127.0.0.1:8477')
  const stored = new StoredIds()
  /** For each chat that has a URL, the time at which its burst is available again. */
  const restedAt = new Map<string, number>()

  function isWithinRate(chat: string): boolean {
    const now = performance.now()
    const at = Math.max(restedAt.get(chat) ?? 0, now) + 1000 / RATE
    if (at - now > (1000 * BURST) / RATE) return false
    restedAt.set(chat, at)
    return true
  }

  async function answer(request: IncomingMessage): Promise<Answer> {
    const chat = chatOfPath(request.url ?? '')
    if (!chat) return [404, 'no chat has this URL: catbird hook CHAT prints it']
    if (request.method !== 'POST' && request.method !== 'PUT') return [405, 'send a POST']
    const key = request.headers['idempotency-key']
    const id = key ? idOfKey(chat, String(key)) : randomUUID()
    if (stored.has(id)) return [200, 'ok']
    if (!isWithinRate(chat)) return [429, `a chat takes ${String(RATE)} messages a second`]
    const { 'content-type': type = '', 'content-encoding': encoding = 'identity' } = request.headers
    const charset = /charset="?([\w-]+)/i.exec(type)?.[1]
    if (/^multipart\//i.test(type) || encoding !== 'identity')
      return [415, 'send the body uncompressed and in one part']
    const body = await readUpTo(request.iterator({ destroyOnReturn: false }), MAX_BODY_BYTES)
    if (!body) return [413, `the body must have at most ${String(MAX_BODY_BYTES)} bytes`]
    const text = textOf(new TextDecoder(charset).decode(body), type.toLowerCase())
    if (!text)
      return [400, 'the body has no text: send plain text, or valid JSON in the format of Slack or Alertmanager']
    await connection.call('enqueue', [{ chat, id, text }], { timeoutMs: TIMEOUT_MS })
    if (key) stored.add(id)
    return [200, 'ok'] // Programs that are written for Slack's webhooks expect this text.
  }

  const logged = new Set<string>()
  setInterval(() => {
    logged.clear()
  }, QUIET_MS).unref()
  function refusalOf({ url = '' }: IncomingMessage, error: unknown): Answer {
    const { code = '', message } = error as Error & { code?: string }
    const line = `webhooks for ${String(url.split('/')[1])} are refused: ${message}`
    if (!logged.has(line)) warn(line)
    logged.add(line)
    return ANSWER_TO_ERROR[code] ?? [503, 'the message was not taken: see the log of catbird serve']
  }

  const limits = { requestTimeout: TIMEOUT_MS, headersTimeout: TIMEOUT_MS, connectionsCheckingInterval: 1000 }
  const server = createServer(limits, (request, response) => {
    void answer(request)
      .catch((error: unknown) => refusalOf(request, error))
      .then(([status, text]) => {
        if (status === 429 || status === 503) response.setHeader('retry-after', '1')
        request.resume()
        response.writeHead(status, { 'content-type': 'text/plain' }).end(status === 200 ? text : `${text}\n`)
      })
  })
  server.maxConnections = MAX_CONNECTIONS
  await once(server.listen(Number(port), host), 'listening')
  const bound = `${host.includes(':') ? `[${host}]` : host}:${String((server.address() as AddressInfo).port)}`
  noteAddress(bound)
  return bound
}
