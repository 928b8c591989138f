// tier: more, restore
// One side goes back in time: the server's database, or a device's store.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { Catbird, type Conversation } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { backUp } from './support/backups.js'
import {
  assertTexts,
  cluster,
  copyableStore,
  deactivated,
  gapsOf,
  joined,
  methodOf,
  next,
  open,
  pair,
  reaches,
  shiftClock,
  storedTexts,
  texts,
  until,
  type Client,
} from './support/clients.js'
import { assertLeaves, engine } from './support/mls.js'
import { club, has, openGuest } from './support/shares.js'
import { showsMessages, when } from './support/timeline.js'

/** All scenarios share one backup and one restore, because those are slow. */
interface Steps {
  backup(): Promise<void>
  restore(): Promise<void>
}

async function trio(t: TestContext) {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const carol = await open(t)
  await aliceChat.add(carol.did)
  return { alice, bob, carol, aliceChat, bobChat, carolChat: await joined(carol, id), id }
}

const reopen = async (t: TestContext, client: Client, id: string) => (await open(t, client.options)).conversation(id)

async function sendAll(chat: Conversation, ...all: string[]) {
  for (const text of all) await chat.send(text)
}

/** Sends a message that `reader` receives, and closes the sender before it has the response. */
async function sendUnanswered(
  t: TestContext,
  sender: Client,
  reader: Conversation,
  text: string,
  how: 'send' | 'post' = 'send',
) {
  await sender.close()
  const losing: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    return methodOf(url) === 'sendMessage' ? new Promise(() => undefined) : response
  }
  const client = await open(t, { ...sender.options, fetch: losing })
  const sent = assert.rejects(client.conversation(reader.id)[how](text, { id: text }), { code: 'Closed' })
  await texts(reader, text)
  await client.close()
  await sent
}

/**
 * Upgrades and renames a group after the backup. Bob sees that, and Carol does not. Then all devices are closed, and
 * `phone` has the options for a new device of the creator.
 */
async function upgradeAfterBackup(t: TestContext, steps: Steps) {
  const { alice: old, bob, aliceChat: plain, bobChat, id } = await pair(t, { protection: 'off' })
  const carol = await open(t)
  await plain.add(carol.did)
  await joined(carol, id)
  await Promise.all([old.close(), carol.close()])
  await steps.backup()
  const bookmarked = new Deferred()
  const watching: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (methodOf(url) === 'putBookmark') bookmarked.resolve()
    return response
  }
  const alice = await open(t, { ...old.options, protection: 'preferred', fetch: watching })
  await until(bob, 'change', () => bobChat.info.protected)
  await alice.conversation(id).setProfile({ name: 'Hiking', description: 'Tuesdays' })
  await until(bob, 'change', () => bobChat.info.name === 'Hiking')
  await bookmarked.promise
  await Promise.all([alice.close(), bob.close()])
  return { bob, carol, phone: { did: alice.did, deviceId: 'phone' }, id }
}

/** Signs the only device of a member out, and removes its leaf. */
async function loseLeaf(member: Client, other: Client, chat: Conversation) {
  await member.signOut()
  await until(other, 'change', () => chat.info.unreachable?.includes(member.did))
  await chat.updateKeys()
}

/** Loses a message of Alice, and adds a device to an account before she is back, as its PDS can. */
async function addDeviceAfterRestore(t: TestContext, steps: Steps, owner: 'alice' | 'bob') {
  const { id, aliceChat, ...clients } = await pair(t)
  await clients.bob.close()
  await steps.backup()
  await aliceChat.send('secret')
  await clients.alice.close()
  await steps.restore()
  await reaches(await open(t, { did: clients[owner].did, deviceId: 'added' }), id, 'active')
  await (await reopen(t, clients.alice, id)).send('public')
  // The new device would hide a repetition, but Bob shows what was encrypted to the group.
  const bobChat = await reopen(t, clients.bob, id)
  await assertTexts(bobChat, 'public')
  assert.deepEqual(gapsOf(bobChat).slice(0, 1), ['restored'])
}

/** A device cannot read four entries after a restore, and imports an archive of `lost` entries with the same numbers. */
async function importLostLog(t: TestContext, steps: Steps, lost: number, order: 'before reading' | 'after reading') {
  const store = copyableStore()
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { store })
  const carol = await open(t)
  await aliceChat.add(carol.did)
  await (await joined(carol, id)).send('hello')
  await texts(aliceChat, 'hello')
  const copy = store.copy()
  await aliceChat.updateKeys() // The copy cannot process this commit.
  await carol.close()
  await steps.backup()
  for (let i = 1; i <= lost; i++) await bobChat.send(`lost ${String(i)}`)
  await texts(aliceChat, `lost ${String(lost)}`)
  const importInto = await backUp(alice)
  await Promise.all([alice.close(), bob.close()])
  await steps.restore()
  const carolChat = await reopen(t, carol, id)
  await sendAll(carolChat, 'one', 'two', 'three', 'four')
  const options = { ...alice.options, store: copy }
  if (order === 'before reading') {
    const offline = await open(t, { ...options, fetch: () => Promise.reject(new TypeError('offline')) })
    await importInto(offline)
    await offline.close()
  }
  const device = await open(t, options)
  await device.conversation(id).send('back')
  if (order === 'after reading') await importInto(device)
  const { gaps } = device.conversation(id).info
  for await (const { text, seq } of carolChat.messages()) {
    if (text === 'back') break
    const isInGap = gaps.some(gap => gap.fromSeq <= seq && seq <= gap.toSeq)
    assert.equal(isInGap, text !== 'hello', `${text} at ${String(seq)}, with the gaps ${JSON.stringify(gaps)}`)
  }
}

/** Like importLostLog, for a device that has its keys, but is away until the entries have expired. */
async function importOverExpired(t: TestContext, steps: Steps, order: 'before reading' | 'after reading') {
  const store = copyableStore()
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { store })
  const carol = await open(t)
  await aliceChat.add(carol.did)
  await (await joined(carol, id)).send('hello')
  await texts(aliceChat, 'hello')
  const options = { ...alice.options, store: store.copy() }
  await carol.close()
  await steps.backup()
  await sendAll(bobChat, 'lost 1', 'lost 2', 'lost 3', 'lost 4')
  await texts(aliceChat, 'lost 4')
  const importInto = await backUp(alice)
  await Promise.all([alice.close(), bob.close()])
  await steps.restore()
  const carolChat = await reopen(t, carol, id)
  await sendAll(carolChat, 'one', 'two')
  await cluster.expire(id, 1000)
  await carolChat.send('three')
  if (order === 'before reading') {
    const offline = await open(t, { ...options, fetch: () => Promise.reject(new TypeError('offline')) })
    await importInto(offline)
    await offline.close()
  }
  const device = await open(t, options)
  await texts(device.conversation(id), 'three')
  if (order === 'after reading') await importInto(device)
  const sizes = device.conversation(id).info.gaps.map(({ reason, fromSeq, toSeq }) => [reason, toSeq - fromSeq + 1])
  assert.deepEqual(sizes, [['expired', 2]])
}

const scenarios: Record<string, (t: TestContext, steps: Steps) => Promise<void>> = {
  'an archive of the lost log hides no later expiry': (t, steps) => importOverExpired(t, steps, 'before reading'),
  'an archive of the lost log closes no expired gap': (t, steps) => importOverExpired(t, steps, 'after reading'),
  'an archive of the lost log hides no later gap': (t, steps) => importLostLog(t, steps, 8, 'before reading'),
  'an archive of the lost log shortens no later gap': (t, steps) => importLostLog(t, steps, 2, 'before reading'),
  'an archive of the lost log closes no gap of the restored one': (t, steps) =>
    importLostLog(t, steps, 8, 'after reading'),

  async 'an erased account is not added again, although no commit has removed it'(t, steps) {
    const [alice, bob, gone] = await Promise.all([open(t), open(t), open(t)])
    await steps.backup()
    const chat = await alice.create({ members: [bob.did, gone.did] })
    await Promise.all([joined(bob, chat.id), joined(gone, chat.id)])
    await gone.deleteAccount()
    await until(alice, 'change', () => !chat.info.members.includes(gone.did))
    await steps.restore()
    await chat.send('after')
    await texts(bob.conversation(chat.id), 'after')
    const { members } = await cluster.call<{ members: { did: string }[] }>(bob.did, 'getMembers', { convoId: chat.id })
    assert.deepEqual(members.map(({ did }) => did).sort(), [alice.did, bob.did].sort())
  },

  async 'a later member gets no repetition of a text that was edited out'(t, { backup, restore }) {
    const [{ bob, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([club(t), openGuest(t)])
    await bobChat.post('kept')
    await has(aliceChat, 'kept')
    await backup()
    await bobChat.edit(await bobChat.post('code 4711'), 'no code')
    await has(aliceChat, 'no code')
    await bob.close()
    await restore()
    await aliceChat.add(guest.did)
    await (await reopen(t, bob, id)).post('back')
    await has(await joined(guest, id), 'back')
    assert.equal(hasEverStored('code 4711'), false)
  },

  async 'a queued message that was read before it was lost is sent only with its edit, and shows once'(
    t,
    { backup, restore },
  ) {
    const [{ bob, aliceChat, id }, { guest, hasEverStored }] = await Promise.all([pair(t), openGuest(t)])
    await aliceChat.send('kept')
    await assertTexts(bob.conversation(id), 'kept')
    await backup()
    await sendUnanswered(t, bob, aliceChat, 'tpyo', 'post')
    const offline = await open(t, { ...bob.options, fetch: () => Promise.reject(new TypeError('offline')) })
    const chat = offline.conversation(id)
    const target = (await has(chat, 'tpyo')).id
    await new Promise<void>(onStored => void chat.edit(target, 'typo', { onStored }).catch(() => undefined))
    await offline.close()
    await restore()
    await aliceChat.add(guest.did)
    const bobChat = await reopen(t, bob, id)
    await bobChat.post('back')
    await showsMessages(await joined(guest, id), 'typo (edited)', 'back')
    assert.equal(hasEverStored('tpyo'), false)
    await showsMessages(aliceChat, 'kept', '(deleted)', 'typo (edited)', 'back')
    await showsMessages(bobChat, 'kept', 'typo (edited)', 'back')
  },

  async 'a report proves a lost message by its repetition'(t, { backup, restore }) {
    const proven: unknown[] = []
    const { aliceChat, bobChat } = await pair(t, {
      async fetch(url, init) {
        const response = await fetch(url, init)
        if (methodOf(url) === 'reportMessage')
          proven.push(((await response.clone().json()) as { proven: unknown }).proven)
        return response
      },
    })
    await backup()
    const id = await bobChat.post('rude')
    await bobChat.edit(id, 'nice')
    await texts(aliceChat, 'nice')
    await restore()
    await bobChat.send('after')
    await texts(aliceChat, 'after')
    await aliceChat.report(id)
    assert.deepEqual(proven, [true])
  },

  async 'a device that was installed under the id of a signed-out one survives, until it is removed'(t, steps) {
    const { bob, aliceChat, id } = await pair(t)
    const old = await open(t, { did: bob.did, deviceId: 'tablet' })
    await joined(old, id)
    await old.signOut()
    await steps.backup()
    const tablet = await open(t, { did: bob.did, deviceId: 'tablet' })
    await joined(tablet, id)
    await tablet.close()
    await steps.restore()
    const again = await open(t, tablet.options)
    await again.conversation(id).send('back')
    await assertTexts(aliceChat, 'back')
    await again.close()
    await bob.removeDevice('tablet')
    assert.equal((await next(await open(t, tablet.options), 'close'))[0].code, 'DeviceRemoved')
  },

  async 'a lost direct conversation comes back as the one of its accounts'(t, { backup, restore }) {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    await backup()
    const aliceChat = await alice.direct(bob.did)
    const bobChat = await bob.direct(alice.did)
    await aliceChat.send('before')
    await texts(bobChat, 'before')
    await restore()
    assert.equal(await alice.direct(bob.did), aliceChat)
    await aliceChat.send('after')
    assert.equal(await bob.direct(alice.did), bobChat)
    await assertTexts(bobChat, 'before', 'after')
    assert.deepEqual(await cluster.call(bob.did, 'getDirect', { did: alice.did }), { convoId: aliceChat.id })
  },

  ...Object.fromEntries(
    (['off', 'preferred'] as const).flatMap(protection => [
      [
        `a lost direct conversation keeps a partner who has no device, with protection ${protection}`,
        async (t: TestContext, { backup, restore }: Steps) => {
          const [alice, bob] = await Promise.all([open(t, { protection }), open(t)])
          await backup()
          const chat = await alice.direct(bob.did)
          await joined(bob, chat.id)
          await loseLeaf(bob, alice, chat)
          await restore()
          await chat.send('again')
          assert.deepEqual(await cluster.call(bob.did, 'getDirect', { did: alice.did }), { convoId: chat.id })
        },
      ],
      [
        `the lost addition of a member who has no device is repeated, with protection ${protection}`,
        async (t: TestContext, { backup, restore }: Steps) => {
          const [{ alice, aliceChat, id }, carol] = await Promise.all([pair(t, { protection }), open(t)])
          await backup()
          await aliceChat.add(carol.did)
          await joined(carol, id)
          await loseLeaf(carol, alice, aliceChat)
          await alice.close()
          await restore()
          const back = await open(t, alice.options)
          await back.loadInbox()
          await back.conversation(id).send('again')
          await cluster.call(carol.did, 'getMembers', { convoId: id })
        },
      ],
    ]),
  ),

  async 'a message that was read in a lost conversation is not reported as unsent'(t, { backup, restore }) {
    await backup()
    const { alice, bob, aliceChat, id } = await pair(t)
    await sendUnanswered(t, bob, aliceChat, 'read')
    await alice.close()
    await restore()
    const back = await reopen(t, bob, id)
    await assert.rejects(back.send('read', { id: 'read' }), { code: 'OutcomeUnknown' })
    await assert.rejects(back.send('unread'), { code: 'NotMember' })
  },

  async 'a lost message that was read is not reported as unsent after its sender is removed'(t, { backup, restore }) {
    const { bob, aliceChat, id } = await pair(t)
    await aliceChat.send('kept')
    await assertTexts(bob.conversation(id), 'kept')
    await backup()
    await sendUnanswered(t, bob, aliceChat, 'read')
    await restore()
    await aliceChat.remove(bob.did)
    await assert.rejects((await reopen(t, bob, id)).send('read', { id: 'read' }), { code: 'OutcomeUnknown' })
  },

  async 'the creator repeats a lost upgrade once it has approved a member whom the restore has brought back'(t, steps) {
    const { alice: old, bob, aliceChat: plain, bobChat, id } = await pair(t, { protection: 'off' })
    const carol = await open(t)
    await plain.add(carol.did)
    const carolChat = await joined(carol, id)
    await old.close()
    await steps.backup()
    const alice = await open(t, { ...old.options, protection: 'preferred' })
    const aliceChat = alice.conversation(id)
    await until(bob, 'change', () => bobChat.info.protected)
    await carolChat.leave()
    await carol.close()
    await until(alice, 'change', () => !aliceChat.info.members.includes(carol.did))
    await aliceChat.send('without')
    await texts(bobChat, 'without')
    await steps.restore()
    await Promise.all([aliceChat, bobChat].map(chat => assert.rejects(chat.send('early'), { code: 'NotProtected' })))
    assert.deepEqual([aliceChat.info.protected, aliceChat.info.unconfirmed?.members], [false, [carol.did]])
    await aliceChat.approve()
    await aliceChat.send('protected')
    assert.deepEqual([aliceChat.info.protected, aliceChat.info.unconfirmed], [true, undefined])
    await until(bob, 'change', () => bobChat.info.unconfirmed?.members.includes(carol.did))
  },

  async 'a device that lacks the profile repeats a lost upgrade, and a member passes the profile on'(t, steps) {
    const { bob, carol, phone: options, id } = await upgradeAfterBackup(t, steps)
    const before = await open(t, options)
    await (await joined(before, id)).updateKeys()
    await before.close()
    await steps.restore()
    const phone = await open(t, before.options)
    await phone.conversation(id).send('protected')
    assert.equal(phone.conversation(id).info.profileMissing, true)
    for (const client of [await open(t, bob.options), await open(t, carol.options), phone]) {
      const chat = client.conversation(id)
      await until(client, 'change', () => chat.info.name === 'Hiking' && !chat.info.profileMissing)
      assert.equal(chat.info.description, 'Tuesdays')
    }
  },

  async 'a device that has only a bookmark replaces a group after a lost upgrade, and the name stays'(t, steps) {
    const { bob, phone: options, id } = await upgradeAfterBackup(t, steps)
    const joining = new Deferred()
    const hanging: typeof fetch = (url, init) => {
      if (methodOf(url) !== 'getGroupInfo') return fetch(url, init)
      joining.resolve()
      return new Promise(() => undefined)
    }
    const before = await open(t, { ...options, fetch: hanging })
    await joining.promise
    await before.close()
    await steps.restore()
    const chat = (await open(t, { ...before.options, fetch })).conversation(id)
    await assert.rejects(chat.send('early'), { code: 'NotProtected' })
    const successor = await chat.replace()
    const bobChat = await joined(await open(t, bob.options), successor.id)
    await bobChat.send('back')
    assert.deepEqual([bobChat.info.name, successor.info.profileMissing], ['Hiking', true])
  },

  async 'a member whose used key package the restore has brought back gets the messages again'(t, steps) {
    // The server picks one of Bob's packages at random. Here it picks the same one both times.
    let picked: string | undefined
    const samePackage: typeof fetch = async (url, init) => {
      const response = await fetch(url, init)
      if (methodOf(url) !== 'getKeyPackages' || !response.ok) return response
      const body = await response.text()
      return Response.json(JSON.parse((picked ??= body)))
    }
    const [alice, bob] = await Promise.all([open(t, { fetch: samePackage }), open(t)])
    await steps.backup()
    const aliceChat = await alice.create({ members: [bob.did] })
    const bobChat = await joined(bob, aliceChat.id)
    await aliceChat.send('before')
    await texts(bobChat, 'before')
    await bob.close()
    await steps.restore()
    await aliceChat.send('after') // Alice invites Bob again, with the package whose private key he has deleted.
    await assertTexts(await reopen(t, bob, aliceChat.id), 'before', 'after')
  },

  async 'a lost direct conversation ends if the other account has started a new one'(t, { backup, restore }) {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    await backup()
    const lost = await alice.direct(bob.did)
    await (await bob.direct(alice.did)).send('before')
    await texts(lost, 'before')
    await alice.close()
    await restore()
    await reaches(bob, lost.id, 'removed')
    const bobChat = await bob.direct(alice.did)
    await bobChat.send('after')
    const returned = await open(t, alice.options)
    await reaches(returned, lost.id, 'removed')
    await assertTexts(await returned.direct(bob.did), 'after')
    assert.deepEqual(await storedTexts(returned.conversation(lost.id)), ['before'])
  },

  async 'lost messages are sent again, and everybody has each one once'(t, { backup, restore }) {
    const { carol, aliceChat, bobChat, id } = await trio(t)
    await aliceChat.send('kept')
    await carol.close()
    await backup()
    await sendAll(aliceChat, '1', '2', '3')
    await texts(bobChat, '3')
    await restore()
    await sendAll(aliceChat, '4', '5', '6', '7')
    const carolChat = await reopen(t, carol, id)
    for (const chat of [aliceChat, bobChat, carolChat])
      await assertTexts(chat, 'kept', '1', '2', '3', '4', '5', '6', '7')
    assert.deepEqual([gapsOf(aliceChat), gapsOf(bobChat)], [[], []])
  },

  async 'a device notices the restore after the log has grown past it'(t, { backup, restore }) {
    const { bob, aliceChat, bobChat, id } = await pair(t)
    await backup()
    await bobChat.send('lost')
    await texts(aliceChat, 'lost')
    await bob.close()
    await restore()
    await sendAll(aliceChat, '1', '2', '3')
    const back = await reopen(t, bob, id)
    await back.send('end')
    for (const chat of [aliceChat, back]) await assertTexts(chat, 'lost', '1', '2', '3', 'end')
  },

  async 'members learn of a lost message whose sender stays away'(t, { backup, restore }) {
    const { alice, carol, aliceChat, bobChat, id } = await trio(t)
    await carol.close()
    await backup()
    await aliceChat.send('lost')
    await texts(bobChat, 'lost')
    await alice.close()
    await restore()
    await bobChat.send('after')
    const carolChat = await reopen(t, carol, id)
    await assertTexts(carolChat, 'after')
    assert.deepEqual([gapsOf(carolChat), gapsOf(bobChat)], [['restored'], []])
  },

  async 'lost epochs, additions and removals are repeated'(t, { backup, restore }) {
    const { alice, bob, carol, aliceChat, bobChat, id } = await trio(t)
    const dave = await open(t)
    await backup()
    await aliceChat.remove(carol.did)
    await aliceChat.add(dave.did)
    await aliceChat.send('secret')
    const daveChat = await joined(dave, id)
    for (const chat of [bobChat, daveChat]) await texts(chat, 'secret')
    await restore()
    await aliceChat.updateKeys()
    await until(dave, 'change', () => daveChat.info.status === 'active' && daveChat.info.gaps.length > 0)
    for (const chat of [bobChat, daveChat]) await chat.updateKeys()
    await aliceChat.send('end')
    for (const chat of [aliceChat, bobChat, daveChat]) await assertTexts(chat, 'secret', 'end')
    assert.deepEqual(await storedTexts(await reaches(carol, id, 'removed')), [])
    await assertLeaves(id, alice, bob, dave)
  },

  async 'a device whose epoch was lost receives what was sent before it rejoined'(t, { backup, restore }) {
    const { bob, carol, aliceChat, bobChat, id } = await trio(t)
    await carol.close()
    await backup()
    await bobChat.updateKeys()
    await bob.close()
    await aliceChat.updateKeys()
    await restore()
    await sendAll(aliceChat, '1', '2')
    const [carolChat, back] = [await reopen(t, carol, id), await reopen(t, bob, id)]
    await assertTexts(back, '1', '2')
    await aliceChat.send('end')
    for (const chat of [aliceChat, back, carolChat]) await assertTexts(chat, '1', '2', 'end')
  },

  async 'a sender whose epoch was lost repeats a message although another device has rejoined first'(t, steps) {
    const { alice, bob, aliceChat, bobChat, id } = await pair(t)
    await steps.backup()
    await bobChat.updateKeys()
    await bob.close()
    await aliceChat.send('lost')
    await alice.close()
    await steps.restore()
    const back = await reopen(t, bob, id)
    await back.updateKeys()
    await (await reopen(t, alice, id)).send('end')
    await assertTexts(back, 'lost', 'end')
  },

  async 'a message that is repeated twice for a rejoined device appears once'(t, { backup, restore }) {
    const store = copyableStore()
    const { alice, bob, aliceChat, bobChat, id } = await pair(t, { store })
    await backup()
    await bobChat.updateKeys()
    await bob.close()
    await aliceChat.updateKeys()
    await restore()
    await aliceChat.send('1')
    const copy = store.copy()
    const back = await reopen(t, bob, id)
    await assertTexts(back, '1')
    await alice.close()
    await (await open(t, { ...alice.options, store: copy })).conversation(id).send('end')
    await assertTexts(back, '1', 'end')
  },

  async 'a conversation that is created again keeps its latest name'(t, { backup, restore }) {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    await backup()
    const chat = await alice.create({ name: 'Climbing', members: [bob.did], policy: { profile: 'members' } })
    await (await joined(bob, chat.id)).setProfile({ name: 'Hiking' })
    await until(alice, 'change', () => chat.info.name === 'Hiking')
    await bob.close()
    await restore()
    await chat.send('again')
    assert.equal(chat.info.name, 'Hiking')
  },

  async 'a held message that was shown late does not hide the lost ones before it'(t, { backup, restore }) {
    const { alice, bob, aliceChat, bobChat, id } = await pair(t)
    const carol = await open(t)
    await carol.close()
    await aliceChat.add(carol.did)
    await aliceChat.send('held')
    await backup()
    await bobChat.send('lost')
    deactivated.add(alice.did)
    const carolChat = await joined(await open(t, carol.options), id)
    await assertTexts(carolChat, 'lost')
    deactivated.delete(alice.did)
    await assertTexts(carolChat, 'lost', 'held')
    await restore()
    await bob.conversation(id).send('end')
    await assertTexts(carolChat, 'lost', 'held', 'end')
    assert.deepEqual(gapsOf(carolChat), [])
  },

  async 'a lost conversation whose creator has left is created again'(t, { backup, restore }) {
    const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t)])
    await backup()
    const chat = await alice.create({ members: [bob.did] })
    await chat.add(carol.did)
    const [bobChat] = [await joined(bob, chat.id), await joined(carol, chat.id)]
    await chat.leave()
    await until(bob, 'change', () => !bobChat.info.members.includes(alice.did))
    await bobChat.updateKeys()
    await carol.close()
    await restore()
    await bobChat.updateKeys()
    await (await reopen(t, carol, chat.id)).updateKeys()
    await assertLeaves(chat.id, bob, carol)
  },

  async 'a loss is reported although the entries that replaced it have expired'(t, { backup, restore }) {
    const { alice, bob, aliceChat, id } = await pair(t)
    await bob.close()
    await backup()
    await aliceChat.send('lost')
    await alice.close()
    await restore()
    const back = await open(t, bob.options)
    await back.conversation(id).send('expired')
    await cluster.expire(id, 100)
    for (const client of [await open(t, alice.options), back])
      await until(client, 'change', () => gapsOf(client.conversation(id)).includes('restored'))
  },

  async 'a commit among the expired entries that replaced the lost ones shows the restore'(t, { backup, restore }) {
    const { alice, bob, aliceChat, id } = await pair(t)
    await bob.close()
    await backup()
    for (const text of ['lost', 'also lost']) await aliceChat.send(text)
    await alice.close()
    await restore()
    const bobChat = (await open(t, bob.options)).conversation(id)
    await bobChat.updateKeys()
    await bobChat.send('expired')
    await cluster.expire(id, 100)
    await bobChat.send('kept')
    const again = (await open(t, alice.options)).conversation(id)
    await assertTexts(again, 'lost', 'also lost', 'kept')
    assert.deepEqual(gapsOf(again), ['expired'])
    await assertTexts(bobChat, 'expired', 'kept', 'lost', 'also lost')
  },

  async 'a loss in a replaced conversation is reported in its successor'(t, { backup, restore }) {
    const { alice, bob, aliceChat, id } = await pair(t)
    await aliceChat.appoint(bob.did)
    await bob.close()
    await backup()
    await aliceChat.send('lost')
    await alice.close()
    await restore()
    const back = await open(t, bob.options)
    const successor = await back.conversation(id).replace()
    await open(t, alice.options)
    await until(back, 'change', () => gapsOf(successor).includes('restored'))
  },

  async 'an unanswered invitation whose replacement was lost can be accepted'(t, { backup, restore }) {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    const chat = await alice.create({ members: [bob.did] })
    await reaches(bob, chat.id, 'active')
    await backup()
    await chat.replace()
    await reaches(bob, chat.id, 'replaced')
    await alice.close()
    await restore()
    const bobChat = await joined(bob, chat.id)
    assert.equal(bobChat.info.replacedBy, undefined)
    await bobChat.send('here')
  },

  async 'an invitation whose acceptance and replacement were lost is open again'(t, { backup, restore }) {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    const chat = await alice.create({ members: [bob.did] })
    await backup()
    const bobChat = await joined(bob, chat.id)
    await chat.replace()
    await reaches(bob, chat.id, 'replaced')
    await alice.close()
    await restore()
    await until(bob, 'change', () => bobChat.info.status === 'active' && bobChat.info.accepted)
    await bobChat.send('here')
  },

  async 'a device for which the restore leaves no room stops, and can be opened again'(t, { backup, restore }) {
    const first = await open(t, { deviceId: 'first' })
    const keyPackages = [{ keyPackage: 'AA', cipherSuite: engine.cipherSuite }]
    for (let i = 1; i < 10; i++)
      await cluster.call(first.did, 'publishKeyPackages', { deviceId: `old-${i}`, keyPackages })
    await backup()
    await Catbird.removeDevice(first.options, 'old-1')
    const phone = await open(t, { did: first.did, deviceId: 'phone' })
    const closed = next(phone, 'close')
    await restore()
    assert.equal((await closed)[0].code, 'TooManyDevices')
    await assert.rejects(open(t, phone.options), { code: 'TooManyDevices' })
    await Catbird.removeDevice(first.options, 'old-1')
    await (await open(t, phone.options)).create()
  },

  async 'a message is not repeated to a member whom the restore has brought back'(t, { backup, restore }) {
    const { alice, carol, aliceChat, bobChat, id } = await trio(t)
    await carol.close()
    await backup()
    await aliceChat.remove(carol.did)
    await alice.close()
    await bobChat.send('secret')
    await restore()
    await assert.rejects(bobChat.send('public'), { code: 'UnconfirmedMembers' })
    await bobChat.approve()
    await bobChat.send('public')
    await assertTexts(await reopen(t, carol, id), 'public')
  },

  'a message is not repeated to a new device of another member': (t, steps) => addDeviceAfterRestore(t, steps, 'bob'),
  'a message is not repeated to a new device of its sender': (t, steps) => addDeviceAfterRestore(t, steps, 'alice'),

  async 'a lost conversation is created again, and a lost departure is repeated'(t, { backup, restore }) {
    const { alice, bob, bobChat, id } = await pair(t)
    await backup()
    await bobChat.leave()
    const chat = await alice.create({ name: 'New', members: [bob.did] })
    await chat.send('one')
    await texts(await joined(bob, chat.id), 'one')
    await bob.close()
    await restore()
    await chat.send('two')
    const back = await open(t, bob.options)
    const again = back.conversation(chat.id)
    await until(back, 'change', () => again.info.messageCount === 2 || gapsOf(again).includes('keysLost'))
    // The restored server picks one of Bob's key packages at random, and he has used one of them since the backup.
    const welcomeUnusable = back.errors.includes('InvalidMessage')
    assert.deepEqual(await storedTexts(again), welcomeUnusable ? ['one'] : ['one', 'two'])
    await alice.conversation(id).updateKeys()
    await until(alice, 'change', () => !alice.conversation(id).info.members.includes(bob.did))
  },

  async 'a lost device registers again, and a removed one is removed again'(t, { backup, restore }) {
    const { alice, bobChat, id } = await pair(t)
    const stolen = await open(t, { did: alice.did, deviceId: 'stolen' })
    await joined(stolen, id)
    await stolen.close()
    await backup()
    await alice.removeDevice('stolen')
    const phone = await open(t, { did: alice.did, deviceId: 'phone' })
    await joined(phone, id)
    const reconnected = until(alice, 'online', () => !alice.online).then(() =>
      until(alice, 'online', () => alice.online),
    )
    await restore()
    await phone.conversation(id).send('phone')
    await assertTexts(bobChat, 'phone')
    await reconnected
    assert.deepEqual(await phone.devices(), ['laptop', 'phone'])
    assert.equal((await next(await open(t, stolen.options), 'close'))[0].code, 'DeviceRemoved')
  },
}

/** Returns a function that runs `work` once all scenarios have called it. */
function barrier(work: () => Promise<unknown>) {
  const done = new Deferred<unknown>()
  const arrived = new Set<string>()
  return async (name: string) => {
    if (!arrived.has(name) && arrived.add(name).size === Object.keys(scenarios).length) done.resolve(work())
    await done.promise
  }
}

test('the database is restored from a backup', { concurrency: true }, async t => {
  // A device replaces its key 30 seconds after it has joined. On a slow machine, that commit would change the scenarios.
  const start = Date.now()
  t.mock.method(Date, 'now', () => start)
  let saved = ''
  const backup = barrier(async () => (saved = await cluster.backup()))
  const restore = barrier(() => cluster.restore(saved))
  await Promise.all(
    Object.entries(scenarios).map(([name, scenario]) =>
      t.test(name, { timeout: 600_000 }, t =>
        scenario(t, { backup: () => backup(name), restore: () => restore(name) }).finally(() =>
          backup(name).then(() => restore(name)),
        ),
      ),
    ),
  )
})

test('a lost message that was read is not reported as unsent by a device whose clock is ahead', async t => {
  shiftClock(t, 3_600_000)
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.send('kept')
  await assertTexts(bobChat, 'kept')
  const backup = await cluster.backup()
  await sendUnanswered(t, bob, aliceChat, 'read')
  await cluster.restore(backup)
  await aliceChat.remove(bob.did)
  await assert.rejects((await reopen(t, bob, id)).send('read', { id: 'read' }), { code: 'OutcomeUnknown' })
})

test('a message survives an external commit for an epoch that a restore has replaced', async t => {
  const { alice, bobChat, id } = await pair(t)
  const queued = new Deferred()
  const answers = [
    Response.json({ error: 'EpochMismatch' }, { status: 409 }), // The next attempt is for the message.
    Response.json({ error: 'InvalidCommit', reason: 'BadSignature' }, { status: 400 }),
  ]
  const restored: typeof fetch = async (url, init) =>
    (methodOf(url) === 'commit' && (await queued.promise.then(() => answers.shift()))) || fetch(url, init)
  const phone = await open(t, { did: alice.did, deviceId: 'phone', fetch: restored })
  const chat = await reaches(phone, id, 'joining')
  const sent = chat.post('hello')
  const timeline = await chat.timeline()
  await when(timeline, () => timeline.entries.some(entry => entry.kind === 'message'))
  timeline.close()
  queued.resolve()
  await sent
  await texts(bobChat, 'hello')
})

for (const later of ['messages', 'expired messages', 'a commit']) {
  test(`a device whose store is restored after ${later} sends in a new epoch`, async t => {
    const store = copyableStore()
    const { alice, aliceChat, bobChat, id } = await pair(t, { store })
    await aliceChat.send('one')
    const copy = store.copy()
    if (later === 'a commit') await aliceChat.updateKeys()
    await aliceChat.send('two')
    await texts(bobChat, 'two')
    await alice.close()
    const epochOfLast = async () =>
      (await cluster.call<{ messages: { epoch: number }[] }>(alice.did, 'getMessages', { convoId: id })).messages.at(
        -1,
      )!.epoch
    const used = await epochOfLast()
    if (later === 'expired messages') await cluster.expire(id, 100)

    const restored = (await open(t, { ...alice.options, store: copy })).conversation(id)
    await restored.send('three')
    assert((await epochOfLast()) > used)
    await assertTexts(bobChat, 'one', 'two', 'three')
    await assertTexts(restored, 'one', ...(later === 'messages' ? ['two'] : []), 'three')
    assert.deepEqual(gapsOf(restored), { 'expired messages': ['expired'], 'a commit': ['keysLost'] }[later] ?? [])
  })
}
