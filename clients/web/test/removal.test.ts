// tier: long, slow
// One person has one name, and a removal is complete.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { list, press, row, submit } from './actions.js'
import { box, button, createGroup, dialog, log, message, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'

const NAMES = { alice: 'Alice Moreno', bob: 'Bob Lindqvist', carol: 'Carol Okafor' }
const CAROL = 'did:example:carol'

const prepare = (page: Page) =>
  page.addInitScript(names => {
    Object.defineProperty(window, 'displayNames', { set: (own: object) => void Object.assign(own, names) })
  }, NAMES)

test('names and removals', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob, carol] = await Promise.all([
    demo.open('alice', { prepare }),
    demo.open('bob', { prepare }),
    demo.open('carol'),
  ])
  const id = await createGroup(alice, 'Climbing', ['bob', 'carol'])
  for (const page of [bob, carol]) {
    await show(page, id)
    await button(page, 'Accept').click()
  }
  const requests = bob.getByRole('region', { name: 'Requests to join' })
  const linkTo = async (id: string) => (await me.conversation(id).link(location.origin)).url
  const link = await bob.evaluate(linkTo, id)

  await t.test('a mention has the name in the list, in a quote and in a search', async () => {
    const draft = { text: '@bob has the key', mentions: ['did:example:bob'] }
    const replyTo = await alice.evaluate(({ id, draft }) => me.conversation(id).post(draft), { id, draft })
    await row(alice, '@Bob Lindqvist has the key').waitFor()
    await carol.evaluate(({ id, replyTo }) => me.conversation(id).post({ text: 'Spam', replyTo }), { id, replyTo })
    await message(alice, 'Spam').getByText('@Bob Lindqvist has the key').waitFor()
    await list(alice).getByRole('searchbox').fill('lindqvist key')
    await list(alice).getByRole('list', { name: 'Search results' }).getByText('@Bob Lindqvist has the key').waitFor()
    await list(alice).getByRole('searchbox').fill('')
  })

  await t.test('the messages of a former member go at once, after a question with the handle', async () => {
    await carol.evaluate(id => me.conversation(id).post('More of it'), id)
    await alice.evaluate(({ id, did }) => me.conversation(id).remove(did), { id, did: CAROL })
    await button(alice, 'About Carol Okafor').click()
    await button(dialog(alice, 'Former member'), 'Delete their messages').click()
    await button(dialog(alice, 'Delete the messages of Carol Okafor (@carol)?'), 'Delete').click()
    await message(bob, 'An admin deleted 2 messages.').waitFor()
  })

  await t.test('a member cannot undo a removal, with a link or by the handle', async () => {
    await carol.evaluate(link => me.askToJoin(link), link)
    await requests.getByText('was removed by an admin').waitFor()
    assert.deepEqual(await requests.getByRole('button', { name: /^(Add again|Let)/ }).count(), 0)
    await screenshots(bob, 'request-removed')
    await press(bob, 'Details')
    await submit(bob, 'Add people', 'carol,')
    await bob.getByText('was removed from this group. Only an admin can undo that.').waitFor()
    assert.equal(await bob.evaluate(id => me.conversation(id).info.members.length, id), 2)
    await button(dialog(bob, 'Details'), 'Close').click()
  })

  await t.test('nor can a member on a device that has not seen the removal', async () => {
    await bob.evaluate(({ id, did }) => me.conversation(id).refuse(did), { id, did: CAROL })
    await createGroup(bob, 'Tenors', ['carol'])
    const phone = await demo.open('bob', { device: 'phone', prepare })
    await show(phone, id)
    await box(phone).waitFor()
    await carol.evaluate(link => me.askToJoin(link), await phone.evaluate(linkTo, id))
    await phone.getByRole('region', { name: 'Requests to join' }).getByText('was removed', { exact: true }).waitFor()
    await phone.evaluate(({ id, did }) => me.conversation(id).refuse(did), { id, did: CAROL })
    await phone.waitForFunction(() => me.inbox().filter(({ info }) => info.status === 'active').length === 2)
    await press(phone, 'Details')
    await phone.getByRole('textbox', { name: 'Add people' }).focus()
    await phone.getByRole('checkbox', { name: 'carol' }).check()
    await press(phone, 'Add')
    await phone.getByText('was in this group before. Only an admin can add them again.').waitFor()
    assert.equal(await phone.evaluate(id => me.conversation(id).info.members.length, id), 2)
    await phone.evaluate(() => me.signOut())
    await phone.context().close()
  })

  await t.test('“Let in” says that the right to add has ended', async () => {
    const other = await createGroup(alice, 'Altos', ['bob'])
    await show(bob, other)
    await log(bob).waitFor()
    await bob.waitForFunction(id => me.conversation(id).info.status === 'active', other)
    const url = await bob.evaluate(async id => (await me.conversation(id).link(location.origin)).url, other)
    await carol.evaluate(url => me.askToJoin(url), url)
    const letIn = requests.getByRole('button', { name: /^Let in/ })
    await letIn.waitFor()
    // The right ends while the tap is on its way.
    await bob.route(
      '**/*.getLinks*',
      async route => {
        await alice.evaluate(id => me.conversation(id).setPolicy({ add: 'admins' }), other)
        await route.continue()
      },
      { times: 1 },
    )
    await letIn.click()
    await bob.locator('.toast').getByText('Only admins can add people to this group now.').waitFor()
  })

  await t.test('the menu of a direct chat blocks', async () => {
    await show(alice, await alice.evaluate(async () => (await me.direct('bob')).id))
    await alice.locator('.chat-header').getByText('@bob').waitFor()
    await press(alice, 'Conversation actions')
    await screenshots(alice, 'menu-block')
    await alice.getByRole('menuitem', { name: 'Block' }).click()
    await button(dialog(alice, 'Block Bob Lindqvist (@bob)?'), 'Block').click()
    await log(alice).waitFor({ state: 'detached' })
    assert.deepEqual(await alice.evaluate(() => me.blocks()), ['did:example:bob'])
  })
})
