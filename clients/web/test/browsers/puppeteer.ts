// Chromium and Firefox, as their distribution ships them.
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { launch, type ElementHandle, type LaunchOptions, type Page } from 'puppeteer-core'
import { SIZES } from '../support.js'
import { find, type Driver, type Tab, type Target } from './driver.js'
import { eventually } from './user.js'

/** Returns the download in a folder once it is complete. Until then, it has another name or is empty. */
function finishedIn(folder: string): Buffer | undefined {
  const [name = '', ...others] = readdirSync(folder)
  const isComplete = name !== '' && others.length === 0 && !/\.(part|crdownload)$|^\./.test(name)
  return isComplete && statSync(join(folder, name)).size > 0 ? readFileSync(join(folder, name)) : undefined
}

function tabOf(page: Page, downloads: string): Tab {
  async function element(target: Target) {
    await page.bringToFront()
    const found = (await page.evaluateHandle(find, target)).asElement() as ElementHandle<HTMLInputElement> | null
    return found ?? assert.fail(`${JSON.stringify(target)} is gone`)
  }
  return {
    goto: url => page.goto(url),
    reload: () => page.bringToFront().then(() => page.reload()),
    run: (script, argument) => page.evaluate(`(${String(script)})(${JSON.stringify(argument)})`) as Promise<never>,
    show: () => page.bringToFront(),
    click: async target => (await element(target)).click(),
    type: async (target, text) => (await element(target)).type(text),
    attach: async (target, path) => (await element(target)).uploadFile(path),
    download: start => start().then(() => eventually('the download', () => finishedIn(downloads))),
    screenshot: path => page.screenshot({ path }),
    close: () => page.close(),
  }
}

async function start(optionsFor: (downloads: string) => LaunchOptions): Promise<Driver> {
  const downloads = mkdtempSync(join(tmpdir(), 'catbird-downloads-'))
  process.once('exit', () => {
    rmSync(downloads, { recursive: true, force: true })
  })
  const browser = await launch({ defaultViewport: SIZES.desktop, timeout: 120_000, ...optionsFor(downloads) })
  return {
    version: await browser.version(),
    async newTab() {
      const page = await browser.newPage()
      page.setDefaultTimeout(120_000)
      return tabOf(page, downloads)
    },
    close: () => browser.close(),
  }
}

export const startChromium = () =>
  start(downloadPath => ({
    executablePath: process.env.CHROMIUM,
    args: [
      '--disable-gpu',
      '--use-fake-device-for-media-stream',
      '--use-fake-ui-for-media-stream',
      ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
    ],
    downloadBehavior: { policy: 'allow', downloadPath },
  }))

export const startFirefox = () =>
  start(downloads => ({
    browser: 'firefox',
    executablePath: process.env.FIREFOX,
    extraPrefsFirefox: {
      'browser.download.folderList': 2,
      'browser.download.dir': downloads,
      'browser.download.alwaysOpenPanel': false,
      'media.navigator.streams.fake': true,
      'media.navigator.permission.disabled': true,
    },
  }))
