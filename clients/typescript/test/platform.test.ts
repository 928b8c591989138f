// tier: more
// Keeps the client within what React Native has. make test STEP=phones runs it there.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { createECDH, randomBytes } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { runInNewContext } from 'node:vm'
import { gunzipSync, gzipSync } from 'node:zlib'
import { Catbird, indexedDBStore, repositoryIdentity, tsMls, type Options } from '@catbird/client'
import { decryptPush, newPushReceiver, readNotification, type PushReceiver } from '@catbird/client/push'
import ts from '@typescript/typescript6'
import { gunzip, gzip } from '../src/archive/gzip.js'

const words = (text: string) => new Set(text.trim().split(/\s+/))

/** What Hermes, React Native, Expo and react-native-quick-crypto provide. A static member needs an entry of its own. */
const AVAILABLE = words(`
  undefined NaN Infinity globalThis parseInt encodeURIComponent decodeURIComponent
  Array Array.from Array.isArray ArrayBuffer ArrayBuffer.isView DataView Uint8Array Uint8Array.from Uint8Array.of
  BigInt Boolean Date Date.now Date.parse Error TypeError RangeError JSON.parse JSON.stringify Map Set WeakMap WeakSet
  Math.abs Math.ceil Math.floor Math.imul Math.max Math.min Math.random Math.round Math.sqrt
  RegExp String String.fromCharCode
  Number Number.isFinite Number.isInteger Number.isNaN Number.isSafeInteger Number.MAX_SAFE_INTEGER
  Object Object.assign Object.defineProperties Object.defineProperty Object.entries Object.freeze
  Object.fromEntries Object.hasOwn Object.keys Object.values
  Promise Promise.all Promise.allSettled Promise.race Promise.reject Promise.resolve Reflect.apply
  Reflect.deleteProperty console.warn Symbol Symbol.asyncIterator Symbol.for Symbol.iterator Symbol.toStringTag
  setTimeout clearTimeout setInterval clearInterval queueMicrotask performance.now structuredClone atob btoa
  TextDecoder TextEncoder AbortController AbortSignal.timeout DOMException URL URL.canParse URLSearchParams
  fetch Headers Request XMLHttpRequest WebSocket ReadableStream Blob Blob.prototype FileReader
  crypto.getRandomValues crypto.subtle`)

/** Methods that Hermes, or React Native's Blob, lacks. `new Blob` stands for a Blob of bytes. */
const MISSING_METHODS = words(`
  arrayBuffer stream toSorted transfer resize isWellFormed toWellFormed toBase64 toHex
  union intersection difference symmetricDifference isSubsetOf isSupersetOf isDisjointFrom toArray`)

/** What a file or a folder uses only after a check that it exists, or only with a store that tabs share. */
const EXCEPTIONS: Record<string, string[] | undefined> = {
  'account/accountdata.ts': ['new Blob'], // of strings
  'account/portrait.ts': ['OffscreenCanvas', 'createImageBitmap', 'new Blob', '.arrayBuffer'],
  'account/subscription.ts': ['addEventListener', 'removeEventListener'],
  'archive/backup.ts': ['Response', 'Response.prototype'],
  'archive/gzip.ts': ['CompressionStream', 'DecompressionStream'],
  'atproto/deviceid.ts': ['navigator.locks'],
  'base/binary.ts': ['.transfer', 'new Blob', '.arrayBuffer'],
  'device/election.ts': ['navigator.locks'],
  'device/tabs.ts': ['navigator.locks', 'BroadcastChannel', 'document'],
  'files/exchange.ts': ['.stream'], // for a response without a body, which Expo's fetch never returns
  'files/files.ts': ['new Blob'],
}
const NOT_FOR_PHONES = /^(cli\/|media\/|node\.ts|store\/(idbconnection|indexeddb|lockfile|nodesqlite)\.ts)/

/** Returns the globals that the code of each file uses, and the missing methods that it calls. */
function platformUses(sources: Map<string, string>): string[] {
  const host = ts.createCompilerHost({})
  host.readFile = name => sources.get(name)
  const program = ts.createProgram([...sources.keys()], { noLib: true, noResolve: true, types: [] }, host)
  const checker = program.getTypeChecker()
  const isGlobal = (node: ts.Identifier) =>
    !checker.resolveName(node.text, node, ts.SymbolFlags.Value | ts.SymbolFlags.Alias, true)
  const uses = new Set<string>()
  for (const file of program.getSourceFiles()) {
    const add = (name: string) => uses.add(`${file.fileName}: ${name}`)
    const visit = (node: ts.Node): void => {
      const isType = ts.isTypeNode(node) && !ts.isExpressionWithTypeArguments(node)
      if (isType || ts.isInterfaceDeclaration(node) || ts.isImportDeclaration(node) || ts.isExportDeclaration(node))
        return
      if (ts.isHeritageClause(node) && node.token === ts.SyntaxKind.ImplementsKeyword) return
      if (ts.isNewExpression(node) && node.expression.getText(file) === 'Blob') add('new Blob')
      if (ts.isCallExpression(node) && ts.isPropertyAccessExpression(node.expression)) {
        const method = node.expression.name.text
        if (MISSING_METHODS.has(method)) add(`.${method}`)
      }
      if (ts.isIdentifier(node) && isReference(node) && isGlobal(node)) {
        const member = ts.isPropertyAccessExpression(node.parent) ? `.${node.parent.name.text}` : ''
        add((node.text + member).replace(/^globalThis\./, ''))
      }
      ts.forEachChild(node, visit)
    }
    visit(file)
  }
  return [...uses]
}

function isReference(node: ts.Identifier): boolean {
  const { name, propertyName, label } = node.parent as Partial<Record<'name' | 'propertyName' | 'label', ts.Node>>
  return ts.isShorthandPropertyAssignment(node.parent) || ![name, propertyName, label].includes(node)
}

const isAvailable = (use: string) => AVAILABLE.has(use.slice(use.indexOf(' ') + 1))

test('the client uses only what React Native has', () => {
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(
    name => name.endsWith('.ts') && !NOT_FOR_PHONES.test(name),
  )
  const uses = platformUses(new Map(files.map(name => [name, readFileSync(`src/${name}`, 'utf8')])))
  const excepted = Object.entries(EXCEPTIONS).flatMap(([file, names = []]) => names.map(name => `${file}: ${name}`))
  assert.deepEqual(uses.filter(use => !isAvailable(use)).sort(), excepted.sort())

  const example = `export const f = (caches: Cache, a: number[]) =>
    [caches, { localStorage }, globalThis.Worker, Object.groupBy, a.toSorted(), new Blob([]), Math.max(1)]`
  assert.deepEqual(
    platformUses(new Map([['a.ts', example]])).filter(use => !isAvailable(use)),
    ['localStorage', 'Worker', 'Object.groupBy', '.toSorted', 'new Blob'].map(name => `a.ts: ${name}`),
  )
})

/** Changes globals while `work` starts. The other tests of this process never see that. */
function withGlobals<T>(values: Record<string, unknown>, work: () => T): T {
  const before = Object.keys(values).map(name => [name, Object.getOwnPropertyDescriptor(globalThis, name)!] as const)
  for (const [name, value] of Object.entries(values))
    Object.defineProperty(globalThis, name, { value, configurable: true })
  try {
    return work()
  } finally {
    for (const [name, descriptor] of before) Object.defineProperty(globalThis, name, descriptor)
  }
}

test('a missing API gives an error that says what to install', async () => {
  const options = {
    store: { open: () => assert.fail() },
    identity: { verify: () => assert.fail() },
  } as unknown as Options
  const calls = [
    () => Catbird.open(options),
    () => Catbird.listDevices(options),
    () => readNotification(options, { convoId: 'c', seq: 1 }),
    async () => repositoryIdentity({ putRecord: () => assert.fail() }),
  ]
  const cases: [Record<string, unknown>, RegExp][] = [
    [{ crypto: undefined }, /Web Crypto.*install react-native-quick-crypto/],
    [{ crypto: { getRandomValues() {} } }, /Web Crypto.*install react-native-quick-crypto/],
    [{ crypto: { subtle: {} } }, /getRandomValues.*install react-native-quick-crypto/],
    [{ URL: class {}, ReadableStream: undefined }, /URL.*install-expo-modules.*\n.*ReadableStream/],
    [{ atob: undefined, Blob: undefined }, /atob.*upgrade.*\n.*Blob/],
    [{ performance: undefined, URLSearchParams: undefined }, /performance.*upgrade.*\n.*URLSearchParams/],
    [{ fetch: undefined }, /fetch.*install-expo-modules/],
    [{ fetch: Object.assign(() => assert.fail(), { polyfill: true }) }, /refuse redirects.*install-expo-modules/],
  ]
  for (const [globals, message] of cases)
    for (const call of calls)
      await assert.rejects(withGlobals<Promise<unknown>>(globals, call), { code: 'PlatformUnsupported', message })
})

/** Imports each entry point in a process that lacks these globals, and returns the distinct outcomes. */
async function importWithout(names: string[]): Promise<string[]> {
  const { exports } = JSON.parse(readFileSync('package.json', 'utf8')) as { exports: object }
  const script = `
    const [{ stdout }, outcomes] = [process, new Set()]
    for (const name of ${JSON.stringify(names)}) delete globalThis[name]
    for (const path of ${JSON.stringify(Object.keys(exports))})
      outcomes.add(await import('@catbird/client' + path.slice(1)).then(() => 'ok', e => e.code + ': ' + e.message))
    stdout.write(JSON.stringify([...outcomes]))`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script])
  return JSON.parse(stdout) as string[]
}

test('the import needs only TextEncoder and TextDecoder, and says what to do without them', async () => {
  const advices = {
    TextEncoder: 'upgrade to 0.89 or later',
    TextDecoder: "install Expo's modules (npx install-expo-modules) and import 'expo' first",
  }
  const needed = Object.keys(advices)
  for (const [name, advice] of Object.entries(advices))
    assert.deepEqual(await importWithout([name]), [
      `PlatformUnsupported: this JavaScript runtime lacks:\n- ${name}. In React Native, ${advice}.`,
    ])
  const language = runInNewContext('Object.getOwnPropertyNames(globalThis)') as string[]
  const others = Object.getOwnPropertyNames(globalThis).filter(name => ![...language, ...needed].includes(name))
  assert.deepEqual(await importWithout(others), ['ok'])
})

test('a Web Crypto that lacks a curve, and a runtime without IndexedDB, give such an error too', async t => {
  const options = { store: indexedDBStore('chat'), identity: { verify: () => assert.fail() } } as unknown as Options
  const inNode = () => Catbird.open(options)
  await assert.rejects('navigator' in globalThis ? withGlobals({ navigator: {} }, inNode) : inNode(), {
    code: 'PlatformUnsupported',
    message: /sqliteStore/,
  })
  const generateKey = crypto.subtle.generateKey.bind(crypto.subtle) as (...args: unknown[]) => Promise<CryptoKey>
  for (const name of ['Ed25519', 'X25519']) {
    const refuse = () => Promise.reject(new DOMException('Unrecognized name', 'NotSupportedError'))
    const without = (...args: unknown[]) => (JSON.stringify(args).includes(name) ? refuse() : generateKey(...args))
    const { mock } = t.mock.method(crypto.subtle, 'generateKey', without)
    const opening = tsMls()
    mock.restore()
    await assert.rejects(opening, { code: 'PlatformUnsupported', message: new RegExp(`${name}.*quick-crypto`) })
  }
})

test('gzip without CompressionStream has the same format and the same limit', async () => {
  const missing = { CompressionStream: undefined, DecompressionStream: undefined }
  const unpack = (bytes: Uint8Array, maxBytes: number) => withGlobals(missing, () => gunzip(bytes, maxBytes))
  const plain = Buffer.concat([randomBytes(50_000), Buffer.alloc(50_000)])
  assert.deepEqual(gunzipSync(await withGlobals(missing, () => gzip(plain, 60_000))), plain)
  assert.deepEqual(Buffer.from(await unpack(gzipSync(plain), plain.length)), plain)
  await assert.rejects(unpack(gzipSync(plain), plain.length - 1), /more than 99999 bytes/)
  await assert.rejects(unpack(gzipSync(plain).subarray(0, 40_000), plain.length), /unexpected EOF/)
})

test('decryptPush reads only what was encrypted for its receiver', async () => {
  const ece = createRequire(import.meta.url)('http_ece') as { encrypt(plain: Buffer, parameters: object): Buffer }
  const [receiver, other] = await Promise.all([newPushReceiver(), newPushReceiver()])
  const push = { kind: 'message', did: 'did:plc:bob', convoId: 'c0ffee', seq: 12, unread: 3 }
  const privateKey = createECDH('prime256v1')
  privateKey.generateKeys()
  const { p256dh: dh, auth: authSecret } = receiver.keys
  const body = ece.encrypt(Buffer.from(JSON.stringify(push)), {
    version: 'aes128gcm',
    privateKey,
    dh,
    authSecret,
    pad: 99,
  })

  for (const form of [body, body.toString('base64'), body.toString('base64url')])
    assert.deepEqual(await decryptPush(receiver, form), push)
  assert.equal(await decryptPush(other, body), undefined)
  for (const junk of ['', '%', body.subarray(0, -1), undefined])
    assert.equal(await decryptPush(receiver, junk as string), undefined)
  await assert.rejects(decryptPush({} as PushReceiver, body), { code: 'InvalidRequest' })
})
