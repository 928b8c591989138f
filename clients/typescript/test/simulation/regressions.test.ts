// tier: more
// Faults that the simulation has found.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tsMls, type Commit } from '@catbird/client'
import { Deferred } from '../../src/base/async.js'
import { fromBase64, toBase64 } from '../../src/base/bytes.js'
import {
  assertTexts,
  cluster,
  copyableStore,
  gapsOf,
  joined,
  methodOf,
  open,
  pair,
  reaches,
  shiftClock,
  texts,
  unreachable,
  until,
  withoutPastStates,
} from '../support/clients.js'
import { forgeJoin } from '../support/mls.js'
import { Network } from '../support/network.js'
import { long } from '../support/tier.js'
import { showsMessages } from '../support/timeline.js'
import { Clock } from './clock.js'
import { attacks, Target } from './hostile.js'
import { Random } from './random.js'
import { recordsWith } from './records.js'
import { Browser } from './tabs.js'
import { withoutLogs } from '../support/updates.js'

test('a device notices a restore even if the entries that took the place of its last ones have expired', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const backup = await cluster.backup()
  await alice.close()
  await bobChat.updateKeys()
  for (const text of ['lost 1', 'lost 2']) await bobChat.send(text)
  await bob.close()
  await cluster.restore(backup)

  const chat = (await open(t, alice.options)).conversation(aliceChat.id)
  await chat.updateKeys()
  for (const text of ['expired 1', 'expired 2']) await chat.send(text)
  await cluster.expire(id, 4)

  const bobAgain = await open(t, bob.options)
  const { gaps } = await until(bobAgain, 'change', () => {
    const { info } = bobAgain.conversation(id)
    return info.gaps.some(gap => gap.reason === 'expired') && info
  })
  assert.deepEqual(
    gaps.filter(gap => gap.reason === 'expired').map(gap => [gap.fromSeq, gap.toSeq]),
    [[3, 4]],
  )
  await assertTexts(chat, 'expired 1', 'expired 2', 'lost 1', 'lost 2')
})

test('a restored store sends its queued messages again after they have expired, and each appears once', async t => {
  const store = copyableStore()
  let copy = store
  const copyAtFirstSend: typeof fetch = (url, init) => {
    if (methodOf(url) === 'sendMessage' && copy === store) copy = store.copy()
    return fetch(url, init)
  }
  const { alice, aliceChat, bobChat, id } = await pair(t, { store, fetch: copyAtFirstSend })
  await Promise.all(['pending', 'queued'].map(text => aliceChat.send(text)))
  await assertTexts(bobChat, 'pending', 'queued')
  await alice.close()
  await cluster.expire(id, 100)
  await (await open(t, { ...alice.options, store: copy })).conversation(id).send('end')
  await assertTexts(bobChat, 'pending', 'queued', 'end')
})

test('the restored store of a removed account keeps a queued message only as a failed entry', async t => {
  const store = copyableStore()
  let copy = store
  const [alice, bob, carol] = await Promise.all([open(t), open(t, { store }), open(t)])
  const chat = await alice.create({ members: [bob.did, carol.did] })
  const bobChat = await joined(bob, chat.id)
  await bobChat.post(
    { text: 'door code', expiresIn: 60 },
    {
      onStored: () => {
        copy = store.copy()
      },
    },
  )
  await bob.close()
  await cluster.expire(chat.id, 100)
  await chat.remove(bob.did)
  const back = await open(t, { ...bob.options, store: copy })
  await until(back, 'error', () => back.errors.includes('NotMember'))
  await back.close()
  const [only = '', ...others] = recordsWith(copy.values, 'door code')
  assert.match(only, /\/f\./)
  assert.deepEqual(others, [])
})

test('replace() succeeds although a restore loses the successor halfway', async t => {
  const refused = new Deferred()
  let lost = false
  const restoreFirst: typeof fetch = async (url, init) => {
    if (methodOf(url) === 'createConvo' && lost) await refused.promise
    if (methodOf(url) !== 'replaceConvo') return fetch(url, init)
    if (!lost) {
      lost = true
      await cluster.restore(backup)
    }
    const response = await fetch(url, init)
    if (response.status === 404) refused.resolve()
    return response
  }
  const { bob, aliceChat } = await pair(t, { fetch: restoreFirst })
  const backup = await cluster.backup()
  const successor = await aliceChat.replace()
  await successor.send('hello')
  await assertTexts(await joined(bob, successor.id), 'hello')
})

test('a new device does not take an accomplice, and a member who returns after its removal is not asked', async t => {
  const { alice, bob, aliceChat, bobChat, id: convoId } = await pair(t)
  const [mallory, trudy] = await Promise.all([open(t), open(t)])
  await aliceChat.add(mallory.did)
  await joined(mallory, convoId)
  await Promise.all([mallory.close(), trudy.close(), bobChat.leave()])
  await aliceChat.updateKeys()

  const store = (method: string, { message, groupInfo, welcome }: Commit, input = {}) =>
    cluster.call(mallory.did, method, {
      ...{ convoId, commit: toBase64(message), groupInfo: toBase64(groupInfo) },
      ...{ welcomeMessage: welcome && toBase64(welcome), ...input },
    })
  const entry = await forgeJoin(mallory.did, convoId, mallory.did, mallory.deviceId)
  await store('commit', entry)
  type Found = { keyPackages: [{ keyPackage: string; keyPackageHash: string }] }
  const [found] = (await cluster.call<Found>(mallory.did, 'getKeyPackages', { dids: trudy.did })).keyPackages
  const added = { didList: [trudy.did], keyPackageHashes: [{ did: trudy.did, hash: found.keyPackageHash }] }
  await store('addMembers', await entry.group.commit([fromBase64(found.keyPackage)], []), added)
  await until(alice, 'change', () => aliceChat.info.unconfirmed)

  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const phoneChat = await reaches(phone, convoId, 'active')
  assert.deepEqual((await until(phone, 'change', () => phoneChat.info.unconfirmed)).members, [trudy.did])
  await phoneChat.remove(trudy.did)
  await phoneChat.add(bob.did)
  await phone.close()
  await (await joined(bob, convoId)).send('back')
  await assertTexts(aliceChat, 'back')
  assert.deepEqual([bobChat.info.unconfirmed, await bobChat.devices(trudy.did)], [undefined, []])
})

test('a repeated message that a second restore loses is repeated again', long, async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  const carol = await open(t)
  await aliceChat.add(carol.did)
  await joined(carol, id)
  await carol.close()
  const first = await cluster.backup()
  await bob.close()
  await aliceChat.send('lost twice')
  await alice.close()
  await cluster.restore(first)

  const bobAgain = await open(t, bob.options)
  await bobAgain.conversation(id).send('kept')
  await bobAgain.close()
  const second = await cluster.backup()
  const aliceAgain = await open(t, alice.options)
  await aliceAgain.conversation(id).send('lost once')
  await aliceAgain.close()
  await cluster.restore(second)

  await (await open(t, alice.options)).conversation(id).send('end')
  await assertTexts((await open(t, carol.options)).conversation(id), 'kept', 'lost twice', 'lost once', 'end')
})

test(
  'a message that a new device has kept from being repeated arrives late once a restore loses that device',
  long,
  async t => {
    const { alice, bob, aliceChat, id } = await pair(t)
    await bob.close()
    const first = await cluster.backup()
    await aliceChat.send('earlier')
    await alice.close()
    await cluster.restore(first)

    const second = await cluster.backup()
    const bobAgain = await open(t, bob.options)
    const phone = await open(t, { did: bob.did, deviceId: 'phone' })
    await (await joined(phone, id)).updateKeys()
    await phone.close()
    const aliceAgain = await open(t, alice.options)
    await aliceAgain.conversation(id).send('later')
    const bobChat = await reaches(bobAgain, id, 'active')
    await assertTexts(bobChat, 'later')
    await until(bobAgain, 'change', () => gapsOf(bobChat).includes('restored'))
    await Promise.all([aliceAgain.close(), bobAgain.close()])
    await cluster.restore(second)

    const last = (await open(t, bob.options)).conversation(id)
    await last.updateKeys()
    await (await open(t, alice.options)).conversation(id).send('end')
    await assertTexts(last, 'later', 'earlier', 'end')
    assert.equal(last.info.messageCount, 3)
  },
)

for (const count of [1, 3]) {
  test(`reading ${count} lost messages does not hide the loss of an earlier restore`, long, async t => {
    const { alice, bob, aliceChat, bobChat, id } = await pair(t)
    const carol = await open(t)
    await aliceChat.add(carol.did)
    await joined(carol, id)
    await carol.close()
    const first = await cluster.backup()
    for (const text of ['gone 1', 'gone 2']) await bobChat.send(text)
    await assertTexts(aliceChat, 'gone 1', 'gone 2')
    await Promise.all([alice.close(), bob.close()])
    await cluster.restore(first)

    const second = await cluster.backup()
    const carolAgain = await open(t, carol.options)
    for (let i = 0; i < count; i++) await carolAgain.conversation(id).send(`lost ${i}`)
    await carolAgain.close()
    await cluster.restore(second)

    await (await open(t, alice.options)).conversation(id).send('end')
    const last = await open(t, carol.options)
    await last.conversation(id).send('read')
    assert.deepEqual(gapsOf(last.conversation(id)), ['restored'])
  })
}

test('an addition by a stolen device holds for those who saw it, or approve it', long, async t => {
  const { alice, bob, bobChat, id } = await pair(t)
  await alice.close()
  const [phone, carol] = await Promise.all([open(t, { did: bob.did, deviceId: 'phone' }), open(t)])
  await (await reaches(phone, id, 'active')).add(carol.did)
  const carolChat = await joined(carol, id)
  await phone.close()
  await bobChat.updateKeys()
  await bob.removeDevice('phone')
  await bobChat.send('from Bob')

  const aliceAgain = await open(t, alice.options)
  const chat = aliceAgain.conversation(id)
  const unconfirmed = await until(aliceAgain, 'change', () => chat.info.unconfirmed)
  assert.deepEqual(unconfirmed.members, [carol.did])
  await assert.rejects(chat.send('too early'), { code: 'UnconfirmedMembers' })
  await chat.approve(unconfirmed)
  await chat.send('from Alice')
  await assertTexts(carolChat, 'from Bob', 'from Alice')
})

test('all devices show the same profile after one that lacked it has created the group again', long, async t => {
  const backup = await cluster.backup()
  const { alice, bob, id } = await pair(t)
  await Promise.all([alice.close(), bob.close()])
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await (await reaches(phone, id, 'active')).updateKeys()
  await phone.close()
  await cluster.restore(backup)

  const clients = []
  for (const { options } of [phone, alice, bob]) {
    const client = await open(t, options)
    await (await reaches(client, id, 'active')).send(options.deviceId)
    clients.push(client)
  }
  for (const client of clients) await until(client, 'change', () => client.conversation(id).info.name === 'Climbing')
})

test('a message is sent although a member leaves while the commit before it is under way', async t => {
  let leaveFirst = false
  const racing: typeof fetch = async (url, init) => {
    if (methodOf(url) === 'commit' && leaveFirst) {
      leaveFirst = false
      await cluster.call(bob.did, 'leaveConvo', { convoId: id })
    }
    return fetch(url, init)
  }
  const { alice, bob, id } = await pair(t, { fetch: racing })
  await bob.close()
  await alice.close()
  await cluster.call(bob.did, 'removeDevice', { deviceId: bob.deviceId })
  // The commit removes Bob's last leaf, and keeps him as a member without one.
  leaveFirst = true
  const chat = (await open(t, alice.options)).conversation(id)
  await chat.send('alone')
  assert.deepEqual([leaveFirst, chat.info.members], [false, [alice.did]])
})

test('a device that knows only the invitation shows what its account received until its removal', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await alice.create({ members: [bob.did] })
  await reaches(phone, chat.id, 'active')
  await phone.close()
  await joined(bob, chat.id)
  await chat.send('hello')
  await chat.remove(bob.did)
  const ended = await reaches(await open(t, phone.options), chat.id, 'removed')
  await ended.accept() // The bookmark has ended with the membership.
  await assertTexts(ended, 'hello')
})

test('a device that was without keys answers a request for the profile once it has rejoined', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  await bob.close()
  const backup = await cluster.backup()
  await aliceChat.updateKeys()
  await alice.close()
  await cluster.restore(backup)

  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await reaches(phone, id, 'active')
  await chat.send('after the request')
  await open(t, alice.options)
  assert.equal(await until(phone, 'change', () => chat.info.name || undefined), aliceChat.info.name)
})

test('a deletion by the former admin of a plain conversation is no withheld message', async t => {
  const [alice, bob, carol] = await Promise.all([
    open(t, { protection: 'off' }),
    open(t, { protection: 'preferred' }),
    open(t, { protection: 'preferred' }),
  ])
  await carol.close()
  const aliceChat = await alice.create({ members: [bob.did, carol.did] })
  const bobChat = await joined(bob, aliceChat.id)
  await bobChat.post('deleted')
  await bobChat.post('kept')
  for await (const { id, text } of aliceChat.messages()) {
    if (text === 'kept') break
    await aliceChat.delete(id)
  }
  await aliceChat.leave()

  const chat = await joined(await open(t, carol.options), aliceChat.id)
  await chat.send('read')
  shiftClock(t, 10_000) // A missing message waits for its deletion.
  await chat.updateKeys()
  await chat.updateKeys()
  assert.deepEqual(gapsOf(chat), [])
})

test('a device without a welcome is not active until it has joined, after another one has accepted', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const { id } = await alice.create({ members: [bob.did] })
  const [asked, answer] = [new Deferred(), new Deferred()]
  const slow: typeof fetch = async (url, init) => {
    if (methodOf(url) === 'getGroupInfo') {
      asked.resolve()
      await answer.promise
    }
    return fetch(url, init)
  }
  const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: slow })
  const chat = await reaches(phone, id, 'active')
  await joined(bob, id)
  await asked.promise
  const { status } = chat.info
  answer.resolve()
  assert.equal(status, 'joining')
  await reaches(phone, id, 'active')
})

test('a device that has missed an upgrade and a departure can add the member again', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { protection: 'off' })
  const tablet = await open(t, { did: alice.did, deviceId: 'tablet', protection: 'off' })
  await (await joined(tablet, id)).send('plain')
  await Promise.all([assertTexts(aliceChat, 'plain'), tablet.close()])
  await alice.close()
  const laptop = await open(t, { ...alice.options, protection: undefined })
  await until(bob, 'change', () => bobChat.info.protected)
  await bobChat.leave()
  await laptop.conversation(id).updateKeys()

  const network = new Network()
  network.cut()
  const again = await open(t, { ...tablet.options, fetch: network.fetch })
  const adding = again.conversation(id).add(bob.did)
  await Promise.all([adding, again.conversation(id).post('queued', { onStored: () => network.mend() })])
  assert.equal((await texts(await joined(bob, id), 'queued')).at(-1), 'queued')
})

test('a device asks for the profile again once it has approved the member who answered, and after a lost race', async t => {
  const after = (method: string) => {
    const called = new Deferred()
    const watching: typeof fetch = async (url, init) => {
      const response = await fetch(url, init)
      if (methodOf(url) === method && response.ok) called.resolve()
      return response
    }
    return { fetch: watching, called: called.promise }
  }
  const [bookmark, answer] = [after('putBookmark'), after('commit')]
  const { alice, bob, bobChat, id } = await pair(t, { fetch: bookmark.fetch })
  await bookmark.called
  await alice.close()
  const carol = await open(t, { fetch: answer.fetch })
  await bobChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await bob.close()

  const rivals: (() => Promise<unknown>)[] = []
  const losing: typeof fetch = async (url, init) => {
    if (methodOf(url) === 'commit') await rivals.pop()?.()
    return withoutPastStates(url, init)
  }
  const phone = await open(t, { did: alice.did, deviceId: 'phone', fetch: losing })
  const chat = await reaches(phone, id, 'active')
  await answer.called
  await carolChat.send('after the answer')
  await until(phone, 'change', () => chat.info.held + chat.info.messageCount > 0)
  assert.deepEqual([chat.info.name, chat.info.unconfirmed?.members], ['', [carol.did]])
  rivals.push(() => carolChat.updateKeys())
  await chat.approve()
  assert.equal(await until(phone, 'change', () => chat.info.name || undefined), carolChat.info.name)
})

test('a device asks for the profile again once it has approved the admin who answered', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  const network = new Network()
  const carol = await open(t, { fetch: network.fetch })
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await bob.close()
  const stolen = await open(t, { did: alice.did, deviceId: 'stolen' })
  await (await joined(stolen, id)).appoint(carol.did)
  await until(carol, 'change', () => carolChat.info.admins.includes(carol.did))
  await stolen.close()
  await alice.removeDevice(stolen.deviceId)
  await alice.close()
  await carolChat.setProfile({ name: 'Hiking' })
  await carolChat.send('renamed')

  const answered = new Deferred()
  network.refuses = method => {
    if (method === 'commit') answered.resolve()
    return false
  }
  const back = await open(t, bob.options)
  const chat = back.conversation(id)
  await answered.promise
  await carolChat.send('after the answer')
  await assertTexts(chat, 'renamed', 'after the answer')
  assert.deepEqual([chat.info.name, chat.info.unconfirmed?.admins], ['Climbing', [carol.did]])
  await chat.approve()
  await until(back, 'change', () => chat.info.name === 'Hiking')
})

test('a device that knew no admin when the profile changed takes it from any member', async t => {
  const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t)])
  await carol.close()
  const { id } = await alice.create({ name: 'Climbing', members: [bob.did, carol.did] })
  const bobChat = await joined(bob, id)
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const phoneChat = await reaches(phone, id, 'active')
  await phoneChat.setProfile({ description: 'On Tuesdays' })
  await until(bob, 'change', () => bobChat.info.description)
  await alice.close()
  await phone.removeDevice(alice.deviceId) // Carol's invitation now proves nothing.
  await phoneChat.send('renamed')
  await Promise.all([phone.close(), bob.close()])

  const back = await open(t, carol.options)
  const chat = await joined(back, id)
  await until(back, 'change', () => chat.info.unconfirmed && chat.info.held + chat.info.messageCount > 0)
  await chat.approve()
  assert.deepEqual([chat.info.description, chat.info.profileMissing], ['', true])
  await open(t, bob.options)
  assert.equal(await until(back, 'change', () => chat.info.description), 'On Tuesdays')
})

for (const obstacle of ['a pending message', 'a slow lookup']) {
  test(`a successor has what was granted at the end of its predecessor, despite ${obstacle}`, async t => {
    const network = new Network()
    const { alice, bob, aliceChat, bobChat, id } = await pair(t, { fetch: network.fetch })
    await aliceChat.appoint(bob.did)
    network.cut()
    if (obstacle === 'a pending message') {
      void aliceChat.send('late').catch(() => undefined)
      await network.refused.promise
    }
    await alice.close()
    const [carol, phone] = await Promise.all([open(t), open(t, { did: bob.did, deviceId: 'phone' })])
    await until(bob, 'change', () => bobChat.info.admins.includes(bob.did))
    const phoneChat = await joined(phone, id)
    await phoneChat.add(carol.did)
    await phoneChat.setPolicy({ profile: 'members' })
    const successor = await phoneChat.replace()
    await successor.send('hello')

    // Until the successor has keys, the predecessor cannot be read, or Bob's phone cannot be looked up.
    let isLate = false
    const slow: typeof fetch = async (url, init) => {
      const isLog = methodOf(url) === 'getMessages' && String(url).includes(id)
      if (isLog && obstacle === 'a pending message' && !isLate) throw new TypeError('offline')
      return withoutLogs(url, init)
    }
    if (obstacle === 'a slow lookup') unreachable.add(bob.did)
    t.after(() => unreachable.delete(bob.did))
    const again = await open(t, { ...alice.options, fetch: slow })
    const chat = await reaches(again, successor.id, 'active')
    isLate = true
    unreachable.delete(bob.did)
    await chat.send('welcome, Carol')
    assert.equal(chat.info.unconfirmed, undefined)
  })
}

for (const start of ['an invitation', 'a predecessor']) {
  const options = start === 'an invitation' ? long : {}
  test(`a device that loses its leaf before it starts from ${start} has proof of later members`, options, async t => {
    const network = new Network()
    const [alice, bob, carol] = await Promise.all([open(t), open(t, { fetch: network.fetch }), open(t)])
    let chat = await alice.create({ members: [bob.did] })
    const invitation = await reaches(bob, chat.id, 'active')
    if (start === 'an invitation') network.refuses = method => method === 'getMessages'
    await invitation.accept()
    await (start === 'an invitation' ? network.refused.promise : invitation.send('hello'))
    await bob.close()
    if (start === 'a predecessor') chat = await chat.replace()
    await chat.add(carol.did)
    await cluster.age(bob.did, bob.deviceId, 366)
    await (await joined(carol, chat.id)).send('away')

    const { identity } = bob.options
    let failures = 1
    const verify: typeof identity.verify = (key, store) =>
      key.did === alice.did && failures-- > 0 ? Promise.reject(new Error('no answer')) : identity.verify(key, store)
    network.mend()
    const back = await open(t, { ...bob.options, identity: { ...identity, verify } })
    await until(back, 'gap', () => back.conversations().some(({ info }) => info.gaps.length > 0))
    await back.conversation(chat.id).send('back')
    assert.equal(back.conversation(chat.id).info.unconfirmed, undefined)
  })
}

test('what a tab writes while another one takes over stays behind its earlier messages', long, async t => {
  const { alice, bobChat, id } = await pair(t, { store: copyableStore(), fetch })
  await alice.close()
  const clock = new Clock()
  const browser = new Browser(clock, assert.fail)
  const visible = await clock.run(() => browser.open(alice.options, () => undefined))
  t.after(() => Promise.all([visible.close(), browser.closeBackground()]))
  const tab = browser.background!
  const sent: string[] = []
  const write = () => tab.run(() => tab.client!.conversation(id).send(sent[sent.push(String(sent.length)) - 1]!))
  tab.freeze()
  const first = write()
  // The new leader announces its conversations before the other tab has learned of the election.
  const stop = visible.on('change', () => browser.writer?.tab === clock && sent.length < 5 && void write())
  await first
  stop()
  await write()
  await assertTexts(bobChat, ...sent)
})

test('a successor has the members of an invitation whose signer was still being looked up', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const first = await alice.create({ members: [bob.did] })
  const invitation = await reaches(bob, first.id, 'active')
  unreachable.add(alice.did)
  t.after(() => unreachable.delete(alice.did))
  void invitation.accept().catch(() => undefined)
  await until(bob, 'change', () => invitation.info.accepted)
  const { id } = await first.replace()
  await until(bob, 'change', () => bob.conversations().some(chat => chat.id === id))
  unreachable.delete(alice.did)
  await bob.conversation(id).send('hello')
  assert.equal(bob.conversation(id).info.unconfirmed, undefined)
})

test('a message that only a clock ahead has hidden can be deleted, also offline', async t => {
  const network = new Network()
  const { aliceChat, bobChat } = await pair(t, { fetch: network.fetch })
  const id = await aliceChat.post({ text: 'regret', expiresIn: 3600 })
  await showsMessages(bobChat, 'regret')
  network.cut()
  const now = Date.now
  const ahead = t.mock.method(Date, 'now', () => now() + 7_200_000)
  const deleted = aliceChat.delete(id)
  await aliceChat.entry(id) // It waits for the server's time as long as the deletion does.
  ahead.mock.restore()
  network.mend()
  await deleted
  await showsMessages(bobChat, '(deleted)')
})

test('a conversation stays forgotten if its preview changes meanwhile', async t => {
  const { bob, aliceChat, bobChat } = await pair(t)
  const id = await aliceChat.post({ text: 'soon gone', expiresIn: 3600 })
  await showsMessages(bobChat, 'soon gone')
  await bobChat.leave()
  shiftClock(t, 7_200_000)
  await Promise.all([bobChat.entry(id).catch(() => undefined), bobChat.forget()])
  assert.equal(bob.conversations().length, 0)
})

test("an outage of the inviter's PDS until a removal leaves no doubt after the next invitation", long, async t => {
  const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t)])
  const chat = await alice.create({ members: [bob.did, carol.did], policy: { add: 'admins' } })
  const { id } = chat
  await reaches(bob, id, 'active')
  await bob.close()
  const carolChat = await joined(carol, id)
  await chat.appoint(carol.did)
  await chat.leave()
  await carolChat.send('Alice has left')
  await carolChat.add(alice.did)
  await joined(alice, id)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  await (await joined(phone, id)).leave()
  await phone.close()
  await carolChat.send('Bob has left')

  unreachable.add(alice.did)
  const laptop = await open(t, bob.options)
  await Promise.allSettled([laptop.conversation(id).accept()]) // The server refuses it.
  await reaches(laptop, id, 'removed')
  unreachable.delete(alice.did)
  await carolChat.add(bob.did)
  const bobChat = await joined(laptop, id)
  await bobChat.send('back')
  assert.equal(bobChat.info.unconfirmed, undefined)
})

test('an absent device follows a commit of a proposal although the messages have expired', async t => {
  const { bob, aliceChat, id } = await pair(t)
  const [mallory, carol] = await Promise.all([open(t), open(t)])
  await aliceChat.add(mallory.did)
  await joined(mallory, id)
  await Promise.all([mallory.close(), bob.close()])
  const signer = await (await tsMls()).createSigner(mallory.did, mallory.deviceId)
  await attacks.commitProposal!(new Target({ cluster }, signer, '', id), new Random('unused'))
  await aliceChat.add(carol.did)
  await cluster.expire(id, 100)

  const chat = (await open(t, bob.options)).conversation(id)
  await chat.send('back')
  assert.equal(chat.info.unconfirmed, undefined)
})

test('a removal that was interrupted before its commit also ends a later membership', async t => {
  const stopped = new Deferred()
  let lost = 0
  const { alice, bob, aliceChat, id } = await pair(t, {
    async fetch(url, init) {
      if (methodOf(url) === 'commit' && lost === 3) {
        stopped.resolve()
        throw new TypeError('offline')
      }
      if (methodOf(url) !== 'leaveConvo' || lost === 3) return fetch(url, init)
      lost++
      return Response.json({ error: 'EpochMismatch' }, { status: 409 })
    },
  })
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  const interrupted = assert.rejects(aliceChat.remove(bob.did), { code: 'Closed' })
  await stopped.promise
  await alice.close()
  await interrupted
  await until(carol, 'change', () => !carolChat.info.members.includes(bob.did))
  await carolChat.add(bob.did)
  await carolChat.send('again')
  assert(carolChat.info.members.includes(bob.did))

  await open(t, { ...alice.options, fetch })
  await until(carol, 'change', () => !carolChat.info.members.includes(bob.did))
})

test('a device that joins and loses its store counts as a reader, and the next one shows a gap', async t => {
  const network = new Network()
  const { alice, bob, aliceChat, id } = await pair(t, { fetch: network.fetch })
  await bob.signOut()
  await until(alice, 'change', () => aliceChat.info.unreachable?.includes(bob.did))
  assert.deepEqual((await aliceChat.entry(await aliceChat.post('first')))?.missedBy, [bob.did])
  network.cut()
  const lost = await open(t, { did: bob.did, deviceId: 'lost' })
  await joined(lost, id)
  await lost.close()
  assert.deepEqual(aliceChat.info.unreachable, [bob.did])
  const posted = aliceChat.post('second')
  network.mend()
  const entry = await aliceChat.entry(await posted)
  assert.deepEqual([entry?.text, entry?.missedBy], ['second', undefined])

  const next = await open(t, { did: bob.did, deviceId: 'next' })
  assert.deepEqual(gapsOf(await joined(next, id)), ['newDevice'])
})
