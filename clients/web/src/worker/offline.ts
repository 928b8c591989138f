// Serves the app from a cache, so that it starts without its host. Each version has a cache of its own.
import { catalogFile, emojiFile, ENGLISH, LANGUAGES } from '../text/languages.js'
import { currentLanguage, setLanguage, type Catalog } from '../text/translate.js'
import { worker, type ExtendableEvent, type FetchEvent } from './scope.js'

/** Set by the build. `files` has the hash that each file must have, or '' if a host may change the file. */
declare const BUILD: {
  version: string
  files: Record<string, string>
  catalogs: Record<string, string>
  onDemand: string[]
}

/** The operator edits these without a new version. */
const SETTINGS = ['config.json', 'oauth-client-metadata.json']
/** These are cached when they are first used. */
const OPTIONAL = [
  ...LANGUAGES.map(({ tag }) => emojiFile(tag)),
  ...Object.keys(BUILD.catalogs),
  'icon-512.png',
  'icon-maskable.png',
  ...BUILD.onDemand,
]
/** How long a start waits for the settings before it uses the cached ones. */
const PATIENCE_MS = 2000
const TIMEOUT_MS = 120_000

const { scope } = worker.registration
const prefix = `catbird/app ${scope} `
const cacheName = prefix + BUILD.version

const download = (name: string, integrity = '') =>
  fetch(name, { cache: 'no-cache', integrity, signal: AbortSignal.timeout(TIMEOUT_MS) })

const cached = (name: string) => caches.match(name, { cacheName, ignoreVary: true }).catch(() => undefined)

async function keep(name: string, response: Response): Promise<void> {
  // A browser refuses a page from a response that has followed a redirect. A new response has no such mark.
  await (await caches.open(cacheName)).put(name, new Response(await response.blob(), response))
}

async function refresh(name: string, event: ExtendableEvent): Promise<Response> {
  const response = await download(name)
  if (response.ok) event.waitUntil(keep(name, response.clone()).catch(console.warn))
  return response
}

/** Fails while the host has files of two versions. The browser then keeps the old worker, and tries again later. */
async function install(event: ExtendableEvent): Promise<void> {
  const files = Object.entries(BUILD.files)
  // The languages of the previous version must work offline and in notifications before any page has asked for them.
  for (const [name, integrity] of Object.entries(BUILD.catalogs))
    if (await caches.match(name, { ignoreVary: true })) files.push([name, integrity])
  const required = files.map(async ([name, integrity]) => {
    const response = await download(name, integrity)
    if (!response.ok) throw new Error(`the file ${name} cannot be loaded`)
    await keep(name, response)
  })
  await Promise.all([...required, ...SETTINGS.map(name => refresh(name, event))])
}

async function deleteOtherVersions(): Promise<void> {
  for (const name of await caches.keys()) if (name.startsWith(prefix) && name !== cacheName) await caches.delete(name)
}

async function hostFirst(name: string, event: ExtendableEvent): Promise<Response> {
  const fresh = refresh(name, event)
  const attempt = fresh.catch(() => undefined)
  event.waitUntil(attempt)
  const response = await Promise.race([attempt, new Promise<undefined>(resolve => setTimeout(resolve, PATIENCE_MS))])
  return response && response.status < 500 ? response : ((await cached(name)) ?? fresh)
}

function respond(event: FetchEvent): Promise<Response> | undefined {
  const { method, url } = event.request
  if (method !== 'GET' || !url.startsWith(scope)) return undefined
  const name = url
    .slice(scope.length)
    .replace(/[?#].*/, '')
    .replace(/^(index\.html)?$/, './')
  if (SETTINGS.includes(name)) return hostFirst(name, event)
  if (OPTIONAL.includes(name)) return cached(name).then(response => response ?? refresh(name, event))
  if (Object.hasOwn(BUILD.files, name)) return cached(name).then(response => response ?? fetch(event.request))
  return undefined
}

/** Returns a file of the settings. A request for each push would tell the host when the user gets messages. */
export const cachedSetting = async (name: string): Promise<Response> => (await cached(name)) ?? download(name)

/** Sets the language of notifications. Like `cachedSetting`, it avoids the host: without the catalog, they are English. */
export async function loadCachedLanguage(tag = ENGLISH): Promise<void> {
  if (tag === currentLanguage()) return
  const catalog = (await (await cached(catalogFile(tag)))?.json()) as Catalog | undefined
  setLanguage(catalog ? { tag, catalog } : { tag: ENGLISH, catalog: {} })
}

/** Caches the catalog of each language that a page reports. */
export function keepCatalogs(): void {
  worker.addEventListener('message', event => {
    const name = catalogFile(event.data?.language ?? '')
    if (name in BUILD.catalogs)
      event.waitUntil(
        cached(name)
          .then(response => response ?? refresh(name, event))
          .catch(console.warn),
      )
  })
}

export function serveOffline(): void {
  worker.addEventListener('install', event => {
    event.waitUntil(install(event))
  })
  worker.addEventListener('activate', event => {
    event.waitUntil(deleteOtherVersions())
  })
  worker.addEventListener('fetch', event => {
    const response = respond(event)
    if (response) event.respondWith(response)
  })
}
