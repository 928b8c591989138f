import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findStyles, unstyled } from '../src/text/styles.js'

const marked = (text: string, parts = findStyles(text)): string =>
  parts
    .map(({ start, end, style, parts }) => (style ? `${style}[${marked(text, parts)}]` : text.slice(start, end)))
    .join('')

test('marks at the boundaries of words are styles', () => {
  for (const [text, expected] of Object.entries({
    '*Bring* (_two_) ~old ropes~, `a*b* _c_`!': 'strong[Bring] (em[two]) s[old ropes], code[a*b* _c_]!',
    '*_both_* **twice** ~~gone~~ ```x```': 'strong[em[both]] strong[twice] s[gone] code[x]',
    '*a `b*` c*\n„*Größe*“ 🎉*ja*': 'strong[a code[b*] c]\n„strong[Größe]“ 🎉strong[ja]',
  }))
    assert.equal(marked(text), expected)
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
  for (const piece of [' *a', ' _a ~b `c', '*', ' ']) {
    const text = `*${piece.repeat(1_000_000 / piece.length)}`
    assert.equal(unstyled(text).length, text.length)
  }
})
