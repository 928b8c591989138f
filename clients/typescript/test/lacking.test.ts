// tier: long, slow
// A device that lacks a profile or some history takes it from a backup, and erases nothing for the others.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { toUtf8 } from '../src/base/bytes.js'
import { backUp, transfer } from './support/backups.js'
import { cluster, gapsOf, joined, methodOf, open, pair, reaches, until, type Client } from './support/clients.js'
import { Network } from './support/network.js'
import { replayScene } from './support/scenes.js'
import { describeEntry, shows, showsMessages } from './support/timeline.js'
import { isListing, editing } from './support/updates.js'

const PICTURE = { type: 'image/png', data: Uint8Array.of(1, 2, 3) }

/** Returns a group with a picture, and a new phone of its admin. Nobody else is online. */
async function lonelyPhone(t: TestContext) {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.setProfile({ picture: PICTURE })
  await until(bob, 'change', () => bobChat.info.picture)
  const restore = await backUp(alice)
  await Promise.all([alice.close(), bob.close()])
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  return { alice, bob, phone, chat: await joined(phone, id), restore, id }
}

const showsProfile = (client: Client, id: string, name: string, description: string) =>
  until(client, 'change', () => {
    const info = client.conversations().find(chat => chat.id === id)?.info
    return info?.name === name && info.description === description && info.picture?.data.length === 3
  })

test('a backup gives a new device the profile, also of a group without messages', async t => {
  const { bob, phone, chat, restore, id } = await lonelyPhone(t)
  assert.deepEqual([chat.info.name, chat.info.profileMissing], ['', true])
  await restore(phone)
  assert.deepEqual([chat.info.name, chat.info.picture, chat.info.profileMissing], ['Climbing', PICTURE, undefined])
  await phone.close()
  const again = await open(t, phone.options)
  assert.equal(again.conversation(id).info.name, 'Climbing')
  await again.conversation(id).setProfile({ description: 'Tuesdays' })
  await showsProfile(await open(t, bob.options), id, 'Climbing', 'Tuesdays')
})

test('a change of a profile that the device lacks waits for a member to pass it on', async t => {
  const { bob, chat, id } = await lonelyPhone(t)
  const changed = chat.setProfile({ description: 'Tuesdays' })
  const back = await open(t, bob.options)
  await changed
  await showsProfile(back, id, 'Climbing', 'Tuesdays')
})

test('an outdated backup shows its name, but is no basis for a change', async t => {
  const { alice, aliceChat, bob, id } = await pair(t)
  await bob.close()
  const restore = await backUp(alice)
  await aliceChat.setProfile({ name: 'Hiking' })
  await alice.close()
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await restore(phone)
  assert.deepEqual([chat.info.name, chat.info.profileMissing], ['Climbing', true])
  await assert.rejects(chat.setProfile({ description: 'Tuesdays' }), { code: 'ProfileMissing' })
  await assert.rejects(chat.shareHistory([bob.did]), { code: 'ProfileMissing', temporary: true })
  await chat.setProfile({ name: 'Running', description: '', picture: PICTURE })
  await showsProfile(await open(t, bob.options), id, 'Running', '')
})

test('a device that lacks the profile replaces the conversation, and the profile stays', async t => {
  const { bob, phone, chat } = await lonelyPhone(t)
  const { id } = await chat.replace()
  await showsProfile(await open(t, bob.options), id, 'Climbing', '')
  await showsProfile(phone, id, 'Climbing', '')
})

test('a device that has missed the clearing of a profile does not bring it back', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.setPolicy({ profile: 'members' })
  await until(bob, 'change', () => bobChat.info.policy?.profile === 'members')
  await bob.close()
  await aliceChat.setProfile({ name: '' })
  await aliceChat.updateKeys()
  const { lastSeq } = await cluster.call<{ lastSeq: number }>(alice.did, 'getMessages', { convoId: id, sinceSeq: 0 })
  const hiding = editing({
    getMessages: (page: { messages: { seq: number }[] }) =>
      (page.messages = page.messages.filter(({ seq }) => seq !== lastSeq - 1)),
  })
  const back = await open(t, { ...bob.options, fetch: hiding })
  const chat = back.conversation(id)
  await until(back, 'change', () => chat.info.name === '' || aliceChat.info.name !== '')
  assert.deepEqual([aliceChat.info.name, chat.info.name], ['', ''])
})

test('imported messages take their place by time, and close the gap that they fill', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  await joined(phone, id)
  await aliceChat.post('one')
  await showsMessages(phone.conversation(id), 'one')
  await phone.close()
  await aliceChat.post('two')
  await showsMessages(bobChat, 'one', 'two')
  const restoreHalf = await backUp(bob)
  const three = await aliceChat.entry(await aliceChat.post('three'))
  await showsMessages(bobChat, 'one', 'two', 'three')
  const restoreAll = await backUp(bob)
  await cluster.expire(id, three?.seq ?? 0)
  await aliceChat.post('four')

  const back = await open(t, phone.options)
  const chat = back.conversation(id)
  const timeline = await showsMessages(chat, 'one', 'four')
  const shown = () => timeline.entries.map(describeEntry).filter(text => text !== '[device]')
  assert.deepEqual(shown(), ['one', '[missing]', 'four'])
  await restoreHalf(back)
  await shows(timeline, 'one', 'two', '[missing]', 'four')
  await restoreAll(back)
  await shows(timeline, 'one', 'two', 'three', 'four')
  assert.deepEqual(chat.info.gaps, [])
  await back.close()
  await shows(await (await open(t, phone.options)).conversation(id).timeline(), 'one', 'two', 'three', 'four')
})

test('the gap of a new device closes only as far as an archive fills it', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.post('one')
  await showsMessages(bobChat, 'one')
  const restoreOld = await backUp(bob)
  await aliceChat.post('two')
  await showsMessages(bobChat, 'one', 'two')
  const restoreTwo = await backUp(bob)
  const tablet = await open(t, { did: bob.did, deviceId: 'tablet' })
  await joined(tablet, id)
  await aliceChat.post('three')
  await showsMessages(tablet.conversation(id), 'three')
  const restoreTablet = await backUp(tablet)
  await Promise.all([bob.close(), tablet.close()])
  await aliceChat.updateKeys()

  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  const timeline = await chat.timeline()
  await restoreTablet(phone)
  await shows(timeline, '[missing]', 'three')
  await restoreOld(phone)
  await shows(timeline, 'one', '[missing]', 'three')
  await restoreTwo(phone)
  await shows(timeline, 'one', 'two', 'three')
  assert.deepEqual(gapsOf(chat), [])
})

test('a message that an archive leaves out because it will disappear stays a gap', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.post('one')
  await aliceChat.post({ text: 'two', expiresIn: 3600 })
  await aliceChat.post('three')
  await showsMessages(bobChat, 'one', 'two', 'three')
  const restore = await backUp(bob)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await restore(phone)
  await shows(await chat.timeline(), 'one', '[missing]', 'three')
})

test('a transfer brings disappearing messages with their times, and a later backup still leaves them out', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.post('lasting')
  await aliceChat.setTimer(3600)
  await aliceChat.edit(await aliceChat.post('tmied'), 'timed')
  await aliceChat.send('raw')
  const all = ['lasting', 'timed (edited)', 'raw']
  const timesIn = async (chat: typeof bobChat) =>
    (await showsMessages(chat, ...all)).entries.flatMap(entry => (entry.kind === 'message' && entry.expiresAt) || [])
  const times = await timesIn(bobChat)
  assert.equal(times.length, 2)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await transfer(bob, phone)
  assert.deepEqual([await timesIn(chat), chat.info.gaps], [times, []])

  const restore = await backUp(phone)
  const tablet = await open(t, { did: bob.did, deviceId: 'tablet' })
  const restored = await joined(tablet, id)
  await restore(tablet)
  await showsMessages(restored, 'lasting')
  assert.equal(restored.info.gaps.length, 1)
})

test('a backup that is restored before the device has joined leaves no gap', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.post('one')
  await showsMessages(bobChat, 'one')
  const restore = await backUp(bob)
  await bob.signOut()
  const offline = { service: cluster.url, did: bob.did, deviceId: 'phone' }
  const withoutGroups: typeof fetch = (url, init) =>
    isListing(methodOf(url)) ? Promise.reject(new Error('offline')) : fetch(url, init)
  const early = await open(t, { ...offline, fetch: withoutGroups })
  await restore(early)
  await early.close()
  const chat = await reaches(await open(t, { ...early.options, fetch }), id, 'active')
  assert.deepEqual([gapsOf(chat), chat.info.name], [[], 'Climbing'])
})

test('many imported messages stay in order among stored ones, in every page', async t => {
  const me = await open(t)
  const chat = await me.create()
  const imported = []
  const expected: string[] = []
  for (let i = 0; i < 40; i++) {
    const { at = '' } = (await chat.entry(await chat.post(`stored ${String(i)}`))) ?? {}
    imported.push({ seq: 0, createdAt: at, sender: me.did, deviceId: 'old', data: toUtf8(`imported ${String(i)}`) })
    expected.push(`stored ${String(i)}`, `imported ${String(i)}`)
  }
  for (const parity of [1, 0]) {
    const half = imported.filter((_, i) => i % 2 === parity)
    await me.gateway.call('importMessages', { id: chat.id, name: '', description: '', members: [] }, half)
  }
  await chat.post('last')
  expected.push('last')
  const timeline = await chat.timeline({ limit: 1, max: 5 })
  for (let count = 1; count <= expected.length; count++) {
    assert.deepEqual(timeline.entries.map(describeEntry), expected.slice(-count).slice(0, 5))
    await timeline.loadOlder()
  }
  while (timeline.hasNewer) await timeline.loadNewer()
  assert.deepEqual(timeline.entries.map(describeEntry), expected.slice(-5))
})

/** Returns a backup of Bob's device, from which the server has withheld the second of three messages. */
async function withheldBackup(t: TestContext) {
  const { bob, aliceChat, id } = await pair(t)
  await bob.close()
  await aliceChat.post('one')
  const withheld = await aliceChat.entry(await aliceChat.post('two'))
  await aliceChat.post('three')
  const { lastSeq } = await cluster.call<{ lastSeq: number }>(bob.did, 'getMessages', { convoId: id, sinceSeq: 0 })
  const periods = [{ fromSeq: 1, toSeq: lastSeq - 2 }, { fromSeq: lastSeq }]
  const withholding = editing({
    getMessages: (page: { messages: { seq: number }[] }) =>
      Object.assign(page, { periods, messages: page.messages.filter(({ seq }) => seq !== withheld?.seq) }),
  })
  const back = await open(t, { ...bob.options, fetch: withholding })
  await shows(await back.conversation(id).timeline(), 'one', '[missing]', 'three')
  const restore = await backUp(back)
  await back.close()
  return { bob, aliceChat, id, restore }
}

/** Returns a conversation that the account has left, on a new device that has imported it and asked the server. */
async function importLeft(t: TestContext, did: string, id: string, restore: (to: Client) => Promise<unknown>) {
  const network = new Network()
  const tablet = await open(t, { did, deviceId: 'tablet', fetch: network.fetch })
  await until(tablet, 'online', () => tablet.online)
  network.refuses = method => method === 'getNotices' // A device that is online reads them after the log.
  await Promise.all([network.refused.promise, restore(tablet)])
  network.mend()
  await restore(tablet)
  return tablet.conversation(id)
}

test('what the server has withheld from a device stays a gap on one that imports its archive', async t => {
  const { bob, id, restore } = await withheldBackup(t)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await restore(phone)
  await shows(await chat.timeline(), 'one', '[missing]', 'three')
  await chat.leave()
  const left = await importLeft(t, bob.did, id, restore)
  assert.deepEqual(gapsOf(left), ['withheld'])
  await shows(await left.timeline(), 'one', '[missing]', 'three')
})

for (const reason of ['newDevice', 'expired']) {
  for (const later of [[], ['four']]) {
    test(`a former member that imports its archive has each gap once: ${reason}, ${later.length} newer`, async t => {
      const { bob, aliceChat, id, restore } = await withheldBackup(t)
      await aliceChat.add((await open(t)).did)
      for (const text of later) await aliceChat.post(text)
      await aliceChat.remove(bob.did)
      if (reason === 'expired') await cluster.expire(id, 100)
      const chat = await importLeft(t, bob.did, id, restore)
      assert.deepEqual(gapsOf(chat), ['withheld', ...later.map(() => reason)])
      await shows(await chat.timeline(), 'one', '[missing]', 'three', ...later.map(() => '[missing]'))
    })
  }
}

test('a device that imports its archive before it joins has each gap once', async t => {
  const { bob, id, restore } = await withheldBackup(t)
  const network = new Network()
  network.refuses = method => method === 'getMessages'
  const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: network.fetch })
  await restore(phone)
  network.mend()
  const chat = await joined(phone, id)
  await chat.post('four')
  assert.deepEqual(gapsOf(chat), ['withheld'])
  await shows(await chat.timeline(), 'one', '[missing]', 'three', 'four')
})

test('messages that arrive after a newer one was imported come before it', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.post('one')
  await showsMessages(bobChat, 'one')
  await bob.close()
  await aliceChat.post('two')
  const tablet = await open(t, { did: bob.did, deviceId: 'tablet' })
  const tabletChat = await joined(tablet, id)
  await aliceChat.post('three')
  await showsMessages(tabletChat, 'three')
  const offline = await open(t, { ...bob.options, fetch: () => Promise.reject(new TypeError('offline')) })
  await (
    await backUp(tablet)
  )(offline)
  await offline.close()
  await aliceChat.post('four')
  await showsMessages((await open(t, bob.options)).conversation(id), 'one', 'two', 'three', 'four')
})

test('what release 0.3 has imported takes its place after the upgrade', async t => {
  const { id, device } = await replayScene(t, '0.3-imported')
  await showsMessages(
    (await open(t, device('alice'))).conversation(id),
    'one',
    'after one',
    'two',
    'after two',
    'three',
  )
})

test('a backup from before a replacement names the successor', async t => {
  const { alice, bob, aliceChat } = await pair(t)
  await bob.close()
  const restore = await backUp(alice)
  const { id } = await aliceChat.replace()
  await alice.close()
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await restore(phone)
  await until(phone, 'change', () => chat.info.name === 'Climbing')
})

test('a backup brings a successor that the account has left', async t => {
  const { bob, aliceChat, id } = await pair(t)
  const successor = await aliceChat.replace()
  const bobNext = await joined(bob, successor.id)
  await bobNext.post('one')
  const restore = await backUp(bob)
  await bobNext.leave()
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  await reaches(phone, id, 'replaced')
  await restore(phone)
  await showsMessages(phone.conversation(successor.id), 'one')
})
