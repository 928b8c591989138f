// tier: long, slow
// What people expect of an app on a phone.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { list, problem, submit } from './actions.js'
import { box, button, createGroup, dialog, drawPicture, log, message, show } from './chat-support.js'
import { Demo, screenshots, SIZES, watchedContext } from './support.js'
import { becomes } from './worker-support.js'

test('a phone', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [bob, carol] = [await demo.open('bob'), await demo.open('carol')]
  const phone = await watchedContext(demo.browser, [demo.cluster.url], demo.problems, true, { viewport: SIZES.phone })
  const alice = await phone.newPage()
  const home = `${demo.cluster.url}/?user=alice&device=phone&plain`
  await alice.goto(home)
  await list(alice).waitFor()
  const id = await createGroup(alice, 'Choir', ['bob', 'carol'])
  for (const page of [bob, carol]) {
    await show(page, id)
    await button(page, 'Accept').click()
    await box(page).waitFor()
  }
  const post = (page: typeof bob, text: string) =>
    page.evaluate(({ id, text }) => me.conversation(id).post(text), { id, text })
  await post(bob, 'Who drives?')
  await post(carol, 'Spam 0')
  const dialogs = () => alice.locator('dialog[open]').count()
  const devtools = await phone.newCDPSession(alice)
  t.beforeEach(async () => {
    await alice.goto('about:blank')
    await alice.goto(`${home}#/chat/${id}`) // As a notification does.
    await message(alice, 'Who drives?').waitFor()
  })

  await t.test('Back closes the topmost thing, and then shows the list', async () => {
    await button(alice, 'Search').tap()
    const title = (await alice.locator('.chat-title h2').boundingBox())!
    await alice.touchscreen.tap(title.x + 5, title.y + 5)
    await button(alice, 'Leave').tap()
    for (const left of [1, 0]) {
      await becomes(dialogs, left + 1)
      await alice.goBack()
      await becomes(dialogs, left)
    }
    await alice.getByRole('search').waitFor()
    await alice.goBack()
    await alice.getByRole('search').waitFor({ state: 'detached' })
    await button(alice, 'Details').tap()
    await button(alice, 'Close').tap()
    await alice.goBack()
    await button(alice, 'New chat').tap()
    await alice.goBack()
    await becomes(dialogs, 0)
    await alice.goBack()
    assert.equal(alice.url(), 'about:blank')
  })

  await t.test('a swipe starts a reply, which outlasts a reload', async () => {
    const y = (await message(alice, 'Who drives?').boundingBox())!.y + 40
    for (const x of [100, 130, 160, 190])
      await devtools.send('Input.dispatchTouchEvent', {
        type: x === 100 ? 'touchStart' : 'touchMove',
        touchPoints: [{ x, y }],
      })
    await devtools.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] })
    await alice.getByText('Replying to Bob').waitFor()
    await box(alice).fill('I do')
    await alice.reload()
    await alice.getByText('Replying to Bob').waitFor()
    await button(alice, 'Send').tap()
    await message(bob, 'I do').getByRole('button', { name: 'Who drives?' }).waitFor()
  })

  await t.test('each sender has a color, and a picture that leads to a chat', async () => {
    const colors = await alice.locator('.sender').evaluateAll(all => all.map(one => getComputedStyle(one).color))
    assert.equal(new Set(colors).size, 2)
    await alice.getByRole('button', { name: /^About bob/i }).tap()
    await screenshots(alice, 'person')
    await button(dialog(alice, 'Member'), 'Message').tap()
    await alice.locator('.chat-title h2').getByText('Bob').waitFor()
    await alice.goBack()
    await list(alice).waitFor()
  })

  await t.test('known people are ticked, and others become chips', async () => {
    await button(alice, 'Back').tap()
    await button(alice, 'New group').tap()
    await submit(alice, 'People', 'bo')
    await alice.keyboard.type('nobody,carol,')
    await alice.locator('.chip.danger').getByText('nobody').waitFor()
    await screenshots(alice, 'chips')
    await button(alice, 'Remove nobody').tap()
    await alice.keyboard.type('somebody,')
    await alice.keyboard.press('Backspace')
    await alice.getByRole('checkbox', { name: 'carol' }).uncheck()
    await alice.getByText('1 person chosen').waitFor()
    assert.ok(await alice.getByRole('checkbox', { name: 'bob' }).isChecked())
  })

  await t.test('our own links open in place, also when they are damaged', async () => {
    const link = await bob.evaluate(async () => (await (await me.create({ name: 'Tenors' })).link(location.origin)).url)
    const cut = link.slice(0, link.lastIndexOf('/') - 5)
    await post(bob, `Links ${link.replace('#', '%23').replace('did:example:', 'did%3Aexample%3A')} ${cut}`)
    await message(alice, 'Links').getByRole('link').first().tap()
    await alice.locator('.start-chat').getByText('Tenors').first().waitFor()
    await show(alice, id)
    await message(alice, 'Links').getByRole('link').last().tap()
    await problem(alice, 'This link is incomplete')
    await screenshots(alice, 'incomplete')
    assert.equal(phone.pages().length, 1)
  })

  await t.test('a screen reader hears each arrival once, and toasts in a dialog', async () => {
    const heard = await alice.locator('.activity [aria-live]').evaluateHandle(region => {
      const heard: unknown[] = []
      new MutationObserver(all => {
        for (const { type, target, addedNodes } of all)
          for (const node of type === 'childList' ? addedNodes : [target]) heard.push(node.textContent?.split('. ')[1])
      }).observe(region, { subtree: true, childList: true, characterData: true })
      return heard
    })
    const send = () => bob.evaluate(id => me.conversation(id).post({ files: [new File(['x'], 'a.txt')] }), id)
    await send()
    const second = await send()
    await becomes(() => heard.jsonValue(), ['1 file', '1 file'])
    await bob.evaluate(({ id, second }) => me.conversation(id).delete(second), { id, second })
    await message(alice, 'This message was deleted').waitFor()
    await post(bob, 'Sorry')
    await becomes(() => heard.jsonValue(), ['1 file', '1 file', 'Sorry'])
    await button(alice, 'Details').tap()
    await submit(alice, 'Add people', 'bob,')
    await alice.locator('.toast').waitFor()
    assert.match(JSON.stringify(await devtools.send('Accessibility.getFullAXTree')), /a member already/)
  })

  await t.test('the whole window takes pastes and drops, and a folder is named', async () => {
    await bob.evaluate(() => {
      const clipboardData = new DataTransfer()
      clipboardData.items.add(new File(['x'], 'pasted.txt'))
      document.body.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true }))
    })
    const mouse = await bob.context().newCDPSession(bob)
    const data = {
      items: [],
      files: ['public', 'package.json'].map(name => `${process.cwd()}/${name}`),
      dragOperationsMask: 1,
    }
    for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
      await mouse.send('Input.dispatchDragEvent', { type, x: 100, y: 400, data })
    await bob.getByText(/public.? is a folder/).waitFor()
    assert.deepEqual(await bob.locator('.uploads bdi').allInnerTexts(), ['pasted.txt', 'package.json'])
  })

  await t.test('20 photos form a grid, and are counted, saved together and forwarded alone', async () => {
    const buffer = await drawPicture(alice)
    await alice
      .locator('.composer [type=file]')
      .setInputFiles(Array(20).fill({ name: 'a.png', mimeType: 'image/png', buffer }))
    await box(alice).fill('Concert')
    await button(alice, 'Send').tap()
    const album = message(alice, 'Concert')
    await album.getByRole('img', { name: 'Sent' }).waitFor()
    await album.getByText('+14').waitFor()
    assert.ok((await album.boundingBox())!.height < 300)
    await screenshots(alice, 'album')
    await album.locator('.pictures button').nth(3).tap()
    const names = new Set<string>()
    alice.on('download', download => names.add(download.suggestedFilename()))
    await button(dialog(alice, '4 of 20'), 'Save all').tap()
    await becomes(() => Promise.resolve(names.size), 20)
    await screenshots(alice, 'album-viewer')
    await button(alice, 'Forward').tap()
    await alice.getByRole('checkbox', { name: 'Choir' }).check()
    await button(dialog(alice, 'Forward to'), 'Forward').tap()
    const copy = log(bob).getByRole('article').filter({ hasText: 'Forwarded' })
    await becomes(() => copy.locator('.pictures button, .message-text').count(), 1)
  })

  await t.test('40 photos go out as two messages, and the first has the text', async () => {
    const url = await alice.evaluate(() => document.createElement('canvas').toDataURL())
    const photo = { name: 'a.png', mimeType: 'image/png', buffer: Buffer.from(url.split(',')[1]!, 'base64') }
    await alice.locator('.composer [type=file]').setInputFiles(Array(40).fill(photo))
    await alice.getByText('40 files').waitFor()
    await box(alice).fill('Tour')
    await button(alice, 'Send').tap()
    await message(bob, 'Tour').getByText('+26').waitFor()
    await log(bob).getByRole('article').last().getByText('+2', { exact: true }).waitFor()
    await screenshots(alice, 'album-split')
  })

  await t.test('a second tap on Send does nothing, and a later one records', async () => {
    await button(alice, 'Record a voice note').waitFor()
    await box(alice).fill('Twice')
    const { x, y } = (await button(alice, 'Send').boundingBox())!
    const start = Date.now() / 1000
    const tapAfter = async (seconds: number) => {
      const tap = { x: x + 20, y: y + 20, button: 'left', clickCount: 1, timestamp: start + seconds } as const
      for (const type of ['mousePressed', 'mouseReleased'] as const)
        await devtools.send('Input.dispatchMouseEvent', { type, ...tap })
    }
    const recorder = alice.locator('.recorder, dialog[open]')
    await tapAfter(0)
    await button(alice, 'Record a voice note').waitFor()
    await tapAfter(0.6)
    await message(bob, 'Twice').waitFor()
    assert.deepEqual([await recorder.count(), await alice.locator('textarea:focus').count()], [0, 1])
    await tapAfter(1.2)
    await recorder.waitFor()
  })

  await t.test('a notification comes in front of dialogs, and Android’s Back then shows the list', async () => {
    const userAgent = await alice.evaluate(() => navigator.userAgent)
    await devtools.send('Emulation.setUserAgentOverride', { userAgent: `${userAgent} Android` })
    const route = `#/chat/${id}`
    const notify = (route: string) =>
      navigator.serviceWorker.dispatchEvent(new MessageEvent('message', { data: { route } }))
    await button(alice, 'Back').tap()
    await button(alice, 'New chat').tap()
    await becomes(dialogs, 1)
    await alice.evaluate(notify, route)
    await box(alice).waitFor()
    await becomes(dialogs, 0)
    await alice.evaluate(() => (document.activeElement as HTMLElement).blur())
    await alice.keyboard.press('Escape') // It is the same request to close as Android's Back.
    await list(alice).waitFor()
    await devtools.send('Emulation.setUserAgentOverride', { userAgent })

    await button(alice, 'New chat').tap()
    await becomes(dialogs, 1)
    await alice.evaluate(route => (location.hash = route), route) // As Safari opens a notification.
    await becomes(dialogs, 0)
    await alice.goBack()
    await list(alice).waitFor()
  })

  await t.test('a spammer goes with all posts in three taps, and one stub remains', async () => {
    for (const n of [1, 2, 3, 4]) await post(carol, `Spam ${n}`)
    await message(alice, 'Spam 4').waitFor()
    await message(alice, 'Spam 1')
      .getByRole('button', { name: /^About/ })
      .tap()
    await button(alice, 'Remove from group').tap()
    await dialog(alice, 'Remove').waitFor()
    await screenshots(alice, 'remove-spammer')
    await button(alice, 'Remove, and delete all their messages for everybody').tap()
    for (const page of [alice, bob]) {
      await message(page, 'An admin deleted 5 messages.').waitFor()
      assert.equal(await log(page).getByRole('article').filter({ hasText: 'carol' }).count(), 1)
    }
  })
})
