// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Group } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { fieldsOf } from '../src/state/patch.js'
import { afterRotation, afterWelcome, postponeIfLate, timeToRotation } from '../src/state/rotation.js'
import { emptySnapshot } from '../src/state/snapshot.js'
import {
  assertTexts,
  copyableStore,
  gapsOf,
  joined,
  methodOf,
  open,
  shiftClock,
  storedTexts,
  until,
} from './support/clients.js'

const DAY = 86_400_000

for (const [when, later] of [
  ['soon after joining', 2 * 60_000],
  ['within a week', 7 * DAY],
  ['after the clock was set back', -30 * DAY],
] as const) {
  test(`a copy of a device's state stops decrypting ${when}`, async t => {
    const store = copyableStore()
    const [alice, bob] = await Promise.all([open(t), open(t, { store })])
    const aliceChat = await alice.create({ members: [bob.did] })
    const bobChat = await joined(bob, aliceChat.id)
    if (when !== 'soon after joining') await bobChat.updateKeys()
    await aliceChat.send('hello')
    await assertTexts(bobChat, 'hello')
    await bob.close()
    const copy = store.copy()

    shiftClock(t, later)
    const committed = new Deferred()
    const back = await open(t, {
      ...bob.options,
      async fetch(url, init) {
        const response = await fetch(url, init)
        if (response.ok && methodOf(url) === 'commit') committed.resolve()
        return response
      },
    })
    await committed.promise
    await aliceChat.send('secret')
    await assertTexts(back.conversation(aliceChat.id), 'hello', 'secret')
    await back.close()

    const thief = await open(t, { ...bob.options, store: copy })
    await until(thief, 'change', () => gapsOf(thief.conversation(aliceChat.id)).includes('keysLost'))
    assert.deepEqual(await storedTexts(thief.conversation(aliceChat.id)), ['hello'])
  })
}

test('the rotations of 1,000 devices are spread out, and each is at most a week after the last', () => {
  const overdue = { ...emptySnapshot('00'), rotateAt: Date.now() - DAY }
  for (const schedule of [
    () => afterWelcome(1000),
    () => afterRotation(overdue),
    () => postponeIfLate(overdue, 1000),
  ]) {
    const times = Array.from(
      { length: 1000 },
      () => fieldsOf(schedule(), { current: emptySnapshot(''), self: '' }).rotateAt! - Date.now(),
    ).sort((a, b) => a - b)
    assert(times.at(-1)! < 7 * DAY)
    assert(
      times.every((time, i) => i < 20 || time - times[i - 20]! > 30_000),
      'more than 20 commits in 30 seconds',
    )
  }
})

test('above 50 devices, the interval and the guard against wrong clocks grow with the group, up to 90 days', () => {
  for (const [leaves, min, max] of [
    [2, 4, 6],
    [50, 4, 6],
    [200, 16, 24],
    [750, 60, 90],
    [5000, 60, 90],
  ] as const) {
    const current = { ...emptySnapshot('00'), group: { peers: new Array(leaves - 1) } as Group }
    for (let i = 0; i < 100; i++) {
      const { rotateAt } = fieldsOf(afterRotation(current), { current, self: '' })
      const days = timeToRotation({ ...current, rotateAt }) / DAY
      assert(days > min - 0.01 && days <= max)
    }
    assert.equal(timeToRotation({ ...current, rotateAt: Date.now() + 1.2 * max * DAY }), -Infinity)
  }
})
