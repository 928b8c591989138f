// tier: more
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import * as current from '@catbird/client'
import { assertTexts, cluster, identity, joined, newDid, reaches, until } from './support/clients.js'
import { importClient, releasedUrl } from './support/released.js'
import { long } from './support/tier.js'
import { messagesIn, when } from './support/timeline.js'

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
async function shareGroup(t: TestContext, first: Version, second: Version, options: Partial<current.Options> = {}) {
  const device = (version: Version, did?: string, deviceId?: string) => open(t, version, did, deviceId, options)
  const [alice, bob, carol, dave] = await Promise.all([device(first), device(second), device(first), device(second)])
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

  await join(await device(second, alice.did, 'phone'))
  await join(await device(first, bob.did, 'phone'))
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
  return members
}

/** Each member posts a file and edits its text. Another account answers and reacts, and deletes a message. */
async function exchangeTyped(members: Member[]): Promise<void> {
  const shown = async (condition: (entries: current.MessageEntry[]) => unknown) => {
    for (const { chat } of members) {
      const timeline = await chat.timeline()
      await when(timeline, () => condition(messagesIn(timeline)))
      timeline.close()
    }
  }
  for (const { client, chat } of members) {
    const other = members.find(member => member.client.did !== client.did)!
    const id = await chat.post({ text: 'frist', files: [await chat.upload(new Blob([client.did]))] })
    await chat.edit(id, 'first')
    await shown(entries => entries.some(entry => entry.id === id && entry.edited && entry.text === 'first'))
    const answer = await other.chat.post({ text: 'answer', replyTo: id })
    await other.chat.react(id, '👍')
    const regretted = await other.chat.post('regretted')
    await other.chat.delete(regretted)
    await shown(entries => entries.some(entry => entry.id === regretted && entry.deleted))
    for (const { chat } of members) {
      const entry = (await chat.entry(id))!
      assert.deepEqual(entry.reactions, [{ emoji: '👍', senders: [other.client.did] }])
      assert.equal((await chat.entry(answer))?.replyTo?.text, 'first')
      assert.equal(await (await chat.download(entry.files[0]!)).text(), client.did)
    }
  }
}

/** The creator appoints the other account, which then changes the profile and the policy. */
async function shareRoles(members: Member[]): Promise<void> {
  const [alice, bob] = members as [Member, Member]
  await alice.chat.appoint(bob.client.did)
  await until(bob.client, 'change', () => bob.chat.info.admins.includes(bob.client.did))
  await bob.chat.setPolicy({ add: 'admins' })
  await bob.chat.setProfile({ name: 'Renamed' })
  for (const { client, chat } of members) {
    await until(client, 'change', () => chat.info.name === 'Renamed')
    assert.deepEqual([chat.info.admins.length, chat.info.policy?.add, chat.info.unconfirmed], [2, 'admins', undefined])
  }
}

describe('clients of the previous release and current ones', long, () => {
  for (const kind of ['protected', 'plain']) {
    for (const creator of ['released', 'current']) {
      test(`share a ${kind} group that a ${creator} client created, with typed messages`, async t => {
        const released = await importClient(releasedUrl())
        const [first, second] = creator === 'released' ? [released, current] : [current, released]
        const members = await shareGroup(t, first, second, { protection: kind === 'plain' ? 'off' : 'required' })
        await exchangeTyped(members)
        if (kind === 'protected') await shareRoles(members)
        for (const { client, chat } of members) {
          const gaps = client.deviceId === 'phone' ? ['newDevice'] : []
          assert.deepEqual([chat.info.protected, chat.info.gaps.map(gap => gap.reason)], [kind !== 'plain', gaps])
        }
      })
    }
  }
})
