// Says what to install where the JavaScript runtime lacks an API. See docs/react-native.md.
import { CatbirdError } from './errors.js'

const EXPO = "install Expo's modules (npx install-expo-modules) and import 'expo' first"

const UPGRADE = 'upgrade to 0.89 or later'
const QUICK_CRYPTO = 'install react-native-quick-crypto and call its install()'

/** What React Native has without a further package. */
const BUILT_IN = [
  'structuredClone',
  'AbortSignal.timeout',
  'AbortSignal.prototype.throwIfAborted',
  'atob',
  'Blob',
  'Array.prototype.findLast',
  'Array.prototype.toReversed',
  'performance.now',
  'queueMicrotask',
  'URLSearchParams',
]

type Missing = { name: string; advice: string }

/** `path` leads from globalThis to the API. */
const REQUIREMENTS: { path: string; name?: string; advice: string }[] = [
  { path: 'crypto.subtle', name: 'Web Crypto (a browser has it only on HTTPS and localhost)', advice: QUICK_CRYPTO },
  // React Native's own URL has no canParse. It also keeps each spelling of a private address, which would pass a check.
  { path: 'URL.canParse', name: 'a standard URL', advice: EXPO },
  { path: 'ReadableStream', advice: EXPO },
  ...BUILT_IN.map(path => ({ path, advice: UPGRADE })),
]

const has = (path: string) =>
  path.split('.').reduce<unknown>((owner, name) => (Object(owner) as Record<string, unknown>)[name], globalThis) !==
  undefined

function refuse(missing: Missing[]): never {
  const lines = missing.map(({ name, advice }) => `\n- ${name}. In React Native, ${advice}.`)
  throw new CatbirdError('PlatformUnsupported', `this JavaScript runtime lacks:${lines.join('')}`)
}

/** Throws PlatformUnsupported, which names everything that is missing. A caller that sends requests passes its options. */
export function checkPlatform(options?: { fetch?: unknown; store?: { sharedName?: string } }): void {
  const missing = REQUIREMENTS.filter(({ path }) => !has(path)).map(({ path, name = path, advice }) => ({
    name,
    advice,
  }))
  if (has('crypto.subtle') && !has('crypto.getRandomValues'))
    missing.push({ name: 'crypto.getRandomValues', advice: QUICK_CRYPTO })
  const fetch: unknown = options?.fetch ?? globalThis.fetch
  // React Native's own fetch is the package whatwg-fetch, which follows every redirect, also to a private address.
  if (options && (!fetch || 'polyfill' in (Object(fetch) as object)))
    missing.push({ name: 'a fetch that can refuse redirects', advice: `${EXPO}, without EXPO_PUBLIC_USE_RN_FETCH` })
  if (options?.store?.sharedName && !has('navigator.locks'))
    missing.push({ name: 'Web Locks, which a store for browser tabs needs', advice: 'as in Node, use sqliteStore' })
  if (missing.length > 0) refuse(missing)
}

/** Like checkPlatform, for what the package needs while it is imported. */
export function checkTextCoding(): void {
  const missing = [
    { name: 'TextEncoder', advice: UPGRADE },
    { name: 'TextDecoder', advice: EXPO },
  ].filter(({ name }) => !has(name))
  if (missing.length > 0) refuse(missing)
}

/** Like checkPlatform, for the curves that older implementations of Web Crypto lack. */
export async function checkCurves(): Promise<void> {
  const check = (name: string, usage: 'sign' | 'deriveBits') =>
    crypto.subtle
      .generateKey({ name }, true, [usage])
      .catch(() =>
        refuse([{ name: `${name} in Web Crypto (update the browser or the runtime)`, advice: QUICK_CRYPTO }]),
      )
  await Promise.all([check('Ed25519', 'sign'), check('X25519', 'deriveBits')])
}
