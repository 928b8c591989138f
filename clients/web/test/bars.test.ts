// tier: long, slow
// One bar shows at a time, and only to those whom it concerns. The archive hides nothing that needs the user.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird, memoryStore, trustOnFirstUse } from '@catbird/client'
import type { Page } from 'playwright-core'
import { registerMember } from '../../typescript/test/support/baremembers.js'
import { press, row } from './actions.js'
import { box, button, createGroup, dialog, log, message, say, show } from './chat-support.js'
import { Demo, screenshots, SIZES } from './support.js'

const bars = (page: Page) => page.locator('.app-banner, .chat-bar')
const dismiss = (page: Page) => button(bars(page), 'Dismiss').click()

async function showsOnly(page: Page, text: string): Promise<void> {
  await bars(page).getByText(text).waitFor()
  assert.equal(await bars(page).count(), 1)
}

test('the bars of a club of 13', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const others = Array.from({ length: 10 }, (_, i) => `climber${String(i)}`)
  for (const user of others) await registerMember(demo.cluster, `did:example:${user}`)
  const [alice, bob, carol] = await Promise.all([demo.open('alice'), demo.open('bob'), demo.open('carol')])
  const club = await createGroup(alice, 'Climbing', ['bob', 'carol', ...others])
  for (const page of [bob, carol]) {
    await show(page, club)
    await button(page, 'Accept').click()
    await box(page).waitFor()
  }
  let board = ''

  await t.test('a subgroup asks nothing if an admin of the club has made it', async () => {
    board = await createGroup(alice, 'Board', ['bob', 'carol'])
    await show(bob, board)
    await bob.getByRole('region', { name: 'Board' }).getByRole('textbox').waitFor()
    assert.equal(await bars(bob).count(), 0)
  })

  await t.test('a member’s subgroups do not vouch for each other', async () => {
    const [first, second] = [await createGroup(carol, 'Offers', ['bob']), await createGroup(carol, 'Deals', ['bob'])]
    await bob.waitForFunction(
      ids => me.conversations().filter(({ id, info }) => ids.includes(id) && info.accepted).length === 2,
      [first, second],
    )
    await show(bob, first)
    await showsOnly(bob, 'added you to this group')
    await press(bob, 'Leave')
    await button(dialog(bob, 'Leave this conversation?'), 'Leave').click()
    await box(bob).waitFor({ state: 'detached' })
    await show(bob, second)
    await showsOnly(bob, 'added you to this group')
  })

  await t.test('a bar that blocks comes first and stays, and the others follow when they are dismissed', async () => {
    await demo.open('bob', { device: 'phone' })
    await showsOnly(bob, 'do you still have it?')
    await bob.evaluate(() => {
      Object.defineProperty(navigator, 'onLine', { value: false, configurable: true })
      dispatchEvent(new Event('offline'))
    })
    await showsOnly(bob, 'You are offline')
    assert.equal(await bars(bob).getByRole('button').count(), 0)
    await bob.evaluate(() => Reflect.deleteProperty(navigator, 'onLine') && dispatchEvent(new Event('online')))
    await showsOnly(bob, 'do you still have it?')
    await bob.setViewportSize(SIZES.phone) // A banner that has no room there does not displace the bar.
    await showsOnly(bob, 'added you to this group')
    await bob.setViewportSize(SIZES.desktop)
    await showsOnly(bob, 'do you still have it?')
    await dismiss(bob)
    await showsOnly(bob, 'added you to this group')
    await dismiss(bob)
    await bars(bob).waitFor({ state: 'detached' })
  })

  await t.test('only an admin is told who has no device, and only once', async () => {
    await carol.evaluate(() => me.signOut())
    for (const page of [alice, bob]) await show(page, club)
    await alice.evaluate(id => me.conversation(id).add('did:example:bob'), club) // It fetches the members' devices.
    await showsOnly(alice, 'no device in this conversation')
    await bob.waitForFunction(id => me.conversation(id).info.unreachable, club)
    for (const page of [alice, bob]) {
      const text = `From ${await page.evaluate(() => me.did)}`
      await say(page, text)
      await message(page, text).getByRole('img', { name: 'Sent', exact: true }).waitFor()
      assert.equal(await log(page).getByText('Not delivered').count(), 0)
    }
    assert.equal(await bars(bob).count(), 0)
    await alice.evaluate(id => me.conversation(id).setProfile({ history: true }), club)
    await alice.evaluate(id => me.conversation(id).post('Something to share'), club)
    await demo.open('bob', { device: 'tablet' })
    await alice.waitForFunction(id => me.conversation(id).info.toShareWith, club)
    await showsOnly(alice, 'no device in this conversation') // A suggestion does not hide the warning.
    await dismiss(alice)
    await showsOnly(alice, 'may be missing for')
    await dismiss(alice)
    await bars(alice).waitFor({ state: 'detached' })
    await alice.reload()
    await press(alice, 'Details')
    await alice.locator('.members > li', { hasText: 'carol' }).getByText('No device').waitFor()
    assert.equal(await bars(alice).count(), 0)
    await alice.keyboard.press('Escape')
  })

  await t.test('a mention and a request bring a muted group out of the archive', async t => {
    const listed = alice.getByRole('list', { name: 'Chats' }).getByText('Climbing')
    await show(alice, board)
    await alice.evaluate(async id => {
      await me.conversation(id).mute()
      await me.conversation(id).archive()
    }, club)
    await button(alice, 'Archived (1)').waitFor()
    await bob.evaluate(id => me.conversation(id).post({ text: 'Keys, @alice?', mentions: ['did:example:alice'] }), club)
    await row(alice, 'Climbing').getByRole('img', { name: 'You are mentioned' }).waitFor()
    await listed.click()
    await button(alice, 'Archived (1)').waitFor()

    const { url } = await alice.evaluate(id => me.conversation(id).link(location.origin), club)
    const did = 'did:example:dana'
    const dana = await Catbird.open({
      service: demo.cluster.url,
      did,
      token: () => demo.cluster.token(did),
      deviceId: 'a',
      store: memoryStore(),
      identity: trustOnFirstUse(),
    })
    t.after(() => dana.close())
    await dana.askToJoin(url)
    await listed.waitFor()
    await showsOnly(alice, '1 person asks to join')
    await screenshots(alice, 'bar-request')

    await dismiss(alice)
    await press(alice, 'Details')
    await dialog(alice, 'Details').getByText('1 person asks to join').waitFor()
    await alice.keyboard.press('Escape')
  })

  await t.test('a change of a permission gets a line', async () => {
    await alice.evaluate(id => me.conversation(id).setProfile({ announce: true }), club)
    for (const page of [alice, bob]) await log(page).getByText('Only admins can write now').waitFor()
    await alice.evaluate(id => me.conversation(id).setPolicy({ profile: 'members' }), club)
    await log(bob).getByText('Everybody can edit the group now').waitFor()
    await log(bob).getByText('Everybody can write now').waitFor()
    assert.equal(await log(bob).getByText('can write now').count(), 2)
  })
})
