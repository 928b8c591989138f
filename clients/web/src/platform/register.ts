// Starts the service worker, and follows its versions.
import { bringToFront } from './route.js'
import { trust } from './trust.js'

const CHECK_MS = 3_600_000
const INSTALL_MS = 30_000
export const OUTDATED = 'catbird-outdated'

let outdated = false

/** Reports whether a newer version is installed than the one that runs in this page. */
export const isOutdated = (): boolean => outdated

/** Reloads the page with the version that the host has. The service worker would otherwise serve its own again. */
export async function startNewVersion(): Promise<void> {
  const registration = 'serviceWorker' in navigator ? await navigator.serviceWorker.getRegistration() : undefined
  await new Promise<unknown>(resolve => {
    if (outdated || !registration) resolve(undefined)
    setTimeout(resolve, INSTALL_MS)
    addEventListener(OUTDATED, resolve, { once: true })
    registration?.update().then(() => {
      if (!registration.installing && !registration.waiting) resolve(undefined)
    }, resolve)
  })
  location.reload()
}

/** Without a service worker, the app runs, but does not start offline or notify. */
export function registerWorker(url = 'sw.js'): void {
  if (!('serviceWorker' in navigator)) return
  const workers = navigator.serviceWorker
  const trusted = trust(url)
  let hasWorker = workers.controller !== null
  workers.addEventListener('controllerchange', () => {
    outdated = hasWorker
    hasWorker = true
    dispatchEvent(new Event(OUTDATED))
  })
  workers.addEventListener('message', ({ data }: MessageEvent<{ route: string }>) => {
    bringToFront(data.route)
  })
  const check = async () => {
    if (document.hidden && hasWorker) return
    await workers.register(trusted, { updateViaCache: 'none' })
    await (await workers.getRegistration())?.update()
  }
  const checkQuietly = () => void check().catch(() => undefined) // The host may be unreachable.
  checkQuietly()
  setInterval(checkQuietly, CHECK_MS)
  document.addEventListener('visibilitychange', checkQuietly)
}
