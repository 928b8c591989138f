// tier: more
// Carol's PDS is down, and her app is open.
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import type { Conversation, Identity } from '@catbird/client'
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
  unreachable,
  until,
  type Client,
} from './support/clients.js'
import { assertLeaves } from './support/mls.js'
import { importClient, releasedUrl } from './support/released.js'
import { long } from './support/tier.js'

async function assertReceives(sender: Conversation, reader: Conversation, ...earlier: string[]): Promise<void> {
  const written = ['one', 'two', 'three']
  for (const text of written) await sender.send(text)
  assert.deepEqual(sender.info.unreachable ?? [], [])
  await assertTexts(reader, ...earlier, ...written)
  assert.deepEqual(gapsOf(reader), [])
}

/** Opens a new device of the account, which follows its bookmark. */
async function newPhone(t: TestContext, { did }: Client, id: string, options = { identity }) {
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

test('an attestation does not count against the answer of a PDS', async t => {
  const [alice, carol, dave] = await three(t)
  const { id } = await alice.create({ members: [carol.did, dave.did] })
  await Promise.all([alice.close(), carol.close()])
  recordsOf(carol.did).delete(carol.deviceId)
  await (await joined(dave, id)).send('secret')
  await assertLeaves(id, alice, dave)
})
