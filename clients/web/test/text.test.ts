import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toSpans } from '../src/text/links.js'
import { excerpt } from '../src/text/text.js'

test('only http and https URLs become links, and they show where they lead', () => {
  for (const [text, ...expected] of [
    ['see https://a.example/x?y=1.', 'https://a.example/x?y=1'],
    ['(HTTP://a.example/b_(c)), https://d.example!', 'HTTP://a.example/b_(c)', 'https://d.example'],
    ['https://\u0430pple.example/', 'https://xn--pple-43d.example/'],
    ['\u202ehttps://a.example/\u202egpj.exe', 'https://a.example/gpj.exe'],
    ['javascript:alert(1) data:text/html,x ftp://a.example //a.example https:// https://[ xhttps://a.example'],
    ['https://bank.example@evil.example'],
    [`https://a.example/${')'.repeat(100_000)}`, 'https://a.example/'],
    [`https://a.example/${'x'.repeat(3000)}`],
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

const hrefsIn = (text: string) => {
  const spans = toSpans(text)
  assert.equal(spans.map(span => span.text).join(''), text)
  return spans.flatMap(({ href }) => (href ? decodeURI(href) : []))
}

test('an address without a scheme is a link', () => {
  for (const [text, ...expected] of [
    ['www.example.com', 'https://www.example.com/'],
    ['See Www.club.berlin/a?b=1, or example.org.', 'https://www.club.berlin/a?b=1', 'https://example.org/'],
    ['(example.co.uk/map)', 'https://example.co.uk/map'],
    ['anna@example.com anna@www.example.com www. awww.nice 3.14 e.g. Done.It works, route.pdf notes.md run.py'],
    ['www.gov.md gov.md/ro', 'https://www.gov.md/', 'https://gov.md/ro'],
  ] as const)
    assert.deepEqual(hrefsIn(text), expected, text)
})

test('a link ends before the punctuation and the words of any script', () => {
  for (const mark of [...Array.from('！？。、，：；）」』】》،؟؛۔।॥։።”»…—😀'), '!', '*', ':', '’', '\u200f'])
    for (const url of ['https://example.com/a', 'https://example.com'])
      assert.deepEqual(hrefsIn(`${url}${mark} x`), [new URL(url).href], mark)
  for (const text of ['見てhttps://www.example.com！次', '「www.example.com」', '여기www.example.com에서'])
    assert.deepEqual(hrefsIn(text), ['https://www.example.com/'], text)
  for (const words of ['を見てください', '에서'])
    assert.deepEqual(hrefsIn(`https://example.com/page${words}`), ['https://example.com/page'], words)
  for (const title of [
    '東京',
    "Singin'_in_the_Rain",
    "Rock_'n'_Roll",
    "Guns_N'_Roses",
    '2024년',
    'iPhoneの歴史',
    'ひらがな',
    '한글',
    'JR東日本',
    'Bose–Einstein',
    'レオナルド・ダ・ヴィンチ',
    'Côte_d’Or_(département)',
    'צה״ל',
  ])
    assert.deepEqual(hrefsIn(`https://example.org/wiki/${title}.`), [`https://example.org/wiki/${title}`])
})

test('no text makes the search for links slow', () => {
  for (const piece of ['a.', 'www.', 'a.co ', 'http://', 'http://a.co/(', 'a-', '@a.', 'a.co中']) {
    const start = process.cpuUsage()
    toSpans(piece.repeat(12_000 / piece.length))
    assert.ok(process.cpuUsage(start).user < 1e6, piece)
  }
})

test('an excerpt is bounded in lines and length, and splits no link and no character', () => {
  assert.equal(excerpt('a\nb', 2), 'a\nb')
  assert.equal(excerpt('a\nb\nc', 2), 'a\nb')
  assert.equal(excerpt('x'.repeat(1 << 20), 2).length, 120)
  assert.equal(excerpt(`${'x'.repeat(59)}😀`, 1), 'x'.repeat(59))
  assert.equal(excerpt(`${'x'.repeat(40)} https://bank.example.evil.example`, 1), `${'x'.repeat(40)} `)
  assert.equal(excerpt(`${'x'.repeat(47)} www.bank.com.evil.example`, 1), `${'x'.repeat(47)} `)
})
