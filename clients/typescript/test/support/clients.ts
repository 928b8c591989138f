import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, type TestContext } from 'node:test'
import {
  Catbird,
  memoryStore,
  repositoryIdentity,
  type Conversation,
  type ConversationInfo,
  type DeviceRecord,
  type Events,
  type OpenStore,
  type Options,
  type Policy,
} from '@catbird/client'
import { randomId } from '../../src/base/bytes.js'
import { Cluster } from './cluster.js'
import { accountIn, answerQuery } from './repository.js'
import { editing } from './updates.js'

/** How long a test waits for an event, in milliseconds. */
const PATIENCE = Number(process.env.PATIENCE ?? 60_000)

export let cluster: Cluster
const root = mkdtempSync(join(tmpdir(), 'catbird-client-'))
before(async () => void (cluster = await Cluster.start()))
after(() => cluster.close().finally(() => rmSync(root, { recursive: true })))

export const newDirectory = () => join(root, randomId())
export const newDid = () => `did:plc:${randomId()}`

/** The accounts whose PDS is down. */
export const unreachable = new Set<string>()
export const deactivated = new Set<string>()
const repositories = new Map<string, Map<string, DeviceRecord>>()

/** Returns the device records of an account, by device id. */
export const recordsOf = (did: string) => repositories.get(did) ?? repositories.set(did, new Map()).get(did)!
/** Reports whether the device's record has a current key. */
export const hasRecord = ({ did, deviceId }: { did: string; deviceId: string }) =>
  Boolean(recordsOf(did).get(deviceId)?.signatureKey.$bytes)

/** repositoryIdentity with a simulated PLC directory and PDS. */
export const identity = repositoryIdentity({
  putRecord: async ({ repo, rkey, record }) => recordsOf(repo).set(rkey, record),
  deleteRecord: async ({ repo, rkey }) => recordsOf(repo).delete(rkey),
  async fetch(input) {
    const { origin, pathname, searchParams } = new URL(String(input))
    if (origin === 'https://plc.directory') {
      return Response.json({
        id: pathname.slice(1),
        service: [{ id: '#atproto_pds', serviceEndpoint: 'https://pds.example' }],
      })
    }
    assert.equal(origin, 'https://pds.example')
    const did = accountIn(searchParams)
    if (unreachable.has(did)) return new Response(null, { status: 503 })
    if (deactivated.has(did)) return Response.json({ error: 'RepoDeactivated' }, { status: 400 })
    return answerQuery(new URL(String(input)), recordsOf(did))
  },
})

export type Client = Catbird & { options: Options; errors: string[] }

/** Opens a client, by default of a new account, and closes it after the test. */
export async function open(t: TestContext, overrides: Partial<Options> = {}): Promise<Client> {
  const did = overrides.did ?? newDid()
  const options = {
    service: cluster.url,
    did,
    deviceId: 'laptop',
    token: () => cluster.token(did),
    store: memoryStore(),
    identity,
    ...overrides,
  }
  const client: Client = Object.assign(await Catbird.open(options), { options, errors: [] })
  client.on('error', error => error.temporary || client.errors.push(error.code))
  client.on('change', () => cluster.progress.resolve())
  t.after(() => client.close())
  return client
}

export const next = <E extends keyof Events>(client: Catbird, event: E) =>
  new Promise<Events[E]>(resolve => client.on(event, (...args) => resolve(args)))

/** Waits until `condition` returns a truthy value. It is checked immediately and after each `event`. */
export function until<T>(client: Catbird, event: keyof Events, condition: () => T | false | undefined): Promise<T> {
  const timeout = new Error(`timed out waiting for ${condition}`)
  return new Promise((resolve, reject) => {
    const check = () => {
      const value = condition()
      if (!value) return
      off()
      clearTimeout(timer)
      resolve(value)
    }
    const off = client.on(event, check)
    const timer = setTimeout(reject, PATIENCE, timeout).unref()
    check()
  })
}

export const reaches = (client: Catbird, id: string, status: ConversationInfo['status']) =>
  until(client, 'change', () => client.conversations().find(c => c.id === id && c.info.status === status))

export async function joined(client: Catbird, id: string): Promise<Conversation> {
  const chat = await reaches(client, id, 'active')
  await chat.accept()
  return chat
}

/** Returns the options with which a client can write in what a client with `protection` creates. */
export const fitting = (protection: Options['protection']): Partial<Options> =>
  protection === 'off' ? { protection: 'preferred' } : {}

/** The policy under which every member may set the timer. */
export const ALL_MAY_EDIT = { profile: 'members' } as const

/** Returns two new accounts, and each one's view of their conversation. */
export async function pair(t: TestContext, aliceOptions: Partial<Options> = {}, policy?: Partial<Policy>) {
  const [alice, bob] = await Promise.all([open(t, aliceOptions), open(t, fitting(aliceOptions.protection))])
  const aliceChat = await alice.create({ name: 'Climbing', members: [bob.did], policy })
  return { alice, bob, aliceChat, bobChat: await joined(bob, aliceChat.id), id: aliceChat.id }
}

/** Returns the texts up to `last`, or up to the end of the conversation. */
export async function texts(chat: Conversation, last?: string): Promise<string[]> {
  const all = []
  const signal = AbortSignal.timeout(PATIENCE)
  for await (const { text } of chat.messages({ signal })) {
    all.push(text)
    if (text === last) break
  }
  assert(!signal.aborted, `timed out after ${JSON.stringify(all)} in ${JSON.stringify(chat.info)}`)
  return all
}

export async function assertTexts(chat: Conversation, ...expected: string[]): Promise<void> {
  assert.deepEqual(await texts(chat, expected.at(-1)), expected)
}

/** Returns the texts that are stored now. */
export async function storedTexts(chat: Conversation): Promise<string[]> {
  const all = []
  const messages = chat.messages()
  while (all.length < chat.info.messageCount) all.push((await messages.next()).value!.text)
  await messages.return()
  return all
}

export const gapsOf = (chat: Conversation) => chat.info.gaps.map(gap => gap.reason)

/** Returns a store whose content can be copied, as a backup of a phone or a virtual machine does. */
export function copyableStore(values = new Map<string, Uint8Array>()) {
  const opened: OpenStore = {
    get: async key => values.get(key)?.slice(),
    set: async (key, value) => void values.set(key, value.slice()),
    delete: async key => void values.delete(key),
    close: async () => {},
  }
  return { values, open: async () => opened, copy: () => copyableStore(new Map(values)) }
}

// Of two mocks of one method, node:test leaves the first in place for all later tests.
let shiftMs = 0
const unshifted = Date.now
Date.now = () => unshifted() + shiftMs

/** Moves Date.now for the rest of the test. The server's clock stays right. */
export function shiftClock(t: TestContext, ms: number): void {
  shiftMs += ms
  t.after(() => void (shiftMs -= ms))
}

export const methodOf = (url: unknown) => new URL(String(url)).pathname.split('.').at(-1)

/** Returns a fetch that replaces the output of a query, also where getUpdates has it. */
export const withEdited = <T extends object>(method: string, edit: (output: T) => object, inner = fetch) =>
  editing({ [method]: (output: T) => Object.assign(output, edit(output)) }, inner)

/** Answers as a server that no longer has the group's past states, so that a new device has only its bookmark. */
export const withoutPastStates: typeof fetch = async (url, init) =>
  methodOf(url) === 'getPublicState'
    ? Response.json({ error: 'PublicStateNotFound' }, { status: 404 })
    : fetch(url, init)
