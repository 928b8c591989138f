// tier: long, pds
import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test, type TestContext } from 'node:test'
import { oauthScope, type AtprotoAgent } from '@catbird/client/atproto'
import { launch } from '../support/browser.js'
import { load } from './installation.js'
import { approveOAuth, LOOPBACK_ONLY, type Account } from './network.js'
import {
  assertChat,
  callPds,
  callProxy,
  deviceRecords,
  network,
  newUser,
  open,
  PREFIX,
  useOwnNetwork,
} from './support.js'

interface OAuthLibrary {
  atprotoLoopbackClientMetadata(clientId: string): object
  OAuthClient: new (options: object) => {
    authorize(handle: string, options: { scope: string }): Promise<URL>
    callback(params: URLSearchParams): Promise<{ session: AtprotoAgent }>
  }
}

function mapStore() {
  const values = new Map<string, unknown>()
  return { get: values.get.bind(values), set: values.set.bind(values), del: values.delete.bind(values) }
}

function newOAuthClient(redirectUri: string, scope: string) {
  const { OAuthClient, atprotoLoopbackClientMetadata } = load<OAuthLibrary>('@atproto/oauth-client')
  const { JoseKey } = load<{ JoseKey: { generate(algorithms: string[]): unknown } }>('@atproto/jwk-jose')
  const clientId = `http://localhost?${new URLSearchParams({ redirect_uri: redirectUri, scope })}`
  return new OAuthClient({
    clientMetadata: atprotoLoopbackClientMetadata(clientId),
    responseMode: 'query',
    allowHttp: true,
    safeFetch: fetch, // loopback.ts confines it.
    plcDirectoryUrl: network.plcUrl,
    handleResolver: network.handleResolver,
    stateStore: mapStore(),
    sessionStore: mapStore(),
    runtimeImplementation: {
      createKey: (algorithms: string[]) => JoseKey.generate(algorithms),
      getRandomValues: randomBytes,
      digest: (data: Uint8Array, { name }: { name: string }) => createHash(name).update(data).digest(),
      requestLock: (_name: string, work: () => unknown) => work(),
    },
  })
}

/** Signs in on the PDS's pages in Chromium. Returns the OAuth session and the text of the consent page. */
async function signIn(t: TestContext, { handle, password }: Account, scope: string) {
  const app = createServer((_, response) => response.end('Signed in')).listen(0, '127.0.0.1')
  t.after(() => app.close())
  await once(app, 'listening')
  const redirectUri = `http://127.0.0.1:${(app.address() as AddressInfo).port}/`
  const oauth = newOAuthClient(redirectUri, scope)

  const browser = await launch([LOOPBACK_ONLY])
  try {
    const page = await browser.newPage({ locale: 'en-US' })
    page.setDefaultTimeout(60_000)
    await page.goto(String(await oauth.authorize(handle, { scope })))
    const consent = await approveOAuth(page, password)
    await page.waitForURL(url => url.href.startsWith(redirectUri))
    const { session } = await oauth.callback(new URL(page.url()).searchParams)
    return { session, consent }
  } finally {
    await browser.close()
  }
}

/** Checks that the session can neither post nor get a token for another service. */
async function assertConfined(session: AtprotoAgent): Promise<void> {
  const record = { text: 'Hello', createdAt: new Date().toISOString() }
  const post = { repo: session.did, collection: 'app.bsky.feed.post', record }
  assert.equal((await callPds(session, 'com.atproto.repo.createRecord', post)).error, 'ScopeMissingError')
  const elsewhere = { aud: 'did:web:other.test#catbird_mls', lxm: `${PREFIX}createSession` }
  assert.equal((await callPds(session, 'com.atproto.server.getServiceAuth', elsewhere)).error, 'ScopeMissingError')
}

test('OAuth with the granular scope is enough to chat and to sign out', async t => {
  const [alice, bob] = await Promise.all([network.createAccount('alice'), newUser(t, 'bob', 1)])
  const { session, consent } = await signIn(t, alice, oauthScope(network.serviceDid))
  assert(consent.includes(alice.handle), consent)
  assert.match(consent, /Repository[^]*Authenticate/) // Without a permission set, the page has only these headings.
  await assertConfined(session)

  const client = await open(t, session)
  await assertChat((await client.direct(bob.handle)).id, client, bob.client)
  assert.deepEqual(await deviceRecords(alice), [client.deviceId])
  await client.signOut()
  assert.deepEqual(await deviceRecords(alice), [])
})

test('with the permission set, the consent page describes the grant, and an Agent chats and uses the proxy', async t => {
  await useOwnNetwork(t, { didMethod: 'plc' })
  const [alice, bob] = await Promise.all([network.createAccount('alice'), newUser(t, 'bob', 1)])
  const audience = encodeURIComponent(`${network.serviceDid}#catbird_mls`)
  const { session, consent } = await signIn(t, alice, `atproto include:${PREFIX}authChat?aud=${audience}`)
  assert.match(consent, /Encrypted chat/)
  assert.match(consent, /send encrypted messages/)
  await assertConfined(session)

  const { Agent } = load<{ Agent: new (session: AtprotoAgent) => AtprotoAgent }>('@atproto/api')
  const client = await open(t, new Agent(session))
  const { id } = await client.direct(bob.handle)
  await assertChat(id, client, bob.client)
  const epoch = await callProxy<{ convoId: string }>(session, 'getEpoch', { convoId: id })
  assert.equal(epoch.convoId, id, epoch.message)
})

test('an OAuth session without the scope gets an error that names the scope', async t => {
  const { session } = await signIn(t, await network.createAccount('alice', 1), 'atproto')
  await assert.rejects(open(t, session), { code: 'SignedOut', message: /repo:blue\.catbird\.mls\.device/ })
})
