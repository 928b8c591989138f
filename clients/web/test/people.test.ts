// tier: long, slow
// Names and faces, links that start a chat, the names of devices, and reading a request.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Locator, Page } from 'playwright-core'
import { lookOf } from '../src/text/lookalike.js'
import { heading, list, openSettings, press, problem, row } from './actions.js'
import { box, button, choose, createGroup, dialog, log, message, say, show } from './chat-support.js'
import { Demo, screenshots, SIZES } from './support.js'

const unverified = (page: Page) => page.getByRole('region', { name: 'Not yet verified' })
const goTo = (page: Page, hash: string) => page.evaluate(hash => void (location.hash = hash), hash)

/** Gives the accounts profiles, as this page sees them. */
const giveNames = (page: Page, names: Record<string, string>) =>
  page.evaluate(names => void Object.assign(Reflect.get(window, 'displayNames') as object, names), names)

test('people', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob')])
  await giveNames(alice, { bob: 'Bob Lindqvist', carol: 'Bob\u202e Lindqvist' })
  await giveNames(bob, { alice: 'Alice Moreno', carol: 'alice.example' })

  await t.test('a link starts a chat only after a click', async () => {
    await bob.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    await openSettings(bob)
    await press(bob, 'Copy your chat link')
    await bob.getByText('Your link is copied.').waitFor()
    const link = new URL(await bob.evaluate(() => navigator.clipboard.readText()))
    assert.equal(link.href, `${demo.cluster.url}/#/with/did:example:bob`)
    await goTo(bob, link.hash)
    await heading(bob, 'This is your link')
    await screenshots(bob, 'link-own')

    await goTo(alice, '#/with/carol')
    await press(alice, 'Start chat')
    await problem(alice, 'There is no device to invite for')
    await goTo(alice, link.hash)
    await alice.getByRole('heading', { name: 'bob', exact: true }).waitFor()
    await screenshots(alice, 'link')
    assert.equal(await alice.evaluate(() => me.conversations().length), 0)
    await press(alice, 'Start chat')
    await heading(alice, 'Bob Lindqvist')
    await box(alice).waitFor()
  })

  await t.test('a request can be read before it is answered', async () => {
    await say(alice, 'Hi Bob, we met at the wall. The route is at https://example.com/route')
    await alice.evaluate(async () => {
      const chat = me.inbox()[0]!
      await chat.post({ text: 'And a photo of it', files: [new File(['bytes'], 'wall.png', { type: 'image/png' })] })
      await chat.post('Wrong chat')
      await chat.post('Thursdy?')
    })
    const calls = new Set<string>()
    bob.on('request', request => {
      const [, method] = /\/xrpc\/[\w.]+\.(\w+)/.exec(request.url()) ?? []
      if (method) calls.add(method)
    })
    await row(bob, 'Wants to chat with you').click()
    await unverified(bob).getByText('Wrong chat').waitFor()
    await alice.evaluate(async () => {
      const chat = me.inbox()[0]!
      const timeline = await chat.timeline()
      const [wrong, typo] = timeline.entries.flatMap(entry => (entry.kind === 'message' ? [entry.id] : [])).slice(-2)
      timeline.close()
      await chat.delete(wrong!)
      await chat.edit(typo!, 'Thursday?')
    })
    await unverified(bob).getByText('Thursday?').waitFor()
    await unverified(bob).getByText('1 file, available after you accept').waitFor()
    assert.equal(await unverified(bob).getByText('Wrong chat').count(), 0)
    assert.equal(await bob.locator('.chat :is(a, img), .inbox img').count(), 0)
    assert.equal(await bob.getByText('Alice Moreno').count(), 0)
    await screenshots(bob, 'request')
    assert.deepEqual(
      [...calls].filter(call => !/^(get(?!Download)|list|createSession)/.test(call)),
      [],
    )

    await button(bob, 'Accept').click()
    await message(bob, 'Thursday?').waitFor()
    assert.deepEqual([await log(bob).getByText('Thursday?').count(), await unverified(bob).count()], [1, 0])
    await heading(bob, 'Alice Moreno')
    await row(bob, 'Alice Moreno').locator('img').waitFor()
    await bob.locator('.chat-header').getByText('@alice').waitFor()
    await screenshots(bob, 'request-accepted')
  })

  const carol = await demo.open('carol', { tour: true })

  await t.test('a device that is newer than a request says where to read it', async () => {
    await carol.evaluate(async () => (await me.direct('bob')).post(`${'Hello!\n'.repeat(40)}Buy my rope`))
    const phone = await demo.open('bob', { device: 'phone' })
    await row(phone, 'carol').click()
    await log(phone).getByText('read them on another device').waitFor()
    await screenshots(phone, 'request-new-device')
    await phone.context().close()
  })

  await t.test('declining erases a request', async () => {
    await row(bob, 'carol').click()
    await unverified(bob).getByText('Buy my rope').waitFor()
    await screenshots(bob, 'request-long')
    const chat = await bob.evaluate(() => location.hash)
    await button(bob, 'Decline').click()
    await heading(bob, 'Choose a conversation')
    await goTo(bob, chat)
    await bob.locator('.chat-header').getByText('Ended').waitFor()
    assert.equal(await bob.getByText('Buy my rope').count(), 0)
  })

  await t.test('a name does not pass for somebody else', async () => {
    const id = await createGroup(alice, 'Climbing', ['bob', 'carol'])
    for (const page of [bob, carol]) {
      await show(page, id)
      await button(page, 'Accept').click()
      await say(page, page === bob ? 'I am Bob' : 'No, I am Bob')
    }
    assert.match(
      await message(alice, /^I am Bob/)
        .locator('.sender')
        .innerText(),
      /^Bob Lindqvist\s@bob$/,
    )
    await message(alice, 'No, I am Bob').getByText('Bob Lindqvist @carol').waitFor()
    await row(alice, 'carol (Bob Lindqvist): No, I am Bob').waitFor()
    await screenshots(alice, 'names')
    await button(alice, 'Details').click()
    await dialog(alice, 'Details').getByText('Bob Lindqvist @carol').waitFor()
    await screenshots(alice, 'names-members')
    await alice.keyboard.press('Escape')

    await message(bob, 'No, I am Bob').locator('.avatar img').waitFor()
    assert.equal(await message(bob, 'No, I am Bob').locator('.sender').innerText(), 'carol')
  })

  await t.test('names and faces are there after a reload without a connection', async () => {
    await bob.route('**/xrpc/**', route => route.abort())
    await bob.reload() // The page no longer has the profiles either.
    await row(bob, 'Alice Moreno').locator('img').waitFor()
  })

  await t.test('devices have names', async () => {
    await openSettings(carol)
    await carol.getByRole('list', { name: 'Devices' }).getByText('Chrome on Linux', { exact: true }).waitFor()
    await list(carol).getByText('Carol Okafor @carol').waitFor()
    const phone = await demo.open('carol', { tour: true, device: 'phone' })
    await carol.getByText(/Chrome on Linux \(added .+ signed in \(/).waitFor()
    await phone.context().close()
    await screenshots(carol, 'settings-names')
  })
})

/** Reports whether all of an element's text is inside each element around it. */
const isWhole = (element: Locator) =>
  element.evaluate(node => {
    const range = new Range()
    range.selectNodeContents(node)
    const text = range.getBoundingClientRect()
    for (let around: Element | null = node; around; around = around.parentElement) {
      const { right, bottom } = around.getBoundingClientRect()
      if (text.right > right + 1 || text.bottom > bottom + 1) return false
    }
    return true
  })

test('names that look the same count as the same', () => {
  const look = lookOf('Amy Lindqvist')
  for (const name of ['\u0391m\u0443 Lindq\u03bdist', 'Amy\u200d Lindqvist.', 'Arny L1ndqvíst', 'ＡＭＹ  lindqvist'])
    assert.equal(lookOf(name), look, name)
  const others = ['Amy Lindqvist', 'Ann Lindqvist', 'Amy', 'Иван', '山田', '田中', '🐦', '🐈']
  assert.equal(new Set(others.map(lookOf)).size, others.length)
})

test('an impostor', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, carol] = await Promise.all([demo.open('alice'), demo.open('carol'), demo.open('bob')])
  const handle = 'bob-lindqvist.bsky.social.mail-check.example'
  await alice.evaluate(
    handle => void Object.assign(Reflect.get(window, 'handles') as object, { carol: handle }),
    handle,
  )
  await giveNames(alice, { bob: 'Bob Lindqvist', carol: 'B\u043eb Lindqvist' })
  const id = await carol.evaluate(async () => (await me.direct('alice')).id)
  await show(carol, id)
  await say(carol, 'It is me, with a new phone')

  await t.test('cannot hide the end of a handle on a phone', async () => {
    await alice.setViewportSize(SIZES.phone)
    await show(alice, id)
    assert.ok(await isWhole(alice.locator('.chat-header').getByText(handle)), 'in the header of a request')
    await screenshots(alice, 'long-handle-request')
    await button(alice, 'Accept').click()
    assert.ok(await isWhole(alice.locator('.chat-header').getByText(`@${handle}`)), 'in the header')
    await screenshots(alice, 'long-handle')
    await choose(alice, 'It is me', 'Forward')
    assert.ok(await isWhole(dialog(alice, 'Forward to').getByText(handle)), 'among the recipients')
    await screenshots(alice, 'long-handle-forward')
    await alice.keyboard.press('Escape')
    await goTo(alice, '')
    await list(alice).getByRole('searchbox').fill('new phone')
    assert.ok(await isWhole(list(alice).getByRole('list', { name: 'Search results' }).getByText(handle)), 'in a result')
    await screenshots(alice, 'long-handle-search')
  })

  await t.test('cannot take a name with letters that look the same', async () => {
    await alice.setViewportSize(SIZES.desktop)
    await list(alice).getByRole('searchbox').fill('')
    await alice.evaluate(id => me.conversation(id).accept(), id)
    await row(alice, 'It is me').locator('img').waitFor()
    await alice.evaluate(async () => (await me.direct('bob')).post('Was that you?'))
    await row(alice, 'Was that you?').locator('img').waitFor()
    assert.deepEqual(await list(alice).locator('li strong').allInnerTexts(), [
      'bob (Bob Lindqvist)',
      `${handle} (B\u043eb Lindqvist)`,
    ])
  })
})
