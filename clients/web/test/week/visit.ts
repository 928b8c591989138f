// One visit of the app: the browser starts with the device's profile, and the judge sees every frame until it quits.
import { EventEmitter, once } from 'node:events'
import { chromium, type BrowserContextOptions, type Page } from 'playwright-core'
import { LOOPBACK_ONLY } from '../../../typescript/test/pds/network.js'
import { launchOptions } from '../../../typescript/test/support/browser.js'
import { SIZES } from '../support.js'
import { usePushService } from '../worker-support.js'
import type { Judge } from './judge.js'
import type { Viewer } from './lines.js'
import { watchScreen, type Screen } from './screen.js'
import type { Device } from './truth.js'

/** How long a person waits, in milliseconds. */
export const PATIENCE = Number(process.env.PATIENCE ?? 60_000)

const PHONE = {
  viewport: SIZES.phone,
  hasTouch: true,
  isMobile: true,
  userAgent: 'Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 Chrome/140.0.0.0 Mobile Safari/537.36',
}
const IPHONE = {
  ...PHONE,
  userAgent:
    'Mozilla/5.0 (iPhone; CPU iPhone OS 18_6 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.6 Mobile/15E148 Safari/604.1',
}
const HARDWARE: Record<Device['kind'], BrowserContextOptions> = {
  laptop: { viewport: SIZES.desktop },
  phone: PHONE,
  'new phone': PHONE,
  Instagram: { ...PHONE, userAgent: `${PHONE.userAgent} Instagram 400.0.0.0 Android` },
  iPhone: IPHONE,
  'Home Screen': IPHONE,
}

export class Visit {
  /** The latest frame. */
  screen: Screen = { text: '', banners: [], prompts: [], alerts: [] }
  /** How often the person has clicked in the app, once it was signed in. */
  taps = 0
  readonly #unjudged: Screen[] = []
  readonly #frames = new EventEmitter()

  private constructor(
    readonly page: Page,
    readonly viewer: Viewer,
    private readonly judge: Judge,
  ) {}

  static async start(
    profile: string,
    url: string,
    viewer: Viewer,
    judge: Judge,
    subscription?: object,
  ): Promise<Visit> {
    const options = { ...launchOptions([LOOPBACK_ONLY]), ...HARDWARE[viewer.device.kind] }
    const context = await chromium.launchPersistentContext(profile, options)
    const visit = new Visit(context.pages()[0] ?? (await context.newPage()), viewer, judge)
    const { origin } = new URL(url)
    try {
      context.setDefaultTimeout(PATIENCE)
      visit.page.on('pageerror', ({ message }) => {
        if (visit.page.url().startsWith(origin)) judge.record(viewer.device, [{ kind: 'error', detail: message }])
      })
      await context.exposeFunction('reportScreen', (screen: Screen) => {
        visit.#unjudged.push((visit.screen = screen))
        visit.#frames.emit('frame')
      })
      await context.exposeFunction('reportTap', () => visit.taps++)
      await context.addInitScript(watchScreen, origin)
      if (subscription) {
        await context.grantPermissions(['notifications'])
        await usePushService(context, subscription)
      }
      // Safari on an iPhone has this property, and it is false in a tab.
      if (HARDWARE[viewer.device.kind] === IPHONE)
        await context.addInitScript(
          standalone => Object.assign(navigator, { standalone }),
          viewer.device.kind === 'Home Screen',
        )
      await visit.page.goto(url, { waitUntil: 'commit' })
    } catch (error) {
      await context.close()
      throw error
    }
    judge.visits++
    return visit
  }

  /** Calls `isReady` for the latest frame until it returns true. Returns false if the patience runs out first. */
  async until(isReady: (screen: Screen) => boolean | Promise<boolean>): Promise<boolean> {
    const signal = AbortSignal.timeout(PATIENCE)
    while (!signal.aborted) {
      const { screen } = this
      this.#judgeFrames()
      if (await isReady(screen)) return true
      if (this.screen === screen) await once(this.#frames, 'frame', { signal }).catch(() => undefined)
    }
    return false
  }

  async photograph(): Promise<void> {
    const { device, since } = this.viewer
    await this.page.screenshot({ path: `build/shots/week-${device.person}-${device.kind}-${since}.png` })
  }

  async end(): Promise<void> {
    await this.page.context().close()
    this.#judgeFrames()
  }

  /** Frames wait until now, because a new chat is on the screen before the truth has its route. */
  #judgeFrames(): void {
    for (const screen of this.#unjudged.splice(0)) this.judge.see(screen, this.viewer)
  }
}
