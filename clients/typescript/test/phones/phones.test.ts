// tier: long, phones
// Run by `make test STEP=phones`, which installs React Native, Expo and Hermes.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { before, test } from 'node:test'
import { within } from '../../src/base/async.js'
import { cluster, newDid } from '../support/clients.js'
import { build, bundle, node, prepareProject, project } from './bundles.js'
import { startApp } from './host.js'
import { checkFeatures } from './scenario.js'

before(prepareProject)

test('Expo', async t => {
  const hermes = await bundle('expo')

  await t.test('without a crypto library, the error says what to install', async t => {
    const app = await startApp(t, hermes)
    await assert.rejects(app.call('open', cluster.url, cluster.url, newDid(), 'phone'), {
      code: 'PlatformUnsupported',
      message: /lacks:\n- Web Crypto.*react-native-quick-crypto.*\n(?!-)/,
    })
  })

  const { app, chat, photoId } = await checkFeatures(t, async () => {
    const app = await startApp(t, hermes)
    await app.call('installCrypto')
    return app
  })

  await t.test('after a restart, reconnect() replaces a silent connection', async () => {
    await app.call('reopen')
    await app.call('join', chat.id)
    app.silence()
    const id = await chat.post('Back again?')
    await app.call('reconnect')
    assert.equal(await within(40_000, app.call('read', id)), 'Back again?')
  })

  await t.test('download() names its replacement', async () => {
    await assert.rejects(app.call('download', photoId), { code: 'PlatformUnsupported', message: /downloadBytes/ })
  })

  await t.test('a backup cannot become the body of a Response, which would lose it', async () => {
    await assert.rejects(app.call('exportToResponse'), { code: 'PlatformUnsupported', message: /pipeTo/ })
  })

  await t.test('a backup goes through streams, as in the manual', async () => {
    const { code, chunks } = await app.call('exportHistory')
    await assert.doesNotReject(app.call('importStream', new Uint8Array(Buffer.concat(chunks)), code))
  })
  assert.deepEqual(app.logs, [])
})

test('React Native without Expo bundles the client, whose error says what to install', async t => {
  const app = await startApp(t, await bundle('react-native'))
  await app.call('installCrypto')
  await assert.rejects(app.call('open', cluster.url, cluster.url, newDid(), 'phone'), {
    code: 'PlatformUnsupported',
    message:
      /lacks:\n- a standard URL.*install-expo-modules.*\n- ReadableStream.*\n- a fetch that can refuse redirects/,
  })
})

test('the examples of the manual fit the types of their libraries, and Hermes compiles them', async () => {
  const page = readFileSync('../../docs/react-native.md', 'utf8')
  const examples = Array.from(page.matchAll(/```ts\n(.*?)```/gs), ([, code = '']) => code)
  const driver = examples.find(code => code.includes('op-sqlite')) ?? assert.fail()
  const given = "declare const agent: import('@catbird/client/atproto').AtprotoAgent, service: string\n"
  const config = { extends: 'expo/tsconfig.base', compilerOptions: { strict: true }, files: ['manual.ts', 'driver.ts'] }
  writeFileSync(`${project}/app/manual.ts`, given + examples.filter(code => code !== driver).join('\n'))
  writeFileSync(`${project}/app/driver.ts`, driver)
  writeFileSync(`${project}/app/tsconfig.json`, JSON.stringify(config))
  await node(resolve('node_modules/typescript/bin/tsc'), '--project', 'app')
  await build('expo', 'manual.ts')
})
