// tier: more
// search() of a client and of a conversation. The web app's tests drive it in two tabs.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { findMatches, memoryStore, type Catbird, type Conversation } from '@catbird/client'
import { Lifetime } from '../src/base/async.js'
import { importKey, toUtf8 } from '../src/base/bytes.js'
import { hasTerms, termsOf } from '../src/content/match.js'
import { Records } from '../src/store/store.js'
import { copyableStore, joined, next, open, pair, unreachable, until } from './support/clients.js'
import { fillHistory, PAST } from './support/history.js'
import { showsMessages } from './support/timeline.js'

async function found(scope: Catbird | Conversation, query: string): Promise<string[]> {
  const texts = []
  for await (const result of scope.search(query)) texts.push(('entry' in result ? result.entry : result).text)
  return texts
}

const marked = (text: string, query: string) => findMatches(text, query).map(({ start, end }) => text.slice(start, end))

describe('search', () => {
  test('ignores case, accents and width, but not what makes another word', () => {
    const cases: [text: string, query: string, ...marks: string[]][] = [
      ['Un CAFÉ noir', 'cafe', 'CAFÉ'],
      ['un cafe\u0301 noir', 'CAFÈ', 'cafe\u0301'],
      ['Hauptstraße 5', 'STRASSE', 'straße'],
      ['İSTANBUL, ışık', 'isik istanbul', 'İSTANBUL', 'ışık'],
      ['Łódź og Tromsø', 'lodz tromso', 'Łódź', 'Tromsø'],
      ['ΟΔΌΣ', 'οδος', 'ΟΔΌΣ'],
      ['Ёлка', 'елка', 'Ёлка'],
      ['мой', 'мои'],
      ['Tiếng Việt', 'viet', 'Việt'],
      ['مَرْحَبًا', 'مرحبا', 'مَرْحَبًا'],
      ['It’s o\u00adkay', "it's okay", 'It’s', 'o\u00adkay'],
      ['我们明天去北京吃饭', '北京', '北京'],
      ['𠮷野家に行く', '𠮷', '𠮷'],
      ['明日は東京で会議', '東京\u3000会議', '東京', '会議'],
      ['ＡＢＣ１２３', 'bc1', 'ＢＣ１'],
      ['ｶﾞｲﾄﾞを読む', 'ガイド', 'ｶﾞｲﾄﾞ'],
      ['パン', 'ﾊﾟﾝ', 'パン'],
      ['か\u3099っこう', 'がっこう', 'か\u3099っこう'],
      ['がっこう', 'かっこう'],
      ['かぎ', 'かき'],
      ['ﾊﾟﾝ', 'ハ'],
      ['한국어', '하'],
      ['한국어'.normalize('NFD'), '국', '국'.normalize('NFD')],
      ['किताब', 'कताब'],
      ['I ❤\ufe0f it', '❤', '❤\ufe0f'],
      ['a.b (c)', '(c', '(c'],
      ['banana', 'ban nana', 'banana'],
      [`${'é'.repeat(4094)}needle`, 'needle', 'needle'],
    ]
    for (const [text, query, ...marks] of cases) {
      assert.equal(hasTerms({ text, files: [] }, termsOf(query)), marks.length > 0, `${query} in ${text}`)
      assert.deepEqual(marked(text, query), marks)
    }
    assert.equal(marked('a '.repeat(100_000), 'a').length, 100)
  })

  test('finds what timelines show, newest first, and nothing that is gone', async t => {
    const { alice, bob, aliceChat, bobChat } = await pair(t)
    const notes = await bob.create()
    const edited = await aliceChat.post('rope, frayed')
    await aliceChat.edit(edited, 'rope, new')
    await notes.post({ text: 'receipt', files: [new File(['1'], 'Röpe.pdf')] })
    const deleted = await aliceChat.post('rope, secret')
    await aliceChat.post({ text: 'agreed', replyTo: deleted })
    await notes.send('untyped ROPE')
    await aliceChat.react(edited, 'rope')
    await aliceChat.post('last rope')
    await showsMessages(bobChat, 'rope, new (edited) rope1', 'rope, secret', 'agreed', 'last rope')
    const old = { seq: 1, createdAt: '2020-01-01T00:00:00.000Z', sender: alice.did, deviceId: 'old' }
    await bob.gateway.call('importMessages', PAST, [{ ...old, data: toUtf8('imported rope') }])

    const all = ['last rope', 'untyped ROPE', 'rope, secret', 'receipt', 'rope, new', 'imported rope']
    assert.deepEqual(await found(bob, 'rope'), all)
    assert.deepEqual(await found(notes, 'rope'), ['untyped ROPE', 'receipt'])
    assert.deepEqual(await found(bob, 'pdf receipt'), ['receipt'])
    for (const query of ['frayed', 'rope agreed', '', ' \u0301']) assert.deepEqual(await found(bob, query), [])
    for (const query of [7, 'a'.repeat(257)])
      await assert.rejects(found(bob, query as string), { code: 'InvalidRequest' })

    // The search has seen this message before it is deleted.
    const paused = bobChat.search('rope')
    assert.equal((await paused.next()).value?.text, 'last rope')
    const changed = next(bob, 'timeline')
    await aliceChat.delete(deleted)
    await changed
    await showsMessages(bobChat, 'rope, new (edited) rope1', '(deleted)', 'agreed', 'last rope')
    assert.equal((await paused.next()).value?.text, 'rope, new')
    assert.deepEqual(await found(bob, 'secret'), [])

    await notes.post({ text: 'fleeting', expiresIn: 1 })
    await showsMessages(notes, 'receipt', 'untyped ROPE')
    assert.deepEqual(await found(bob, 'fleeting'), [])

    const successor = await aliceChat.replace()
    await successor.post('later rope')
    await showsMessages(
      await joined(bob, successor.id),
      'rope, new (edited) rope1',
      '(deleted)',
      'agreed',
      'last rope',
      'later rope',
    )
    await notes.clearHistory()
    const forgetting = bob.search('rope')
    assert.equal((await forgetting.next()).value?.conversation.id, successor.id)
    await bob.conversation(PAST.id).forget()
    const rest = []
    for await (const { conversation, entry } of forgetting) rest.push([conversation.id, entry.text])
    assert.deepEqual(rest, [
      [successor.id, 'last rope'],
      [successor.id, 'rope, new'],
    ])
  })

  test('finds held messages only once they are shown, and unsent ones offline', async t => {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    const chat = await alice.create({ members: [bob.did] })
    await chat.post('from a stranger')
    unreachable.add(alice.did)
    const held = await joined(bob, chat.id)
    await until(bob, 'change', () => held.info.held)
    assert.deepEqual(await found(bob, 'stranger'), [])
    unreachable.delete(alice.did)
    await showsMessages(held, 'from a stranger')
    await (await bob.create()).post('another stranger')
    await bob.close()

    const offline = await open(t, { ...bob.options, fetch: () => Promise.reject(new Error('offline')) })
    await new Promise<void>(
      onStored =>
        void offline
          .conversation(chat.id)
          .post('hi, stranger', { onStored })
          .catch(() => {}),
    )
    assert.deepEqual(await found(offline, 'stranger'), ['hi, stranger', 'another stranger', 'from a stranger'])
  })

  test('reads only as far as the app does, lets timers run, stops on a signal, and stores nothing', async t => {
    const store = copyableStore()
    const opened = await store.open()
    const { get } = opened
    // A read takes time, but lets nothing else run.
    const reads = t.mock.method(opened, 'get', (key: string) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
      return get(key)
    }).mock
    const writes = t.mock.method(opened, 'set').mock
    const me = await open(t, { store })
    await fillHistory(me, 2000, 20)
    assert.match((await me.search('2000').next()).value!.entry.text, /^2000 /)
    reads.resetCalls()
    const controller = new AbortController()
    const running = me.search('never', { signal: controller.signal }).next()
    await new Promise(resolve => setTimeout(resolve))
    controller.abort()
    assert.equal((await running).done, true)
    const aborted = reads.callCount()
    assert.deepEqual(await found(me, 'never'), [])
    assert.ok(aborted < reads.callCount() - aborted, `${aborted} of ${reads.callCount()} reads`)

    const numbers = (await found(me, '111')).map(text => parseInt(text))
    assert.ok(numbers.every((n, i) => n < (numbers[i - 1] ?? Infinity)))
    assert.ok([1111, 1119, 1110, 111].every(n => numbers.includes(n)))
    assert.ok(writes.calls.every(call => !Buffer.from(call.arguments[1]).includes('never')))
  })
})

test('reads of the store run together, up to a bound, and never overtake a write', async () => {
  const opened = await memoryStore().open()
  let running = 0
  const seen: number[] = []
  const get = (key: string) => (seen.push(++running), opened.get(key).finally(() => running--))
  const records = new Records({ ...opened, get }, new Lifetime(), await importKey(new Uint8Array(32)))
  await Promise.all([records.set('a', 1), records.set('b', 2)])
  const calls = [records.get('a'), records.get('none'), records.get('b'), records.set('a', 3)]
  const later = Array.from({ length: 17 }, () => records.get('a'))
  assert.deepEqual(await Promise.all([...calls, ...later]), [1, undefined, 2, undefined, ...later.map(() => 3)])
  assert.equal(await records.get('b'), 2)
  assert.deepEqual([seen.slice(0, 4), Math.max(...seen)], [[1, 2, 3, 1], 16])
})
