// tier: long, slow
// What the automatic backup of a long conversation uploads, and what restoring it requests.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from '@catbird/client'
import { newRecoveryCode } from '@catbird/client/archive'
import { backUp, restoreBackups, startBackup } from '@catbird/client/backup'
import { oldestFirst, type Part } from '../src/backup/manifest.js'
import { blocksOf, countersOf } from '../src/messages/blocks.js'
import type { Progress } from '../src/messages/scrollback.js'
import { methodOf, open, reaches } from './support/clients.js'
import { shownTexts } from './support/history.js'

test('blocks have each message once and in order, and name the pieces that they absorb', () => {
  for (const start of [0, 70, 1030]) {
    const at = (position: number, erasures = {}) =>
      blocksOf({ imports: { first: 0, end: 0 }, cleared: { position: start }, position, erasures } as Progress)
    for (let end = start + 1; end < 2100; end += 21) {
      const blocks = at(end)
      assert.deepEqual(
        [...blocks.map(({ from }) => from.position), end],
        [start, ...blocks.map(({ until }) => until.position)],
      )
      assert.deepEqual(oldestFirst(blocks.toReversed() as unknown as Part[]), blocks)
      const later = at(end + 100).flatMap(({ name, replaces = [] }) => [name, ...replaces])
      assert(blocks.every(({ name }) => later.includes(name)))
      for (const { name, until } of blocks) {
        const counters = countersOf({ position: until.position - 1 }, { position: end })
        const erased = at(end, Object.fromEntries(counters.map(counter => [counter, 1])))
        const changed = erased.filter(({ version }, i) => version !== blocks[i]?.version)
        assert.deepEqual(
          changed.map(block => block.name),
          [name],
        )
      }
    }
  }
})

test('in a conversation of 500 messages, the next one uploads under 30 kB, and a restore has them all', async t => {
  const seen = { bytes: 0, notices: 0 }
  let isFull = false
  const spy: typeof fetch = async (url, init) => {
    const method = methodOf(url)
    if (method === 'createUpload' && isFull)
      return Response.json({ error: 'QuotaExceeded', message: 'full' }, { status: 400 })
    if (method === 'createUpload') seen.bytes += (JSON.parse(init?.body as string) as { size: number }).size
    if (method === 'putBackup') seen.bytes += (await new Response(init?.body).arrayBuffer()).byteLength
    if (method === 'getNotices') seen.notices++
    return fetch(url, init)
  }
  const [alice, code] = [await open(t, { fetch: spy }), newRecoveryCode()]
  const chat = await alice.create({ name: 'Climbing' })
  const ids: string[] = []
  async function postUpTo(count: number) {
    while (ids.length < count) ids.push(await chat.post(`Who is coming on day ${String(ids.length)}?`))
  }
  await postUpTo(500)
  await startBackup(alice, code)
  await backUp(alice)
  seen.bytes = 0
  await postUpTo(501)
  await backUp(alice)
  t.diagnostic(`${String(seen.bytes)} bytes`)
  assert(seen.bytes < 30_000)

  // A deletion is a message too, so the count stays only if the deleted one has left its part.
  for (const position of [3, 330, 499]) await chat.delete(ids[position] ?? '')
  await backUp(alice)
  await postUpTo(512)
  isFull = true
  await assert.rejects(backUp(alice), { code: 'QuotaExceeded' })
  isFull = false
  await alice.close() // Its commits would make the phone read the notices earlier.
  const phone = await open(t, { ...alice.options, deviceId: 'phone', store: memoryStore() })
  const restored = await reaches(phone, chat.id, 'active')
  await restored.accept()
  seen.notices = 0
  assert.equal((await restoreBackups(phone, code)).messages, 501)
  await restored.accept() // It waits for the next step.
  t.diagnostic(`${String(seen.notices)} calls of getNotices`)
  // A review takes two calls. Any other step of the new device can cause one before the last of the seven frames.
  assert(seen.notices >= 2 && seen.notices < 2 * 7)

  const laptop = await open(t, alice.options)
  await backUp(laptop)
  assert.equal((await restoreBackups(phone, code)).messages, 512)
  const [shown, original] = [await shownTexts(restored), await shownTexts(laptop.conversation(chat.id))]
  assert.deepEqual(shown.slice(-40), original.slice(-40))
})

test('restoring 22 conversations reads the notices of each about once', async t => {
  const [alice, code] = [await open(t), newRecoveryCode()]
  for (let i = 0; i < 22; i++) await (await alice.create({ name: `Group ${String(i)}` })).post('hello')
  await startBackup(alice, code)
  await backUp(alice)
  await alice.close()
  let calls = 0
  const spy: typeof fetch = (url, init) => {
    if (methodOf(url) === 'getNotices') calls++
    return fetch(url, init)
  }
  const phone = await open(t, { ...alice.options, deviceId: 'phone', store: memoryStore(), fetch: spy })
  await restoreBackups(phone, code)
  for (const { id } of phone.conversations()) await (await reaches(phone, id, 'active')).accept()
  t.diagnostic(`${String(calls)} calls of getNotices`)
  assert(calls >= 2 * 22 && calls < 5 * 22)
})
