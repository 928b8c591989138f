import assert from 'node:assert/strict'
import type { Catbird } from '@catbird/client'
import type { Browser, BrowserContext, BrowserContextOptions, Page } from 'playwright-core'
import { launch } from '../../typescript/test/support/browser.js'
import { Cluster } from '../../typescript/test/support/cluster.js'
import { checkAccessibility } from './accessibility.js'

declare global {
  /** The client of a demo page, for `page.evaluate`. */
  const me: Catbird
}

export const SIZES = { desktop: { width: 1180, height: 720 }, phone: { width: 390, height: 780 } }

export interface PageOptions {
  size?: keyof typeof SIZES
  device?: string
  /** Shows the cluster panel, and starts the conversation of Alice and Bob, as `make chat` does. */
  tour?: boolean
  /** Runs before the app is loaded. */
  prepare?: (page: Page) => Promise<unknown>
}

/** Returns a new browser profile. Its page errors, CSP violations and requests to other origins go to `problems`. */
export async function watchedContext(
  browser: Browser,
  origins: string[],
  problems: string[],
  touch = false,
  more: BrowserContextOptions = {},
): Promise<BrowserContext> {
  // Requests that a service worker answers cannot be intercepted, so it is blocked unless `more` allows it.
  const context = await browser.newContext({
    viewport: SIZES.desktop,
    hasTouch: touch,
    serviceWorkers: 'block',
    ...more,
  })
  context.setDefaultTimeout(Number(process.env.PATIENCE ?? 60_000))
  // Chromium refuses a new profile, and the app then shows a banner.
  await context.addInitScript(() => {
    if ('StorageManager' in window) StorageManager.prototype.persist = () => Promise.resolve(true)
  })
  context.on('weberror', error => problems.push(error.error().stack ?? error.error().message))
  context.on('console', message => {
    if (/Content.Security.Policy|Trusted ?(Type|HTML|Script)/i.test(message.text())) problems.push(message.text())
  })
  await context.route(
    url => !origins.includes(url.origin),
    route => {
      problems.push(`request to ${route.request().url()}`)
      return route.abort()
    },
  )
  return context
}

/** The demo with an empty database, and Chromium. */
export class Demo {
  readonly problems: string[] = []

  private constructor(
    readonly cluster: Cluster,
    readonly browser: Browser,
  ) {}

  /** `settings` are environment variables of the server. Without automatic backups, no banner offers them. */
  static async start(settings: Record<string, string> = {}, nodes = 1, files = 'build/demo'): Promise<Demo> {
    return new Demo(
      ...(await Promise.all([Cluster.start({ HISTORY_QUOTA_BYTES: '0', ...settings }, nodes, files), launch()])),
    )
  }

  /** Opens the app on a new device, and waits for the list of conversations. */
  async open(user: 'alice' | 'bob' | 'carol', options: PageOptions = {}): Promise<Page> {
    const page = await this.visit(user, options)
    await page.getByRole('navigation', { name: 'Conversations' }).waitFor({ state: 'attached' })
    return page
  }

  /** Like `open`, but does not wait. */
  async visit(user: string, { size = 'desktop', device = 'laptop', tour, prepare }: PageOptions = {}): Promise<Page> {
    const page = await (await watchedContext(this.browser, [this.cluster.url], this.problems)).newPage()
    await page.setViewportSize(SIZES[size])
    await prepare?.(page)
    await page.goto(`${this.cluster.url}/?user=${user}&device=${device}${tour ? '' : '&plain'}`)
    return page
  }

  /** Stops everything, and fails if a page had a problem. */
  async close(): Promise<void> {
    await this.browser.close()
    await this.cluster.close()
    assert.deepEqual(this.problems, [])
  }
}

/** Opens a conversation or an invitation from the list. */
export async function openConversation(page: Page, title: string): Promise<void> {
  await page.getByRole('navigation', { name: 'Conversations' }).getByRole('link', { name: title }).first().click()
}

/** Saves the page to build/shots/ at both sizes, in light and dark, and checks that it does not scroll sideways. */
export async function screenshots(page: Page, name: string): Promise<void> {
  const before = page.viewportSize() ?? SIZES.desktop
  for (const [size, viewport] of Object.entries(SIZES)) {
    await page.setViewportSize(viewport)
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme })
      await page.screenshot({ path: `build/shots/${name}-${size}-${colorScheme}.png` })
      if ((size === 'phone') === (colorScheme === 'dark')) await checkAccessibility(page, `${name}-${size}`)
    }
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is too wide`)
  }
  await page.setViewportSize(before)
}
