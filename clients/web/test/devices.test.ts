// tier: long, slow
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { openSettings, press, row } from './actions.js'
import { button, createGroup, dialog, log, message, say, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'

const bar = (page: Page, name: string) => page.getByRole('region', { name, exact: true })
const mark = (page: Page, text: string, name: string) => message(page, text).getByRole('img', { name, exact: true })

const refusePersistence = (page: Page) =>
  page.addInitScript(() => {
    if (isSecureContext) navigator.storage.persist = () => Promise.resolve(false)
  })

test('a member who loses the only device', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob', { prepare: refusePersistence })])
  const home = bob.url()
  const id = await alice.evaluate(async () => (await me.direct('did:example:bob')).id)
  await Promise.all([show(alice, id), show(bob, id)])
  await button(bob, 'Accept').click()
  await say(bob, 'Hello')

  await t.test('a browser that refuses persistent storage suggests a backup', async () => {
    await bob.getByText('may erase your messages').waitFor()
    await screenshots(bob, 'eviction')
    await press(bob, 'Back up')
    await dialog(bob, 'Back up your messages').waitFor()
    await bob.keyboard.press('Escape')
    await press(bob, 'Dismiss')
    assert.equal(await alice.getByText('may erase your messages').count(), 0)
  })

  await t.test('the last device warns before it signs out, and names no other', async () => {
    await openSettings(bob)
    assert.equal(await bob.getByText('another device').count(), 0)
    await press(bob, /^Sign out:/)
    await dialog(bob, 'Sign out of your only device?').waitFor()
    await screenshots(bob, 'sign-out-last')
    await press(bob, 'Back up first')
    await dialog(bob, 'Back up your messages').waitFor()
    await bob.keyboard.press('Escape')
    await press(bob, /^Sign out:/)
    await press(bob, 'Sign out and erase')
    await bob.getByRole('heading', { name: 'Choose a demo account' }).waitFor()
    assert.deepEqual(await bob.context().cookies(), [])
  })

  await t.test('the sender is told, gets no tick, and can send again', async () => {
    await bar(alice, 'No device').waitFor()
    await say(alice, 'Are you there?')
    await mark(alice, 'Are you there?', 'Not delivered to everybody').waitFor()
    await screenshots(alice, 'no-device')
    await bob.goto(home)
    await row(bob, 'Earlier messages are not on this device').waitFor()
    await show(bob, id)
    await log(bob).getByText('are not on this device').waitFor()
    await bar(alice, 'Missed messages').getByText('1 unanswered message').waitFor()
    await screenshots(alice, 'send-again')
    await button(alice, 'Send again').click()
    await message(bob, 'Are you there?').waitFor()
    await mark(alice, 'Are you there?', 'Sent').waitFor()
    assert.equal(await button(bob, 'Get history').count(), 0)
    await say(bob, 'Yes')
  })

  await t.test('after an eviction, the app offers to remove the lost device, and not to ask it', async () => {
    await bob.goto('about:blank')
    const session = await bob.context().newCDPSession(bob)
    await session.send('Storage.clearDataForOrigin', {
      origin: demo.cluster.url,
      storageTypes: 'indexeddb,local_storage',
    })
    await say(alice, 'Six o’clock?')
    await bob.goto(home)
    await bob.getByText('no longer has the data').waitFor()
    await show(bob, id)
    await log(bob).getByText('are not on this device').waitFor()
    assert.equal(await button(bob, 'Get history').count(), 0)
    await screenshots(bob, 'lost-device')
    await press(bob, 'Remove')
    await bob.getByText('no longer has the data').waitFor({ state: 'detached' })
    assert.equal((await bob.evaluate(() => me.devices())).length, 1)
    await button(alice, 'Send again').click()
    await message(bob, 'Six o’clock?').waitFor()
  })

  await t.test('a device that lacks the profile asks before it replaces it', async () => {
    const group = await createGroup(alice, 'Climbing', [])
    await alice.evaluate(() => me.close())
    const phone = await demo.open('alice', { device: 'phone' })
    await show(phone, group)
    await button(phone, 'Details').click()
    await button(phone, 'Edit group').click()
    await phone.getByLabel('Name', { exact: true }).fill('Hiking')
    await phone.getByLabel('Replace all three for everybody').check()
    await screenshots(phone, 'profile-missing')
    await button(phone, 'Save').click()
    await phone.getByRole('heading', { name: 'Hiking' }).first().waitFor()
  })

  await t.test(
    'once a guest has joined, only a new post repeats a message, and the app names its readers',
    async () => {
      const carol = await demo.open('carol')
      const group = await createGroup(carol, 'House', ['bob'])
      await bob.evaluate(async id => {
        await me.loadInbox()
        await me.conversation(id).accept()
      }, group)
      await say(carol, 'The door code is 1234')
      await mark(carol, 'door code', 'Sent').waitFor()
      const tablet = await demo.open('bob', { device: 'tablet' })
      const offer = bar(carol, 'Missed messages')
      await button(offer, 'Send again').waitFor()
      await carol.evaluate(id => me.conversation(id).add('did:example:alice'), group)
      await offer.getByText(/alice.* joined later, and would read it too/).waitFor()
      assert.equal(await button(offer, 'Send again').count(), 0)
      await screenshots(carol, 'post-as-new')
      await button(offer, 'Post as new').click()
      await show(tablet, group)
      await message(tablet, 'door code').waitFor()
      await offer.waitFor({ state: 'detached' })
    },
  )
})
