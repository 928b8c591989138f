import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { chromium, type BrowserContext, type Page } from 'playwright-core'

export function launchOptions(args: string[]) {
  const onPath = process.env.PATH?.split(delimiter).map(directory => join(directory, 'chromium'))
  const executablePath = process.env.CHROMIUM ?? onPath?.find(existsSync)
  if (!executablePath) throw new Error('install chromium, or set CHROMIUM to the path of Chrome')
  return { executablePath, args: ['--disable-gpu', '--disable-quic', '--use-fake-device-for-media-stream', ...args] }
}

export const launch = (args: string[] = []) => chromium.launch(launchOptions(args))

/** Opens the chat and waits until the user can type. */
export async function openChat(context: BrowserContext, url: string): Promise<Page> {
  const page = await context.newPage()
  page.setDefaultTimeout(60_000)
  await page.goto(url)
  await page.getByRole('textbox', { name: 'Message' }).waitFor()
  return page
}

export async function send(page: Page, text: string): Promise<void> {
  await page.getByRole('textbox', { name: 'Message' }).fill(text)
  await page.keyboard.press('Enter')
}
