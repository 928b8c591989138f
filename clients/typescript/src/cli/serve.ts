// The HTTP server of `catbird serve`: its routes, its status codes and its log.
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { unescape } from 'node:querystring'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from './connection.js'
import { sendFile, streamMessages } from './feed.js'
import { accessOf, noteAddress } from './hooks.js'
import { BadRequest, fieldsOf } from './payloads.js'
import { print, toJson, warn } from './terminal.js'
import { Webhooks } from './webhook.js'

const MAX_CONNECTIONS = 256
const TIMEOUT_MS = 10_000
/** Within this time, the log counts the repetitions of a line instead of printing them. */
const QUIET_MS = 60_000
const MAX_COUNTED_LINES = 1000
const REOPEN_MS = 1000

/**
 * Any other error gets 503, because senders such as Alertmanager repeat a request only after a 5xx. Without a text
 * here, the answer has the error's own message. Other messages are only logged, because they can name members.
 */
const ANSWERS: Record<string, [status: number, text?: string] | undefined> = {
  InvalidRequest: [400],
  NotAuthorized: [403, 'only admins can write in the group'],
  UploadsDisabled: [403],
  UploadNotFound: [404],
  NotMember: [410, 'the account is no longer in the chat'],
  ConvoNotFound: [410, 'the account is no longer in the chat'],
  FileDamaged: [410],
  UploadTooLarge: [413],
  PictureUnreadable: [415],
  VideoUnreadable: [415],
  TooFast: [503],
  QueueFull: [503],
  NotAccepted: [503, 'the account must first accept its invitation: see the log of catbird serve'],
  UnconfirmedMembers: [503, 'a member must first be approved: see the log of catbird serve'],
}

const repetitions = new Map<string, number>()

function log(line: string): void {
  const count = repetitions.get(line)
  if (count === undefined) warn(line)
  if (repetitions.size >= MAX_COUNTED_LINES) logRepetitions()
  repetitions.set(line, count === undefined ? 0 : count + 1)
}

function logRepetitions(): void {
  for (const [line, count] of repetitions) if (count > 0) warn(`${line} (repeated: ${String(count)})`)
  repetitions.clear()
}

function refuse(response: ServerResponse, chat: string | undefined, error: unknown): void {
  if (response.destroyed) return
  const { code = '', message } = error as Error & { code?: string }
  const [status, text = message] =
    error instanceof BadRequest
      ? [error.status]
      : (ANSWERS[code] ?? [503, 'try again later: see the log of catbird serve'])
  log(`a request${chat ? ` for ${chat}` : ''} was refused with ${String(status)}: ${message}`)
  if (response.headersSent) {
    response.socket?.end() // The stream lacks its last chunk, so the reader sees that it has failed.
    return
  }
  if (status === 503) response.setHeader('retry-after', '1')
  if (!chat) response.setHeader('connection', 'close') // Without a secret, nobody can occupy a connection for long.
  response.req.resume()
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${text}\n`)
}

/** Listens on `address`, and keeps the device open. It ends only with an error. */
export async function serve(connection: Connection, address: string): Promise<never> {
  const [, host = '127.0.0.1', port] = /^(?:\[?(.+?)\]?:|:)?(\d{1,5})$/.exec(address.trim()) ?? []
  if (!port) throw new Error('--listen needs a port, or an address and a port, such as 127.0.0.1:8477')
  await connection.call('check', [])
  const webhooks = new Webhooks(connection)

  async function answer(request: IncomingMessage, response: ServerResponse, access?: ReturnType<typeof accessOf>) {
    const { method = '', url = '' } = request
    if (url === '/health' && ['GET', 'HEAD'].includes(method)) {
      const health = toJson(await connection.call('check', [], { timeoutMs: TIMEOUT_MS }))
      return response.setHeaders(new Headers({ 'content-type': 'application/json', connection: 'close' })).end(health)
    }
    if (!access) throw new BadRequest('no chat has this URL: catbird hook CHAT prints it', 404)
    const { chat, isForReading, file } = access
    const query = new URLSearchParams(fieldsOf(access.query))
    if (isForReading && method !== 'GET') throw new BadRequest('this URL only reads: send a GET', 405)
    if (isForReading)
      return file
        ? sendFile(connection, response, chat, unescape(file))
        : streamMessages(connection, response, chat, query)
    if (method !== 'POST' && method !== 'PUT') throw new BadRequest('this URL only posts: send a POST', 405)
    await webhooks.post(request, chat, query)
    return response.setHeader('content-type', 'text/plain').end('ok') // Programs for Slack's webhooks expect this text.
  }

  const limits = { headersTimeout: TIMEOUT_MS, connectionsCheckingInterval: 1000 }
  const server = createServer({ ...limits, keepAlive: true, keepAliveInitialDelay: QUIET_MS }, (request, response) => {
    let access: ReturnType<typeof accessOf>
    Promise.resolve()
      .then(() => answer(request, response, (access = accessOf(request.url ?? ''))))
      .catch((error: unknown) => {
        refuse(response, access?.chat, error)
      })
  })
  server.maxConnections = MAX_CONNECTIONS
  server.on('drop', () => {
    log(`a connection was refused, because ${String(MAX_CONNECTIONS)} are open`)
  })
  await once(server.listen(Number(port), host), 'listening')
  const bound = `${host.includes(':') ? `[${host}]` : host}:${String((server.address() as AddressInfo).port)}`
  noteAddress(bound)
  setInterval(logRepetitions, QUIET_MS)
  process.once('exit', logRepetitions)
  await print(`Listening on http://${bound}. Run catbird hook CHAT for the secret URL of a chat.`)

  for (;;) {
    await connection.call('hold', [], { timeoutMs: 0 }).catch((error: unknown) => {
      const { code = '', message } = error as Error & { code?: string }
      if (!['StoreFailed', 'ENOSPC', 'EDQUOT'].includes(code)) throw error
      log(`the device is closed until its store works again: ${message.replace(/, \w+ '.*/, '')}`)
    })
    await sleep(REOPEN_MS)
  }
}
