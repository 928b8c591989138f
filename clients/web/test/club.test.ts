// tier: long, slow
// Polls, pins, mentions, styles, voice notes, the gallery and announcements.
import { Catbird, memoryStore, trustOnFirstUse } from '@catbird/client'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Locator, Page } from 'playwright-core'
import { findShared } from '../src/details/shared.js'
import { press, problem, row } from './actions.js'
import { box, button, choose, createGroup, dialog, drawPicture, log, message, say, show } from './chat-support.js'
import { Demo, screenshots, SIZES } from './support.js'
import { becomes, setWindow } from './worker-support.js'

const pins = (page: Page) => page.getByRole('region', { name: 'Pinned messages' })
const option = (page: Page, name: string) => log(page).getByRole('checkbox', { name })
const totals = (page: Page) => () => log(page).locator('.poll b').allInnerTexts()

async function savesVoice(page: Page, control: Locator): Promise<void> {
  const [download] = await Promise.all([page.waitForEvent('download'), control.click()])
  assert.match(download.suggestedFilename(), /^voice-[\d-]{17}\.webm$/)
}

const overflows: string[] = []

/** Also checks the screen on a phone with text at 200%. */
async function look(page: Page, name: string): Promise<void> {
  await screenshots(page, name)
  await page.setViewportSize(SIZES.phone)
  await page.evaluate(() => (document.documentElement.style.fontSize = '200%'))
  await page.screenshot({ path: `build/shots/${name}-large.png` })
  const tooWide = await page
    .locator('.dialog, .poll, .pins, .voice, .composer')
    .evaluateAll(all => all.filter(one => one.scrollWidth > one.clientWidth + 1).map(one => one.className))
  await page.evaluate(() => (document.documentElement.style.fontSize = ''))
  await page.setViewportSize(SIZES.desktop)
  overflows.push(...tooWide.map(part => `${name}: ${part}`))
}

test('what a club does', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob, carol] = await Promise.all([demo.open('alice'), demo.open('bob'), demo.open('carol')])
  const id = await createGroup(alice, 'Climbing', ['bob'])
  await alice.evaluate(id => me.conversation(id).setProfile({ description: 'Rules: www.example.com/rules' }), id)
  await show(bob, id)
  await press(bob, 'Accept')
  let isStuck = false
  const step = (title: string, action: () => Promise<void>) =>
    t.test(title, { skip: isStuck && 'an earlier step has failed' }, async () => {
      isStuck = true
      await action()
      isStuck = false
    })
  await step('the description starts the conversation', () => log(bob).getByText('Rules:').waitFor())

  await step('styles leave links and markup alone', async () => {
    await say(alice, 'We meet at *Mill Lane 4* _<b>sharp</b>_ https://example.com/_a_/b')
    const shown = message(bob, 'Mill Lane')
    await becomes(
      () => shown.locator('strong, em, a').allInnerTexts(),
      ['Mill Lane 4', '<b>sharp</b>', 'https://example.com/_a_/b'],
    )
    await row(bob, 'We meet at Mill Lane 4').waitFor()
  })

  await step('a poll is written offline, with a date, and answered by keyboard', async () => {
    await alice.context().setOffline(true)
    await press(alice, 'New poll')
    await alice.getByLabel('Question').fill('Which day?')
    await alice.keyboard.press('Enter')
    await alice.keyboard.type('Any day')
    await press(alice, 'Send poll')
    await problem(alice, 'at least two answers')
    await alice.keyboard.press('Escape')
    await alice.context().setOffline(false)
    await alice.evaluate(() => (location.hash = '#/settings'))
    await alice.reload()
    await row(alice, 'Draft: Poll: Which day?').click()
    await button(alice, 'Discard the poll').waitFor()
    await look(alice, 'poll-draft')
    await press(alice, 'Draft Poll: Which day?')
    assert.equal(await alice.getByLabel('Answer 1').inputValue(), 'Any day')
    await alice.context().setOffline(true)
    await alice.getByLabel('Date', { exact: true }).fill('2030-03-05')
    await alice.getByLabel('Time (optional)').fill('19:00')
    await press(alice, 'Add date as an answer')
    await alice.getByLabel('Answer 2').fill('')
    await alice.getByLabel('Date', { exact: true }).fill('2030-03-05') // It counts without the button too.
    await look(alice, 'poll-form')
    await press(alice, 'Send poll')
    await option(alice, 'Tue, Mar 5, 2030, 7:00').press('Space')
    await alice.context().setOffline(false)
    await row(bob, 'Poll: Which day?').waitFor()
    assert.equal(await button(alice, 'Discard the poll').count(), 0)
    await alice.getByText(/^No answer yet: bob$/).waitFor()
    await option(bob, 'Any day').press('Space')
    await becomes(totals(alice), ['1', '1'])
    await option(bob, 'Mar 5').click()
    await becomes(totals(alice), ['0', '2'])
    await becomes(() => Promise.all(['Any day', 'Mar 5'].map(name => option(bob, name).isChecked())), [false, true])
    await look(alice, 'poll')
  })

  await step('looking at who has reacted adds no reaction', async () => {
    await say(bob, 'The door code is 1234')
    await choose(bob, 'Mill Lane', 'React with 👍')
    await choose(alice, 'Mill Lane', 'Who reacted')
    await dialog(alice, 'Who reacted').getByText('👍 bob').waitFor()
    await look(alice, 'reactions')
    await alice.keyboard.press('Escape')
    await button(alice, '👍 1 from bob').waitFor()
  })

  await step('a pin follows an edit, and a late joiner gets the description', async () => {
    for (const text of ['Mill Lane', 'door code']) await choose(alice, text, 'Pin')
    await pins(alice).getByText('door code').waitFor()
    await choose(bob, 'door code', 'Edit')
    await box(bob).fill('The door code is 9876')
    await press(bob, 'Save')
    await pins(alice).getByText('9876').waitFor()
    await press(alice, 'Details')
    await alice.getByLabel('Who can edit the group').selectOption('members')
    await alice.getByRole('textbox', { name: 'Add people' }).fill('carol')
    await button(alice, 'Add').click()
    await show(carol, id)
    await press(carol, 'Accept')
    await alice.keyboard.press('Escape')
    await log(carol).getByRole('link', { name: 'www.example.com/rules' }).waitFor()
    await press(bob, 'All 2 pinned messages')
    await look(bob, 'pins')
  })

  await step('a closed poll has one count, and tells a voter who was offline', async () => {
    await bob.context().setOffline(true)
    await option(bob, 'Any day').click()
    await becomes(() => option(bob, 'Any day').isChecked(), true)
    await press(alice, 'Close poll')
    await dialog(alice, 'Close this poll?').getByText('members who joined later').waitFor()
    await button(dialog(alice, 'Close this poll?'), 'Close poll').click()
    await message(alice, 'The poll is closed.').locator('time').waitFor()
    await bob.context().setOffline(false)
    await bob.getByText('Your last change came too late').waitFor()
    for (const page of [alice, bob]) {
      await page.getByText('Some names may be missing').waitFor()
      await becomes(totals(page), ['0', '2'])
      assert.ok(await option(page, 'Any day').isDisabled())
      assert.equal(await message(page, 'This poll is closed').locator('.reactions').count(), 0)
      assert.equal(await page.getByText('2 ×').count(), 0)
    }
    await look(bob, 'poll-closed')
  })

  await step('a pin goes with its timer, and a malformed poll is text', async () => {
    await alice.evaluate(async id => {
      const chat = me.conversation(id)
      await chat.post({ text: 'Odd\n1️⃣ alone', custom: { type: 'blue.catbird.poll', value: 1 } })
      for (const text of ['Fourth', 'Fifth']) await chat.pin(await chat.post(text))
      await chat.pin(await chat.post({ text: 'Soon gone', expiresIn: 8 }))
    }, id)
    for (const state of ['visible', 'detached'] as const) await pins(carol).getByText('Soon gone').waitFor({ state })
    await message(carol, '1️⃣ alone').waitFor()
    assert.equal(await carol.locator('.poll').count(), 0)
    // The expired pin leaves room for a fifth, so nothing is asked or replaced.
    await button(alice, 'All 4 pinned messages').waitFor()
    await choose(alice, '1️⃣ alone', 'Pin')
    await press(carol, 'All 3 pinned messages')
  })

  await step('a mention is picked by keyboard, marked in the list, and found among many messages', async () => {
    await carol.evaluate(() => (location.hash = '#/settings'))
    await alice.evaluate(async id => {
      for (const n of [1, 2, 3]) await me.conversation(id).post(`Chatter ${n}\n`.repeat(20))
    }, id)
    await box(alice).pressSequentially('Keys? @')
    await becomes(() => alice.getByRole('option').count(), 2)
    await look(alice, 'mention')
    await box(alice).pressSequentially('Ca\n')
    assert.equal(await box(alice).inputValue(), 'Keys? @carol ')
    await box(alice).press('Enter')
    await carol.getByRole('img', { name: 'You are mentioned' }).waitFor()
    await show(carol, id)
    await button(carol, 'Go to where you are mentioned').waitFor()
    await carol.screenshot({ path: 'build/shots/mentioned.png' })
    await press(carol, 'Go to where you are mentioned')
    await message(carol, 'Keys?').locator('.mention.of-me').waitFor()
    await carol.getByRole('img', { name: 'You are mentioned' }).waitFor({ state: 'detached' })
  })

  await step('a mention that an edit adds, or that a jump skips, stays until it is seen', async () => {
    const marks = (page: Page) => page.getByRole('img', { name: 'You are mentioned' })
    await bob.evaluate(() => (location.hash = '#/settings'))
    await carol.evaluate(() => (location.hash = '#/settings'))
    await say(alice, 'Rope? @carol ')
    await marks(carol).waitFor()
    await bob.evaluate(id => me.conversation(id).markRead(), id)
    await choose(alice, 'Rope?', 'Edit')
    await box(alice).fill('Rope? @')
    await box(alice).pressSequentially('Bo\n\n')
    await marks(carol).waitFor({ state: 'detached' })
    await marks(bob).waitFor()
    await row(bob, 'Rope?').click() // Without input for half a minute, nobody is at the page.
    await message(bob, 'Rope?').locator('.mention.of-me').waitFor()
    await marks(bob).waitFor({ state: 'detached' })

    await alice.evaluate(async id => {
      const chat = me.conversation(id)
      const chatter = () => chat.post('More chatter\n'.repeat(20))
      await Promise.all([chatter(), chatter()])
      await chat.post({ text: 'Helmets? @carol', mentions: ['did:example:carol'] })
      await Promise.all([chatter(), chatter()])
      await chat.pin(await chat.post('Meet at noon'))
    }, id)
    await row(carol, 'Meet at noon').click()
    await pins(carol).getByText('Meet at noon').click()
    await carol.waitForFunction(id => me.conversation(id).info.unread === 0, id)
    await carol.reload()
    await button(carol, 'Go to where you are mentioned').waitFor()
    await screenshots(carol, 'mention-skipped')
    await marks(carol).waitFor()
    await press(carol, 'Go to where you are mentioned')
    await marks(carol).waitFor({ state: 'detached' })
    await button(carol, 'Go to where you are mentioned').waitFor({ state: 'detached' })
  })

  await step('a refused microphone says how to allow it', async () => {
    await bob.context().grantPermissions([])
    await press(bob, 'Record a voice note')
    await problem(bob, 'allow the microphone for this site')
    await bob.keyboard.press('Escape')
  })

  await step('an interrupted recording stays in the draft, and frees the microphone', async () => {
    await alice.context().grantPermissions(['microphone'])
    const tracks = await alice.evaluateHandle(() => {
      const [all, { start }] = [[] as MediaStreamTrack[], MediaRecorder.prototype]
      MediaRecorder.prototype.start = function (slice) {
        all.push(...this.stream.getTracks())
        start.call(this, slice)
      }
      return all
    })
    const interruptions = [
      () => setWindow(alice, 'hidden').then(() => setWindow(alice, 'focused')),
      () => tracks.evaluate(all => all.at(-1)?.dispatchEvent(new Event('mute'))),
      async () => {
        await look(alice, 'recording')
        await alice.evaluate(() => (location.hash = '#/settings'))
        await row(alice, 'Draft').waitFor()
        assert.deepEqual(await tracks.evaluate(all => all.map(track => track.readyState)), ['ended', 'ended', 'ended'])
        await alice.reload()
        await row(alice, 'Draft').click()
        await button(alice, 'Remove Voice note').waitFor()
        await pins(alice).waitFor()
        await look(alice, 'voice-draft')
      },
    ]
    for (const [i, interrupt] of interruptions.entries()) {
      await press(alice, 'Record a voice note')
      await alice
        .getByRole('timer')
        .filter({ hasNotText: /0:0[01]/ })
        .waitFor()
      await interrupt()
      await press(alice, 'Send')
      const player = log(bob).locator('audio').nth(i)
      await becomes(() => player.evaluate(({ duration }: HTMLAudioElement) => duration > 1 && duration < 900), true)
    }
    await button(bob, 'Speed: 1×').last().press('Enter')
    await button(bob, 'Speed: 1.5×').waitFor()
    await bob.getByRole('slider', { name: 'Position' }).last().click()
    assert.ok(
      await log(bob)
        .locator('audio')
        .last()
        .evaluate((audio: HTMLAudioElement) => audio.currentTime > 0.5),
    )
    await look(bob, 'voice')
    const note = log(bob).getByRole('article').last()
    await note.hover()
    await button(note, 'Message actions').click()
    await look(bob, 'voice-menu')
    await savesVoice(bob, bob.getByRole('menuitem', { name: 'Save' }))
    await button(bob, 'Play').first().press('Enter')
    await bob.waitForFunction(() => document.querySelector('audio')?.ended)
  })

  await step('the details list media, files and links, until they are deleted', async () => {
    const photo = { name: 'peak.png', mimeType: 'image/png', buffer: await drawPicture(alice) }
    await alice
      .locator('.composer [type=file]')
      .setInputFiles([photo, { name: 'minutes.txt', mimeType: 'text/plain', buffer: Buffer.from('x') }])
    await say(alice, 'From the meeting')
    await row(bob, 'From the meeting').waitFor()
    const sent = await bob.evaluate(id => me.conversation(id).info.lastMessage!.id, id)
    await press(bob, 'Details')
    await press(bob, 'Media, files and links')
    const shared = dialog(bob, 'Media, files and links')
    await shared.locator('img').click()
    await button(bob, 'Next picture').press('Escape')
    await look(bob, 'gallery')
    await shared.getByRole('tab', { name: 'Media' }).press('ArrowRight')
    await Promise.all([bob.waitForEvent('download'), shared.getByText('minutes.txt').click()])
    await alice.evaluate(({ id, sent }) => me.conversation(id).delete(sent), { id, sent })
    await shared.getByText('minutes.txt').waitFor({ state: 'detached' })
    await becomes(() => shared.getByRole('group', { name: 'Voice note' }).count(), 3)
    assert.equal(await shared.getByText('voice.webm').count(), 0)
    await look(bob, 'gallery-voice')
    await savesVoice(bob, button(shared, 'Save').first())
    await shared.getByRole('tab', { name: 'Links' }).click()
    await shared.getByRole('link', { name: 'https://example.com/_a_/b' }).waitFor()
    await press(bob, 'Show in chat')
    await message(bob, 'Mill Lane').waitFor()
  })

  await step('a part that cannot be loaded says why, and opens when it can', async () => {
    const isPart = ({ pathname }: URL) => /^\/(tools|Viewer|dialogs|Qr|backup)-/.test(pathname)
    await alice.route(isPart, route => route.abort())
    await alice.reload()
    await press(alice, 'Record a voice note')
    await problem(alice, 'Check your connection')
    await press(alice, 'New poll')
    await dialog(alice, 'Not available yet').getByText('Check your connection').waitFor()
    await look(alice, 'part-missing')
    await alice.keyboard.press('Escape')
    await alice.evaluate(() => (location.hash = '#/settings'))
    await alice.getByRole('listitem').filter({ hasText: 'Automatic backup' }).getByText('keeps trying').waitFor()
    await screenshots(alice, 'part-backup')
    await show(alice, id)
    await press(alice, 'Details')
    await dialog(alice, 'Not available yet').waitFor()
    await alice.unroute(isPart)
    await alice.evaluate(() => dispatchEvent(new Event('online')))
    await button(alice, 'Media, files and links').waitFor()
    await alice.keyboard.press('Escape')
  })

  await t.test('the search for them pages through a conversation', async t => {
    const [did, service] = ['did:example:dana', demo.cluster.url]
    const token = () => demo.cluster.token(did)
    const dana = await Catbird.open({
      service,
      did,
      token,
      deviceId: 'a',
      store: memoryStore(),
      identity: trustOnFirstUse(),
    })
    t.after(() => dana.close())
    const [chat, sent, found] = [await dana.create(), [] as string[], [] as string[]]
    for (let n = 0; n < 205; n++) sent.unshift(await chat.post(`www.example.com/${n}`))
    for await (const id of findShared(chat, 'links', t.signal)) found.push(id)
    assert.deepEqual(found, sent)
  })

  await step('in a group for announcements, members only react', async () => {
    await press(alice, 'Details')
    await alice.getByLabel('Who can write').selectOption('admins')
    await alice.getByText('Older apps can still write.').waitFor()
    await bob.getByText('Only admins write here.').waitFor()
    await choose(bob, 'Mill Lane', 'React with 🙏')
    await choose(bob, 'Mill Lane', 'Forward')
    await bob.getByText('No conversation was found.').waitFor()
    await bob.keyboard.press('Escape')
    assert.equal(await box(bob).count(), 0)
    await alice.getByLabel('Who can write').selectOption('members')
    await box(bob).waitFor()
  })

  await t.test('every screen fits a phone with large text', () => assert.deepEqual(overflows, []))
})

test('a voice note plays on while its message is off the screen, until that is deleted', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const bob = await demo.open('bob', { size: 'phone' })
  const id = await createGroup(bob, 'Notes', [])
  const note = await bob.evaluate(async id => {
    // Five minutes of silence. A browser recognizes the format by its header.
    const header = atob('UklGRiSfJABXQVZFZm10IBAAAAABAAEAQB8AAEAfAAABAAgAZGF0YQCfJAA=')
    const wave = new Uint8Array(44 + 300 * 8000).fill(128)
    wave.set(Array.from(header, char => char.charCodeAt(0)))
    return me.conversation(id).post({ files: [new File([wave], 'voice.webm', { type: 'audio/webm' })] })
  }, id)
  const audio = await log(bob).locator('.message:not(.pending) audio').elementHandle()
  await button(log(bob).getByRole('group', { name: 'Voice note' }), 'Play').press('Enter')
  const state = () => audio!.evaluate((audio: HTMLAudioElement) => [audio.paused, audio.controls, audio.isConnected])
  const leave = async () => {
    await bob.evaluate(() => (location.hash = '#/settings'))
    await becomes(state, [false, true, true])
  }
  await leave()
  await bob.screenshot({ path: 'build/shots/voice-floating.png' })
  await show(bob, id)
  await button(log(bob), 'Pause').waitFor()
  assert.deepEqual(await state(), [false, false, true])
  await leave()
  await bob.evaluate(({ id, note }) => me.conversation(id).delete(note), { id, note })
  await becomes(state, [true, false, false])
})
