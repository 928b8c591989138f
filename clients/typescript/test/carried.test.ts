// tier: more
// Pushes that carry their message, and pushes about deletions.
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import { memoryStore, type Options } from '@catbird/client'
import { findOutdated, parsePush, readPush, type Push } from '@catbird/client/push'
import { assertTexts, cluster, joined, methodOf, open, texts } from './support/clients.js'
import { startPushService } from './support/pushservice.js'
import { long } from './support/tier.js'

/** Bob has subscribed, read a message from Alice, and closed the app. */
async function away(t: TestContext, { exceptMentions = false, members = [] as string[] } = {}) {
  const service = await startPushService()
  t.after(service.close)
  const [alice, bob] = await Promise.all([open(t), open(t, { pushStore: memoryStore(), staySignedIn: true })])
  const chat = await alice.create({ name: 'Climbing', members: [bob.did, ...members] })
  const bobChat = await joined(bob, chat.id)
  await chat.post('hello')
  await assertTexts(bobChat, 'hello')
  await bobChat.markRead()
  if (exceptMentions) await bobChat.mute({ exceptMentions })
  const inbox = service.subscribe()
  await bob.subscribePush(inbox.subscription, { serverKey: await bob.pushKey(), maxSize: 4096 })
  await bob.close()

  const calls: string[] = []
  const recording: typeof fetch = (url, init) => (calls.push(methodOf(url) ?? ''), fetch(url, init))
  const identity = { ...bob.options.identity, handleOf: (did: string) => Promise.resolve(`${did.slice(-4)}.example`) }
  const options: Options = { ...bob.options, identity, fetch: recording }
  const seqOf = async (id: string) => (await chat.entry(id))?.seq ?? assert.fail()
  const pushFor = async (id: string) => parsePush(await inbox.textFor(await seqOf(id))) ?? assert.fail()
  async function nextDeletion(): Promise<Push> {
    for (;;) {
      const push = parsePush((await inbox.next()).text)
      if (push?.kind === 'deletion') return push
    }
  }
  /** Returns the text, and whether the log was requested. */
  async function read(push: Push) {
    const text = (await readPush(options, push))?.text
    return [text, calls.splice(0).length > 0 ? 'requested' : 'carried']
  }
  return { alice, bob, calls, chat, inbox, nextDeletion, options, pushFor, read, service }
}

// Each of these waits for the server's delay, so they run side by side.
describe('a push that carries its message', { concurrency: true }, () => {
  test('needs no request after other messages, receipts and a key update, unless it is late or damaged', async t => {
    const carol = await open(t, { readReceipts: true })
    const { calls, chat, options, pushFor, read } = await away(t, { members: [carol.did] })
    const carolChat = await joined(carol, chat.id)
    await chat.post('never pushed')
    await assertTexts(carolChat, 'hello', 'never pushed')
    await carolChat.markRead()
    await chat.updateKeys()
    const push = await pushFor(await chat.post('news'))
    const { at = 0, log = assert.fail() } = push
    const alone = { ...options, pushStore: undefined }

    const content = await readPush(alone, push)
    assert.deepEqual([content?.text, content?.name, content?.settled, calls], ['news', 'Climbing', undefined, []])
    for (let n = 0; n < 2; n++) assert.deepEqual(await read({ ...push, at: Date.now() }), ['news', 'carried'])
    const entries = log.entries.map(entry => ({ ...entry, ciphertext: entry.commit ? entry.ciphertext : '!' }))
    for (const unusable of [
      { at: at - 120_000 },
      { log: { ...log, entries } },
      { log: { ...log, entries: log.entries.slice(-1) } },
      { log: { ...log, protected: undefined } },
      { log: { ...log, timerAt: '2026-01-01T00:00:00.000Z' } },
    ]) {
      assert.equal((await readPush(alone, { ...push, at: Date.now(), ...unusable }))?.text, 'news')
      assert(calls.splice(0).includes('getMessages'))
    }

    const asking = { ...push, at: Date.now(), newSession: true as const }
    await readPush(options, asking)
    await readPush(options, asking)
    assert.deepEqual(calls, ['createSession'])

    const bob = await open(t, { ...options, fetch: undefined })
    const all = await texts(bob.conversation(chat.id), 'news')
    assert.deepEqual(all.filter(Boolean), ['hello', 'never pushed', 'news']) // A receipt has no text.
    assert.deepEqual(bob.conversation(chat.id).info.gaps, [])
  })

  test('has its edit, and tells which other notifications are outdated', async t => {
    const { calls, chat, options, pushFor, read } = await away(t)
    const id = await chat.post('At the wall')
    await chat.edit(id, 'At the gym')
    const push = await pushFor(id)
    const { at = 0, convoId, seq } = push
    // On a slow machine, the push can precede the edit.
    assert.deepEqual(await read(push), [
      push.log?.entries.at(-1)?.seq === seq ? 'At the wall' : 'At the gym',
      'carried',
    ])

    const gone = { convoId: 'abcd', seq: 1, at: at - 1 }
    const shown = [{ convoId, seq, at: at - 1 }, gone, { ...gone, at: at + 1 }]
    assert.deepEqual([await findOutdated(options, shown, { push }), calls], [[gone], []])
    assert.deepEqual(await findOutdated(options, shown, { push: { ...push, at: at - 120_000 } }), shown.slice(1))
  })

  test('shows no text once its deletion was pushed, which only a subscription with maxSize gets', async t => {
    const carol = await open(t)
    const { chat, nextDeletion, options, pushFor, read, service } = await away(t, { members: [carol.did] })
    const plain = service.subscribe()
    await joined(carol, chat.id)
    await carol.subscribePush(plain.subscription, { serverKey: await carol.pushKey() })
    await chat.post('stays')
    const id = await chat.post('classified')
    const push = await pushFor(id)
    const bare = parsePush(await plain.textFor(push.seq)) ?? assert.fail()
    assert.deepEqual(Object.keys(bare), ['kind', 'did', 'convoId', 'seq', 'unread', 'badge'])
    await chat.delete(id)
    const deletion = await nextDeletion()
    assert.deepEqual(await findOutdated(options, [push], { push: deletion }), [push])
    for (const one of [deletion, push]) assert.deepEqual(await read(one), ['stays', 'requested'])
    assert.equal(await readPush(options, { ...push, at: undefined }), undefined)
    assert.deepEqual(plain.waiting, [])
  })

  test('is followed by a push about its deletion, also if the account has since read and muted it', async t => {
    const { bob, chat, nextDeletion, options, pushFor } = await away(t)
    const id = await chat.post('classified')
    const push = await pushFor(id)
    await cluster.call(bob.did, 'updateRead', { convoId: chat.id, seq: push.seq })
    await cluster.call(bob.did, 'muteConvo', { convoId: chat.id })
    await chat.delete(id)
    for (const one of [await nextDeletion(), push, { ...push, at: (push.at ?? 0) - 63_000 }])
      assert.equal((await readPush(options, one))?.deleted, true)
  })

  test('is followed by a push about its edit, after which it no longer gives the old text', async t => {
    const { bob, chat, nextDeletion, options, pushFor, read } = await away(t)
    const id = await chat.post('The key safe is 4711')
    const push = await pushFor(id)
    assert.deepEqual(await read(push), ['The key safe is 4711', 'carried'])
    await chat.edit(id, 'Ask me for the code')
    const edit = await nextDeletion()
    assert.equal(edit.edited, true)
    for (const one of [edit, push]) assert.deepEqual(await read(one), ['Ask me for the code', 'requested'])
    await cluster.call(bob.did, 'updateRead', { convoId: chat.id, seq: push.seq })
    assert.deepEqual(await findOutdated(options, [push]), [push])
  })

  test('passes a mute as a mention, and so do its edit and its deletion', async t => {
    const { bob, calls, chat, nextDeletion, options, pushFor } = await away(t, { exceptMentions: true })
    const id = await chat.post({ text: `@${bob.did.slice(-4)}.example the key?`, mentions: [bob.did] })
    const push = await pushFor(id)
    assert.deepEqual([(await readPush(options, push))?.passesMute, calls], [true, []])
    await chat.edit(id, 'Found it', { mentions: [] })
    assert.equal((await nextDeletion()).edited, true)
    await chat.delete(id)
    const { convoId, edited } = await nextDeletion()
    assert.deepEqual([convoId, edited], [chat.id, undefined])
  })

  test('continues from the last one, after a lost one too, and follows a new timer', long, async t => {
    const { chat, pushFor, read } = await away(t)
    const after = async (updates: number, text: string) => {
      for (let n = 0; n < updates; n++) await chat.updateKeys()
      return pushFor(await chat.post(text))
    }
    assert.deepEqual(await read(await after(2, 'first')), ['first', 'carried'])
    await after(1, 'lost')
    assert.deepEqual(await read(await after(1, 'second')), ['second', 'carried'])
    assert.deepEqual(await read(await after(4, 'third')), ['third', 'requested'])
    await chat.setTimer(3600)
    assert.deepEqual(await read(await after(0, 'fourth')), ['fourth', 'requested'])
    assert.deepEqual(await read(await after(0, 'fifth')), ['fifth', 'carried'])
  })

  test('is followed by one push for 50 deletions', long, async t => {
    const { chat, inbox, nextDeletion, pushFor } = await away(t)
    const ids: string[] = []
    for (let n = 0; n < 50; n++) ids.push(await chat.post(String(n)))
    await pushFor(ids.at(-1) ?? '')
    for (const id of ids.reverse()) await chat.delete(id)
    assert.equal((await nextDeletion()).unread, 0)
    await chat.post('afterwards')
    assert.equal(parsePush((await inbox.next()).text)?.kind, 'message')
  })
})

test('a push that carries its message is read after a restore has lost what the last one carried', long, async t => {
  const carol = await open(t)
  const { alice, chat, inbox, pushFor, read } = await away(t, { members: [carol.did] })
  await joined(carol, chat.id)
  await carol.close()
  const backup = await cluster.backup()
  await chat.updateKeys()
  assert.deepEqual(await read(await pushFor(await chat.post('lost'))), ['lost', 'carried'])
  await alice.close()
  await cluster.restore(backup)
  const other = (await open(t, carol.options)).conversation(chat.id)
  await other.updateKeys()
  for (const text of ['one', 'two']) await other.post(text)
  const { seq } = (await other.entry(await other.post('three'))) ?? assert.fail()
  assert.equal((await read(parsePush(await inbox.textFor(seq)) ?? assert.fail()))[0], 'three')
})
