// tier: long, slow
// The timeline of long conversations.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { button, createGroup, log, message, say, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'

const [SMALL, LARGE] = [1000, 100_000]
const ROUNDS = 5
const TARGET = 2

const median = (values: number[]) => values.sort((a, b) => a - b)[values.length >> 1] ?? NaN

/** Stores messages in the way that the import of an archive does. Returns the id of the thousandth. */
function fill(page: Page, id: string, count: number): Promise<string | undefined> {
  return page.evaluate(
    async ({ id, count }) => {
      let early: string | undefined
      const { gateway } = me as unknown as { gateway: { call(...args: unknown[]): Promise<void> } }
      for (let from = 1; from <= count; from += 1000) {
        const numbers = Array.from({ length: 1000 }, (_, i) => from + i)
        const messages = numbers.map(n => ({
          id: String(n),
          seq: n,
          createdAt: new Date(Date.UTC(2020, 0, 1, 0, n)).toISOString(),
          sender: n % 7 < 4 ? 'did:example:bob' : me.did,
          deviceId: 'old',
          data: new TextEncoder().encode(`Number ${n}.${' More words.'.repeat(n % 13)}`),
        }))
        await gateway.call('importMessages', me.conversation(id).info, messages)
        if (early) continue
        const timeline = await me.conversation(id).timeline({ limit: 1 })
        early = timeline.entries.find(entry => entry.kind === 'message')?.id
        timeline.close()
      }
      return early
    },
    { id, count },
  )
}

/** Scrolls to an end of the loaded entries and waits for more, repeatedly. Returns how far the view has jumped. */
function leaf(page: Page, direction: 'older' | 'newer', pages: number) {
  return log(page).evaluate(
    async (view, { direction, pages }) => {
      const edge = () => [...view.querySelectorAll('article')].at(direction === 'older' ? 0 : -1)!
      const start = performance.now()
      let jump = 0
      for (let i = 0; i < pages; i++) {
        const row = edge()
        view.scrollTop = direction === 'older' ? 0 : view.scrollHeight
        const before = row.getBoundingClientRect().bottom
        for (let frames = 0; edge() === row; frames++) {
          if (frames > 2000) throw new Error('no entries were loaded')
          await new Promise(requestAnimationFrame)
        }
        jump = Math.max(jump, Math.abs(row.getBoundingClientRect().bottom - before))
      }
      return { jump, ms: performance.now() - start, rows: view.querySelectorAll('article').length }
    },
    { direction, pages },
  )
}

/** Returns the milliseconds until a conversation's messages are painted. */
function timeOpening(page: Page, id: string, count: number): Promise<number> {
  return page.evaluate(
    async ({ id, text }) => {
      const start = performance.now()
      location.hash = `#/chat/${id}`
      do await new Promise(requestAnimationFrame)
      while (!document.querySelector('[role=log]')?.textContent.includes(text) && performance.now() - start < 60_000)
      return performance.now() - start
    },
    { id, text: `Number ${count}.` },
  )
}

const atEnd = (page: Page) =>
  page.waitForFunction(() => {
    const view = document.querySelector('[role=log]')!
    return view.scrollHeight - view.scrollTop - view.clientHeight < 2 && !document.querySelector('.to-newest')
  })

test('a long conversation', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob')])
  const large = await createGroup(alice, 'Large', [])
  const small = await createGroup(alice, 'Small', ['bob'])
  await show(bob, small)
  await button(bob, 'Accept').click()
  await fill(alice, small, SMALL)
  const post = (texts: string[]) =>
    bob.evaluate(({ id, texts }) => Promise.all(texts.map(text => me.conversation(id).post(text))), {
      id: small,
      texts,
    })
  const unread = () => alice.evaluate(id => me.conversation(id).info.unread, small)

  await t.test('follows new messages only at the end, and pages both ways without jumps', async () => {
    await alice.mouse.move(1, 1) // Reading needs recent input.
    await post(['at the end'])
    await message(alice, 'at the end').waitFor()
    await atEnd(alice)
    await alice.waitForFunction(id => me.conversation(id).info.unread === 0, small)
    await leaf(alice, 'older', 1)
    const position = await log(alice).evaluate(view => view.scrollTop)
    await post(['while reading'])
    await message(alice, 'while reading').waitFor()
    await alice.getByText('1 new message').waitFor()
    assert.equal(await log(alice).evaluate(view => view.scrollTop), position)
    await screenshots(alice, 'chat-older')
    for (const [direction, pages] of [
      ['older', 8],
      ['newer', 3],
    ] as const) {
      const { jump, rows } = await leaf(alice, direction, pages)
      assert.ok(jump <= 1 && rows <= 200, `${direction}: a jump of ${jump} pixels with ${rows} rows`)
    }
    assert.equal(await unread(), 1)
    await button(alice, 'Go to 1 new message').click()
    await message(alice, 'while reading').waitFor()
    await atEnd(alice)
    await alice.waitForFunction(id => me.conversation(id).info.unread === 0, small)
  })

  await t.test('opens at the first unread message', async () => {
    await show(alice, large)
    await post(Array.from({ length: 30 }, (_, i) => `News ${i}`))
    await alice.waitForFunction(id => me.conversation(id).info.unread === 30, small)
    await alice.mouse.move(2, 2)
    await show(alice, small)
    await alice.getByRole('heading', { name: 'New messages' }).waitFor()
    await alice.waitForFunction(id => me.conversation(id).info.unread < 30, small)
    assert.ok((await unread()) > 0)
    await screenshots(alice, 'chat-unread')
    await say(alice, 'Sending returns to the end')
    await atEnd(alice)
  })

  let early: string | undefined
  await t.test('is as fast with 100,000 messages as with 1,000', async t => {
    const short = await createGroup(alice, 'Short', [])
    await alice.evaluate(() => void (location.hash = ''))
    await fill(alice, short, SMALL)
    early = await fill(alice, large, LARGE)
    const costs = { opening: [[], []] as number[][], scrolling: [[], []] as number[][] }
    for (let round = 0; round < ROUNDS; round++) {
      for (const [i, id, count] of [
        [1, large, LARGE],
        [0, short, SMALL],
      ] as const) {
        await alice.evaluate(() => void (location.hash = ''))
        await log(alice).waitFor({ state: 'detached' })
        costs.opening[i]!.push(await timeOpening(alice, id, count))
        costs.scrolling[i]!.push((await leaf(alice, 'older', 4)).ms)
      }
    }
    for (const [name, [few = [], many = []]] of Object.entries(costs)) {
      const ratio = median(many) / median(few)
      t.diagnostic(`${name}: ${median(few).toFixed()} and ${median(many).toFixed()} ms (${ratio.toFixed(2)} ×)`)
      assert.ok(ratio <= TARGET, `${name} takes ${ratio.toFixed(2)} times as long`)
    }
  })

  await t.test('jumps from a reply to an original that is 99,000 messages earlier', async () => {
    await show(alice, large)
    await alice.evaluate(({ id, replyTo }) => me.conversation(id).post({ text: 'Found it', replyTo }), {
      id: large,
      replyTo: early,
    })
    await message(alice, 'Found it').getByRole('button', { name: 'Number 1000.' }).click()
    const original = message(alice, 'Number 1000.').and(alice.locator(':focus'))
    const { y } = (await original.boundingBox())!
    assert.ok(y > 0 && y < 400, `the original is at ${y}`)
    await alice.keyboard.press('End')
    await message(alice, 'Found it').waitFor()
    await atEnd(alice)
  })
})
