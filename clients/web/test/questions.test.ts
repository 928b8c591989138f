// tier: long, slow
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird, memoryStore } from '@catbird/client'
import type { Page } from 'playwright-core'
import { box, button, createGroup, message, say, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'

const question = (page: Page, name: string) => page.getByRole('region', { name, exact: true })

test('the questions about members', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob'), demo.open('carol')])
  const id = await createGroup(alice, 'Climbing', ['bob'])
  await show(bob, id)
  await button(bob, 'Accept').click()
  await say(bob, 'Hello')

  await t.test('a sender sees who did not get a message', async () => {
    await bob.evaluate(() => me.signOut())
    await alice.evaluate(id => me.conversation(id).add('did:example:carol'), id)
    await say(alice, 'Anybody there?')
    await message(alice, 'Anybody there?').getByText('Not delivered to bob').waitFor()
    await screenshots(alice, 'question-missed')
  })

  await t.test('a new device asks about who has joined while the account had none', async () => {
    const phone = await demo.open('bob', {
      device: 'phone',
      prepare: page =>
        page.route('**/*.getPublicState*', route =>
          route.fulfill({ status: 404, json: { error: 'PublicStateNotFound' } }),
        ),
    })
    await show(phone, id)
    await question(phone, 'Unconfirmed changes').getByText('did not see who added carol').waitFor()
    await screenshots(phone, 'question-unconfirmed')
    await button(phone, 'Approve').click()
    await question(phone, 'Unconfirmed changes').waitFor({ state: 'detached' })
    await say(phone, 'Back again')
    await message(alice, 'Back again').waitFor()
  })

  await t.test('a new device without a bookmark shows all members, and offers no decline', async () => {
    const tablet = await demo.open('bob', {
      device: 'tablet',
      prepare: page =>
        page.route('**/*.getBookmark*', route => route.fulfill({ status: 404, json: { error: 'BookmarkNotFound' } })),
    })
    await show(tablet, id)
    await question(tablet, 'Check the members').getByText('alice and carol').waitFor()
    assert.equal(await button(tablet, 'Decline').count(), 0)
    await screenshots(tablet, 'question-device')
    await button(tablet, 'Continue').click()
    await say(tablet, 'From the tablet')
    await message(alice, 'From the tablet').waitFor()
  })

  await t.test('the app writes nothing to a plain conversation', async () => {
    const did = 'did:example:dave'
    const options = { service: demo.cluster.url, did, deviceId: 'old', token: () => demo.cluster.token(did) }
    const identity = { verify: () => Promise.resolve(true) }
    const dave = await Catbird.open({ ...options, identity, store: memoryStore(), protection: 'off' })
    const plain = await dave.create({ name: 'Old group', members: ['did:example:alice'] }).finally(() => dave.close())
    await show(alice, plain.id)
    await button(alice, 'Accept').click()
    await question(alice, 'Not protected').waitFor()
    assert.equal(await box(alice).count(), 0)
    await screenshots(alice, 'question-plain')
  })
})
