// tier: long, week
// An admin's phone has room for a crowd at the door, also in German, whose buttons are long.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird, memoryStore, trustOnFirstUse } from '@catbird/client'
import type { Locator } from 'playwright-core'
import { press } from '../actions.js'
import { button, dialog, show } from '../chat-support.js'
import { Demo, screenshots } from '../support.js'

const VISITORS = Array.from({ length: 13 }, (_, i) => `visitor${String(i)}`)

/** Returns the upper edges of those elements that can be tapped without scrolling. */
const inSight = (elements: Locator) =>
  elements.evaluateAll(all =>
    all.flatMap(element => {
      const { x, y, width, bottom } = element.getBoundingClientRect()
      return document.elementFromPoint(x + width / 2, bottom - 2) === element ? y : []
    }),
  )

test('thirteen people at the door of a small phone', async t => {
  const demo = await Demo.start()
  const visitors: Catbird[] = []
  t.after(async () => {
    await Promise.all(visitors.map(visitor => visitor.close()))
    await demo.close()
  })
  const alice = await demo.open('alice')
  await alice.setViewportSize({ width: 390, height: 740 })
  const { id, url } = await alice.evaluate(async () => {
    const chat = await me.create({ name: 'Turnverein', history: true })
    return { id: chat.id, url: (await chat.link(location.origin)).url }
  })
  for (const user of VISITORS) {
    const did = `did:example:${user}`
    const access = { service: demo.cluster.url, did, token: () => demo.cluster.token(did), deviceId: 'a' }
    const visitor = await Catbird.open({ ...access, store: memoryStore(), identity: trustOnFirstUse() })
    visitors.push(visitor)
    await visitor.askToJoin(url)
  }
  await alice.evaluate(users => {
    for (const user of users) Reflect.set(Reflect.get(window, 'handles') as object, user, `${user}.example.org`)
    localStorage.setItem('catbird/language', 'de')
    dispatchEvent(new StorageEvent('storage', { key: 'catbird/language' }))
  }, VISITORS)
  await show(alice, id)

  await t.test('several requests show at once, and each has its buttons side by side', async () => {
    await alice.locator('.chat-bar').getByText('13 Personen').waitFor()
    const tops = (name: RegExp) => inSight(alice.getByRole('button', { name }))
    const admitting = await tops(/^Aufnehmen/)
    assert.ok(admitting.length >= 5, `only ${String(admitting.length)} requests are in sight`)
    assert.deepEqual(await tops(/^Ablehnen/), admitting)
    await screenshots(alice, 'crowd-requests')
  })

  await t.test('dismissed requests are in the details', async () => {
    await alice.locator('.chat-bar > .icon-button').click()
    await press(alice, 'Details')
    await dialog(alice, 'Details').getByText('13 Personen').waitFor()
    await screenshots(alice, 'crowd-details')
    await button(dialog(alice, 'Details'), 'Alle aufnehmen').click()
    await dialog(alice, 'Details').getByText('14 Mitglieder').waitFor()
    await alice.keyboard.press('Escape')
  })

  await t.test('the button that creates a group stays in sight below the checklist', async () => {
    await button(alice, 'Zurück').click()
    await press(alice, 'Neue Gruppe')
    await alice.locator('.checklist-rows').waitFor()
    assert.equal((await inSight(alice.locator('dialog button.primary'))).length, 1)
    await screenshots(alice, 'crowd-picker')
  })
})
