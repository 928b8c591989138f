// tier: long, slow
// Text as people type it: in any direction, and without waiting for the app.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Locator, Page } from 'playwright-core'
import { row } from './actions.js'
import { box, button, choose, createGroup, drawPicture, log, message, say, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'

/** Returns these parts of an element's text as they stand from left to right, without those that are cut off. */
const leftToRight = (element: Locator, parts: string[]) =>
  element.evaluate((root, parts) => {
    const found: [number, string][] = []
    const nodes = document.createTreeWalker(root, NodeFilter.SHOW_TEXT)
    for (let node = nodes.nextNode(); node; node = nodes.nextNode())
      for (const part of parts) {
        const at = node.textContent?.indexOf(part) ?? -1
        if (at < 0) continue
        const range = new Range()
        range.setStart(node, at)
        range.setEnd(node, at + part.length)
        const [{ left, right }, frame] = [range.getBoundingClientRect(), root.getBoundingClientRect()]
        if (left >= frame.left - 1 && right <= frame.right + 1) found.push([left, part])
      }
    return found.sort(([a], [b]) => a - b).map(([, part]) => part)
  }, parts)

/** Makes pictures take as long to prepare as a large one, until the page calls `finish()`. */
const holdPictures = (page: Page) =>
  page.evaluate(() => {
    const create = createImageBitmap.bind(window)
    const finished = new Promise(resolve => Reflect.set(window, 'finish', resolve))
    Reflect.set(window, 'createImageBitmap', (...args: Parameters<typeof create>) =>
      finished.then(() => create(...args)),
    )
  })

test('typed text', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob'), demo.open('carol')])
  await alice.evaluate(
    () => void Object.assign(Reflect.get(window, 'displayNames') as object, { bob: 'דנה', carol: 'יוסי' }),
  )
  const id = await createGroup(alice, 'Climbing', ['bob'])
  await show(bob, id)
  await button(bob, 'Accept').click()

  await t.test('a Hebrew name and a Latin text each keep their direction in the list', async () => {
    await say(bob, '5 ropes, www.example.com')
    await row(alice, 'דנה: 5 ropes').waitFor()
    assert.deepEqual(await leftToRight(row(alice, 'Climbing'), ['דנה', '5 r']), ['דנה', '5 r'])
    await say(bob, `שלום ${'לכולם '.repeat(20)}`)
    await row(alice, 'שלום').waitFor()
    assert.deepEqual(await leftToRight(row(alice, 'Climbing'), ['דנה', 'שלום']), ['דנה', 'שלום'])
    await alice.evaluate(async () => void (await me.create({ members: ['did:example:bob', 'did:example:carol'] })))
    await row(alice, 'יוסי').waitFor()
    await screenshots(alice, 'directions')
  })

  await t.test('the field is free at once while a file is prepared, and the next syllable stays whole', async () => {
    await holdPictures(alice)
    const buffer = await drawPicture(alice)
    await alice.locator('.composer [type=file]').setInputFiles({ name: 'a.png', mimeType: 'image/png', buffer })
    await box(alice).fill('사진')
    await box(alice).press('Enter')
    assert.equal(await box(alice).inputValue(), '')
    await box(alice).fill('Next')
    await box(alice).press('Enter')
    await alice.locator('.composer').getByText('사진 Next').waitFor()
    await screenshots(alice, 'sending-text')
    const keyboard = await alice.context().newCDPSession(alice)
    const compose = (text: string) =>
      keyboard.send('Input.imeSetComposition', { text, selectionStart: 1, selectionEnd: 1 })
    await compose('ㅎ')
    await compose('하')
    await alice.evaluate('finish()')
    await message(bob, 'Next').waitFor()
    await compose('한')
    await keyboard.send('Input.insertText', { text: '한' })
    assert.equal(await box(alice).inputValue(), '한')
    assert.deepEqual((await log(bob).locator('.message-text').allInnerTexts()).slice(-2), ['사진', 'Next'])
  })

  await t.test('an edit frees the field at once too, and a reload before it is stored brings it back', async () => {
    await alice.evaluate(id => void (me.conversation(id).edit = () => new Promise(() => undefined)), id)
    await choose(alice, 'Next', 'Edit')
    await box(alice).fill('Next week')
    await box(alice).press('Enter')
    await button(alice, 'Cancel the edit').waitFor({ state: 'detached' })
    assert.equal(await box(alice).inputValue(), '한')
    await alice.reload()
    await button(alice, 'Cancel the edit').waitFor()
    assert.equal(await box(alice).inputValue(), 'Next week')
  })
})
