// Tests the index with imported messages, which can have any sender, content and order.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newPoll, type Catbird } from '@catbird/client'
import { toUtf8 } from '../src/base/bytes.js'
import { emptyPart } from '../src/content/compose.js'
import { customPart } from '../src/content/custom.js'
import { contentId, Disposition, encodeContent, encodeReceipt, newContent } from '../src/content/mimi.js'
import { roomUri, textPart, type Content, type Part } from '../src/content/mimi.js'
import type { Archived } from '../src/timeline/types.js'
import { copyableStore, open } from './support/clients.js'
import { failingAfter, KINDS } from './support/crashes.js'
import { LONG, long } from './support/tier.js'
import { describeEntry, messagesIn, recordsWith, shows } from './support/timeline.js'

const [ANN, BEN] = ['did:plc:ann', 'did:plc:ben']
const offline = () => Promise.reject(new Error('offline'))

const stamp = (seq: number, sender = ANN) => ({
  seq,
  sender,
  deviceId: 'a',
  createdAt: new Date(1e12 + seq * 1000).toISOString(),
})
const plain = (from: number, to: number): Archived[] =>
  Array.from({ length: to - from }, (_, i) => ({ ...stamp(from + i), data: toUtf8(`text ${String(from + i)}`) }))

const importInto = (client: Catbird, id: string, messages: Archived[]) =>
  client.gateway.call('importMessages', { id, name: 'Old', description: '', members: [client.did, ANN, BEN] }, messages)

async function exportAll(client: Catbird, id: string): Promise<Archived[]> {
  const all = []
  let cursor: string | undefined
  do {
    const page = await client.gateway.call('exportMessages', id, cursor)
    all.push(...page.messages)
    cursor = page.cursor
  } while (cursor)
  return all
}

function script(convoId: string) {
  const all: Archived[] = []
  const say = (sender: string, part: Part, fields: Partial<Content> = {}, byAdmin?: true) => {
    const data = encodeContent(newContent(sender, convoId, { ...fields, part }))
    all.push({ ...stamp(all.length + 1, sender), data, typed: true, byAdmin })
    return contentId(data, sender, roomUri(convoId))
  }
  return { all, say }
}

/** Returns messages that refer to each other, some of them without the right to. */
function story(convoId: string): Archived[] {
  const { all, say } = script(convoId)
  const nothing = emptyPart(Disposition.render)
  const kept = say(ANN, textPart('one'))
  say(ANN, textPart('two'), { replaces: kept })
  say(ANN, textPart('three'), { replaces: kept })
  say(BEN, textPart('forged'), { replaces: kept })
  say(BEN, nothing, { replaces: kept })
  const liked = say(BEN, textPart('👍', Disposition.reaction), { inReplyTo: kept })
  say(ANN, nothing, { replaces: liked })
  say(BEN, nothing, { replaces: say(BEN, textPart('👎', Disposition.reaction), { inReplyTo: kept }) })
  say(BEN, encodeReceipt([kept]))
  const gone = say(BEN, textPart('riddle'))
  say(BEN, textPart('second riddle'), { replaces: gone })
  say(ANN, nothing, { replaces: gone }, true)
  say(BEN, textPart('late riddle'), { replaces: gone })
  say(ANN, textPart('past riddle'), { expires: { relative: true, seconds: 60 } })
  say(ANN, { disposition: 1, language: '', kind: 'inline', contentType: 'application/x-poll', content: toUtf8('?') })
  all.push({ ...stamp(all.length + 1), data: Uint8Array.of(0x87, 0xff), typed: true })
  return all
}
const OUTCOME = ['(deleted)', '(unsupported)', '(unsupported)', 'three (edited) 👍1']

async function assertOutcome(client: Catbird, id: string, store: ReturnType<typeof copyableStore>): Promise<void> {
  const entries = messagesIn(await client.conversation(id).timeline({ limit: 500 })).filter(
    e => !e.text.startsWith('text'),
  )
  assert.deepEqual(entries.map(describeEntry).sort(), OUTCOME)
  assert.deepEqual(entries.find(entry => entry.edited)?.readBy, [BEN])
  assert.deepEqual([recordsWith(store, 'riddle'), recordsWith(store, '👎')], [[], []])
}

test('references have the same effect in any order, and need the right to', async t => {
  const store = copyableStore()
  const client = await open(t, { store })
  let seed = 1
  for (let round = 0; round < (LONG ? 100 : 6); round++) {
    const id = `c${String(round)}`
    const ranked = story(id).map(message => ({ message, rank: round && (seed = (seed * 48271) % 0x7fffffff) }))
    for (const { message } of ranked.sort((a, b) => a.rank - b.rank)) await importInto(client, id, [message])
    await assertOutcome(client, id, store)
  }
  const { status, unread, messageCount, name } = client.conversation('c0').info
  assert.deepEqual([status, unread, messageCount, name], ['removed', 0, 0, 'Old'])
  assert(!Buffer.concat((await exportAll(client, 'c0')).map(({ data }) => data)).includes('riddle'))
})

test('a poll is the same in any order, and only the voter can withdraw a vote', async t => {
  const client = await open(t)
  for (const id of ['forward', 'backward']) {
    const { all, say } = script(id)
    const { text, custom } = newPoll({ question: 'Day?', options: ['Sat', 'Sun'], single: true })
    const poll = say(ANN, customPart(custom, textPart(text)))
    const vote = (sender: string, emoji: string) =>
      say(sender, textPart(emoji, Disposition.reaction), { inReplyTo: poll })
    const nothing = emptyPart(Disposition.reaction)
    vote(BEN, '1️⃣')
    say(ANN, nothing, { replaces: vote(BEN, '2️⃣'), inReplyTo: poll }, true)
    const hers = vote(ANN, '1️⃣')
    say(ANN, textPart(`${text}\n\n1 × Sat\n1 × Sun`), { replaces: poll })
    say(ANN, nothing, { replaces: hers, inReplyTo: poll })
    for (const message of id === 'forward' ? all : all.toReversed()) await importInto(client, id, [message])
    const { options = [], closed } = (await client.conversation(id).entry(poll))?.poll ?? {}
    assert.deepEqual(
      options.map(option => option.voters),
      [[], [BEN]],
    )
    assert.deepEqual(closed, { totals: [1, 1], late: [ANN], unverifiable: true })
  }
})

test('a timeline pages both ways in a bounded window, and history can be imported again and cleared', async t => {
  const store = copyableStore()
  const client = await open(t, { store })
  for (const [from, to] of [
    [100, 300],
    [250, 400],
    [0, 150],
  ] as const)
    await importInto(client, 'c', plain(from, to))
  const chat = client.conversation('c')
  let timeline = await chat.timeline({ limit: 40, max: 100 })
  const expect = (from: number, to: number) => {
    const expected = plain(from, to).map(({ seq }) => `text ${String(seq)}`)
    assert.deepEqual(
      [timeline.entries.map(describeEntry), timeline.hasOlder, timeline.hasNewer],
      [expected, from > 0, to < 400],
    )
  }
  expect(360, 400)
  await timeline.loadOlder()
  expect(320, 400)
  await timeline.loadOlder()
  expect(280, 380)
  while (timeline.hasOlder) await timeline.loadOlder(90)
  expect(0, 100)
  const around = messagesIn(timeline)[90]?.id
  timeline = await chat.timeline({ limit: 40, around: '0'.repeat(64) })
  expect(360, 400)
  timeline = await chat.timeline({ limit: 40, max: 100, around })
  expect(70, 110)
  await assert.rejects(chat.timeline({ around: 'latest' }), { code: 'InvalidRequest' })
  while (timeline.hasNewer) await timeline.loadNewer()
  expect(300, 400)
  assert.equal(chat.info.lastMessage?.text, 'text 399')
  assert.deepEqual(
    (await exportAll(client, 'c')).sort((a, b) => a.seq - b.seq),
    plain(0, 400),
  )
  await assert.rejects(chat.timeline({ limit: 0 }), { code: 'InvalidRequest' })
  await assert.rejects(importInto(client, 'c', [{ ...stamp(1), createdAt: 'never', data: toUtf8('') }]), {
    code: 'InvalidRequest',
  })

  await chat.clearHistory()
  await shows(timeline)
  assert.deepEqual(
    [recordsWith(store, 'text 3'), await exportAll(client, 'c'), chat.info.lastMessage],
    [[], [], undefined],
  )
  await importInto(client, 'c', plain(0, 2))
  await shows(timeline, 'text 0', 'text 1')
})

for (const kind of KINDS)
  test(`an import or a clearing that is interrupted at any write is completed later, with ${kind}`, long, async t => {
    const empty = copyableStore()
    const { options } = await open(t, { store: empty }).then(async client => (await client.close(), client))
    const messages = [...story('c'), ...plain(100, 300)]
    /** Returns a client on the store that is left after a crash, and whether the work had been done before. */
    const crash = async (store: typeof empty, writes: number, work: (client: Catbird) => Promise<void>) => {
      const budget = { left: Infinity }
      const first = await open(t, { ...options, fetch: offline, store: failingAfter(kind, store.values, budget) })
      budget.left = writes
      const done = await work(first).then(
        () => true,
        () => false,
      )
      await first.close()
      return { done, client: await open(t, { ...options, fetch: offline, store }) }
    }
    let filled = empty
    for (let writes = 0, done = false; !done; writes++) {
      filled = empty.copy()
      const result = await crash(filled, writes, client => importInto(client, 'c', messages))
      await importInto(result.client, 'c', messages)
      await assertOutcome(result.client, 'c', filled)
      assert.equal(
        (await result.client.conversation('c').timeline({ limit: 500 })).entries.length,
        200 + OUTCOME.length,
      )
      await result.client.close()
      done = result.done
    }
    for (let writes = 2, done = false; !done; writes++) {
      const store = filled.copy()
      const result = await crash(store, writes, client => client.conversation('c').clearHistory())
      assert.deepEqual(
        [(await result.client.conversation('c').timeline()).entries, recordsWith(store, 'text 2')],
        [[], []],
      )
      await result.client.close()
      done = result.done
    }
  })
