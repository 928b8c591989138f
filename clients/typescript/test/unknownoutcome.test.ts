// tier: more
// A message whose outcome is unknown stays as a failed entry, although others may have it and delete it.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { cluster, copyableStore, joined, methodOf, open, until } from './support/clients.js'
import { messagesIn, recordsWith, showsMessages, when } from './support/timeline.js'

/** Bob's laptop crashes while it sends a message. The message arrives, and expires. */
async function afterCrash(t: TestContext, expiresIn?: number) {
  let store = copyableStore()
  const copyAtSend: typeof fetch = (url, init) => {
    if (methodOf(url) === 'sendMessage') store = store.copy()
    return fetch(url, init)
  }
  const [alice, bob] = await Promise.all([open(t), open(t, { store, fetch: copyAtSend })])
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const admin = await alice.create({ members: [bob.did] })
  const { id } = admin
  const [bobChat, author] = await Promise.all([joined(bob, id), joined(phone, id)])
  const target = await bobChat.post({ text: 'regretted', expiresIn })
  await bob.close()
  for (const chat of [admin, author]) await showsMessages(chat, 'regretted')
  const expire = () => cluster.expire(id, 100)
  await expire()
  const returns = async () => {
    const laptop = await open(t, { ...bob.options, store, fetch })
    await until(laptop, 'error', () => laptop.errors.includes('OutcomeUnknown'))
    return laptop.conversation(id)
  }
  return { chats: { admin, author }, target, store, expire, returns }
}

for (const by of ['author', 'admin'] as const) {
  test(`an entry with an unknown outcome goes when the ${by} deletes its message, and not before`, async t => {
    const { chats, target, store, returns } = await afterCrash(t)
    const chat = await returns()
    await chats[by].delete(await chats[by].post('another'))
    await chat.post('last')
    assert.equal((await chat.entry(target))?.status, 'failed')
    await chats[by].delete(target)
    const timeline = await chat.timeline()
    await when(timeline, () => !messagesIn(timeline).some(({ id }) => id === target))
    assert.deepEqual(recordsWith(store, 'regretted'), [])
  })

  test(`an entry with an unknown outcome goes although the deletion by the ${by} has expired`, async t => {
    const { chats, target, store, expire, returns } = await afterCrash(t)
    await chats[by].delete(target)
    await expire()
    await showsMessages(await returns())
    assert.deepEqual(recordsWith(store, 'regretted'), [])
  })
}

test('an entry with an unknown outcome does not disappear by itself, because it may never have arrived', async t => {
  const { chats, target, returns } = await afterCrash(t, 3600)
  assert.ok((await chats.author.entry(target))?.expiresAt)
  const entry = await (await returns()).entry(target)
  assert.deepEqual([entry?.status, entry?.text, entry?.expiresAt], ['failed', 'regretted', undefined])
})

test('delete() reaches the others when a restored store has only a failed entry of a sent message', async t => {
  let store = copyableStore()
  const [alice, bob] = await Promise.all([open(t), open(t, { store })])
  const chat = await alice.create({ members: [bob.did] })
  const onStored = () => {
    store = store.copy()
  }
  const target = await (await joined(bob, chat.id)).post('regretted', { onStored })
  await bob.close()
  await showsMessages(chat, 'regretted')
  await cluster.expire(chat.id, 100)
  await chat.remove(bob.did)

  const back = await open(t, { ...bob.options, store })
  await until(back, 'error', () => back.errors.includes('NotMember'))
  await back.conversation(chat.id).delete(target)
  await showsMessages(chat, '(deleted)')
  await showsMessages(back.conversation(chat.id))
  assert.deepEqual(recordsWith(store, 'regretted'), [])
})
