// tier: long, slow
// Searching messages, from a tab that does not run the device.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { list, row } from './actions.js'
import { button, createGroup, log, message } from './chat-support.js'
import { Demo, screenshots, SIZES } from './support.js'
import { becomes } from './worker-support.js'

test('search', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const leader = await demo.open('alice')
  const notes = await createGroup(leader, 'Notes', [])
  const trip = await createGroup(leader, 'Trip', [])
  const sent = await leader.evaluate(
    async ({ notes, trip }) => {
      const { gateway } = me as unknown as { gateway: { call(...args: unknown[]): Promise<void> } }
      const old = Array.from({ length: 400 }, (_, n) => ({
        ...{ id: String(n), seq: n + 1, sender: 'did:example:bob', deviceId: 'old' },
        createdAt: new Date(Date.UTC(2020, 0, 1, 0, n)).toISOString(),
        data: new TextEncoder().encode(n === 70 ? 'Meet at the Café Zürich at six' : `Day ${n} of the walk`),
      }))
      await gateway.call('importMessages', me.conversation(trip).info, old)
      await me.conversation(notes).post(`${'A long list.\n'.repeat(200)}Its last line has a CAFE.`)
      await me.conversation(notes).post({ text: 'The bill', files: [new File(['1'], 'café.pdf')] })
      await me.conversation(trip).post('明日は東京でｶﾞｲﾄﾞと会います')
      return me.conversation(trip).post('The cafe has a door code')
    },
    { notes, trip },
  )
  const page = await leader.context().newPage()
  await page.goto(leader.url().replace(/#.*/, ''))
  const field = list(page).getByRole('searchbox')
  const results = page.getByRole('list', { name: 'Search results' }).getByRole('link')
  const status = (text: string) => page.getByRole('status').getByText(text, { exact: true }).waitFor()
  const showsMark = async (text: string) => {
    const mark = log(page).locator('mark', { hasText: text })
    await mark.waitFor()
    await page.waitForFunction(() => {
      const mark = document.querySelector('[role=log] mark')
      const { x = 0, y = 0 } = mark?.getBoundingClientRect() ?? {}
      return document.elementFromPoint(x + 4, y + 8) === mark
    })
    assert.deepEqual(await log(page).locator('mark').allInnerTexts(), [text])
  }

  await t.test('finds messages and file names in all conversations, and goes to them', async () => {
    await field.fill('cafe')
    await status('4 results')
    assert.deepEqual(await results.locator('mark').allInnerTexts(), ['cafe', 'café', 'CAFE', 'Café'])
    await screenshots(page, 'search-all')
    for (const [index, text] of [
      [3, 'Café'],
      [2, 'CAFE'],
      [1, 'café'],
      [3, 'Café'],
    ] as const) {
      await results.nth(index).click()
      await showsMark(text)
    }
    await screenshots(page, 'search-jump')
  })

  await t.test('a result follows its message when that is edited, is deleted or disappears', async () => {
    await leader.evaluate(id => me.conversation(id).post({ text: 'A fleeting cafe', expiresIn: 15 }), notes)
    await field.fill('CAFÉ')
    await results.getByText('fleeting').waitFor()
    await leader.evaluate(({ trip, sent }) => me.conversation(trip).edit(sent, 'The cafe has a bell'), { trip, sent })
    await results.getByText('has a bell').waitFor()
    await leader.evaluate(({ trip, sent }) => me.conversation(trip).delete(sent), { trip, sent })
    await status('3 results')
    assert.deepEqual(await results.locator('mark').allInnerTexts(), ['café', 'CAFE', 'Café'])
    await field.fill('')
  })

  await t.test('finds what the app calls files, and shows neither their made-up names nor style marks', async () => {
    await leader.evaluate(async id => {
      const chat = me.conversation(id)
      await chat.post({ files: [new File(['1'], 'voice.webm', { type: 'audio/webm' })] })
      await chat.post({ files: [new File(['1'], 'picture.jpeg', { type: 'image/jpeg' })] })
      await chat.post('We meet at *Mill Lane*, _sharp_')
      await chat.post({
        text: 'When?\n1️⃣ Now\n2️⃣ Later',
        custom: { type: 'blue.catbird.poll', value: { single: true } },
      })
      await chat.post('A list\n1️⃣ Bread')
    }, notes)
    for (const [query, shown] of [
      ['Voice note', 'Voice note'],
      ['photos', 'photos'],
      ['voice', 'Voice note'],
      ['mill', 'We meet at Mill Lane, sharp'],
      ['poll', 'Poll: When?'],
      ['Lane, sharp', 'We meet at Mill Lane, sharp'],
      ['photo', 'photo'],
    ] as const) {
      await field.fill(query)
      await becomes(() => results.locator('.result-text > bdi:last-child').allInnerTexts(), [shown])
    }
    await field.fill('webm')
    await status('No message on this device has these words.')
    await field.fill('')
  })

  await t.test('finds the title of a conversation without its accents', async () => {
    await leader.evaluate(() => me.create({ name: 'Zürich Süd' }).then(() => undefined))
    await row(page, 'Zürich Süd').waitFor()
    await field.fill('SUD zurich')
    await status('No message on this device has these words.')
    assert.deepEqual(await list(page).locator('li strong').allInnerTexts(), ['Zürich Süd'])
    await field.fill('')
  })

  await t.test('searches one conversation on a phone, a page at a time', async () => {
    await page.setViewportSize(SIZES.phone)
    await button(page, 'Search').click()
    await page.keyboard.insertText('ガイド 東京')
    await status('1 result')
    assert.deepEqual(await results.locator('mark').allInnerTexts(), ['東京', 'ｶﾞｲﾄﾞ'])
    const inChat = page.getByRole('searchbox', { name: 'Search this conversation' })
    await inChat.fill('bill')
    await status('No message on this device has these words.')
    await inChat.fill('WALK')
    await status('The newest 30 results')
    await button(page, 'More results').click()
    await status('The newest 60 results')
    await inChat.press('ArrowDown')
    await page.keyboard.press('ArrowDown')
    await page.keyboard.press('Enter')
    await message(page, 'Day 398 ').locator('mark').waitFor()
    await showsMark('walk')
    await screenshots(page, 'search-chat')
    await inChat.press('Escape')
    await button(page, 'Search').and(page.locator(':focus')).waitFor()
    await log(page).locator('mark').waitFor({ state: 'detached' })
  })
})
