// tier: long, slow
// Counts the requests and writes of a device. The server has its default rate limit.
import assert from 'node:assert/strict'
import { after, before, test, type TestContext } from 'node:test'
import { type Conversation, type Identity, type Options } from '@catbird/client'
import { Deferred, within } from '../src/base/async.js'
import { watchCalls } from './support/calls.js'
import {
  cluster,
  copyableStore,
  joined,
  methodOf,
  newDid,
  open,
  reaches,
  shiftClock,
  storedTexts,
  until,
} from './support/clients.js'
import { Cluster } from './support/cluster.js'
import { crowd, registerDevice } from './support/crowd.js'
import { LONG } from './support/tier.js'
import { messagesIn, when } from './support/timeline.js'
import { withoutBundle } from './support/updates.js'

const DAY = 86_400_000
/** A wait fails if the device has sent nothing for this long. */
const SILENCE_MS = 120_000
const SIZES = process.env.CONVERSATIONS?.split(' ').map(Number) ?? (LONG ? [300, 1000] : [40])

let limited: Cluster
before(async () => {
  limited = await Cluster.start({ RATE_LIMIT_RPS: '50' }, 1)
})
after(() => limited.close())

type Exchange = {
  method: string
  query: URLSearchParams
  input: string
  status: number
  body: string
  sent: number
  ended: number
}

/** Records the requests of a device. */
function recorder(send: typeof fetch = fetch) {
  const all: Exchange[] = []
  const running = { now: 0, most: 0 }
  let changed = new Deferred()
  const recording: typeof fetch = async (url, init) => {
    const sent = performance.now()
    running.most = Math.max(running.most, ++running.now)
    try {
      const response = await send(url, init)
      const { searchParams: query } = new URL(url instanceof Request ? url.url : url)
      const [{ status }, body] = [response, await response.clone().text()]
      const input = typeof init?.body === 'string' ? init.body : ''
      all.push({ method: methodOf(url) ?? '', query, input, status, body, sent, ended: performance.now() })
      return response
    } finally {
      running.now--
      changed.resolve()
      changed = new Deferred()
    }
  }
  const of = (...methods: string[]) => all.filter(({ method }) => methods.includes(method))
  const reach = async (count: number, method: string) => {
    const fail = () => assert.fail(`waited for ${String(count)} × ${method}, and got ${countsOf(all)}`)
    while (of(method).length < count) await within(SILENCE_MS, changed.promise, fail)
  }
  return { all, running, of, reach, fetch: recording }
}

const identity = { verify: () => Promise.resolve(true) }
const countsOf = (all: Exchange[]) =>
  JSON.stringify(all.reduce<Record<string, number>>((n, { method }) => ({ ...n, [method]: (n[method] ?? 0) + 1 }), {}))

/** Posts a message, and returns the requests that have started and ended in the meantime. */
async function during(all: Exchange[], chat: Conversation): Promise<Exchange[]> {
  const start = performance.now()
  await chat.post('first')
  return all.filter(({ sent }) => sent >= start)
}

for (const size of SIZES) {
  test(`with ${String(size)} conversations, a week away and a new device cause no 429 and delay no post`, async t => {
    const did = newDid()
    const base = { did, identity, service: limited.url, token: () => limited.token(did) }
    const [setup, back, added] = [recorder(), recorder(), recorder()]
    const first = await open(t, { ...base, fetch: setup.fetch })
    const chats = await Promise.all(Array.from({ length: size }, () => first.create()))
    const [used, quiet] = [chats.slice(0, size / 2), chats.slice(size / 2)]
    await Promise.all(used.map(chat => chat.post('hello')))
    await setup.reach(size, 'putBookmark')
    await first.close()

    shiftClock(t, 7 * DAY)
    const laptop = await open(t, { ...first.options, fetch: back.fetch })
    const post = async (when: string, chat?: Conversation) => {
      const waited = await during(back.all, laptop.conversation(chat?.id ?? ''))
      t.diagnostic(`post() ${when}: ${waited.map(({ method }) => method).join(' ')}`)
      assert(waited.length <= 10, `${when}, post() has waited for ${countsOf(waited)}`)
    }
    await post('right after open()', quiet[0])
    await back.reach(5, 'commit')
    await post('during the rotations', quiet[1])
    await back.reach(used.length + 2, 'commit')
    t.diagnostic(`a week away: ${countsOf(back.all)}`)
    const weekAway = back.all.length

    const start = performance.now()
    const phone = await open(t, { ...base, deviceId: 'phone', fetch: added.fetch })
    await added.reach(3, 'commit')
    await post('while a device is added', used[0])
    await added.reach(size, 'putBookmark')
    await until(phone, 'change', () => phone.conversations().every(({ info }) => info.status === 'active'))
    t.diagnostic(`joined in ${(performance.now() - start).toFixed()} ms: ${countsOf(added.all)}`)
    t.diagnostic(`the old device: ${countsOf(back.all.slice(weekAway))}`)

    assert.equal(back.of('commit').length, used.length + 2, 'a quiet conversation has replaced its keys')
    for (const { all } of [setup, back, added]) assert.equal(countsOf(all.filter(({ status }) => status === 429)), '{}')
    for (const { running } of [setup, back, added]) assert(running.most <= 12, `${String(running.most)} at once`)
    assert.deepEqual([...laptop.errors, ...phone.errors], [])
  })
}

test('background work waits for a post although the connection takes two seconds', async t => {
  const first = await open(t, { identity })
  const { id } = await first.create()
  await first.close()
  shiftClock(t, 7 * DAY)
  const now = performance.now.bind(performance)
  let delay = 0
  t.mock.method(performance, 'now', () => now() + delay)
  const posted = new Deferred()
  const wire = recorder(async (url, init) => {
    await posted.promise
    delay = 2000
    return withoutBundle(url, init)
  })
  const laptop = await open(t, { ...first.options, fetch: wire.fetch })
  const chat = laptop.conversation(id)
  const timeline = await chat.timeline()
  const waited = during(wire.all, chat)
  await when(timeline, () => messagesIn(timeline).length > 0)
  timeline.close()
  posted.resolve()
  assert.doesNotMatch(countsOf(await waited), /listKeyPackages/)
  await wire.reach(1, 'listKeyPackages')
})

test('conversations share one backoff while the server refuses them', async t => {
  const first = await open(t, { identity })
  const chats = await Promise.all(Array.from({ length: 16 }, () => first.create()))
  const outage = { status: 0 }
  const refuse = () => Response.json({ error: 'Overloaded' }, { ...outage, headers: { 'retry-after': '1' } })
  const wire = recorder((url, init) =>
    outage.status > 0 && methodOf(url) === 'getMembers' ? Promise.resolve(refuse()) : fetch(url, init),
  )
  await first.close()
  const laptop = await open(t, { ...first.options, fetch: wire.fetch })
  await wire.reach(1, 'getUpdates')
  outage.status = 429
  await open(t, { did: laptop.did, identity, deviceId: 'phone' })
  await wire.reach(chats.length / 2, 'getMembers')
  const [one, eighth] = [wire.of('getMembers')[0], wire.of('getMembers')[7]]
  assert(one && eighth && eighth.sent - one.ended >= 990, 'other conversations have ignored Retry-After')
})

async function group(t: TestContext, options: Partial<Options>) {
  const [alice, bob] = await Promise.all([open(t, { identity }), open(t, { identity, ...options })])
  const chat = await alice.create({ members: [bob.did] })
  const bobChat = await joined(bob, chat.id)
  await bobChat.post('hello')
  return { alice, bob, chat, bobChat }
}

test('a returning device fetches the members only if they or their devices have changed', async t => {
  const wire = recorder()
  const { alice, bob, chat } = await group(t, { fetch: wire.fetch })
  await bob.close()
  const visit = async () => {
    wire.all.length = 0
    const me = await open(t, bob.options)
    await wire.reach(1, 'getUpdates')
    await me.loadInbox()
    const timeline = await me.conversation(chat.id).timeline()
    await me.conversation(chat.id).post('again')
    timeline.close()
    const devices = await me.conversation(chat.id).devices(alice.did)
    await me.close()
    return { requests: wire.of('getMembers').length, devices: devices.length }
  }
  await visit()
  assert.deepEqual(await visit(), { requests: 0, devices: 1 })

  const phone = await open(t, { identity, did: alice.did, deviceId: 'second' })
  await joined(phone, chat.id)
  assert.equal((await visit()).devices, 2)
  await Promise.all([alice.close(), phone.close()])
  await cluster.call(alice.did, 'removeDevice', { deviceId: 'second' })
  assert.equal((await visit()).devices, 1)
})

for (const release of ['0.4', '0.3']) {
  test(`a change of members costs an online device one request, with getMembers of ${release}`, async t => {
    // Such a node ignores `since`, and sends no cursor.
    const wire = recorder(async (url, init) => {
      const response = await fetch(url, init)
      if (release === '0.4' || methodOf(url) !== 'getMembers' || !response.ok) return response
      return Response.json({ ...((await response.json()) as object), cursor: undefined })
    })
    const { alice, bob: closed, chat } = await group(t, { fetch: wire.fetch })
    await closed.close()
    const [listings, carol] = [wire.of('getUpdates').length, await open(t, { identity })]
    const bob = await open(t, closed.options)
    const bobChat = bob.conversation(chat.id)
    await wire.reach(listings + 1, 'getUpdates')

    const changes: [() => Promise<unknown>, string[]][] = [
      [() => chat.add(carol.did), [alice.did, bob.did, carol.did]],
      [async () => (await joined(carol, chat.id)).leave(), [alice.did, bob.did]],
    ]
    for (const [change, members] of changes) {
      wire.all.length = 0
      await change()
      await wire.reach(1, 'getMembers')
      await until(bob, 'change', () => bobChat.info.members.toSorted().join() === members.toSorted().join())
      const { messageCount } = bobChat.info
      await chat.post('after')
      await until(bob, 'change', () => bobChat.info.messageCount > messageCount)
      assert.equal(countsOf(wire.of('getMembers', 'getConvos')), '{"getMembers":1}')
      const listed = JSON.parse(wire.of('getMembers')[0]?.body ?? '') as { members: { did: string }[] }
      assert.equal(
        listed.members.some(({ did }) => did === alice.did),
        release === '0.3',
      )
    }

    await chat.replace({ without: [bob.did] })
    await until(bob, 'change', () => bobChat.info.status === 'replaced')
    assert.deepEqual(bob.errors, [])
  })
}

test('only one member uploads a large roster, and a change of members makes no invitee fetch the list', async t => {
  const [creator, member, invitee] = [recorder(), recorder(), recorder()]
  const [alice, bob, carol] = await Promise.all([
    open(t, { identity, fetch: creator.fetch }),
    open(t, { identity, fetch: member.fetch }),
    open(t, { identity, fetch: invitee.fetch }),
  ])
  const [last = '', ...others] = await crowd(cluster, 26)
  const chat = await alice.create({ members: [bob.did, carol.did, ...others] })
  await creator.reach(2, 'putBookmark') // The first has only the hash.
  await reaches(carol, chat.id, 'active')
  await joined(bob, chat.id)
  await member.reach(1, 'putBookmark')
  const [bookmark] = member.of('putBookmark')
  assert(bookmark?.status === 200 && bookmark.input.length < 600, JSON.stringify(bookmark))
  const phone = await open(t, { did: bob.did, identity, deviceId: 'phone' })
  const { info } = await reaches(phone, chat.id, 'active')
  assert.deepEqual([info.accepted, info.unconfirmed, info.members.length], [true, undefined, 28])

  const start = performance.now()
  await chat.add(last)
  const since = () => invitee.of('getConvos').filter(({ sent }) => sent > start)
  while (since().length === 0) await invitee.reach(invitee.of('getConvos').length + 1, 'getConvos')
  await joined(carol, chat.id)
  assert(!since()[0]?.body.includes(others[0] ?? ''), 'the invitee has fetched the list')
  assert(carol.conversation(chat.id).info.members.includes(last))
})

test('a new device looks up few keys at a time, and those of the user first', async t => {
  const wire = recorder()
  const laptop = await open(t, { identity, fetch: wire.fetch })
  const members = await crowd(cluster, 16)
  for (let i = 0; i < members.length; i += 4) await laptop.create({ members: members.slice(i, i + 4) })
  await wire.reach(4, 'putBookmark')
  const answered = new Deferred()
  const startedAt: number[] = []
  const verify: Identity['verify'] = async ({ did }) => {
    if (members.includes(did) && startedAt.push(performance.now())) await answered.promise
    return true
  }
  const phone = await open(t, { did: laptop.did, identity: { verify }, deviceId: 'phone' })
  await until(phone, 'change', () => phone.conversations().filter(({ info }) => info.status === 'active').length === 4)
  await (await phone.create({ members: await crowd(cluster, 1) })).post('first')
  answered.resolve()
  // After three seconds, a slow lookup gives up its turn.
  const [first = 0] = startedAt
  assert(startedAt.length > 0 && startedAt.filter(at => at < first + 2900).length <= 8, startedAt.join())
})

test('post() does not wait for the keys of the devices that members have added', async t => {
  const wire = recorder(withoutBundle)
  const first = await open(t, { identity })
  const members = await crowd(cluster, 14)
  const chat = await first.create({ members })
  await chat.post('hello')
  await first.close()
  await Promise.all(members.map(did => registerDevice(cluster, did, 'phone')))
  const laptop = await open(t, { ...first.options, fetch: wire.fetch })
  await wire.reach(1, 'getWelcomes')
  const waited = await during(wire.all, laptop.conversation(chat.id))
  assert(waited.length <= 10, countsOf(waited))
  await wire.reach(members.length, 'getKeyPackages')
})

test('a burst of messages gets one read mark and one receipt, and the server has the mark when the calls resolve', async t => {
  const wire = recorder()
  const { bob, chat, bobChat } = await group(t, { fetch: wire.fetch, readReceipts: true })
  const calls = watchCalls(t)
  const start = performance.now()
  const posts = Promise.all(Array.from({ length: 20 }, () => chat.post('burst')))
  const marks: Promise<void>[] = []
  for await (const { seq, sender } of bobChat.messages({ from: 1 }))
    if (sender !== bob.did && marks.push(bobChat.markRead(seq)) === 20) break
  // On a slow machine, the burst has pauses, each of which ends one mark.
  const allowed = 2 + Math.floor((performance.now() - start) / 500)
  await Promise.all([posts, ...marks])
  await bobChat.markRead()
  t.diagnostic(countsOf(wire.of('updateRead', 'sendMessage')))
  assert(wire.of('updateRead').length + calls('updateRead') <= allowed && wire.of('sendMessage').length <= 1 + allowed)
  await bob.close()
  const phone = await open(t, { did: bob.did, identity, deviceId: 'phone', fetch: wire.fetch })
  await until(phone, 'change', () => phone.conversations().length > 0)
  assert.match(wire.of('getUpdates').at(-1)?.body ?? '', /"unreadCount":0/)
})

test('a device pauses before it repeats an external commit that the server has acknowledged and dropped', async t => {
  const laptop = await open(t, { identity })
  const { id } = await laptop.create()
  const wire = recorder((url, init) =>
    methodOf(url) === 'commit' && wire.of('commit').length < 4
      ? Promise.resolve(Response.json({ success: true, newEpoch: 2 }))
      : fetch(url, init),
  )
  const phone = await open(t, { did: laptop.did, identity, deviceId: 'phone', fetch: wire.fetch })
  await wire.reach(5, 'commit')
  const [fourth, fifth] = wire.of('commit').slice(3)
  assert(fourth && fifth && fifth.sent - fourth.ended >= 790)
  await joined(phone, id)
})

test('a backlog is stored with few writes, and survives a crash at each of them', async t => {
  const store = copyableStore()
  const { bob, chat } = await group(t, { store })
  await bob.close()
  // The first listing after a join can store the tag of the members, which is no write of the backlog.
  const listed = await open(t, bob.options)
  await listed.catchUp()
  await listed.close()
  const texts = Array.from({ length: 70 }, (_, i) => (i === 30 ? 'large '.repeat(1000) : `text ${String(i)}.`))
  const ids: string[] = []
  for (const text of texts) ids.push(await chat.post(text))

  const crashes: (typeof store)[] = []
  const opened = await store.open()
  const set: typeof opened.set = (key, value) => opened.set(key, value).then(() => void crashes.push(store.copy()))
  async function catchUp(options: Partial<Options>, count: number) {
    const client = await open(t, { ...bob.options, ...options })
    const bobChat = client.conversation(chat.id)
    await until(client, 'change', () => bobChat.info.messageCount >= count)
    await bobChat.entry(ids[0] ?? '') // Waits for the index, which erases.
    const shown = await storedTexts(bobChat)
    await client.close()
    assert.deepEqual([client.errors, bobChat.info.gaps], [[], []])
    return shown.slice(1)
  }
  assert.deepEqual(await catchUp({ store: { open: () => Promise.resolve({ ...opened, set }) } }, 71), texts)
  assert(crashes.length <= 25, `${String(crashes.length)} writes`)
  for (const crashed of crashes) assert.deepEqual(await catchUp({ store: crashed.copy() }, 71), texts)

  // What a crash has left must not outlast its deletion, or take the place of another message.
  await chat.delete(ids[5] ?? '')
  for (const crashed of crashes) {
    const had = await open(t, {
      ...bob.options,
      store: crashed.copy(),
      fetch: () => Promise.reject(new Error('offline')),
    })
    const hasText = had.conversation(chat.id).info.messageCount > 6
    await had.close()
    const shown = await catchUp({ store: crashed }, hasText ? 72 : 71)
    assert.deepEqual(shown.filter(Boolean), texts.toSpliced(5, 1))
    assert([...crashed.values.values()].every(value => !Buffer.from(value).includes('text 5.')))
  }
})
