import assert from 'node:assert/strict'
import { test } from 'node:test'
import type * as Client from '@catbird/client'
import { build } from 'esbuild'
import { launch } from './support/browser.js'
import {
  cluster,
  copyableStore,
  joined,
  newDid,
  open,
  pair,
  shiftClock,
  storedTexts,
  until,
} from './support/clients.js'
import { withServerClock } from './support/network.js'
import { replayScene } from './support/scenes.js'
import { long } from './support/tier.js'
import { messagesIn, recordsWith, shows, showsMessages, when } from './support/timeline.js'

const offline = () => Promise.reject(new Error('offline'))

test('a timeline shows replies, edits, reactions, receipts and deletions, and the inbox counts only messages', async t => {
  const store = copyableStore()
  const { alice, bob, aliceChat, bobChat } = await pair(t, { store, readReceipts: true })
  const [mine, theirs] = [await aliceChat.timeline(), await bobChat.timeline()]
  await bobChat.send('plain')
  const id = await bobChat.post('first riddle', { id: 'once' })
  assert.equal(await bobChat.post('first riddle', { id: 'once' }), id)
  await shows(mine, 'plain', 'first riddle')
  const [plain] = messagesIn(mine)
  assert(plain)
  const reply = await aliceChat.post({ text: 'answer', replyTo: id })
  await Promise.all([aliceChat.react(id, '👍'), aliceChat.react(id, ' 👍 '), bobChat.react(id, '👍')])
  await bobChat.edit(id, 'second riddle')
  for (const timeline of [mine, theirs]) await shows(timeline, 'plain', 'second riddle (edited) 👍2', 'answer')
  assert.equal(mine.entries[0], plain)
  assert.deepEqual((await aliceChat.entry(reply))?.replyTo, { id, sender: bob.did, text: 'second riddle' })
  assert.deepEqual([bobChat.info.unread, bobChat.info.lastMessage?.text], [1, 'answer'])
  assert.equal(bobChat.info.activeAt, bobChat.info.lastMessage?.at)

  await assert.rejects(aliceChat.edit(id, 'forged'), { code: 'NotAuthorized' })
  await assert.rejects(bobChat.delete(reply), { code: 'NotAuthorized' })
  await assert.rejects(bobChat.react('0'.repeat(64), '👍'), { code: 'MessageNotFound' })
  for (const bad of ['', {}, { text: 'x', expiresIn: 0 }, { text: 'x', replyTo: 'no' }])
    await assert.rejects(bobChat.post(bad), { code: 'InvalidRequest' })

  await bobChat.markRead()
  await aliceChat.markRead()
  await when(theirs, () => messagesIn(theirs)[1]?.readBy[0] === alice.did)
  await aliceChat.unreact(id, '👍')
  await shows(theirs, 'plain', 'second riddle (edited) 👍1', 'answer')
  assert.deepEqual([aliceChat.info.unread, bobChat.info.unread, (await aliceChat.entry(reply))?.readBy], [0, 0, []])

  assert.notDeepEqual(recordsWith(store, 'riddle'), [])
  await bobChat.delete(id)
  await aliceChat.delete(plain.id) // She is the admin.
  await aliceChat.delete(reply)
  for (const timeline of [mine, theirs]) await shows(timeline, '(deleted)', '(deleted)', '(deleted)')
  await assert.rejects(bobChat.edit(id, 'again'), { code: 'MessageNotFound' })
  for (const text of ['riddle', 'answer', '👍']) assert.deepEqual(recordsWith(store, text), [])
  assert.equal((await storedTexts(bobChat)).join(''), '')
  assert.deepEqual([bobChat.info.lastMessage, alice.errors, bob.errors], [undefined, [], []])
})

test('pending and failed messages survive a restart, and joins and departures are entries', long, async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  const timeline = await aliceChat.timeline()
  await bob.close()
  const away = await open(t, { ...bob.options, fetch: offline })
  for (const text of ['kept', 'dropped'])
    away
      .conversation(id)
      .post(text)
      .catch(() => undefined)
  await showsMessages(away.conversation(id), 'kept (pending)', 'dropped (pending)')
  await away.close()
  await aliceChat.remove(bob.did)

  const removed = await open(t, bob.options)
  await showsMessages(removed.conversation(id), 'kept (failed)', 'dropped (failed)')
  await removed.close()
  await aliceChat.add(bob.did)
  const chat = await joined(await open(t, bob.options), id)
  const [kept, dropped] = messagesIn(await chat.timeline())
  assert(kept && dropped)
  assert.equal(kept.error?.code, 'NotMember')
  await chat.discard(dropped.id)
  await chat.retry(kept.id)
  await showsMessages(chat, 'kept')
  await shows(timeline, '[left]', '[joined]', 'kept')
  assert.equal(timeline.entries[2]?.key, kept.key)

  await joined(await open(t, { did: bob.did, deviceId: 'phone' }), id)
  await shows(timeline, '[left]', '[joined]', 'kept', '[device]')
  await alice.close()
  const again = await open(t, alice.options)
  await until(again, 'change', () => again.conversation(id).info.unread === 1)
  await shows(await again.conversation(id).timeline(), '[left]', '[joined]', 'kept', '[device]')
})

test('disappearing messages leave the store without a timeline, even if the device was closed', long, async t => {
  const store = copyableStore()
  const { alice, aliceChat, bobChat, id } = await pair(t, { store })
  await bobChat.post('lasting')
  const later = await bobChat.post({ text: 'tomorrow', expiresIn: 86_400 })
  await bobChat.edit(later, 'tomorrow, edited')
  await aliceChat.react(later, '🧗')
  await aliceChat.post({ text: 'quote', replyTo: later })
  await bobChat.post({ text: 'fleeting', expiresIn: 2 })
  await until(alice, 'change', () => aliceChat.info.lastMessage?.text === 'fleeting' && aliceChat.info.unread === 3)
  await until(alice, 'change', () => aliceChat.info.lastMessage?.text === 'quote' && aliceChat.info.unread === 2)
  assert.deepEqual(recordsWith(store, 'fleeting'), [])

  await alice.close()
  shiftClock(t, 86_500_000)
  // The device's own clock only hides messages.
  const back = await open(t, { ...alice.options, fetch: withServerClock({ aheadMs: 86_500_000 }) })
  const chat = back.conversation(id)
  await until(back, 'change', () => chat.info.unread === 1)
  for (const text of ['tomorrow', '🧗']) assert.deepEqual(recordsWith(store, text), [])
  const quote = messagesIn(await showsMessages(chat, 'lasting', 'quote'))[1]
  assert.deepEqual([quote?.replyTo?.text, await chat.entry(later)], [undefined, undefined])
})

test('unread follows the other devices of the account, live and after being offline', long, async t => {
  const { alice, aliceChat, bobChat, id } = await pair(t)
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const onPhone = await joined(phone, id)
  await onPhone.send('here')
  for (const text of ['one', 'two', 'three']) await bobChat.post(text)
  const [, one, two] = messagesIn(await showsMessages(aliceChat, 'here', 'one', 'two', 'three'))
  await until(phone, 'change', () => onPhone.info.unread === 3)
  await aliceChat.markRead(one?.seq)
  await until(phone, 'change', () => onPhone.info.unread === 2)
  await phone.close()
  await aliceChat.markRead(two?.seq)
  await bobChat.post('four')
  const back = await open(t, phone.options)
  const isDone = ({ lastMessage, unread } = back.conversation(id).info) => lastMessage?.text === 'four' && unread === 2
  await until(back, 'change', () => isDone())

  await back.close()
  const away = await open(t, { ...phone.options, fetch: offline })
  away
    .conversation(id)
    .markRead()
    .catch(() => undefined)
  await until(away, 'change', () => away.conversation(id).info.unread === 0)
  await away.close()
  await open(t, phone.options)
  await until(alice, 'change', () => aliceChat.info.lastMessage?.text === 'four' && aliceChat.info.unread === 0)
  assert.deepEqual(messagesIn(await showsMessages(bobChat, 'here', 'one', 'two', 'three', 'four'))[1]?.readBy, [])
})

test('a timeline has gaps, and continues into a predecessor whose messages can still be changed', long, async t => {
  const { bob, aliceChat, id } = await pair(t)
  const [first, second] = [await aliceChat.post('first'), await aliceChat.post('second')]
  await showsMessages(bob.conversation(id), 'first', 'second')
  await bob.close()
  const lost = await aliceChat.entry(await aliceChat.post('lost'))
  await cluster.expire(id, lost?.seq ?? 0)
  const kept = await aliceChat.post('kept')
  const back = await open(t, bob.options)
  await shows(await back.conversation(id).timeline(), 'first', 'second', '[missing]', 'kept')

  const successor = await aliceChat.replace()
  await successor.post({ text: 'new', replyTo: first })
  await successor.edit(first, 'changed')
  await successor.delete(kept)
  const chat = await joined(back, successor.id)
  await chat.react(second, '👍')
  const timeline = await chat.timeline({ limit: 1 })
  await when(timeline, () => messagesIn(timeline).at(-1)?.replyTo?.text === 'changed')
  while (timeline.hasOlder) await timeline.loadOlder()
  await shows(timeline, 'changed (edited)', 'second 👍1', '[missing]', '(deleted)', 'new')
  const { deleted } = await cluster.call<{ deleted?: unknown[] }>(bob.did, 'getMessages', {
    convoId: id,
    deleted: true,
  })
  assert.equal(deleted?.length, 1)
  await chat.clearHistory()
  await shows(timeline)
  assert.equal((await storedTexts(back.conversation(id))).join(''), '')
  await successor.post('after')
  await shows(timeline, 'after')
})

test('a store of release 0.2 with typed messages gets a timeline', long, async t => {
  const { id, device } = await replayScene(t, '0.2-typed')
  const chat = (await open(t, device('alice'))).conversation(id)
  await showsMessages(chat, 'old 👍1', '(deleted)', 'end', 'still here')
  const upgraded = (await open(t, device('bob'))).conversation(id)
  await chat.post('upgraded')
  const timeline = await upgraded.timeline()
  await when(timeline, () => messagesIn(timeline).at(-1)?.text === 'upgraded')
  const all = messagesIn(timeline).map(({ text }) => text)
  assert.deepEqual([all[0], ...all.slice(-3)], ['old', 'end', 'still here', 'upgraded'])
})

test('a timeline in a second tab reports changes, also after that tab has taken over', long, async t => {
  const [bob, did, browser] = [
    await open(t, { identity: { verify: () => Promise.resolve(true) } }),
    newDid(),
    await launch(),
  ]
  t.after(() => browser.close())
  const bundle = await build({ entryPoints: ['dist/index.js'], bundle: true, write: false, globalName: 'client' })
  const context = await browser.newContext({ bypassCSP: true })
  await context.exposeFunction('token', () => cluster.token(did))
  type Tab = { client: typeof Client; token(): Promise<string>; me: Client.Catbird }
  const openTab = async () => {
    const page = await context.newPage()
    await page.goto(`${cluster.url}/dev/cluster`)
    await page.addScriptTag({ content: bundle.outputFiles[0]?.text })
    await page.evaluate(async did => {
      const tab = globalThis as unknown as Tab
      const [store, identity] = [tab.client.indexedDBStore(did), { verify: () => Promise.resolve(true) }]
      const token = () => tab.token()
      tab.me = await tab.client.Catbird.open({ service: location.origin, did, deviceId: 'web', token, store, identity })
    }, did)
    return page
  }
  const [first, second] = [await openTab(), await openTab()]
  const [convoId = '', id = ''] = await second.evaluate(
    async members => {
      const chat = await (globalThis as unknown as Tab).me.create({ members })
      const timeline = await chat.timeline()
      timeline.subscribe(() => {
        const lines = timeline.entries.flatMap(e =>
          e.kind === 'message' ? [e.text, ...e.reactions.map(r => r.emoji)] : [],
        )
        document.body.textContent = lines.join(' ')
      })
      return [chat.id, await chat.post('hello')]
    },
    [bob.did],
  )
  const chat = await joined(bob, convoId)
  await showsMessages(chat, 'hello')
  await chat.react(id, '👍')
  await second.getByText('hello 👍').waitFor()
  await first.close()
  await chat.post('again')
  await second.getByText('hello 👍 again').waitFor()
})
