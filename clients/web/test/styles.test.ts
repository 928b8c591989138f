import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toSpans } from '../src/text/links.js'
import { findStyles, unstyled } from '../src/text/styles.js'

const marked = (text: string, parts = findStyles(text)): string =>
  parts
    .map(({ start, end, style, parts }) => (style ? `${style}[${marked(text, parts)}]` : text.slice(start, end)))
    .join('')

test('marks at the boundaries of words are styles', () => {
  for (const [text, expected] of Object.entries({
    '*Bring* (_two_) ~old ropes~, `a*b* _c_`!': 'strong[Bring] (em[two]) s[old ropes], code[a*b* _c_]!',
    'Well…*yes*, or..._no_': 'Well…strong[yes], or...em[no]',
    '*_both_* **twice** ~~gone~~ ```x```': 'strong[em[both]] strong[twice] s[gone] code[x]',
    '*a `b*` c*\n„*Größe*“ 🎉*ja*': 'strong[a code[b*] c]\n„strong[Größe]“ 🎉strong[ja]',
  }))
    assert.equal(marked(text), expected)
})

test('a script without spaces needs none around bold and code', () => {
  for (const [text, expected] of Object.entries({
    '集合は*九時*です': '集合はstrong[九時]です',
    'メンバー*9*人、Zoom**会議**で`ls`を': 'メンバーstrong[9]人、Zoomstrong[会議]でcode[ls]を',
    '我们*九点*集合，_别迟到_哦': '我们strong[九点]集合，em[别迟到]哦',
    '모임은 *아홉 시*입니다': '모임은 strong[아홉 시]입니다',
    'เจอกัน*เก้าโมง*นะ': 'เจอกันstrong[เก้าโมง]นะ',
  }))
    assert.equal(marked(text), expected)
})

test('a style never changes a link, in a message or in its preview', () => {
  const url = 'https://example.com/a_b'
  for (const [text, href, preview = text] of [
    ['https://example.com/(_a_)', 'https://example.com/(_a_)'],
    ['https://example.com/~_a_', 'https://example.com/~_a_'],
    ['_see https://example.com/a_', 'https://example.com/a_'],
    ['_see https://example.com/a_/b now_', 'https://example.com/a_/b', 'see https://example.com/a_/b now'],
    [`_${url}_.`, url, `${url}.`],
    [`*_${url}_*`, url, url],
    [`~${url}~`, url],
    [`\`see ${url}\``, url, `see ${url}`],
    [`場所は*${url}*です`, url, `場所は${url}です`],
  ] as const)
    assert.deepEqual([toSpans(text).flatMap(span => span.href ?? []), unstyled(text)], [[href], preview], text)
})

test('other marks stay', () => {
  const texts = [
    'snake_case_name',
    '2*3*4',
    '2 * 3 * 4',
    '(a)*(b)*(c)',
    '*a\nb*',
    '__init__',
    '**a*',
    '***',
    '~5 to ~10',
    '~6pm~ 7pm',
    '会議_資料_最終版',
    '안녕~반가워~',
    '縦は2*3*4です',
  ]
  for (const text of [
    ...texts,
    '¯\\_(ツ)_/¯',
    '^_^ hi ^_^',
    '*.md or *.txt',
    'a.example/_b_/',
    'Lehrer*innen und Schüler*',
  ])
    assert.equal(unstyled(text), text)
})

test('a megabyte of marks does not hang the page', { timeout: 30_000 }, () => {
  for (const piece of [' *a', ' _a ~b `c', '*', ' ', ' あ* ', '(_www.']) {
    const text = `*${piece.repeat(1_000_000 / piece.length)}`
    assert.equal(unstyled(text).length, text.length)
  }
})
