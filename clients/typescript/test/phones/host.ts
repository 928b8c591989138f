// Runs the app in a process of its own. For Hermes, it is also the network, the clock and the crypto library.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createInterface } from 'node:readline'
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { DeviceRecord, SqliteConnection } from '@catbird/client'
import { nodeSqlite } from '@catbird/client/node'
import WebSocket from 'ws'
import { Deferred, within } from '../../src/base/async.js'
import { cluster, newDirectory, recordsOf } from '../support/clients.js'
import { accountIn, answerQuery } from '../support/repository.js'
import type { Commands } from './app.js'
import { MARK, toAscii, Wire, type Call } from './wire.js'

const CALL_TIMEOUT_MS = 180_000

export type HttpResult = { url: string; status: number; headers: [string, string][]; body: Uint8Array }
export type Host = ReturnType<typeof functionsFor>
type Guest = Commands & { emit(name: string, event: object): void; installCrypto(): void }

export interface Runtime {
  command: string[]
  /** Scripts for the prompt of Hermes, which has no other way to read input. */
  scripts?: string[]
  env?: NodeJS.ProcessEnv
}

export interface App {
  call: Call<Guest>
  /** Lasting errors, and what the app has written to its console. */
  logs: string[]
  /** Drops what arrives on the open WebSockets, as the network of a sleeping phone does. Only for Hermes. */
  silence(): void
}

function onLoopback(url: string): string {
  assert.equal(new URL(url).hostname, '127.0.0.1')
  return url
}

/** Calls Node's Web Crypto. The app gets a number for each key. */
function subtleProxy() {
  const keys: CryptoKey[] = []
  const map = (value: unknown, change: (field: unknown) => unknown) =>
    Object.prototype.toString.call(value) === '[object Object]'
      ? Object.fromEntries(Object.entries(value as object).map(([name, field]) => [name, change(field)]))
      : value
  const toKeys = (value: unknown): unknown => keys[(Object(value) as { $key: number }).$key] ?? map(value, toKeys)
  const fromKeys = (value: unknown): unknown =>
    value instanceof CryptoKey
      ? { $key: keys.push(value) - 1, type: value.type, algorithm: value.algorithm, usages: value.usages }
      : map(value, fromKeys)
  return async (name: string, args: unknown[]) =>
    fromKeys(await Reflect.apply(crypto.subtle[name as keyof SubtleCrypto], crypto.subtle, args.map(toKeys)))
}

/** Gives the app a directory with real SQLite databases. */
function sqliteProxy() {
  const directory = newDirectory()
  const connections: SqliteConnection[] = []
  mkdirSync(directory)
  return {
    openDatabase: async (name: string) => connections.push(await nodeSqlite()(`${directory}/${name}`)) - 1,
    query: (id: number, sql: string, parameters: (string | Uint8Array)[]) => connections[id]!.query(sql, parameters),
    closeDatabase: async (id: number) => void (await connections[id]!.close()),
  }
}

function functionsFor(app: App, sockets: Map<number, WebSocket>, ready: () => void, crash: (reason: string) => void) {
  return {
    ready,
    crash,
    log: (text: string) => void app.logs.push(text),
    token: (did: string) => cluster.token(did),
    putRecord: (did: string, deviceId: string, record: DeviceRecord) => void recordsOf(did).set(deviceId, record),
    sleep: (ms: number) => sleep(ms, undefined, { ref: false }),
    subtle: subtleProxy(),
    ...sqliteProxy(),
    async http(url: string, init: RequestInit, bytes: Uint8Array | null): Promise<HttpResult> {
      const response = await fetch(onLoopback(url), { ...init, body: bytes?.slice() })
      const body = new Uint8Array(await response.arrayBuffer())
      return { url, status: response.status, headers: [...response.headers], body }
    },
    connect(id: number, url: string, protocols: string[]): void {
      const socket = new WebSocket(onLoopback(url), protocols)
      const emit = (name: string, fields: object) => app.call('emit', name, { id, ...fields }).catch(() => undefined)
      sockets.set(id, socket)
      socket.on('open', () => emit('websocketOpen', { protocol: socket.protocol }))
      socket.on('message', data => emit('websocketMessage', { type: 'text', data: String(data) }))
      socket.on('error', ({ message }) => emit('websocketFailed', { message }))
      socket.on('close', code => emit('websocketClosed', { code }))
    },
    send: (id: number, text: string) => sockets.get(id)?.send(text),
    disconnect: (id: number) => sockets.get(id)?.close(),
  }
}

/** Starts the app, and ends it after the test. */
export async function startApp(t: TestContext, { command: [program = '', ...args], scripts, env }: Runtime) {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'], env })
  const write = (line: string) => child.stdin.write(`${line}\n`)
  const literal = (text: string) => toAscii(JSON.stringify(text))
  const wire = new Wire<Guest>(line => write(scripts ? `wire.receive(${literal(line)})` : line))
  const sockets = new Map<number, WebSocket>()
  const ready = new Deferred()
  const explain = (error: Error): never => {
    throw Object.assign(error, { logs: app.logs })
  }
  const app: App = {
    call: (name, ...values) => within(CALL_TIMEOUT_MS, wire.call(name, ...values)).catch(explain),
    logs: [],
    silence: () => sockets.forEach(socket => socket.removeAllListeners('message')),
  }
  const crash = (reason: string) => {
    ready.reject(new Error(reason))
    wire.end(reason)
  }
  Object.assign(wire.functions, functionsFor(app, sockets, ready.resolve, crash))
  child.stdin.on('error', () => undefined)
  child.on('error', ready.reject).on('close', () => crash('the app has ended'))
  createInterface(child.stdout).on('line', line => {
    if (line.includes(MARK)) wire.receive(line.slice(line.indexOf(MARK) + MARK.length))
    else if (!/^(undefined)?$/.test(line)) app.logs.push(line.slice(0, 500))
  })
  t.after(() => {
    child.kill('SIGKILL')
    for (const socket of sockets.values()) socket.terminate()
  })
  for (const script of scripts ?? [])
    write(`try { void (0, eval)(${literal(script)}) } catch (e) { wire.call('crash', e.stack) }`)
  await within(CALL_TIMEOUT_MS, ready.promise).catch(explain)
  return app
}

/** Serves the simulated PLC directory and PDS over HTTP. It redirects each request about `did:plc:redirected`. */
export async function startPds(t: TestContext) {
  const paths: string[] = []
  const answer = (url: URL): Response => {
    const did = accountIn(url.searchParams)
    paths.push(url.pathname)
    if (did === 'did:plc:redirected') return Response.redirect(`${origin}/target`)
    if (did) return answerQuery(url, recordsOf(did))
    return Response.json({ id: url.pathname.slice(1), service: [{ id: '#atproto_pds', serviceEndpoint: origin }] })
  }
  const server = createServer((request, response) => {
    const result = answer(new URL(request.url ?? '', origin))
    void result.text().then(text => response.writeHead(result.status, Object.fromEntries(result.headers)).end(text))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close().closeAllConnections())
  const origin: string = `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`
  return { origin, paths }
}
