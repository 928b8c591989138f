// Requests point only to devices that exist.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { press, problem } from './actions.js'
import { log, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'

test('requests and devices that are gone', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, laptop] = await Promise.all([demo.open('alice'), demo.open('bob')])
  const id = await alice.evaluate(async () => {
    const chat = await me.direct('did:example:bob')
    await chat.post('Hello')
    await me.close()
    return chat.id
  })
  const phone = await demo.open('bob', { device: 'phone' })
  const home = phone.url()
  const asking = 'asks for your message history'

  await t.test('a browser does not show the request of the device that it has lost', async () => {
    await press(laptop, 'Yes')
    await press(phone, 'Get history')
    await laptop.getByText(asking).waitFor()
    await phone.goto('about:blank')
    const session = await phone.context().newCDPSession(phone)
    const storageTypes = 'indexeddb,local_storage'
    await session.send('Storage.clearDataForOrigin', { origin: demo.cluster.url, storageTypes })
    await phone.goto(home)
    const tablet = await demo.open('bob', { device: 'tablet' })
    await tablet.getByText(asking).waitFor()
    await press(tablet, 'Dismiss')
    await phone.getByText('do you still have it?').filter({ hasText: 'tablet' }).waitFor()
    await press(phone, 'Yes')
    await press(tablet, 'Get history')
    await phone.getByText(asking).filter({ hasText: 'tablet' }).waitFor()
    const shown = await phone.getByText(asking).count()
    await tablet.evaluate(() => me.signOut())
    await press(phone, 'Remove')
    assert.equal(shown, 1)
  })

  await t.test('a request for history goes with its device', async () => {
    await laptop.getByText(asking).first().waitFor({ state: 'detached' })
  })

  await t.test('a request for history stops waiting when the last other device has signed out', async () => {
    await press(phone, 'Get history')
    await phone.getByText('Open Catbird on').waitFor()
    await laptop.evaluate(() => me.signOut())
    await problem(phone, 'Your account has no other device')
  })

  await t.test('a message request names no other device if there is none', async () => {
    await phone.keyboard.press('Escape')
    await show(phone, id)
    await log(phone).getByText('ask them to send').waitFor()
    assert.equal(await phone.getByText('another device').count(), 0)
    await screenshots(phone, 'request-unreadable')
  })
})
