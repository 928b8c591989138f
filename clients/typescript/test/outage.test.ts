// tier: more
// Carol's PDS is down, and her app is open.
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import type { Conversation, Identity, Options, Timeline } from '@catbird/client'
import {
  assertTexts,
  cluster,
  gapsOf,
  identity,
  joined,
  newDid,
  open,
  reaches,
  recordsOf,
  shiftClock,
  storedTexts,
  texts,
  unreachable,
  until,
  type Client,
} from './support/clients.js'
import { assertLeaves } from './support/mls.js'
import { importClient, releasedUrl } from './support/released.js'
import { messagesIn, showsMessages, when } from './support/timeline.js'
import { long } from './support/tier.js'

async function assertReceives(sender: Conversation, reader: Conversation, ...earlier: string[]): Promise<void> {
  const written = ['one', 'two', 'three']
  for (const text of written) await sender.send(text)
  assert.deepEqual(sender.info.unreachable ?? [], [])
  await assertTexts(reader, ...earlier, ...written)
  assert.deepEqual(gapsOf(reader), [])
}

/** Opens a new device of the account, which follows its bookmark. */
async function newPhone(t: TestContext, { did }: Client, id: string, options: Partial<Options> = { identity }) {
  const phone = await open(t, { did, deviceId: 'phone', ...options })
  await reaches(phone, id, 'active')
  const chat = phone.conversation(id)
  await chat.accept()
  return { phone, chat }
}

const three = (t: TestContext) => Promise.all([open(t), open(t), open(t)])

describe("during an outage of a member's PDS", () => {
  test('a new phone writes to her while everybody else is offline, and holds her messages', async t => {
    const [alice, carol, dave] = await three(t)
    const { id } = await alice.create({ members: [carol.did, dave.did] })
    const [carolChat] = await Promise.all([joined(carol, id), joined(dave, id)])
    await Promise.all([alice.close(), dave.close()])
    unreachable.add(carol.did)
    const { phone, chat } = await newPhone(t, dave, id)
    await assertReceives(chat, carolChat)
    await assertLeaves(id, alice, carol, dave, phone)

    await carolChat.send('answer')
    await until(phone, 'change', () => chat.info.held === 1)
    assert.deepEqual(await storedTexts(chat), ['one', 'two', 'three'])
    unreachable.delete(carol.did)
    await assertTexts(chat, 'one', 'two', 'three', 'answer')
  })

  test("a new phone relies on a message of its account's retired device, also if the PDS hangs", async t => {
    const [carol, dave] = await Promise.all([open(t), open(t)])
    const carolChat = await carol.direct(dave.did)
    await (await joined(dave, carolChat.id)).send('before')
    await assertTexts(carolChat, 'before')
    await dave.signOut()
    const verify: Identity['verify'] = (key, store) =>
      key.did === carol.did ? new Promise(() => undefined) : identity.verify(key, store)
    const { chat } = await newPhone(t, dave, carolChat.id, { identity: { ...identity, verify } })
    await assertReceives(chat, carolChat, 'before')
  })

  test('a newcomer relies on the commit that has added it', async t => {
    const [alice, carol, dave] = await three(t)
    const aliceChat = await alice.create({ members: [carol.did] })
    const carolChat = await joined(carol, aliceChat.id)
    unreachable.add(carol.did)
    await aliceChat.add(dave.did)
    await alice.close()
    await carolChat.updateKeys()
    await assertReceives(await joined(dave, aliceChat.id), carolChat)
  })

  test('a new phone writes to her device of the previous release, which reads past the attestations', long, async t => {
    const released = await importClient(releasedUrl())
    const [dave, did] = [await open(t), newDid()]
    const options = { service: cluster.url, did, deviceId: 'laptop', token: () => cluster.token(did), identity }
    const carol = await released.Catbird.open({ ...options, store: released.memoryStore() })
    t.after(() => carol.close())
    const { id } = await dave.create({ members: [did] })
    const carolChat = await joined(carol, id)
    await dave.close()
    unreachable.add(did)
    await assertReceives((await newPhone(t, dave, id)).chat, carolChat)
  })

  test('a device that has verified her key writes to her in new groups', async t => {
    const [carol, dave] = await Promise.all([open(t), open(t)])
    await dave.create({ members: [carol.did] })
    await dave.close()
    const hers = await carol.create({ members: [dave.did] })
    unreachable.add(carol.did)
    shiftClock(t, 2 * 60_000) // Conversations share the result of a lookup for a minute.
    const reopened = await open(t, dave.options)
    await assertReceives(await joined(reopened, hers.id), hers)
    const his = await reopened.create({ members: [carol.did] })
    await assertReceives(his, await joined(carol, his.id))
  })
})

const SIX = ['one', 'two', 'three', 'four', 'five', 'six']

/** Sends a message, and skips the time for which it waits before its device drops the leaves that it cannot look up. */
async function sendAtLast(t: TestContext, chat: Conversation, text: string): Promise<void> {
  const now = performance.now.bind(performance)
  let skipped = 0
  t.mock.method(performance, 'now', () => now() + skipped)
  const skipping = setInterval(() => (skipped += chat.info.unreachable ? 0 : 10_000), 200)
  await chat.send(text).finally(() => clearInterval(skipping))
}

const isDelivered = (timeline: Timeline) =>
  messagesIn(timeline).every(entry => !(entry.missedBy ?? entry.partlyMissedBy ?? entry.mayLack))

/** Ends the outage, and waits until the reader has exactly these texts, and neither side shows a loss. */
async function assertRepaired(sender: Conversation, client: Client, ...expected: string[]): Promise<void> {
  const reader = client.conversation(sender.id)
  const started = Date.now()
  unreachable.clear()
  await until(client, 'change', () => reader.info.status === 'active')
  assert(Date.now() - started < 20_000, 'the device must not wait for its next turn to rejoin')
  await until(client, 'change', () => reader.info.messageCount >= expected.length && reader.info.gaps.length === 0)
  assert.deepEqual((await storedTexts(reader)).sort(), expected.toSorted())
  const timeline = await sender.timeline()
  await when(timeline, () => isDelivered(timeline))
  assert.deepEqual((await sender.offerAgain()).ids, [])
}

/** Carol has created a group, and only she has written. Dave's new phone has dropped her leaf, and sent "one". */
async function withoutCarol(t: TestContext) {
  const [alice, carol, dave] = await three(t)
  const carolChat = await carol.create({ members: [alice.did, dave.did] })
  const { id } = carolChat
  const [aliceChat] = await Promise.all([joined(alice, id), joined(dave, id)])
  await carolChat.send('before')
  await assertTexts(aliceChat, 'before')
  await dave.close()
  unreachable.add(carol.did)
  const { phone, chat } = await newPhone(t, dave, id)
  await carol.close()
  await sendAtLast(t, chat, 'one')
  assert.deepEqual(chat.info.unreachable, [carol.did])
  return { alice, aliceChat, carol, dave, phone, chat, id }
}

/** Like withoutCarol(), in a plain group of Alice. There, a message waits five minutes for a lookup. */
async function plainWithoutCarol(t: TestContext) {
  const plain = { protection: 'off' } as const
  const [alice, carol, dave] = await Promise.all([open(t, plain), open(t, plain), open(t, plain)])
  const aliceChat = await alice.create({ members: [carol.did, dave.did] })
  await Promise.all([joined(carol, aliceChat.id), joined(dave, aliceChat.id)])
  await Promise.all([carol.close(), dave.close()])
  unreachable.add(carol.did)
  const { chat } = await newPhone(t, dave, aliceChat.id, plain)
  const waiting = setInterval(() => shiftClock(t, chat.info.unreachable ? 0 : 30_000), 200)
  await sendAtLast(t, chat, 'one').finally(() => clearInterval(waiting))
  assert.deepEqual([chat.info.protected, chat.info.unreachable], [false, [carol.did]])
  return { aliceChat, carol, chat }
}

/** Accepts the new invitation of an account that was removed, and checks that its device gets no earlier message. */
async function assertStartsAnew(sender: Conversation, client: Client): Promise<void> {
  const { id } = sender
  await until(
    client,
    'change',
    () => client.conversation(id).info.status === 'active' && !client.conversation(id).info.accepted,
  )
  const reader = await joined(client, id)
  for (const text of ['welcome', 'end']) {
    await sender.send(text)
    await texts(reader, text)
  }
  await assertTexts(reader, 'welcome', 'end')
}

describe('a device that nobody has attested, and that is dropped during an outage,', () => {
  for (const hasWritten of [true, false]) {
    test(`gets a direct chat whose partner has ${hasWritten ? 'removed a lost device' : 'only read'}`, async t => {
      const [carol, dave] = await Promise.all([open(t), open(t)])
      const carolChat = await carol.direct(dave.did)
      const daveChat = await joined(dave, carolChat.id)
      const earlier = hasWritten ? ['hello', 'hi'] : ['hello']
      await carolChat.send('hello')
      if (hasWritten) await daveChat.send('hi')
      await Promise.all([assertTexts(carolChat, ...earlier), assertTexts(daveChat, ...earlier)])
      await dave.close()
      unreachable.add(carol.did)
      const { phone, chat } = await newPhone(t, dave, carolChat.id)
      if (hasWritten) await phone.removeDevice(dave.deviceId)
      await sendAtLast(t, chat, 'one')
      await carolChat.updateKeys() // She rejoins, and is dropped again.
      for (const text of SIX.slice(1)) await chat.send(text)
      await reaches(carol, chat.id, 'joining')
      await assertRepaired(chat, carol, ...earlier, ...SIX)
    })
  }

  test('gets the messages of a group whose creator is on the same PDS', async t => {
    const [alice, carol, dave] = await three(t)
    const aliceChat = await alice.create({ members: [carol.did, dave.did] })
    await Promise.all([joined(carol, aliceChat.id), joined(dave, aliceChat.id)])
    await aliceChat.send('hello')
    await assertTexts(carol.conversation(aliceChat.id), 'hello')
    await dave.close()
    for (const { did } of [alice, carol]) unreachable.add(did)
    const { chat } = await newPhone(t, dave, aliceChat.id)
    await sendAtLast(t, chat, 'one')
    for (const text of SIX.slice(1)) await chat.send(text)
    await Promise.all([alice, carol].map(client => assertRepaired(chat, client, 'hello', ...SIX)))
  })

  test("gets an evening's messages of every sender, which nobody else gets twice", async t => {
    const { aliceChat, carol, chat, phone } = await withoutCarol(t)
    const many = Array.from({ length: 25 }, (_, i) => `message ${String(i)}`)
    for (const text of many) await chat.post(text)
    await assertTexts(aliceChat, 'before', 'one', ...many)
    await aliceChat.send('from Alice')
    await until(phone, 'change', () => chat.info.messageCount === many.length + 2)
    const back = await open(t, carol.options)
    await until(back, 'change', () => gapsOf(back.conversation(chat.id)).includes('keysLost'))
    await assertRepaired(chat, back, 'before', 'one', ...many, 'from Alice')
    await chat.send('end')
    await assertTexts(aliceChat, 'before', 'one', ...many, 'from Alice', 'end')
    assert.deepEqual(phone.errors, [])
  })

  test('gets reactions and the latest text, and nothing that was deleted, edited out or has expired', async t => {
    const { aliceChat, carol, chat } = await withoutCarol(t)
    const edited = await chat.post('the key safe is 4711')
    for (const text of ['the key safe is 0815', 'meet at the hut']) await chat.edit(edited, text)
    await chat.delete(await chat.post('regretted'))
    await chat.post({ text: 'fleeting', expiresIn: 1 })
    await showsMessages(aliceChat, 'before', 'one', 'meet at the hut (edited)', '(deleted)')
    await aliceChat.react(edited, '👍')
    unreachable.clear()
    const back = (await open(t, carol.options)).conversation(chat.id)
    await showsMessages(back, 'before', 'one', 'meet at the hut (edited) 👍1')
    await chat.send('end')
    await showsMessages(back, 'before', 'one', 'meet at the hut (edited) 👍1', 'end')
    const stored: string[] = []
    const yielded = new Map<string, string>()
    for await (const { id, data, text } of back.messages()) {
      stored.push(Buffer.from(data).toString())
      yielded.set(id, text)
      if (text === 'end') break
    }
    assert.doesNotMatch(stored.join(), /key safe|regretted|fleeting/)
    assert.equal(yielded.get(edited), 'meet at the hut')
    await showsMessages(aliceChat, 'before', 'one', 'meet at the hut (edited) 👍1', '(deleted)', 'end')
    await chat.delete(edited)
    await showsMessages(back, 'before', 'one', '(deleted)', 'end')
  })

  test('gets what was sent before a new device and a new member joined, who get none of it', async t => {
    const { alice, aliceChat, carol, chat, id } = await withoutCarol(t)
    const early = await chat.post('the key safe is 4711')
    await chat.edit(early, 'early')
    const tablet = await open(t, { did: alice.did, deviceId: 'tablet' })
    const tabletChat = await joined(tablet, id)
    await chat.send('middle')
    const erin = await open(t)
    await aliceChat.add(erin.did)
    const erinChat = await joined(erin, id)
    await chat.send('late')
    unreachable.clear()
    const back = (await open(t, carol.options)).conversation(id)
    await texts(back, 'late')
    await chat.send('end')
    await showsMessages(back, 'before', 'one', 'early (edited)', 'middle', 'late', 'end')
    await assertTexts(tabletChat, 'middle', 'late', 'end')
    await assertTexts(erinChat, 'late', 'end')
    await showsMessages(aliceChat, 'before', 'one', 'early (edited)', 'middle', 'late', 'end')
    assert.deepEqual([aliceChat, erinChat].flatMap(gapsOf), [])
    assert.deepEqual(gapsOf(tabletChat), ['newDevice'])
    // The tablet still lacks the message, and Carol no longer does.
    assert.deepEqual((await chat.offerAgain([early])).mayLack, [alice.did])

    await chat.delete(early)
    await showsMessages(back, 'before', 'one', '(deleted)', 'middle', 'late', 'end')
  })

  test('closes its gap with sealed copies, which devices of the previous release ignore', long, async t => {
    const released = await importClient(releasedUrl())
    const { alice, carol, chat, id } = await withoutCarol(t)
    const { did } = alice
    const options = { service: cluster.url, did, deviceId: 'tablet', token: () => cluster.token(did), identity }
    const tablet = await released.Catbird.open({ ...options, store: released.memoryStore() })
    t.after(() => tablet.close())
    const tabletChat = await joined(tablet, id)
    await chat.post('two')
    await joined(await open(t, { did, deviceId: 'watch' }), id)
    unreachable.clear()
    const back = await open(t, carol.options)
    await texts(back.conversation(id), 'two')
    await chat.send('end')
    await assertTexts(back.conversation(id), 'before', 'one', 'two', 'end')
    assert.deepEqual(gapsOf(back.conversation(id)), [])
    await assertTexts(tabletChat, 'two', 'end')
    assert.deepEqual(gapsOf(tabletChat), ['newDevice'])
  })

  test('gets the messages of a plain group, from every sender', async t => {
    const { aliceChat, carol, chat } = await plainWithoutCarol(t)
    await aliceChat.send('two')
    await texts(chat, 'two')
    const back = await open(t, carol.options)
    await until(back, 'change', () => gapsOf(back.conversation(chat.id)).includes('keysLost'))
    await assertRepaired(chat, back, 'one', 'two')
  })

  test('gets nothing of a plain group from which its account was removed meanwhile', async t => {
    const { aliceChat, carol, chat } = await plainWithoutCarol(t)
    await aliceChat.remove(carol.did)
    await chat.send('about Carol')
    unreachable.clear()
    await aliceChat.add(carol.did)
    await assertStartsAnew(chat, await open(t, carol.options))
  })

  test('gets nothing from before its account was removed and added again', async t => {
    const [alice, carol] = await Promise.all([open(t), open(t)])
    const { id } = await alice.create({ members: [carol.did] })
    await joined(carol, id)
    await Promise.all([alice.close(), carol.close()])
    unreachable.add(carol.did)
    await (await open(t, { did: alice.did, deviceId: 'tablet' })).removeDevice(alice.deviceId)
    const { chat } = await newPhone(t, alice, id)
    await sendAtLast(t, chat, 'one')
    await chat.remove(carol.did)
    await chat.send('about Carol')
    unreachable.clear()
    await chat.add(carol.did)
    await assertStartsAnew(chat, await open(t, carol.options))
  })
})

test('an attestation does not count against the answer of a PDS', async t => {
  const [alice, carol, dave] = await three(t)
  const { id } = await alice.create({ members: [carol.did, dave.did] })
  await Promise.all([alice.close(), carol.close()])
  recordsOf(carol.did).delete(carol.deviceId)
  await (await joined(dave, id)).send('secret')
  await assertLeaves(id, alice, dave)
})
