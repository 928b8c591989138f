import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { decode, encode } from '@msgpack/msgpack'
import type { Message } from '@catbird/client'
import { fileStore } from '@catbird/client/node'
import { fromBase64 } from '../src/base/bytes.js'
import { cluster, newDirectory, open, reaches, storedTexts, texts } from './support/clients.js'
import { crashing, KINDS } from './support/crashes.js'
import { editing } from './support/updates.js'

interface Recording {
  convoId: string
  stores: Record<'alice' | 'bob' | 'carol', Record<string, string>>
  requests: { did: string; method: string; body: string }[]
}

const { convoId, stores, requests }: Recording = JSON.parse(readFileSync('test/stores/21f0b9e.json', 'utf8'))

/** Returns the options of a recorded device, with a new copy of its store. */
function recorded(name: keyof typeof stores) {
  const directory = newDirectory()
  mkdirSync(directory)
  for (const [file, content] of Object.entries(stores[name])) writeFileSync(join(directory, file), content, 'base64')
  return {
    directory,
    did: `did:plc:frozen${name}`,
    store: fileStore(directory),
    storeKey: name === 'bob' ? new Uint8Array(32).fill(7) : undefined,
    identity: { verify: async () => true },
  }
}

/** The replayed messages get new times, by which the clients would take the server for a restored one. */
const withRecordedTimes = editing({
  getMessages(page: { messages: { seq: number; createdAt: string }[] }) {
    for (const [name, content] of Object.entries(stores.alice)) {
      const stored = name.startsWith('message') && (decode(Buffer.from(content, 'base64')) as Message)
      for (const entry of page.messages) if (stored && entry.seq === stored.seq) entry.createdAt = stored.createdAt
    }
  },
})

test('the stores of 21f0b9e open, finish their pending changes and continue to chat', async t => {
  for (const { did, method, body } of requests) {
    const headers = { authorization: `Bearer ${await cluster.token(did)}` }
    const response = await fetch(`${cluster.url}/xrpc/blue.catbird.mls.${method}`, { method: 'POST', headers, body })
    assert(response.ok, await response.text())
  }
  const chats = []
  for (const name of ['alice', 'bob', 'carol'] as const) {
    const client = await open(t, { ...recorded(name), fetch: withRecordedTimes, protection: 'preferred' })
    const chat = await reaches(client, convoId, 'active')
    await chat.send(name)
    assert.deepEqual([chat.info.name, client.errors], ['Frozen', []])
    chats.push(chat)
  }
  await chats[0]!.send('sent twice', { id: 'one' })
  await chats[0]!.send('end')
  const expected = ['one', 'two', 'pending', 'queued by Alice', 'alice', 'queued by Bob', 'bob', 'carol', 'end']
  for (const chat of chats) assert.deepEqual(await texts(chat, 'end'), expected)
})

const offline = () => Promise.reject(new Error('offline'))
const contentOf = (directory: string) => readdirSync(directory).map(name => [name, readFileSync(join(directory, name))])

for (const kind of KINDS)
  test(`a migration that is interrupted at any write is completed later, with ${kind}`, async t => {
    const files = Object.entries(stores.bob)
    const values = new Map(files.map(([file, content]) => [decodeURIComponent(file.slice(0, -4)), fromBase64(content)]))
    const { crashes, store } = crashing(kind, values)
    const options = { ...recorded('bob'), fetch: offline }
    await (await open(t, { ...options, store })).close()
    assert.ok(crashes.length > 5)
    for (const crashed of crashes) {
      const client = await open(t, { ...options, store: crashed })
      assert.deepEqual(await storedTexts(client.conversation(convoId)), ['one', 'two'])
      await client.close()
    }
  })

test('a store of a newer version, another device or another key is refused and left untouched', async t => {
  const bob = recorded('bob')
  const original = contentOf(bob.directory)
  for (const wrong of [{ storeKey: undefined }, { storeKey: new Uint8Array(32) }, { deviceId: 'other' }])
    await assert.rejects(open(t, { ...bob, ...wrong }), { code: 'StoreFailed' })
  assert.deepEqual(contentOf(bob.directory), original)

  const alice = { ...recorded('alice'), fetch: offline }
  await (await open(t, alice)).close()
  const file = join(alice.directory, 'version.bin')
  writeFileSync(file, encode((decode(readFileSync(file)) as number) + 1))
  const newer = contentOf(alice.directory)
  await assert.rejects(open(t, alice), { code: 'StoreTooNew', message: /update the client/ })
  assert.deepEqual(contentOf(alice.directory), newer)
})

test('a migrated store has the record by which the client of 21f0b9e refuses it', async t => {
  const alice = { ...recorded('alice'), fetch: offline }
  await (await open(t, alice)).close()
  // That client checks no version, but refuses the store of another device.
  const signer = decode(readFileSync(join(alice.directory, 'signer.bin')))
  assert.deepEqual(signer, { did: 'a newer version of @catbird/client', deviceId: 'update-required' })
})
