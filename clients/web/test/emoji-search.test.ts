import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findEmoji } from '../src/emoji/data.js'

test('an emoji is found by the spelling that a keyboard gives first', () => {
  const typed = { 'cœur rouge': 'coeur', Fußball: 'fussball', ネコ: 'ねこ', パンダ: 'ぱんだ' }
  const all = Object.keys(typed).map(label => ({ text: '', label, tags: '', version: 1 }))
  for (const emoji of all) assert.deepEqual(findEmoji(all, typed[emoji.label as keyof typeof typed]), [emoji])
})
