// What the flows meet too rarely, and what the engines are known to do differently.
import assert from 'node:assert/strict'
import { createPrivateKey, createPublicKey } from 'node:crypto'
import type * as Client from '@catbird/client'
import { build } from 'esbuild'
import { trackDatabases } from '../../../typescript/test/support/databases.js'
import type { Tab } from './driver.js'
import { asScript } from './user.js'

declare const client: Pick<typeof Client, 'indexedDBStore'>

const PKCS8_X25519 = '302e020100300506032b656e04220420'

/** The page must show the app. Its Web Crypto then handles the keys that start with a zero byte. */
export async function checkKeys(tab: Tab): Promise<void> {
  const key = Buffer.from(`${PKCS8_X25519}00${'5a'.repeat(31)}`, 'hex')
  const { x } = createPublicKey(createPrivateKey({ key, format: 'der', type: 'pkcs8' })).export({ format: 'jwk' })
  const publicKey = await tab.run(
    async bytes => {
      const { subtle } = crypto
      for (let i = 0; i < 1000; i++) await subtle.generateKey('Ed25519', true, ['sign'])
      const secret = await subtle.importKey('pkcs8', Uint8Array.from(bytes), 'X25519', true, ['deriveBits'])
      const basePoint = Uint8Array.from({ length: 32 }, (_, i) => (i === 0 ? 9 : 0))
      const base = await subtle.importKey('raw', basePoint, 'X25519', true, [])
      return [...new Uint8Array(await subtle.deriveBits({ name: 'X25519', public: base }, secret, 256))]
    },
    [...key],
  )
  assert.equal(Buffer.from(publicKey).toString('base64url'), x)
}

/** The engine's IndexedDB refuses the writes of an earlier connection, also after that has connected again. */
export async function checkFence(tab: Tab): Promise<void> {
  const stdin = { contents: "export { indexedDBStore } from '../typescript/dist/index.js'", resolveDir: '.' }
  const { outputFiles } = await build({ stdin, bundle: true, write: false, globalName: 'client', external: ['ws'] })
  await tab.run(asScript(`() => { ${outputFiles[0]?.text}; window.client = client }`), null)
  await tab.run(trackDatabases, null)
  const outcomes = await tab.run(async () => {
    const store = client.indexedDBStore('fence')
    const [stale, current] = [await store.open(), await store.open()]
    const write = (opened: Client.OpenStore, value: number) =>
      opened.set('key', Uint8Array.of(value)).then(
        () => 'written',
        (error: unknown) => (error as Client.CatbirdError).code ?? String(error),
      )
    const before = [await write(current, 1), await write(stale, 2)]
    closeDatabases()
    return [...before, await write(current, 3), await write(stale, 4), String(await current.get('key'))]
  }, null)
  assert.deepEqual(outcomes, ['written', 'StoreLocked', 'written', 'StoreLocked', '3'])
  await tab.reload()
}
