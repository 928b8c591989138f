// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Conversation, NewFile } from '@catbird/client'
import { cluster, joined, open, pair } from './support/clients.js'
import { messagesIn, showsMessages } from './support/timeline.js'

test('a forwarded message is a copy that outlasts its original', async t => {
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  const carol = await open(t)
  const target = await bob.direct(carol.did)
  const carolChat = await joined(carol, target.id)
  const file = { data: new Uint8Array([1, 2, 3]), name: 'route.gpx', type: 'application/gpx+xml', description: 'Route' }
  const question = await aliceChat.post('Where?')
  const id = await aliceChat.post({ text: 'Her', files: [file], replyTo: question, expiresIn: 3600 })
  await aliceChat.edit(id, 'Here')
  const original = messagesIn(await showsMessages(bobChat, 'Where?', 'Here (edited)'))[1]!
  assert.equal(original.forwarded, undefined)

  const copyId = await bobChat.forward(id, target)
  await aliceChat.delete(id)
  await showsMessages(bobChat, 'Where?', '(deleted)')
  const copy = messagesIn(await showsMessages(carolChat, 'Here'))[0]!
  assert.deepEqual(
    [copy.id, copy.sender, copy.forwarded, copy.replyTo, copy.expiresAt],
    [copyId, bob.did, true, undefined, undefined],
  )
  const copied = copy.files[0]!
  assert.deepEqual([copied.name, copied.type, copied.description], [file.name, file.type, file.description])
  assert.notDeepEqual(copied.key, original.files[0]!.key)
  assert.deepEqual(new Uint8Array(await (await carolChat.download(copied)).arrayBuffer()), file.data)
  const { data } = (await carolChat.messages().next()).value!
  for (const secret of [alice.did, aliceChat.id]) assert.ok(!Buffer.from(data).includes(secret))

  await assert.rejects(bobChat.forward(id, target), { code: 'MessageNotFound' })
  await assert.rejects(bobChat.forward('0'.repeat(64), target), { code: 'MessageNotFound' })
  await assert.rejects(bobChat.forward(question, target.id as unknown as Conversation), { code: 'InvalidRequest' })

  // Without one of its files, the message is not sent at all.
  const lost = await aliceChat.post({ text: 'Lost', files: [file] })
  await cluster.expire(aliceChat.id, 1000)
  await aliceChat.freeFiles()
  const notes = await alice.create()
  await assert.rejects(aliceChat.forward(lost, notes), { code: 'UploadNotFound' })
  assert.deepEqual(messagesIn(await notes.timeline()), [])
})

test('a picture or video that would keep its metadata is forwarded only by choice', async t => {
  const alice = await open(t)
  const chat = await alice.create()
  const data = new Uint8Array(Buffer.from('RIFF\0\0\0\0AVI LIST'))
  const forward = async (file: NewFile, keepMetadata?: boolean) => {
    const copy = await chat.entry(await chat.forward(await chat.post({ files: [file] }), chat, { keepMetadata }))
    return chat.downloadBytes(copy!.files[0]!)
  }
  for (const type of ['video/x-msvideo', 'audio/mpeg', 'image/png'])
    await assert.rejects(forward({ data, type }), { code: 'VideoUnreadable' })
  const jpeg = { data: Uint8Array.of(0xff, 0xd8, 0xff, 0xe1), type: 'image/jpeg' }
  await assert.rejects(forward(jpeg), { code: 'PictureUnreadable' })
  assert.deepEqual(await forward(jpeg, true), jpeg.data)
  assert.deepEqual(await forward({ data, type: 'video/x-msvideo' }, true), data)
  assert.deepEqual(await forward({ data, type: 'application/octet-stream' }), data)
})
