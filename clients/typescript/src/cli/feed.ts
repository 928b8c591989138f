// Answers the requests to a chat's URL for reading.
import { once } from 'node:events'
import { createReadStream, statSync } from 'node:fs'
import type { ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import type { Connection } from './connection.js'
import { accessOf } from './hooks.js'
import type { Progress } from './operations.js'
import { BadRequest } from './payloads.js'
import { Spool } from './spool.js'
import { toJson } from './terminal.js'

/** Without x-accel-buffering, nginx would hold back the lines. */
const HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff', 'x-accel-buffering': 'no' }

function closing(response: ServerResponse): AbortSignal {
  const closed = new AbortController()
  response.once('close', () => {
    closed.abort()
  })
  return closed.signal
}

/** Writes a line of JSON for each message, until the reader disconnects. */
export async function streamMessages(
  connection: Connection,
  response: ServerResponse,
  chat: string,
  query: URLSearchParams,
): Promise<void> {
  const last = query.get('last')
  if (last !== null && !/^(\d{1,3}|1000)$/.test(last)) throw new BadRequest('last must be a number from 0 to 1000')
  const start = {
    after: query.get('after')?.trim(),
    last: last ? Number(last) : undefined,
    within: chat,
    poll: query.has('poll'),
  }
  const signal = closing(response)
  async function onProgress({ position, message }: Progress): Promise<void> {
    if (!position && !message) return
    if (!accessOf(response.req.url ?? '')) throw new BadRequest('the URL was replaced', 404)
    if (!response.headersSent)
      response.writeHead(200, { ...HEADERS, 'content-type': 'application/x-ndjson' }).flushHeaders()
    start.after = position ?? start.after
    if (message && !response.write(`${toJson(message)}\n`)) await once(response, 'drain', { signal })
  }
  await connection.call('tail', [chat, start], { timeoutMs: 0, isQuiet: true, signal, onProgress })
  response.end()
}

export async function sendFile(
  connection: Connection,
  response: ServerResponse,
  chat: string,
  wanted: string,
): Promise<void> {
  using spool = new Spool()
  const path = spool.create()
  await connection.call('save', [chat, wanted, path], { isQuiet: true, signal: closing(response) })
  // With the type that its sender states, a file could run scripts that read this URL.
  response.writeHead(200, {
    ...HEADERS,
    'content-type': 'application/octet-stream',
    'content-length': statSync(path).size,
  })
  await pipeline(createReadStream(path), response)
}
