// tier: long, slow
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { row } from './actions.js'
import { box, button, choose, createGroup, dialog, message, say, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'

test('a conversation that has ended can be deleted, and one without an admin taken over', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob')])
  await bob.evaluate(() => me.direct('alice').then(chat => chat.post('Hello')))
  const old = await alice.evaluate(async () => (await me.direct('bob')).id)
  await show(alice, old)
  await message(alice, 'Hello').waitFor()
  await box(alice).fill('Half a thought')
  await bob.evaluate(id => me.conversation(id).leave(), old)
  await alice.getByRole('region', { name: 'Not sent' }).getByText('Half a thought').waitFor()
  await bob.evaluate(() => me.direct('alice').then(chat => chat.post('Again')))
  await alice.locator('ul[aria-label=Ended]').getByText('Hello').waitFor()
  await screenshots(alice, 'ended-direct')
  await button(alice, 'Open it').click()
  await message(alice, 'Again').waitFor()
  await say(alice, 'Welcome back')

  await show(alice, old)
  await message(alice, 'Hello').waitFor()
  await button(alice, 'Details').click()
  await button(alice, 'Delete chat').click()
  await screenshots(alice, 'ended-delete')
  await button(dialog(alice, 'Delete this conversation?'), 'Delete').click()
  await alice.locator('ul[aria-label=Ended]').waitFor({ state: 'detached' })
  await alice.waitForURL(url => !url.hash.includes(old))
  const traces = await alice.evaluate(id => Object.keys(localStorage).filter(key => key.includes(id)), old)
  assert.deepEqual([traces, await alice.evaluate(() => me.conversations().length)], [[], 1])

  for (const how of ['removed', 'replaced']) {
    await t.test(`a group without messages, ${how}`, async () => {
      const id = await createGroup(bob, how, ['alice'])
      await show(alice, id)
      await button(alice, 'Accept').click()
      await box(alice).waitFor()
      await bob.evaluate(
        async ([id, how]) => {
          const chat = me.conversation(id)
          await (how === 'removed' ? chat.remove('alice') : chat.replace({ without: ['did:example:alice'] }))
        },
        [id, how] as const,
      )
      await box(alice).waitFor({ state: 'detached' })
      await row(alice, how).waitFor()
      await button(alice, 'Details').click()
      await button(alice, 'Delete chat').click()
      await button(dialog(alice, 'Delete this conversation?'), 'Delete').click()
      await row(alice, how).waitFor({ state: 'detached' })
    })
  }

  await t.test('a removed member deletes her own message', async () => {
    const id = await createGroup(bob, 'Sailing', ['alice'])
    await show(alice, id)
    await button(alice, 'Accept').click()
    await say(alice, 'Regretted')
    await message(bob, 'Regretted').waitFor()
    await bob.evaluate(id => me.conversation(id).remove('alice'), id)
    await box(alice).waitFor({ state: 'detached' })
    await choose(alice, 'Regretted', 'Delete')
    await screenshots(alice, 'removed-delete')
    await button(dialog(alice, 'Delete this message?'), 'Delete').click()
    await message(bob, 'This message was deleted.').waitFor()
  })

  await t.test('a member removes an admin who is absent', async () => {
    const id = await createGroup(bob, 'Climbing', ['alice'])
    await show(alice, id)
    await button(alice, 'Accept').click()
    await box(alice).waitFor()
    const device = await bob.evaluate(() => me.close().then(() => me.deviceId))
    await demo.cluster.age('did:example:bob', device, 366)
    await alice.reload()
    await alice.getByRole('region', { name: 'No device' }).waitFor()
    await button(alice, 'Details').click()
    await button(alice, 'Actions for bob').click()
    await alice.getByRole('menuitem', { name: 'Remove from group' }).click()
    await screenshots(alice, 'absent-admin')
    await button(dialog(alice, 'Remove bob?'), 'Remove').click()
    await button(alice, 'Edit group').waitFor()
  })
})
