import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ConvoView } from '../../src/api/api.js'
import { Deferred, Lifetime } from '../../src/base/async.js'
import { passesOn } from '../../src/device/replacements.js'
import type { TaskContext } from '../../src/messages/taskcontext.js'
import { replacementState, notReplaced, shownAfter, shownBefore, trustedFrom } from '../../src/state/chain.js'
import type { Snapshot } from '../../src/state/snapshot.js'
import { Predecessor } from '../../src/trust/predecessor.js'
import { apply, OTHER, SELF, snapshot } from './support.js'

const linked = (id: string, replaces?: string, replacedBy?: string) =>
  snapshot({}, { id, replaces, replacedBy, status: 'active' })
const undone = (current: Snapshot) => apply(current, notReplaced(current))
const idsOf = (chain: Snapshot[]) => chain.map(({ info }) => info.id).join('')
const among =
  (...all: Snapshot[]) =>
  (id: string) =>
    all.find(({ info }) => info.id === id)

test('a link is pending, bound, only for the history, or undone', () => {
  const [a, b] = [linked('a', undefined, 'b'), linked('b', 'a')]
  assert.deepEqual(
    [
      replacementState(linked('a'), b),
      replacementState(a, b),
      replacementState(a, { ...b, historyOnly: true }),
      replacementState(undone(a), b),
    ],
    ['pending', 'bound', 'historyOnly', 'undone'],
  )
  assert.deepEqual([replacementState(a, linked('b')), replacementState(a, linked('c', 'a'))], [undefined, undefined])
})

test('a conversation without keys passes on its members only if it is accepted and listed as plain', () => {
  const [plain, guarded] = [{ protected: false }, { protected: true }] as [ConvoView, ConvoView]
  // A past membership can show the consent before the conversation is listed.
  const unlisted = snapshot({}, { accepted: true })
  const listed = snapshot({ creator: OTHER }, { accepted: true })
  assert.equal(passesOn(unlisted, plain, 'preferred', SELF), true)
  assert.equal(passesOn(unlisted, guarded, 'preferred', SELF), false)
  assert.equal(passesOn(listed, guarded, 'preferred', SELF), true, 'it was plain when the user accepted')
  assert.equal(passesOn(listed, plain, 'required', SELF), false)
  assert.equal(passesOn(snapshot({ creator: OTHER }), plain, 'preferred', SELF), false)
})

test('the timeline follows the links that both sides have, and trust also those that a restore has undone', () => {
  const [a, b, c] = [linked('a', undefined, 'b'), linked('b', 'a', 'c'), linked('c', 'b')]
  assert.deepEqual([shownAfter(a, among(a, b, c)), shownBefore(c, among(a, b, c))].map(idsOf), ['bc', 'ba'])
  const find = among(a, undone(b), c)
  assert.deepEqual([shownAfter(a, find), shownBefore(c, find), trustedFrom('a', find)].map(idsOf), ['b', '', 'abc'])
})

test('a cycle of false links ends', () => {
  const [a, b] = [linked('a', 'b', 'b'), linked('b', 'a', 'a')]
  const find = among(a, b)
  assert.deepEqual([shownAfter(a, find), shownBefore(a, find), trustedFrom('a', find)].map(idsOf), ['b', 'b', 'ab'])
})

test('a successor waits until its predecessor has read its log, unless a restore has undone the link', async () => {
  const lifetime = new Lifetime()
  const context = { wait: (work: (device: object) => Promise<unknown>) => work({ lifetime }) } as unknown as TaskContext
  async function settled(first: Snapshot) {
    const stored = new Deferred()
    const state = { current: first, nextStored: () => stored.promise }
    const result = new Predecessor(context, () => state).settled('a', linked('b', 'a'))
    state.current = { ...first, info: { ...first.info, status: 'replaced' } }
    stored.resolve()
    return (await result)?.info.status
  }
  const waiting = [linked('a'), linked('a', undefined, 'b'), undone(linked('a', undefined, 'c'))]
  for (const first of waiting) assert.equal(await settled(first), 'replaced')
  assert.equal(await settled(undone(linked('a', undefined, 'b'))), 'active')
})
