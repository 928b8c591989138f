// Each conversation has one writer, and a request that needs no network does not wait for it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Conversation } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { Mailbox } from '../src/state/mailbox.js'
import { identity, methodOf, open, pair, storedTexts, until } from './support/clients.js'

test('a mailbox runs requests in order, and during a step only where that waits', async () => {
  const mailbox = new Mailbox()
  const events: string[] = []
  const [store, network] = [new Deferred(), new Deferred()]
  const request = (name: string) =>
    mailbox.request(async () => {
      events.push(`${name} starts`)
      await Promise.resolve()
      mailbox.checkWriter()
      events.push(`${name} ends`)
    })
  const step = mailbox.step(async () => {
    await store.promise
    events.push('step waits')
    await mailbox.wait(network.promise)
    mailbox.checkWriter()
    events.push('step ends')
  })
  const early = [request('a'), request('b')]
  await new Promise(setImmediate)
  assert.equal(events.length, 0)
  store.resolve()
  await Promise.all(early)
  await assert.rejects(
    mailbox.request(() => mailbox.wait(network.promise)),
    /only a running step/,
  )
  await new Promise(setImmediate)
  assert.throws(() => mailbox.checkWriter(), /only a request or a step/)
  network.resolve()
  await step
  assert.deepEqual(events, ['step waits', 'a starts', 'a ends', 'b starts', 'b ends', 'step ends'])
})

test('a mailbox is bounded, and once it is closed, a waiting step cannot go on', async () => {
  const mailbox = new Mailbox()
  const [store, network] = [new Deferred(), new Deferred()]
  const step = mailbox.step(() => store.promise.then(() => mailbox.wait(network.promise)))
  const accepted = Array.from({ length: 10_000 }, () => mailbox.request(() => undefined))
  await assert.rejects(
    mailbox.request(() => undefined),
    { code: 'QueueFull' },
  )
  store.resolve()
  await Promise.all(accepted)
  await mailbox.request(() => mailbox.close(new Error('deleted')))
  network.resolve()
  await assert.rejects(step, /deleted/)
})

test('calls that need no network finish while any request of the task hangs', async t => {
  let hang: { on: string; reached: Deferred; released: Deferred } | undefined
  async function pass(name?: string) {
    if (!hang || hang.on !== name) return
    hang.reached.resolve()
    await hang.released.promise
  }
  const [{ alice, aliceChat }, carol, dave] = await Promise.all([
    pair(t, {
      fetch: (url, init) => pass(methodOf(url)).then(() => fetch(url, init)),
      identity: { ...identity, verify: (device, store) => pass(device.did).then(() => identity.verify(device, store)) },
    }),
    open(t),
    open(t),
  ])
  const cases: [hangsOn: string, start: (chat: Conversation) => Promise<unknown>][] = [
    ['sendMessage', chat => chat.send('first')],
    ['commit', chat => chat.updateKeys()],
    ['getMessages', async chat => chat.delete(await chat.post('wrong'))],
    ['getMembers', chat => chat.setProfile({ name: 'Bouldering' })],
    [carol.did, chat => chat.add(carol.did)],
    ['getKeyPackages', chat => chat.add(dave.did)],
    ['leaveConvo', chat => chat.remove(dave.did)],
    ['deleteMessages', async chat => chat.delete(await chat.post('wrong'))],
    ['createConvo', chat => chat.replace()],
  ]
  const timeline = await aliceChat.timeline()
  const shows = (text: string, status: string) =>
    new Promise<void>(resolve => {
      const check = () => {
        if (timeline.entries.some(e => e.kind === 'message' && e.text === text && e.status === status)) resolve()
      }
      timeline.subscribe(check)
      check()
    })
  for (const [on, start] of cases) {
    await t.test(`with a hanging ${on.startsWith('did:') ? 'lookup' : on}`, { timeout: 60_000 }, async () => {
      await aliceChat.post('old')
      hang = { on, reached: new Deferred(), released: new Deferred() }
      const started = start(aliceChat)
      await hang.reached.promise

      await aliceChat.clearHistory()
      assert.equal((await storedTexts(aliceChat)).join(''), '', on)
      await aliceChat.approve({ members: [], admins: [], permissions: [] })
      const posted = aliceChat.post(on).catch(error => error.code)
      await shows(on, 'pending')

      hang.released.resolve()
      hang = undefined
      await started
      if (on === 'createConvo') assert.equal(await posted, 'ConvoReplaced')
      else await shows(on, 'sent')
    })
  }
  assert.deepEqual(alice.errors, [])
})

test('a replacement shows while a message hangs', { timeout: 60_000 }, async t => {
  const [reached, released] = [new Deferred(), new Deferred()]
  const { alice, bob, aliceChat, bobChat } = await pair(t, {
    async fetch(url, init) {
      if (methodOf(url) === 'sendMessage') reached.resolve()
      if (methodOf(url) === 'sendMessage') await released.promise
      return fetch(url, init)
    },
  })
  await aliceChat.appoint(bob.did)
  const refused = assert.rejects(aliceChat.send('late'), { code: 'ConvoReplaced' })
  await reached.promise
  const successor = await bobChat.replace()
  await until(alice, 'change', () => aliceChat.info.replacedBy === successor.id)
  released.resolve()
  await refused
})

test('changes that are made just before close() are sent after the next open()', async t => {
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  const [wrong, typo] = [await aliceChat.post('wrong'), await aliceChat.post('tpyo')]
  const calls = Promise.allSettled([
    aliceChat.send('sent'),
    aliceChat.post('posted'),
    aliceChat.delete(wrong),
    aliceChat.edit(typo, 'typo'),
    alice.create({ name: 'Skiing', members: [bob.did] }),
  ])
  await alice.close()
  for (const call of await calls) assert.equal(call.status === 'rejected' ? call.reason.code : 'Closed', 'Closed')
  await open(t, alice.options)
  await until(bob, 'change', () => bob.conversations().some(chat => chat.info.name === 'Skiing'))
  await until(bob, 'change', () => bobChat.info.messageCount === 6)
  const { entries } = await bobChat.timeline()
  const shown = entries.flatMap(entry => (entry.kind === 'message' ? [entry.text] : []))
  assert.deepEqual(shown, ['', 'typo', 'sent', 'posted'])
})
