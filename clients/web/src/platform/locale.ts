// Keeps the page in the user's language and the device's time zone.
import { useLayoutEffect } from 'preact/hooks'
import { checkTimeZone, wordingKey } from '../text/format.js'
import { catalogFile, ENGLISH, pickLanguage } from '../text/languages.js'
import { setLanguage, type Catalog } from '../text/translate.js'
import { useRefresh } from './refresh.js'

/** The language is stored for the browser, not for an account, so that the sign-in page uses it too. */
const KEY = 'catbird/language'
const CHANGED = 'catbird-locale'
const TIMEOUT_MS = 10_000
const CHECK_MS = 30_000

let loaded: { tag: string; catalog: Catalog } | undefined
let announced = ''
let lastTurn: Promise<unknown> = Promise.resolve()

/** Returns the tag of the language that the user has chosen, or '' for that of the browser. */
export function chosenLanguage(): string {
  try {
    return localStorage.getItem(KEY) ?? ''
  } catch {
    return '' // The page must still be able to say that the storage is blocked.
  }
}

async function fetchCatalog(tag: string): Promise<Catalog> {
  if (tag === ENGLISH) return {}
  const response = await fetch(catalogFile(tag), { signal: AbortSignal.timeout(TIMEOUT_MS) })
  if (!response.ok) throw new Error(`the catalog ${tag} cannot be loaded`)
  // On a first visit, this request bypassed the service worker, so the worker must be told to cache the catalog.
  if ('serviceWorker' in navigator)
    void navigator.serviceWorker.ready.then(({ active }) => active?.postMessage({ language: tag }))
  return (await response.json()) as Catalog
}

function announce(): void {
  checkTimeZone()
  if (announced === wordingKey()) return
  announced = wordingKey()
  dispatchEvent(new Event(CHANGED))
}

/** Loads and applies the chosen language, or else the stored one. Calls run in order, so the last choice wins. */
function apply(choice?: string): Promise<void> {
  const turn = lastTurn.then(async () => {
    const { tag, ...locales } = pickLanguage(choice ?? chosenLanguage(), navigator.languages)
    if (loaded?.tag !== tag) loaded = { tag, catalog: await fetchCatalog(tag) }
    if (choice !== undefined) localStorage.setItem(KEY, choice)
    setLanguage({ ...loaded, ...locales })
    document.documentElement.lang = tag
    announce()
  })
  lastTurn = turn.catch(() => undefined)
  return turn
}

/** Changes the language of all tabs. If it fails, nothing has changed. */
export const chooseLanguage = (tag: string): Promise<void> => apply(tag)

/** Resolves when the language is loaded. If that fails, the page is in English until the network is back. */
export async function followLocale(): Promise<void> {
  const update = () => apply().catch(console.warn)
  for (const type of ['languagechange', 'online']) addEventListener(type, () => void update())
  addEventListener('storage', ({ key }) => {
    if (key === KEY) void update()
  })
  addEventListener('focus', announce)
  document.addEventListener('visibilitychange', announce)
  setInterval(announce, CHECK_MS)
  await update()
}

/** Renders a screen again, with all that it contains, when the language, the time zone or the day changes. */
export function useLocale(): void {
  const refresh = useRefresh()
  useLayoutEffect(() => {
    addEventListener(CHANGED, refresh)
    return () => {
      removeEventListener(CHANGED, refresh)
    }
  }, [])
}
