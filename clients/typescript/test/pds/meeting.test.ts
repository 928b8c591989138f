// tier: long, pds
// Sixty people create accounts and join a group at one meeting. They share one PDS and one IP address.
import assert from 'node:assert/strict'
import { setMaxListeners } from 'node:events'
import { test, type TestContext } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { memoryStore, type Catbird, type Conversation } from '@catbird/client'
import { setPublicProfile } from '@catbird/client/atproto'
import { network, open, useOwnNetwork } from './support.js'

const ARRIVE_TOGETHER = 10
/** The keys alone need two of the PDS's periods of five minutes. */
const TIMEOUT_MS = 18 * 60_000
const PNG = 'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=='
const picture = { type: 'image/png', data: new Uint8Array(Buffer.from(PNG, 'base64')) }

/** A device that does what the app does with the list of members open. */
class Phone {
  readonly texts = new Set<string | undefined>()
  readonly pictured = new Set<string>()
  /** What shows that a device was removed from the group. */
  readonly drops = new Set<string>()
  readonly #askedAt = new Map<string, number>()
  chat?: Conversation

  constructor(readonly me: Catbird) {
    me.on('person', ({ did, handle, displayName, picture }) => {
      if (handle && displayName && picture) this.pictured.add(did)
    })
    me.on('change', ({ info }) => {
      if (!this.chat) return
      if (info.status !== 'active') this.drops.add(`${me.did} is ${info.status}`)
      for (const did of info.unreachable ?? []) this.drops.add(`${did} has no device`)
    })
  }

  async enter(id: string, signal: AbortSignal): Promise<Conversation> {
    const find = () => this.me.conversations().find(({ info }) => info.accepted && info.status === 'active')
    while (!find()) await delay(250, undefined, { signal })
    const chat = (this.chat = this.me.conversation(id))
    const read = async () => {
      for await (const { text } of chat.messages({ signal })) this.texts.add(text)
    }
    read().catch(() => undefined) // It ends with the test.
    return chat
  }

  showMembers(): void {
    for (const did of this.chat?.info.members ?? []) {
      if (Date.now() < (this.#askedAt.get(did) ?? 0) + 65_000) continue
      this.#askedAt.set(did, Date.now())
      void Promise.allSettled([this.me.person(did), this.me.handleOf(did)])
    }
  }
}

/** Returns the phones once everybody has every message. */
async function meet(t: TestContext, people: number): Promise<Phone[]> {
  const { signal } = t
  setMaxListeners(0, signal)
  const phones: Phone[] = []
  const screens = setInterval(() => {
    for (const phone of phones) phone.showMembers()
  }, 1000)
  t.after(() => {
    clearInterval(screens)
  })
  /** Taps "Try again" after a failure that may pass. */
  async function persist<T>(step: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await step()
      } catch (error) {
        const { temporary, status, name } = error as Error & { temporary?: boolean; status?: number }
        if (!temporary && status !== 429 && name !== 'TimeoutError') throw error
        t.diagnostic(`somebody tries again after ${String(error)}`)
        await delay(10_000, undefined, { signal })
      }
    }
  }
  async function signUp(): Promise<Phone> {
    const { agent } = await persist(() => network.createAccount('singer'))
    await persist(() => setPublicProfile(agent, { displayName: 'A Singer', picture }))
    const store = memoryStore()
    return new Phone(await persist(() => open(t, agent, store)))
  }
  const founder = await signUp()
  const group = await founder.me.create({ name: 'Choir', members: [] })
  const { url } = await group.link('https://chat.example.org/')
  phones.push(founder)
  await founder.enter(group.id, signal)

  const expected: { text: string; readers: Phone[] }[] = []
  const sending: Promise<unknown>[] = []
  async function say(phone: Phone, text: string) {
    const chat = phone.chat ?? (await phone.enter(group.id, signal))
    expected.push({ text, readers: phones.filter(other => other.chat) })
    await chat.send(text)
  }
  while (phones.length < people) {
    const arrived: Phone[] = []
    while (arrived.length < Math.min(ARRIVE_TOGETHER, people - phones.length)) arrived.push(await signUp())
    await Promise.all(arrived.map(({ me }) => me.askToJoin(url)))
    const dids = arrived.map(({ me }) => me.did)
    while ((await group.letIn(...dids)).size > 0) await delay(5000, undefined, { signal })
    phones.push(...arrived)
    sending.push(Promise.all(arrived.map(phone => say(phone, `Hello from ${phone.me.did}`))))
    sending.at(-1)?.catch(() => undefined) // It is awaited below.
    t.diagnostic(`${String(phones.length)} are let in after ${JSON.stringify(await network.control('requests'))}`)
  }
  await Promise.all(sending)
  await Promise.all(phones.map(phone => say(phone, `Goodbye from ${phone.me.did}`)))
  const drops = () => phones.flatMap(phone => [...phone.drops])
  const isMissing = () => expected.some(({ text, readers }) => readers.some(({ texts }) => !texts.has(text)))
  while (isMissing() && drops().length === 0) await delay(250, undefined, { signal })
  assert.deepEqual([...new Set(drops())], [])
  assert.deepEqual(new Set(phones.map(({ chat }) => chat?.info.members.length)), new Set([people]))
  return phones
}

async function limitOfPds(): Promise<string | null> {
  const response = await fetch(`${network.pdsUrls[0]}/xrpc/com.atproto.server.describeServer`)
  return response.headers.get('ratelimit-limit')
}

test('sixty people join and chat within the rate limit of their PDS', { timeout: TIMEOUT_MS }, async t => {
  await useOwnNetwork(t, { rateLimits: { rateLimitsEnabled: true } })
  assert.equal(await limitOfPds(), '3000')
  await meet(t, 60)
  const requests = await network.control('requests')
  t.diagnostic(JSON.stringify(requests))
  assert(requests.refused < 60 * 8, 'the devices have not paused')
})

test('at an address that the PDS exempts, each device asks once for each thing', { timeout: TIMEOUT_MS }, async t => {
  // The PDS reads this from PDS_RATE_LIMIT_BYPASS_IPS, which docs/host.md explains.
  await useOwnNetwork(t, { rateLimits: { rateLimitsEnabled: true, rateLimitBypassIps: ['127.0.0.1'] } })
  const [people, pairs] = [12, 12 * 12]
  const phones = await meet(t, people)
  while (phones.some(({ pictured }) => pictured.size < people)) await delay(250, undefined, { signal: t.signal })
  const requests = await network.control('requests')
  t.diagnostic(JSON.stringify(requests))
  assert.equal(await limitOfPds(), null)
  assert(requests.pds < 3 * pairs + 20 * people, 'more than a key, a name and a picture')
  assert(requests.directory < 2 * pairs + 10 * people, 'more than one document for the key, and one for the rest')
  assert(requests.resolver < 1.5 * pairs, 'handles were verified twice')
})
