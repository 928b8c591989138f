// WebKitGTK, on a display of its own. Its automated sessions are private, like a private window of Safari.
import assert from 'node:assert/strict'
import { execFile, spawn, type ChildProcess, type SpawnOptions } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Builder, Key, type WebDriver, type WebElement } from 'selenium-webdriver'
import { within } from '../../../typescript/src/base/async.js'
import { freePort } from '../../../typescript/test/pds/network.js'
import { SIZES } from '../support.js'
import { find, type Driver, type Tab, type Target } from './driver.js'
import { eventually } from './user.js'

/** Makes the page keep the file that it saves. MiniBrowser would ask for a folder, in a dialog that no driver reaches. */
function catchDownload(): void {
  const create = URL.createObjectURL.bind(URL)
  const blobs = new Map<string, Blob>()
  URL.createObjectURL = blob => {
    const url = create(blob)
    blobs.set(url, blob as Blob)
    return url
  }
  HTMLAnchorElement.prototype.click = function () {
    const reader = new FileReader()
    reader.onload = () => Object.assign(window, { saved: reader.result })
    reader.readAsDataURL(blobs.get(this.href) ?? new Blob())
  }
}

function tabOf(driver: WebDriver, handle: string, display: string): Tab {
  const shown = async () => {
    await driver.switchTo().window(handle)
    return driver
  }
  const execute = async <R>(script: (argument: never) => unknown, argument: unknown) =>
    (await shown()).executeScript<R>(`return (${String(script)})(${JSON.stringify(argument)})`)
  const element = async (target: Target) =>
    (await execute<WebElement | null>(find, target)) ?? assert.fail(`${JSON.stringify(target)} is gone`)
  return {
    goto: async url => (await shown()).get(url),
    reload: async () => (await shown()).navigate().refresh(),
    run: execute,
    show: shown,
    click: async target => (await element(target)).click(),
    type: async (target, text) => (await element(target)).sendKeys(text.replaceAll('\n', Key.ENTER)),
    attach: async (target, path) => (await element(target)).sendKeys(path),
    async download(start) {
      await execute(catchDownload, null)
      await start()
      const url = await eventually('the download', () => execute<string>(() => Reflect.get(window, 'saved'), null))
      return Buffer.from(url.slice(url.indexOf(',') + 1), 'base64')
    },
    // The driver's own screenshot can hang.
    screenshot: path => promisify(execFile)('import', ['-display', display, '-window', 'root', '-trim', path]),
    close: async () => (await shown()).close(),
  }
}

export async function startWebKit(): Promise<Driver> {
  const home = mkdtempSync(join(tmpdir(), 'catbird-webkit-'))
  const children: ChildProcess[] = []
  function start(program: string, args: string[], options: SpawnOptions): ChildProcess {
    const child = spawn(program, args, { ...options, detached: true }) // Its group has the browser's processes too.
    children.push(child)
    return child
  }
  function stop(): void {
    for (const { pid, exitCode } of children.splice(0).reverse()) if (pid && exitCode === null) process.kill(-pid)
    rmSync(home, { recursive: true, force: true, maxRetries: 5 })
  }
  process.once('exit', stop)

  const screen = ['-displayfd', '1', '-screen', '0', '1400x1000x24', '-nolisten', 'tcp']
  const { stdout } = start('Xvfb', screen, { stdio: ['ignore', 'pipe', 'ignore'] })
  const [number] = await once(stdout ?? assert.fail(), 'data', { signal: AbortSignal.timeout(60_000) })
  const display = `:${String(number).trim()}`
  const port = await freePort()
  const env = {
    ...{
      PATH: process.env.PATH,
      PULSE_SERVER: process.env.PULSE_SERVER,
      LANG: 'C.UTF-8',
      HOME: home,
      XDG_RUNTIME_DIR: home,
    },
    ...{ DISPLAY: display, NO_AT_BRIDGE: '1', WEBKIT_DISABLE_COMPOSITING_MODE: '1' },
  }
  start('WebKitWebDriver', [`--port=${port}`, '--host=127.0.0.1'], { env, stdio: 'ignore' })
  const url = `http://127.0.0.1:${port}`
  await eventually('WebKitWebDriver', async () => (await fetch(`${url}/status`)).ok)
  const driver = await new Builder()
    .disableEnvironmentOverrides()
    .usingServer(url)
    .withCapabilities({
      browserName: 'MiniBrowser',
      'webkitgtk:browserOptions': {
        args: ['--automation', '--enable-mock-capture-devices=true', '--autoplay-policy=allow'],
      },
      timeouts: { pageLoad: 60_000, script: 60_000 },
    })
    .build()
  // The session ends with its last window, so the first one stays empty.
  const first = await driver.getWindowHandle()
  return {
    version: (await driver.getCapabilities()).getBrowserVersion() ?? '',
    async newTab() {
      await driver.switchTo().window(first)
      await driver.switchTo().newWindow('window')
      await driver.manage().window().setRect(SIZES.desktop)
      return tabOf(driver, await driver.getWindowHandle(), display)
    },
    close: () => within(10_000, driver.quit(), () => undefined).finally(stop),
  }
}
