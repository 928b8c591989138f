import assert from 'node:assert/strict'
import { test } from 'node:test'
import { excerpt, toSpans } from '../src/chat/text.js'

test('only http and https URLs become links, and they show where they lead', () => {
  for (const [text, ...expected] of [
    ['see https://a.example/x?y=1.', 'https://a.example/x?y=1'],
    ['(HTTP://a.example/b_(c)), https://d.example!', 'HTTP://a.example/b_(c)', 'https://d.example'],
    ['https://\u0430pple.example/', 'https://xn--pple-43d.example/'],
    ['\u202ehttps://a.example/\u202egpj.exe', 'https://a.example/gpj.exe'],
    ['javascript:alert(1) data:text/html,x ftp://a.example //a.example https:// https://[ xhttps://a.example'],
    ['https://bank.example@evil.example'],
    [`https://a.example/${')'.repeat(100_000)}`],
  ] as const) {
    const links = toSpans(text).filter(span => span.href)
    assert.deepEqual(
      links.map(link => link.text),
      expected,
    )
    assert.deepEqual(
      links.map(link => link.href),
      expected.map(url => new URL(url).href),
    )
  }
  assert.deepEqual(toSpans('<b>שלום</b>\u202e\u2069'), [{ text: '<b>שלום</b>' }])
})

test('an excerpt is bounded in lines and length, and splits no link and no character', () => {
  assert.equal(excerpt('a\nb', 2), 'a\nb')
  assert.equal(excerpt('a\nb\nc', 2), 'a\nb')
  assert.equal(excerpt('x'.repeat(1 << 20), 2).length, 120)
  assert.equal(excerpt(`${'x'.repeat(59)}😀`, 1), 'x'.repeat(59))
  assert.equal(excerpt(`${'x'.repeat(40)} https://bank.example.evil.example`, 1), `${'x'.repeat(40)} `)
})
