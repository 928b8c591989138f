// tier: long, slow
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { freeze } from '../../typescript/test/support/tabs.js'
import { box, button, choose, createGroup, log, message, say, show } from './chat-support.js'
import { Demo } from './support.js'

const shows = (page: Page, text: string) =>
  page.waitForFunction(text => document.querySelector<HTMLTextAreaElement>('.composer textarea')?.value === text, text)

test('nothing that was typed is dropped', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [leader, bob] = await Promise.all([demo.open('alice'), demo.open('bob')])
  const id = await createGroup(leader, 'Climbing', ['bob'])
  await show(bob, id)
  await button(bob, 'Accept').click()
  await say(leader, 'First')
  const tab = await leader.context().newPage()
  await tab.goto(leader.url())
  await message(tab, 'First').waitFor()

  await t.test('tabs share the draft', async () => {
    await box(leader).fill('Sec')
    await shows(tab, 'Sec')
  })

  await t.test('the visible tab takes over from a frozen one', async () => {
    const thaw = await freeze(leader)
    await box(tab).fill('Second')
    const kept = await tab.evaluate(async () => {
      for (let i = 0; i < 2; i++) document.querySelector<HTMLFormElement>('.composer')?.requestSubmit()
      await new Promise(requestAnimationFrame)
      const field = document.querySelector<HTMLTextAreaElement>('.composer textarea')
      return [field?.value, Object.values(localStorage).join().includes('Second')]
    })
    assert.deepEqual(kept, ['', true])
    await message(bob, 'Second').waitFor()
    await shows(tab, '')
    await say(bob, 'Third')
    await message(tab, 'Third').waitFor()
    await thaw()
    await message(leader, 'Third').waitFor()
    await shows(leader, '')
    await say(leader, 'Fourth')
    await message(bob, 'Fourth').waitFor()
    assert.deepEqual(await log(bob).locator('.message-text').allInnerTexts(), ['First', 'Second', 'Third', 'Fourth'])
  })

  await t.test('a reload keeps an edit, also while another tab types', async () => {
    await choose(tab, 'Fourth', 'Edit')
    await box(tab).fill('Fourth, edited')
    await leader.waitForFunction(() => Object.values(localStorage).join().includes('Fourth, edited'))
    for (const text of ['other', '']) await box(leader).fill(text)
    await leader.close()
    await tab.reload()
    await shows(tab, 'Fourth, edited')
    await box(tab).press('Enter')
    await message(bob, 'Fourth, edited').waitFor()
    await shows(tab, '')
  })

  await t.test('an edit stays as a text after Reply, and when its message goes', async () => {
    await choose(tab, 'First', 'Edit')
    await box(tab).fill('First, edited')
    await choose(tab, 'Third', 'Reply')
    await button(tab, 'Cancel the reply').click()
    await shows(tab, 'First, edited')
    await choose(tab, 'Second', 'Edit')
    await box(tab).fill('2nd')
    await tab.evaluate(async id => {
      const chat = me.conversation(id)
      const { entries } = await chat.timeline()
      for (const entry of entries) if (entry.kind === 'message' && entry.text === 'Second') await chat.delete(entry.id)
    }, id)
    await shows(tab, 'First, edited\n2nd')
    assert.equal(await tab.locator('.composer-context').count(), 0)
  })

  await t.test('an edit and the files move to the successor', async () => {
    await tab
      .locator('.composer input[type=file]')
      .setInputFiles({ name: 'a.txt', mimeType: 'text/plain', buffer: Buffer.from('a') })
    await choose(tab, 'First', 'Edit')
    await box(tab).fill('1st')
    await tab.evaluate(async id => void (await me.conversation(id).replace()), id)
    await tab.waitForURL(url => !url.hash.includes(id))
    await shows(tab, '1st')
    await box(tab).press('Enter')
    await message(bob, '1st').waitFor()
    await shows(tab, 'First, edited\n2nd')
    await button(tab, 'Remove a.txt').click()
  })

  await t.test('a text stays if the store cannot take it', async () => {
    await tab.evaluate(() => {
      IDBObjectStore.prototype.put = () => {
        throw new DOMException('the disk is full', 'QuotaExceededError')
      }
    })
    await box(tab).fill('Fifth')
    await box(tab).press('Enter')
    await box(tab).waitFor({ state: 'detached' })
    await tab.reload()
    await shows(tab, 'Fifth')
  })
})
