// Opens what release 0.3 has stored. test/stores/record-timelines.js shows what the recording contains.
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import type { Conversation, Options } from '@catbird/client'
import { importHistory } from '@catbird/client/archive'
import { fileStore } from '@catbird/client/node'
import { cluster, methodOf, newDirectory, open, shiftClock, until } from './support/clients.js'
import { describeEntry, messagesIn, showsMessages, when } from './support/timeline.js'

interface Recording {
  convos: Record<'protected' | 'plain' | 'direct' | 'invitation', string>
  stores: Record<'alice' | 'bob', Record<string, string>>
  archive: { code: string; content: string }
  /** The createdAt of each entry, by conversation and seq. */
  times: Record<string, Record<number, string>>
  requests: { did: string; method: string; body: string; upload?: { id: string; content: string } }[]
}

const recording: Recording = JSON.parse(readFileSync('test/stores/7100726.json', 'utf8'))
const { convos } = recording
const [ALICE, BOB, CAROL] = ['did:plc:timelinealice', 'did:plc:timelinebob', 'did:plc:timelinecarol']
const GROUPS = [convos.protected, convos.plain]
const TALK = ['untyped', 'question (edited) 👍1', 'answer', '(deleted)', 'file']
const YEAR_MS = 365 * 86_400_000

/** Returns the options of a recorded device, with a new copy of its store. Bob's is encrypted. */
function recorded(name: keyof Recording['stores']): Partial<Options> {
  const directory = newDirectory()
  mkdirSync(directory)
  for (const [file, content] of Object.entries(recording.stores[name]))
    writeFileSync(join(directory, file), content, 'base64')
  return {
    did: `did:plc:timeline${name}`,
    store: fileStore(directory),
    storeKey: name === 'bob' ? new Uint8Array(32).fill(7) : undefined,
    identity: { verify: async () => true },
  }
}

/**
 * Repeats the recorded requests. The server assigns new times and upload ids, so the clients must use the returned
 * fetch, which translates them. Otherwise they would take the server for a restored one.
 */
async function replay(): Promise<typeof fetch> {
  const uploads = new Map<string, string>()
  const translate = (text: string) => [...uploads].reduce((result, [old, id]) => result.replaceAll(old, id), text)
  for (const { did, method, body, upload } of recording.requests) {
    const init = { method: 'POST', headers: { authorization: `Bearer ${await cluster.token(did)}` } }
    const response = await fetch(`${cluster.url}/xrpc/blue.catbird.mls.${method}`, { ...init, body: translate(body) })
    const output = await response.json()
    assert(response.ok, `${method}: ${JSON.stringify(output)}`)
    if (!upload) continue
    uploads.set(upload.id, output.id)
    const headers = output.headers.map(({ name, value }: Record<string, string>) => [name, value])
    const content = Buffer.from(upload.content, 'base64')
    assert((await fetch(new URL(output.url, cluster.url), { method: 'PUT', headers, body: content })).ok)
  }
  return async (url, init) => {
    const response = await fetch(translate(String(url)), init)
    if (methodOf(url) !== 'getMessages' || !response.ok) return response
    const times = recording.times[new URL(String(url)).searchParams.get('convoId')!]!
    const page = await response.json()
    for (const entry of [...page.messages, ...(page.deleted ?? [])])
      entry.createdAt = times[entry.seq] ?? entry.createdAt
    return Response.json(page)
  }
}

/** Checks that the timeline shows `expected`, and that the messages of TALK have all their details. */
async function assertTimeline(chat: Conversation, expected: string[]) {
  // The queued message can be sent before the held ones are released.
  const queuedLast = (texts: string[]) => texts.toSorted((a, b) => Number(a === 'queued') - Number(b === 'queued'))
  const timeline = await chat.timeline()
  await when(timeline, () =>
    isDeepStrictEqual(queuedLast(messagesIn(timeline).map(describeEntry)), queuedLast(expected)),
  )
  const [untyped, question, answer, file] = messagesIn(timeline).filter(entry => !entry.deleted)
  timeline.close()
  assert(untyped && question && answer && file)
  assert.deepEqual([untyped.sender, question.sender, answer.sender], [ALICE, ALICE, BOB])
  assert.deepEqual(question.reactions, [{ emoji: '👍', senders: [BOB] }])
  assert.deepEqual(answer.replyTo, { id: question.id, sender: ALICE, text: 'question' })
  assert.deepEqual(
    file.files.map(({ name, type, size }) => [name, type, size]),
    [['notes.txt', 'text/plain', 11]],
  )
  return file
}

describe('what release 0.3 has stored', () => {
  for (const name of ['alice', 'bob'] as const) {
    test(`the ${name === 'bob' ? 'encrypted' : 'plain'} store opens whole without a network, years later`, async t => {
      shiftClock(t, 3 * YEAR_MS)
      const me = await open(t, {
        ...recorded(name),
        fetch: () => Promise.reject(new Error('offline')),
        identity: { verify: () => new Promise(() => {}) },
      })
      const infos = Object.values(convos).map(id => me.conversation(id).info)
      assert.deepEqual(
        infos.map(info => [info.name, info.status, info.protected, info.accepted, info.held, info.admins.toSorted()]),
        [
          ['Protected', 'active', true, true, 2, [ALICE, BOB]],
          ['Plain', 'active', false, true, 2, [CAROL]],
          ['', 'active', true, true, 0, []],
          ['Invitation', 'active', false, false, 0, ['did:plc:timelinedave']],
        ],
      )
      assert.deepEqual([infos[0]?.description, infos[0]?.policy?.add], ['with roles', 'admins'])
      for (const id of GROUPS) {
        const chat = me.conversation(id)
        const queued = id === (name === 'alice' ? convos.protected : convos.plain) ? ['queued (pending)'] : []
        assert.deepEqual((await assertTimeline(chat, [...TALK, ...queued])).readBy, [BOB])
        assert.deepEqual(chat.info.members.toSorted(), [ALICE, BOB, CAROL])
      }
      await showsMessages(me.conversation(convos.direct), 'hello', ...(name === 'alice' ? ['pending (pending)'] : []))
    })
  }

  test('the stores release their held messages, finish their pending changes and continue to chat', async t => {
    const fetch = await replay()
    const clients = [await open(t, { ...recorded('alice'), fetch }), await open(t, { ...recorded('bob'), fetch })]
    const settled = [...TALK, 'held 1', 'held 2', 'queued']
    for (const me of clients) {
      for (const id of GROUPS) {
        const chat = me.conversation(id)
        const { files } = await assertTimeline(chat, settled)
        assert.equal(await (await chat.download(files[0]!)).text(), 'the content')
      }
      await showsMessages(me.conversation(convos.direct), 'hello', 'pending')
      await until(me, 'change', () => me.conversation(convos.direct).info.name === 'Renamed')
      await me.conversation(convos.invitation).accept()
      await showsMessages(me.conversation(convos.invitation), 'welcome')
    }

    for (const id of GROUPS) {
      await clients[0]!.conversation(id).post('sent twice', { id: 'question' })
      for (const me of clients) await me.conversation(id).post(me.did)
      for (const me of clients) await assertTimeline(me.conversation(id), [...settled, ALICE, BOB])
    }
    for (const me of clients) {
      const doubts = me.conversations().flatMap(({ info }) => [...info.gaps, info.unconfirmed ?? []].flat())
      assert.deepEqual([...me.errors, ...doubts], [])
    }
  })

  test('the backup is imported on a new device', async t => {
    const me = await open(t, { did: ALICE, deviceId: 'tablet', identity: { verify: async () => true } })
    const { code, content } = recording.archive
    await importHistory(me, Buffer.from(content, 'base64'), code)
    const undeleted = TALK.filter(text => text !== '(deleted)')
    for (const id of GROUPS) await assertTimeline(me.conversation(id), undeleted)
    await showsMessages(me.conversation(convos.direct), 'hello')
  })
})
