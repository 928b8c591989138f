// Loads the parts of the app that the first screen does not need. The build sends every import() through here.
import { t } from '../text/translate.js'

const TIMEOUT_MS = 30_000
const RETRY_MS = 10_000
const RETRY = 'catbird-retry'

const parts = new Map<string, Promise<unknown>>()
const failed = new Set<string>()
let attempts = 0
let isGone = false

/** Reports whether the last part that failed belongs to a version that the host no longer has. */
export const needsNewVersion = (): boolean => isGone

const cannotDownload = () =>
  t('This part of Catbird cannot be downloaded. Check your connection. Catbird keeps trying.')

/** A failed import() does not say why, so this asks the host. */
export async function checkHost(url: URL): Promise<void> {
  const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => undefined)
  const isBusy = response !== undefined && (response.status >= 500 || response.status === 429)
  // Some hosts answer with their page for any file that they lack.
  if (response?.ok && response.headers.get('content-type')?.includes('html') !== true) return
  isGone = response !== undefined && !isBusy
  if (isGone) throw new Error(t('There is a new version of Catbird. Update to use this. Your drafts are kept.'))
  throw new Error(isBusy ? t('The server has a problem at the moment. Try again in a minute.') : cannotDownload())
}

async function load(path: string): Promise<unknown> {
  const url = new URL(path, import.meta.url)
  try {
    if (!failed.has(path)) return (await import(url.href)) as unknown
  } catch {
    failed.add(path)
  }
  await checkHost(url)
  // Chromium remembers a failure for as long as the page is open, so each attempt needs another address.
  url.search = String(++attempts)
  return import(url.href).catch((cause: unknown) => {
    throw new Error(cannotDownload(), { cause })
  })
}

/** Like import(). Its error tells the user the cause, and the next call tries again. */
export function importPart(path: string): Promise<unknown> {
  const part = parts.get(path) ?? load(path)
  parts.set(path, part)
  part.catch(() => parts.delete(path))
  return part
}

/** Retries now for every caller that waits for a part. */
export function retryParts(): void {
  dispatchEvent(new Event(RETRY))
}

/** Calls `retry` whenever a failed part is worth another try. Returns a function that stops watching. */
export function watchRetries(retry: () => void): () => void {
  const controller = new AbortController()
  const { signal } = controller
  const ifShown = () => {
    if (!document.hidden) retry()
  }
  const timer = setInterval(ifShown, RETRY_MS)
  for (const type of ['online', RETRY]) addEventListener(type, retry, { signal })
  document.addEventListener('visibilitychange', ifShown, { signal })
  return () => {
    clearInterval(timer)
    controller.abort()
  }
}
