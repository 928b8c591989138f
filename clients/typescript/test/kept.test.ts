import assert from 'node:assert/strict'
import { test } from 'node:test'
import { exportHistory, importHistory, newRecoveryCode } from '@catbird/client/archive'
import { cluster, joined, open } from './support/clients.js'
import { assertContent, entryWhere, keeps, limitedStore, Network, photo } from './support/files.js'
import { messagesIn, shows, showsMessages, when } from './support/timeline.js'

test('kept files', async t => {
  const [aliceStore, bobStore, network] = [limitedStore(), limitedStore(), new Network()]
  const alice = await open(t, { store: aliceStore, fetch: network.fetch })
  const bob = await open(t, { store: bobStore, fetchFilesUpTo: 10_000 })
  const aliceChat = await alice.create({ members: [bob.did] })
  const bobChat = await joined(bob, aliceChat.id)
  const [small, large] = [photo(), photo((1 << 20) + 5)]
  let id = ''

  await t.test('are on the server for as long as it says', async () => {
    assert.deepEqual(await alice.retention(), { seconds: 365 * 86_400, minSeconds: 30 * 86_400 })
  })

  await t.test('wait in the outbox with their progress, ahead of what refers to them', async () => {
    const timeline = await aliceChat.timeline()
    const put = network.hold('PUT')
    const posted = aliceChat.post({ text: 'Lok', files: [small, { data: large, name: 'b.png', description: 'B' }] })
    const after = aliceChat.post('After')
    await shows(timeline, 'Lok (pending)', 'After (pending)')
    const [waiting] = messagesIn(timeline)
    assert.deepEqual(waiting!.progress, { done: 0, total: small.size + large.size })
    await assertContent(aliceChat, waiting!.files[1], large)
    const others = [
      aliceChat.react(waiting!.id, '👍'),
      aliceChat.edit(waiting!.id, 'Look'),
      aliceChat.post({ text: 'Reply', replyTo: waiting!.id }),
    ]
    await shows(timeline, 'Look (pending) 👍1', 'After (pending)', 'Reply (pending)')
    await put.reached
    await (await alice.create()).post('Another conversation goes on')
    await bobChat.post('So does reading')
    await when(timeline, () => timeline.entries.length === 4)

    const sending = network.hold('sendMessage')
    put.release()
    await when(timeline, () => messagesIn(timeline)[1]?.progress?.done === small.size + large.size)
    sending.release()
    id = await posted
    await Promise.all([after, ...others])
    const seen = messagesIn(await showsMessages(bobChat, 'So does reading', 'Look 👍1', 'After', 'Reply'))
    assert.deepEqual([seen[1]!.id, seen[3]!.replyTo?.id, seen[1]!.files[1]!.description], [id, id, 'B'])
    await shows(timeline, 'So does reading', 'Look 👍1', 'After', 'Reply')
    assert.deepEqual([messagesIn(timeline)[1]!.key, messagesIn(timeline)[1]!.progress], [waiting!.key, undefined])
    assert.equal((await aliceChat.entry(waiting!.id))?.id, id)
  })

  await t.test('outlast the server’s copy if they were sent, are small, or were downloaded', async () => {
    const { files, seq } = (await bobChat.entry(id))!
    await keeps(bobStore, bobChat, 1)
    await assertContent(bobChat, files[1], large)
    await cluster.expire(aliceChat.id, seq!)
    for (const [me, chat] of [[alice, aliceChat] as const, [bob, bobChat] as const]) {
      await assertContent(chat, files[0], small)
      await assertContent(chat, files[1], large)
      assert.deepEqual(await me.fileUsage(), { files: 2, bytes: small.size + large.size })
    }
    assert.equal(network.count('GET'), 0)
    await bob.freeFiles()
    assert.deepEqual(await bobChat.fileUsage(), { files: 0, bytes: 0 })
    assert.ok(!bobStore.fileKeys().some(key => key.startsWith('file/')))
    await assert.rejects(bobChat.download(files[0]!), { code: 'UploadNotFound' })
  })

  await t.test('are in a backup by choice', async () => {
    const code = newRecoveryCode()
    const archive = (files?: boolean) => new Response(exportHistory(alice, code, { files })).blob()
    assert.ok((await archive()).size < 5000)
    const store = limitedStore()
    const phone = await open(t, { did: alice.did, deviceId: 'phone', store })
    assert.equal((await importHistory(phone, await archive(true), code)).files, 2)
    const chat = phone.conversation(aliceChat.id)
    await assertContent(chat, (await chat.entry(id))?.files[1], large)
    await chat.clearHistory()
    assert.deepEqual(store.fileKeys(), [])
  })

  await t.test('go with their last message', async () => {
    const file = await aliceChat.upload(small)
    const [first, second] = [await aliceChat.post({ files: [file] }), await aliceChat.post({ files: [file] })]
    await keeps(bobStore, bobChat, 1)
    for (const deleted of [id, first]) await aliceChat.delete(deleted)
    assert.deepEqual(await alice.fileUsage(), { files: 1, bytes: small.size })
    await aliceChat.delete(second)
    await entryWhere(aliceChat, entry => entry.id === second && entry.deleted)
    await aliceChat.post({ files: [small], expiresIn: 1 })
    for (const store of [aliceStore, bobStore]) await store.until(() => store.fileKeys().length === 0)
    assert.deepEqual([alice.errors, bob.errors], [[], []])
  })
})
