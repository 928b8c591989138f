import assert from 'node:assert/strict'
import { test } from 'node:test'
import { suggest, typedName } from '../src/composer/suggest.js'

const people = ['Maria Kowalski', 'Maria de la Cruz', '山田 花子', '佐藤太郎', 'Dr. Émile O’Neil', 'דנה כהן'].map(
  (displayName, i) => ({ did: String(i), handle: `user${i}.test`, displayName }),
)

test('several words find a name in any case and script, and a sentence after a mention finds nobody', () => {
  for (const [text, ...expected] of [
    ['@maria', 'Maria Kowalski', 'Maria de la Cruz'],
    ['Hi @maria k', 'Maria Kowalski'],
    ['@Maria de', 'Maria de la Cruz'],
    ['@maria de la c', 'Maria de la Cruz'],
    ['@Maria ', 'Maria Kowalski', 'Maria de la Cruz'],
    ['@Maria de ', 'Maria de la Cruz'],
    ['@山田花', '山田 花子'],
    ['@山田 花', '山田 花子'],
    ['＠山田\u3000花', '山田 花子'],
    ['@佐藤 太', '佐藤太郎'],
    ['@dr. emile neil', 'Dr. Émile O’Neil'],
    ['@דנה כ', 'דנה כהן'],
    ['@maria ski'],
    ['@ '],
    ['@maria  '],
    ['@user0.test '],
    ['@user0.test k'],
    ['@maria\nk'],
    ['anna@maria k'],
  ] as const) {
    const typed = typedName(text)
    const found = typed === undefined ? [] : suggest(people, typed)
    assert.deepEqual(
      found.map(({ displayName }) => displayName),
      expected,
      text,
    )
  }
})

test('a chosen handle ends the suggestions, even if it is also a name', () => {
  assert.deepEqual(suggest([{ did: '0', handle: 'maria', displayName: 'Maria Kowalski' }], 'maria '), [])
})
