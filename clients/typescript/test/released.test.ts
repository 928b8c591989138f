import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileStore } from '@catbird/client/node'
import { cluster, newDirectory, open, reaches, texts } from './support/clients.js'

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

test('the stores of 21f0b9e open, finish their pending changes and continue to chat', async t => {
  for (const { did, method, body } of requests) {
    const headers = { authorization: `Bearer ${await cluster.token(did)}` }
    const response = await fetch(`${cluster.url}/xrpc/blue.catbird.mls.${method}`, { method: 'POST', headers, body })
    assert(response.ok, await response.text())
  }
  const chats = []
  for (const name of ['alice', 'bob', 'carol'] as const) {
    const client = await open(t, recorded(name))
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
