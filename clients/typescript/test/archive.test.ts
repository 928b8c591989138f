import assert from 'node:assert/strict'
import { test } from 'node:test'
import { exportHistory, importHistory, newRecoveryCode, type HistoryProgress } from '@catbird/client/archive'
import type { Catbird } from '@catbird/client'
import { secretOf } from '../src/archive/code.js'
import { Container, HEADER_BYTES, newSalt } from '../src/archive/format.js'
import { concat } from '../src/base/tls.js'
import { copyableStore, open, pair, reaches } from './support/clients.js'
import { digestHistory, fillHistory, PAST, shownTexts } from './support/history.js'
import { LONG, long } from './support/tier.js'

const exported = async (me: Catbird, code: string) =>
  new Uint8Array(await new Response(exportHistory(me, code)).arrayBuffer())

function framesOf(archive: Uint8Array): Uint8Array[] {
  const frames = []
  for (let at = HEADER_BYTES; at < archive.length;) {
    const end = at + 4 + new DataView(archive.buffer).getUint32(at)
    frames.push(archive.subarray(at, end))
    at = end
  }
  return frames
}

test('a recovery code is accepted as people type it', () => {
  const code = '0123-4567-89AC-DEFH-JKMN-PRTV-WXYK-M7K0'
  const secret = secretOf(code)
  for (const typed of [
    code.toLowerCase(),
    code.replaceAll('-', ''),
    ` \u201c${code.replaceAll('-', ' \u2013\u00a0')}\u201d.\r\n`,
    `\ufeff${code.replaceAll('-', '\u200b\n')}`,
    code.replace('0', 'O').replace('1', 'l').replace('2', 'z').replace('5', 'S').replace('8', 'B').replace('V', 'u'),
    code.replace('A', '\u0430').replace('X', '\u03a7').replace('1', 'I').replace('6', 'G'),
    code.replace(/./g, symbol => String.fromCharCode(symbol.charCodeAt(0) + 0xfee0)),
  ])
    assert.deepEqual(secretOf(typed), secret, typed)
  for (const [typed, message] of [
    [code.slice(1), /has 31/],
    [code.replace('3', '4'), /typing error/],
    ['', /has 0/],
    ['A'.repeat(1 << 20), /32 letters/],
    [undefined, /32 letters/],
  ] as const)
    assert.throws(() => secretOf(typed), { code: 'WrongRecoveryCode', message })
  assert.match(newRecoveryCode(), /^(\w{4}-){7}\w{4}$/)
  assert.notDeepEqual(secretOf(newRecoveryCode()), secretOf(newRecoveryCode()))
})

test('a backup restores what the user saw, and nothing that was deleted or disappears', async t => {
  const { alice, aliceChat, id } = await pair(t)
  await aliceChat.send('plain')
  const first = await aliceChat.post('frist')
  await aliceChat.edit(first, 'first')
  await aliceChat.react(first, '👍')
  await aliceChat.delete(await aliceChat.post('regretted'))
  await aliceChat.post({ text: 'disappearing', expiresIn: 3600 })
  const code = newRecoveryCode()
  const backup = new Blob([await exported(alice, code)])

  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const chat = await reaches(phone, id, 'active')
  await chat.post('new')
  for (const source of [backup, () => backup.stream()]) {
    assert.equal((await importHistory(phone, source, code.toLowerCase())).conversations, 1)
    assert.deepEqual(await shownTexts(chat), ['plain', 'first', 'new'])
  }
  assert.deepEqual((await chat.entry(first))?.reactions, [{ emoji: '👍', senders: [alice.did] }])
  assert.equal(chat.info.unread, 0)
})

test('a damaged archive, a wrong code or another account changes nothing', async t => {
  const store = copyableStore()
  const [old, other] = await Promise.all([open(t), open(t)])
  const phone = await open(t, { did: old.did, deviceId: 'phone', store })
  await fillHistory(old, 3, 20)
  await old.gateway.call(
    'importMessages',
    { ...PAST, id: 'aa02' },
    (await old.gateway.call('exportMessages', PAST.id)).messages,
  )
  const code = newRecoveryCode()
  const good = await exported(old, code)
  const [start, one, two, end] = framesOf(good)
  assert(start && one && two && end)
  const header = good.subarray(0, HEADER_BYTES)
  const container = await Container.open(secretOf(code), header)
  const foreign = await Container.create(secretOf(code), newSalt())
  const invalid = { kind: 'messages', conversation: PAST, messages: [{ seq: 1 }] }

  const damaged: Uint8Array[] = [
    concat([header, start, one, two]),
    concat([header, start, one, end]),
    concat([header, start, two, one, end]),
    concat([good, Uint8Array.of(0)]),
    concat([header, start, one, two, await foreign.writeFrame(3, { kind: 'end' })]),
    concat([header, start, one, await container.writeFrame(2, invalid), end]),
  ]
  for (let at = 0; at < good.length; at += LONG ? 1 : 37)
    damaged.push(
      good.subarray(0, at),
      good.map((byte, i) => (i === at ? byte ^ 0x40 : byte)),
    )
  for (const archive of damaged) await assert.rejects(importHistory(phone, archive, code), { code: 'ArchiveDamaged' })
  await assert.rejects(importHistory(phone, good, newRecoveryCode()), { code: 'WrongRecoveryCode' })
  await assert.rejects(importHistory(other, good, code), { code: 'WrongAccount' })
  await assert.rejects(importHistory(phone, 'history.catbird' as never, code), { code: 'InvalidRequest' })
  assert.throws(() => exportHistory(old, 'password'), { code: 'WrongRecoveryCode' })
  assert.deepEqual([...phone.conversations(), ...other.conversations()], [])
  assert.deepEqual(
    [...store.values.keys()].filter(key => /aa0[12]|notes/.test(key)),
    [],
  )

  const later = concat([header, start, one, await container.writeFrame(2, { kind: 'later' }), end])
  assert.equal((await importHistory(phone, later, code)).messages, 3)
  assert.equal((await importHistory(phone, good, code)).messages, 6)
  assert.deepEqual(await digestHistory(phone), await digestHistory(old))
})

test('an export can be canceled, and an import continues after a restart', long, async t => {
  const old = await open(t)
  await fillHistory(old, 5000, 20)
  const code = newRecoveryCode()
  const stop = (phase: HistoryProgress['phase']) => {
    const controller = new AbortController()
    const onProgress = (progress: HistoryProgress) => {
      if (progress.phase === phase && progress.done >= 2000) controller.abort()
    }
    return { signal: controller.signal, onProgress }
  }
  await assert.rejects(new Response(exportHistory(old, code, stop('exporting'))).blob(), { name: 'AbortError' })
  const backup = await exported(old, code)

  const first = await open(t, { did: old.did, deviceId: 'phone' })
  const stalled = () => new ReadableStream<Uint8Array>()
  await assert.rejects(importHistory(first, stalled, code, { signal: AbortSignal.timeout(10) }), {
    name: 'TimeoutError',
  })
  await assert.rejects(importHistory(first, backup, code, stop('importing')), { name: 'AbortError' })
  await first.close()
  const phone = await open(t, first.options)
  const stored: number[] = []
  await importHistory(phone, backup, code, { onProgress: p => p.phase === 'importing' && stored.push(p.done) })
  assert(Math.min(...stored) > 2000 && stored.at(-1) === 5000, String(stored))
  assert.deepEqual(await digestHistory(phone), await digestHistory(old))
})
