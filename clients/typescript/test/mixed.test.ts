import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import * as current from '@catbird/client'
import { assertTexts, cluster, identity, joined, newDid, reaches } from './support/clients.js'
import { LONG } from './support/cluster.js'
import { importClient, RELEASE, releasedUrl } from './support/released.js'

type Version = typeof current
type Member = { client: current.Catbird; chat: current.Conversation; expected: string[] }

async function open(
  t: TestContext,
  { Catbird, memoryStore }: Version,
  did = newDid(),
  deviceId = 'laptop',
  more: Partial<current.Options> = {},
) {
  const token = () => cluster.token(did)
  const client = await Catbird.open({
    service: cluster.url,
    did,
    deviceId,
    token,
    store: memoryStore(),
    identity,
    ...more,
  })
  t.after(() => client.close())
  return client
}

/** Each member sends a message. Then each must show exactly what was sent since it joined. */
async function talk(round: string, members: Member[]): Promise<void> {
  for (const [i, { chat }] of members.entries()) {
    await chat.send(`${round} ${i}`)
    for (const { expected } of members) expected.push(`${round} ${i}`)
  }
  for (const { chat, expected } of members) await assertTexts(chat, ...expected)
}

/** Each change is made by one version, with clients of both versions in the group. */
async function shareGroup(t: TestContext, first: Version, second: Version): Promise<void> {
  const [alice, bob, carol, dave] = await Promise.all([
    open(t, first),
    open(t, second),
    open(t, first),
    open(t, second),
  ])
  const { id } = await alice.create({ members: [bob.did] })
  let members: Member[] = []
  const join = async (...clients: current.Catbird[]) => {
    for (const client of clients) members.push({ client, chat: await joined(client, id), expected: [] })
  }
  const drop = async (did: string) => {
    for (const { client } of members) if (client.did === did) await reaches(client, id, 'removed')
    members = members.filter(m => m.client.did !== did)
  }
  await join(alice, bob)
  await talk('created', members)

  await bob.conversation(id).add(carol.did, dave.did)
  await join(carol, dave)
  await talk('added', members)

  for (const { chat } of members) await chat.updateKeys()
  await talk('updated', members)

  await join(await open(t, second, alice.did, 'phone'))
  await join(await open(t, first, bob.did, 'phone'))
  await talk('joined by external commit', members)

  await alice.conversation(id).remove(dave.did)
  await drop(dave.did)
  await talk('removed', members)

  await carol.conversation(id).leave()
  await drop(carol.did)
  await talk('left', members)

  await bob.removeDevice('phone')
  members = members.filter(m => m.client.did !== bob.did || m.client === bob)
  await talk('device removed', members)
  for (const { chat } of members) assert.deepEqual(chat.info.members.toSorted(), [alice.did, bob.did].sort())
}

describe(`clients of ${RELEASE} and current ones`, { skip: !LONG && 'runs in make test-long' }, () => {
  test('share a group that a released client created', async t =>
    shareGroup(t, await importClient(releasedUrl()), current))
  test('keep the release out of a protected conversation, and say why', async t => {
    const [alice, bob] = await Promise.all([open(t, current), open(t, await importClient(releasedUrl()))])
    await assert.rejects((await alice.create()).add(bob.did), { code: 'NoKeyPackages', message: /must be updated/ })
    assert.equal((await alice.create({ members: [bob.did] })).info.protected, false)
  })
  test('let a new device of the release join a plain group of current ones', async t => {
    const alice = await open(t, current, newDid(), 'laptop', { protection: 'off' })
    const chat = await alice.create()
    const phone = await joined(await open(t, await importClient(releasedUrl()), alice.did, 'phone'), chat.id)
    await phone.send('hello')
    await assertTexts(chat, 'hello')
  })
  test('let the release remove a device and register it again at once', async t => {
    const released = await importClient(releasedUrl())
    const laptop = await open(t, released)
    await (await open(t, released, laptop.did, 'phone')).close()
    await laptop.removeDevice('phone')
    const phone = await open(t, released, laptop.did, 'phone')
    const chat = await laptop.create()
    await chat.send('hello')
    await assertTexts(await joined(phone, chat.id), 'hello')
  })
  test('share a group that a current client created', async t =>
    shareGroup(t, current, await importClient(releasedUrl())))
})
