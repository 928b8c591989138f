// Says what to install where the JavaScript runtime lacks an API. See docs/phones.md.
import { CatbirdError } from './errors.js'

const EXPO = "install Expo's modules (npx install-expo-modules) and import 'expo' first"

interface Platform {
  crypto?: Partial<Crypto>
  URL?: Partial<typeof URL>
  ReadableStream?: unknown
  structuredClone?: unknown
  AbortSignal?: Partial<typeof AbortSignal>
}

const REQUIREMENTS: { name: string; find: (platform: Platform) => unknown; advice: string }[] = [
  {
    name: 'Web Crypto (a browser has it only on HTTPS and localhost)',
    find: ({ crypto }) => crypto?.subtle && 'getRandomValues' in crypto,
    advice: 'install react-native-quick-crypto and call its install()',
  },
  // React Native's own URL has no canParse. It also keeps each spelling of a private address, which would pass a check.
  { name: 'a standard URL', find: ({ URL }) => URL?.canParse, advice: EXPO },
  { name: 'ReadableStream', find: ({ ReadableStream }) => ReadableStream, advice: EXPO },
  { name: 'structuredClone', find: ({ structuredClone }) => structuredClone, advice: 'upgrade to 0.89 or later' },
  { name: 'AbortSignal.timeout', find: ({ AbortSignal }) => AbortSignal?.timeout, advice: 'upgrade to 0.89 or later' },
]

/** Throws PlatformUnsupported, which names everything that is missing. A caller that sends requests passes its options. */
export function checkPlatform(network?: { fetch?: unknown }): void {
  const missing: { name: string; advice: string }[] = REQUIREMENTS.filter(({ find }) => !find(globalThis))
  // React Native's own fetch is the package whatwg-fetch, which follows every redirect, also to a private address.
  if (network && 'polyfill' in Object(network.fetch ?? globalThis.fetch))
    missing.push({ name: 'a fetch that can refuse redirects', advice: `${EXPO}, without EXPO_PUBLIC_USE_RN_FETCH` })
  if (missing.length === 0) return
  const lines = missing.map(({ name, advice }) => `\n- ${name}. In React Native, ${advice}.`)
  throw new CatbirdError('PlatformUnsupported', `this JavaScript runtime lacks:${lines.join('')}`)
}
