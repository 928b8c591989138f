import assert from 'node:assert/strict'
import { after, before, type TestContext } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { memoryStore, type Catbird, type Conversation, type Store } from '@catbird/client'
import { openWithAgent, type AtprotoAgent } from '@catbird/client/atproto'
import { Network, type Account, type NetworkOptions } from './network.js'

export const PREFIX = 'blue.catbird.mls.'
/** How long a test waits, in milliseconds. The server may need 30 seconds to notice a new key. */
const PATIENCE = 60_000

export let network: Network
before(async () => void (network = await Network.start()))
after(() => network?.close())

/** Replaces the shared network for the rest of the test. */
export async function useOwnNetwork(t: TestContext, options: NetworkOptions): Promise<void> {
  const [shared, own] = [network, await Network.start(options)]
  network = own
  t.after(() => own.close().finally(() => (network = shared)))
}

export type Client = Catbird & { store: Store }

/** Opens a device, by default a new one, and closes it after the test. */
export async function open(t: TestContext, agent: AtprotoAgent, store = memoryStore()): Promise<Client> {
  const client = await openWithAgent(agent, { ...network.options, store })
  t.after(() => client.close())
  return Object.assign(client, { store })
}

/** Creates an account with one open device. */
export async function newUser(t: TestContext, name: string, pds: 0 | 1): Promise<Account & { client: Client }> {
  const account = await network.createAccount(name, pds)
  return { ...account, client: await open(t, account.agent) }
}

/** Polls until `condition` returns a truthy value. The server's caches expire without an event. */
export async function eventually<T>(condition: () => T | undefined | Promise<T | undefined>): Promise<T> {
  for (const signal = AbortSignal.timeout(PATIENCE); !signal.aborted; await delay(250)) {
    const value = await condition()
    if (value) return value
  }
  assert.fail(`timed out waiting for ${condition}`)
}

/** Waits until the device is in the conversation, and accepts it. */
export async function joined(client: Catbird, id: string): Promise<Conversation> {
  const chat = await eventually(() => client.conversations().find(c => c.id === id && c.info.status === 'active'))
  await chat.accept()
  return chat
}

/** Sends a message from each device, and checks that each of the others receives it from that account. */
export async function assertChat(id: string, ...clients: Catbird[]): Promise<void> {
  const chats = await Promise.all(clients.map(client => joined(client, id)))
  for (const [i, from] of chats.entries()) {
    const text = crypto.randomUUID()
    await from.send(text)
    for (const to of chats) assert.equal(await senderOf(to, text), clients[i]!.did, JSON.stringify(to.info))
  }
}

async function senderOf(chat: Conversation, text: string): Promise<string | undefined> {
  for await (const message of chat.messages({ signal: AbortSignal.timeout(PATIENCE) })) {
    if (message.text === text) return message.sender
  }
  return undefined
}

/** Returns two users at different PDSes, and the id of a conversation in which both have written. */
export async function pair(t: TestContext) {
  const [alice, bob] = await Promise.all([newUser(t, 'alice', 0), newUser(t, 'bob', 1)])
  const { id } = await alice.client.create({ name: 'Climbing', members: [bob.handle] })
  await assertChat(id, alice.client, bob.client)
  return { alice, bob, id }
}

/** The body of a response, with its HTTP status. */
export type Reply<T = object> = T & { status: number; error?: string; message?: string }

async function read<T>(response: Response): Promise<Reply<T>> {
  return { ...JSON.parse((await response.text()) || '{}'), status: response.status }
}

function request(method: string, input: object, headers: Record<string, string>): [string, RequestInit] {
  if (/\.(get|list)\w+$/.test(method)) return [`/xrpc/${method}?${new URLSearchParams({ ...input })}`, { headers }]
  const body = JSON.stringify(input)
  return [`/xrpc/${method}`, { method: 'POST', body, headers: { ...headers, 'content-type': 'application/json' } }]
}

/** Calls a method at the agent's PDS. */
export async function callPds<T>(agent: AtprotoAgent, method: string, input = {}, headers = {}): Promise<Reply<T>> {
  return read(await agent.fetchHandler(...request(method, input, headers)))
}

/** Calls a method of Catbird through the proxy of the agent's PDS. */
export const callProxy = <T>(agent: AtprotoAgent, method: string, input = {}) =>
  callPds<T>(agent, PREFIX + method, input, { 'atproto-proxy': `${network.serviceDid}#catbird_mls` })

/** Returns a token for createSession that is valid for ten minutes. */
export async function serviceToken(agent: AtprotoAgent, aud = network.serviceDid): Promise<string> {
  const params = { aud, lxm: `${PREFIX}createSession`, exp: Math.floor(Date.now() / 1000) + 600 }
  const { token, message } = await callPds<{ token?: string }>(agent, 'com.atproto.server.getServiceAuth', params)
  return token ?? assert.fail(message)
}

export async function createSession(token: string): Promise<Reply> {
  const [path, init] = request(`${PREFIX}createSession`, {}, { authorization: `Bearer ${token}` })
  return read(await fetch(network.service + path, init))
}

/** Returns the ids of the devices that have a current key in the account's repository. */
export async function deviceRecords({ agent, did }: Account): Promise<string[]> {
  const params = { repo: did, collection: `${PREFIX}device` }
  const { data } = await agent.call<{ records: { uri: string; value: { signatureKey: Uint8Array } }[] }>(
    'com.atproto.repo.listRecords',
    params,
  )
  return data.records
    .filter(({ value }) => value.signatureKey.length > 0)
    .map(({ uri }) => uri.slice(uri.lastIndexOf('/') + 1))
    .sort()
}
