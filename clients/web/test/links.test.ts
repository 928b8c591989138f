// tier: long, slow
// An invitation link, from its dialog to the group, with both apps' notifications.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { startPushService } from '../../typescript/test/support/pushservice.js'
import { heading, list, openSettings, press, problem, row, submit, submitPeople } from './actions.js'
import { box, button, createGroup, dialog, message, say, show } from './chat-support.js'
import { Demo, openConversation, screenshots, SIZES, watchedContext } from './support.js'
import { becomes, observeWorker, usePushService, WITH_WORKER } from './worker-support.js'

test('an invitation link', async t => {
  const [demo, service] = await Promise.all([Demo.start(), startPushService()])
  t.after(async () => {
    service.close()
    await demo.close()
  })
  const { url } = demo.cluster
  async function withNotifications(user: string) {
    const pushes = service.subscribe()
    const context = await watchedContext(demo.browser, [url], demo.problems, false, WITH_WORKER)
    await usePushService(context, pushes.subscription)
    await context.addInitScript(() =>
      Object.defineProperty(window, 'displayNames', { set: names => (names.bob = 'Bob Lindqvist') }),
    )
    const open = async (address = `${url}/?user=${user}&plain`) => {
      const page = await context.newPage()
      await page.goto(address)
      await list(page).waitFor()
      return page
    }
    const page = await open()
    const worker = await observeWorker(context, `${url}/`)
    return { page, open, worker, ring: async () => worker.deliver((await pushes.next()).text) }
  }
  const follow = (page: Page, link: string) => page.evaluate(hash => void (location.hash = hash), new URL(link).hash)
  const [ofAlice, ofBob] = await Promise.all([withNotifications('alice'), withNotifications('bob')])
  let [alice, bob] = [ofAlice.page, ofBob.page]
  const requests = () => alice.getByRole('region', { name: 'Requests to join' })
  let link = ''

  await t.test('is offered for those who cannot be added, with a QR code and the share sheet', async () => {
    await alice.evaluate(() => (navigator.share = async data => void Reflect.set(window, 'shared', data?.url)))
    await press(alice, 'New group')
    await alice.keyboard.type('Climbing')
    await submitPeople(alice, 'nobody, carol')
    const leftOut = dialog(alice, 'Not everybody was added')
    await leftOut.getByText(/No account was found for “nobody”\./).waitFor()
    await leftOut.getByText(/“carol” must first sign in/).waitFor()
    await leftOut.getByRole('img', { name: 'QR code of the link' }).waitFor()
    await screenshots(alice, 'join-link')
    link = await leftOut.getByRole('textbox', { name: 'Link' }).inputValue()
    await press(alice, 'Share')
    await alice.waitForFunction(link => Reflect.get(window, 'shared') === link, link)
    await press(alice, 'Notify me when somebody asks')
    await becomes(() => alice.evaluate(() => me.pushSubscribed()), true)
    await button(leftOut, 'Close').click()
    await follow(alice, link)
    await alice.getByText('This is your link to').waitFor()
    await alice.close()
  })

  await t.test('sends nothing before a click, and then shows whom the visitor waits for', async () => {
    await follow(bob, link)
    await bob.getByText('With this link, you ask alice to let you into “Climbing”.').waitFor()
    await screenshots(bob, 'join-ask')
    assert.deepEqual(await bob.evaluate(() => me.ownJoinRequests()), [])
    await press(bob, 'Ask to join')
    await row(bob, 'Waiting for alice').waitFor()
    await screenshots(bob, 'join-waiting')
    await press(bob, 'Withdraw the request')
    await row(bob, 'Waiting for alice').waitFor({ state: 'detached' })
    assert.deepEqual(await bob.evaluate(() => me.ownJoinRequests({ ended: true })), [])
    await follow(bob, link)
    await press(bob, 'Ask to join')
    await row(bob, 'Waiting for alice').waitFor()
    await press(bob, 'Notify me')
    await bob.getByText('You can close Catbird.').waitFor()
    await follow(bob, link)
    await bob.getByText('You have asked already.').waitFor()
    await bob.close()
  })

  const carol = await demo.open('carol', { size: 'phone' })
  await t.test('can be pasted into the app, and notifies its creator', async () => {
    await ofAlice.ring()
    await ofAlice.worker.shows('Climbing: 1 person asks to join')
    await press(carol, 'New chat')
    await submit(carol, 'Handle', ` ${link}\n`)
    await press(carol, 'Ask to join')
    await heading(carol, 'Waiting')
    alice = await ofAlice.open(await ofAlice.worker.click())
    await requests().getByText('2 people ask to join.').waitFor()
    await row(alice, '2 people ask to join').waitFor()
    await screenshots(alice, 'join-requests')
  })

  await t.test('lets everybody in with one tap, and they are notified in turn', async () => {
    await press(alice, 'Let all in')
    await requests().waitFor({ state: 'detached' })
    await box(carol).waitFor()
    await row(carol, 'Waiting for').waitFor({ state: 'detached' })
    await ofBob.ring()
    await ofBob.worker.shows('Climbing: You are now a member.')
    bob = await ofBob.open(await ofBob.worker.click())
    await say(bob, 'Hello, club')
    await message(alice, 'Hello, club').waitFor()
    await openSettings(bob)
    await follow(bob, link)
    await box(bob).waitFor()
  })

  await t.test('a fellow member is suggested, and each of their messages notifies with the group', async () => {
    await bob.close()
    await press(alice, 'New chat')
    await alice.getByRole('textbox', { name: 'Handle' }).fill('lindq')
    const suggestion = alice.getByRole('list', { name: 'Suggestions' }).getByRole('button', { name: 'Bob Lindqvist' })
    await suggestion.waitFor()
    await screenshots(alice, 'suggestions')
    await suggestion.click()
    await press(alice, 'Start chat')
    await heading(alice, 'Bob Lindqvist')
    const alert = 'alice: Wants to chat with you. You are both in “Climbing”.'
    await ofBob.ring()
    await ofBob.worker.shows(alert)
    for (const text of ['Are you there?', 'It is urgent']) {
      await ofBob.worker.click()
      await ofBob.worker.shows()
      await say(alice, text)
      await ofBob.ring()
      await ofBob.worker.shows(alert)
    }
    bob = await ofBob.open(await ofBob.worker.click())
    await bob.setViewportSize(SIZES.phone)
    await bob.getByText('You are both in “Climbing”.').waitFor()
    await screenshots(bob, 'request-of-a-fellow')
    await button(bob, 'Accept').waitFor()
  })

  await t.test('a fellow member’s group needs no answer, unless the user wants to be asked', async () => {
    await show(carol, await createGroup(alice, 'Altos', ['carol']))
    await heading(carol, 'Altos')
    await box(carol).waitFor()
    await carol.evaluate(() =>
      me
        .inbox()
        .find(({ info }) => info.name === 'Altos')!
        .leave(),
    )
    await box(carol).waitFor({ state: 'detached' })
    await openSettings(carol)
    await carol.getByRole('switch', { name: 'Ask before I am added' }).click()
    await carol.reload()
    await heading(carol, 'Settings')
    await show(carol, await createGroup(alice, 'Tenors', ['carol']))
    await press(carol, 'Decline')
    await carol.waitForFunction(() => me.inbox().length === 1)
  })

  await t.test('names somebody who was a member before, and can be turned off', async () => {
    await carol.evaluate(() => me.inbox()[0]!.leave())
    await openConversation(alice, 'Climbing')
    await alice.waitForFunction(() => me.inbox().every(({ info }) => info.members.length <= 2))
    await follow(carol, link)
    await press(carol, 'Ask to join')
    await requests().getByText('was a member before').waitFor()
    await press(alice, 'Refuse: carol')
    await button(dialog(alice, 'Refuse carol?'), 'Refuse').click()
    await requests().waitFor({ state: 'detached' })
    await press(alice, 'Details')
    await press(alice, 'Invite with a link')
    assert.equal(await alice.getByRole('textbox', { name: 'Link' }).inputValue(), link)
    await press(alice, 'Turn off')
    await button(dialog(alice, 'Turn the link off?'), 'Turn off').click()
    await dialog(alice, 'Invite with a link').waitFor({ state: 'detached' })
    await carol.getByText('Your request has ended before you were let in.').waitFor()
    await button(carol.locator('.pane'), 'Dismiss').click()
    await row(carol, 'Ask for a new link').waitFor({ state: 'detached' })
    await carol.waitForURL(({ hash }) => hash === '')
    await follow(carol, link)
    await problem(carol, 'This link has expired or was turned off')
    assert.equal(await button(carol, 'Ask to join').count(), 0)
    const before = bob.url()
    await follow(bob, link)
    await bob.getByText('That link has ended. You are in a group of that name.').waitFor()
    await message(bob, 'Hello, club').waitFor()
    await follow(bob, before)
  })

  await t.test('ends when its creator leaves, who is warned and names the next admin', async () => {
    await alice.route('**/*.getLinks*', route => route.abort())
    await press(alice, 'Invite with a link')
    await problem(alice, 'The server cannot be reached')
    await alice.unrouteAll()
    await follow(carol, await alice.getByRole('textbox', { name: 'Link' }).inputValue())
    await button(dialog(alice, 'Invite with a link'), 'Close').click()
    await press(carol, 'Ask to join')
    await press(alice, 'Leave')
    const leaving = dialog(alice, 'Leave this conversation?')
    await leaving.getByText('1 person still waits').waitFor()
    await leaving.getByLabel('Who takes over?').selectOption('Bob Lindqvist (@bob)')
    await screenshots(alice, 'leave-successor')
    await button(leaving, 'Leave').click()
    await leaving.waitFor({ state: 'detached' })
    await press(bob, 'Back')
    await openConversation(bob, 'Climbing')
    await bob.getByText('You are now an admin').waitFor()
    await press(bob, 'Details')
    await press(bob, 'Leave')
    await bob.getByText('If you have shared an invitation link, it stops working.').waitFor()
    await screenshots(bob, 'leave')
    await carol.getByText('Your request has ended before you were let in.').waitFor()
    await screenshots(carol, 'join-ended')
    await button(carol.locator('.pane'), 'Dismiss').click()
    await row(carol, 'Ask for a new link').waitFor({ state: 'detached' })
  })
})

test('whoever is let in goes to the group, although another invitation is unanswered', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob, carol] = await Promise.all([demo.open('alice'), demo.open('bob'), demo.open('carol')])
  await createGroup(carol, 'Offers', ['bob'])
  await bob.waitForFunction(() => me.inbox().length === 1)
  const id = await createGroup(alice, 'Choir', [])
  const { url } = await alice.evaluate(id => me.conversation(id).link(location.origin), id)
  await bob.evaluate(hash => void (location.hash = hash), new URL(url).hash)
  await press(bob, 'Ask to join')
  await row(bob, 'Waiting for alice').waitFor()
  await press(alice, 'Let in: bob')
  await heading(bob, 'Choir')
  await box(bob).waitFor()
})
