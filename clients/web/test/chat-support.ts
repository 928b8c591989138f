import type { Locator, Page } from 'playwright-core'
import { openConversation } from './support.js'

export const box = (page: Page) => page.getByRole('textbox', { name: 'Message', exact: true })
export const log = (page: Page) => page.getByRole('log', { name: 'Messages' })
export const button = (scope: Page | Locator, name: string) => scope.getByRole('button', { name, exact: true })
export const dialog = (page: Page, name: string) => page.getByRole('dialog', { name })

/** The message whose own text contains `text`. */
export const message = (page: Page, text: string | RegExp) =>
  log(page)
    .getByRole('article')
    .filter({ has: page.locator('.message-text', { hasText: text }) })

/** Sends a message, and waits until the server has it. */
export async function say(page: Page, text: string): Promise<void> {
  const last = '.message:last-child.own'
  await page.locator('dialog:modal').first().waitFor({ state: 'detached' }) // `fill` would type into it.
  await box(page).fill(text)
  const [before = ''] = await log(page)
    .locator(last)
    .evaluateAll(found => found.map(({ dataset }) => CSS.escape(dataset.key ?? '')))
  await box(page).press('Enter')
  await log(page).locator(`${last}:not(.pending, [data-key="${before}"])`).waitFor()
}

/** Chooses an item of a message's menu. */
export async function choose(page: Page, text: string, item: string): Promise<void> {
  await message(page, text).hover()
  await button(message(page, text), 'Message actions').click()
  await page.getByRole('menuitem', { name: item }).click()
}

/** Creates and opens a group, and returns its id. */
export async function createGroup(page: Page, name: string, users: string[]): Promise<string> {
  const members = users.map(user => `did:example:${user}`)
  const id = await page.evaluate(async options => (await me.create(options)).id, { name, members })
  await openConversation(page, name)
  await box(page).waitFor()
  return id
}

/** Makes Bob an admin only while he sets the timer. */
export async function setTimerAsFormerAdmin(admin: Page, bob: Page, id: string, seconds: number): Promise<void> {
  const did = await bob.evaluate(() => me.did)
  await admin.evaluate(({ id, did }) => me.conversation(id).appoint(did), { id, did })
  await bob.waitForFunction(id => me.conversation(id).info.admins.includes(me.did), id)
  await bob.evaluate(({ id, seconds }) => me.conversation(id).setTimer(seconds), { id, seconds })
  await admin.evaluate(({ id, did }) => me.conversation(id).dismiss(did), { id, did })
}

/** Shows a conversation by its id. An invitation may not have its name yet. */
export async function show(page: Page, id: string): Promise<void> {
  await page.waitForFunction(id => me.conversations().some(chat => chat.id === id), id)
  await page.evaluate(id => void (location.hash = `#/chat/${id}`), id)
}

/** Returns a drawing of mountains as a PNG file. */
export async function drawPicture(page: Page): Promise<Buffer> {
  const url = await page.evaluate(() => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 800, height: 600 })
    const context = canvas.getContext('2d')!
    for (const [color, path] of [
      ['#bfe0f2', 'M0 0H800V600H0z'],
      ['#ffe9a8', 'M640 90a55 55 0 1 0 1 0z'],
      ['#7d95a8', 'M0 420L230 150 420 380 560 260 800 470V600H0z'],
      ['#3f6b5a', 'M0 520Q300 380 800 560V600H0z'],
    ] as const) {
      context.fillStyle = color
      context.fill(new Path2D(path))
    }
    return canvas.toDataURL()
  })
  return Buffer.from(url.slice(url.indexOf(',') + 1), 'base64')
}
