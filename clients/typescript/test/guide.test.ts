// tier: more
// Runs the examples of the guides, exactly as they are printed. The bot is in handler.test.ts and pds/bot.test.ts, and
// React Native in phones/phones.test.ts.
import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Catbird, memoryStore, type PushSubscriptionData, type TimelineEntry } from '@catbird/client'
import { historyRequests, newRecoveryCode, requestHistory, type HistoryRequest } from '@catbird/client/archive'
import * as atproto from '@catbird/client/atproto'
import { backUp } from '@catbird/client/backup'
import { fileStore } from '@catbird/client/node'
import { Deferred } from '../src/base/async.js'
import { cluster, identity, joined, newDid, newDirectory, open, pair, texts, until } from './support/clients.js'
import { examplesIn, runExample } from './support/examples.js'
import { shownTexts } from './support/history.js'
import { startPushService } from './support/pushservice.js'

const APP = 'README.md'
const page = (name: string) => `../../docs/${name}.md`
const PAGES = [APP, ...['quickstart', 'sign-in', 'stores', 'history', 'push'].map(page)]
const service = () => cluster.url

/** The tests have no PDS, and no IndexedDB. */
const agentOf = (did: string) => ({ did, fetchHandler: async () => Response.json({ token: await cluster.token(did) }) })
const optionsFor: typeof atproto.optionsFor = (agent, options) =>
  atproto.optionsFor(agent, { store: memoryStore(), identity, serviceDid: 'did:web:chat.example', ...options })
const openWithAgent: typeof atproto.openWithAgent = async (agent, options) =>
  Catbird.open(await optionsFor(agent, options))

const messagesIn = (entries: unknown) => (entries as TimelineEntry[]).filter(entry => entry.kind === 'message')

test('the examples of the guides', async t => {
  const untested = new Set(PAGES.flatMap(name => examplesIn(name)).filter(code => !code.includes('bot.json')))
  /** Runs examples as one program. Returns the arguments of all calls of show(), and last the value of `result`. */
  async function run(examples: (string | undefined)[], names: object, result?: string, modules = {}) {
    for (const code of examples) untested.delete(code ?? assert.fail('an example is missing'))
    const shown: unknown[] = []
    const scope = { service: service(), show: (...values: unknown[]) => shown.push(...values), ...names }
    const all = { '@catbird/client/atproto': { ...atproto, optionsFor, openWithAgent }, ...modules }
    const value = await runExample(examples.join('\n'), scope, all, result)
    if (result) shown.push(value)
    return shown
  }
  /** Runs examples that open `me`. */
  async function opened(examples: string[], names: object) {
    const me = (await run(examples, names, 'me')).at(-1) as Catbird
    t.after(() => me.close())
    return me
  }
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  const names = { me: alice, chat: aliceChat, bob: bob.did, options: alice.options }

  await t.test('open a device and post', async () => {
    const me = await opened(examplesIn(APP, 'Open a device and post'), { agent: agentOf(newDid()), bob: bob.did })
    assert.deepEqual(await texts(await joined(bob, me.inbox()[0]!.id), 'Hello'), ['Hello'])
  })

  await t.test('a webhook and a service worker', async () => {
    const seq = (await bobChat.entry(await bobChat.post('Hello')))?.seq
    const fields = { convoId: aliceChat.id, seq }
    assert.deepEqual(await run(examplesIn(page('push'), 'With a webhook'), { ...names, ...fields }), [
      `${bob.did}: Hello`,
    ])

    const [shown, data] = [new Deferred<unknown>(), { kind: 'message', did: alice.did, unread: 1, ...fields }]
    const event = {
      data: { text: () => JSON.stringify({ notification: { data } }) },
      waitUntil: (done: Promise<void>) => done.catch(shown.reject),
    }
    const self = {
      addEventListener: (_: string, listener: (event: object) => void) => listener(event),
      registration: {
        getNotifications: () => [],
        showNotification: (_: string, { body }: { body: string }) => shown.resolve(body),
      },
    }
    await run(examplesIn(page('push'), 'Show the message'), { ...names, self })
    assert.equal(await shown.promise, 'Hello')
  })

  await t.test('subscribe', async () => {
    const pushService = await startPushService()
    t.after(pushService.close)
    const inbox = pushService.subscribe()
    const subscription = { toJSON: (): PushSubscriptionData => inbox.subscription }
    const pushManager = { getSubscription: async () => null, subscribe: async () => subscription }
    const browser = {
      navigator: { serviceWorker: { ready: { pushManager } } },
      location: { origin: 'https://chat.example' },
    }
    const me = await opened(examplesIn(page('push'), 'Subscribe'), {
      ...browser,
      options: await optionsFor(agentOf(newDid()), { service: service() }),
    })
    assert.equal(await me.testPush(), 'sent')
    assert.equal((await inbox.next()).body.length, 4096)
  })

  await t.test('the timeline', async () => {
    const [entries] = await run(examplesIn(APP, 'The timeline'), names)
    const [, edited, deleted] = messagesIn(entries)
    assert.deepEqual(
      [edited?.text, edited?.reactions[0]?.emoji, deleted?.deleted],
      ['Climbing on Thursday?', '🧗', true],
    )
  })

  await t.test('files', async () => {
    const [name, file] = (await run(examplesIn(APP, 'Files'), names)).slice(-2)
    assert.deepEqual([name, await (file as Blob).text()], ['summit.jpg', '…'])
  })

  await t.test('the inbox', async () => {
    const shown = await run(examplesIn(APP, 'Inbox and direct conversations'), names)
    await until(alice, 'change', () => shown.includes('Are you coming?'))
    assert.equal(shown[shown.indexOf('Are you coming?') - 1], bob.did)
  })

  await t.test('polls and your own content', async () => {
    assert.deepEqual(await run(examplesIn(APP, 'Polls and your own content'), names), ['0 to 1', { grade: '6a' }])
  })

  await t.test('groups and roles', async () => {
    const [roles, approval] = examplesIn(APP, 'Groups and roles')
    await run([roles], names)
    const { description, policy, admins } = aliceChat.info
    assert.deepEqual([description, policy?.add, admins.includes(bob.did)], ['Tuesdays at six', 'admins', true])

    // An honest server causes no unconfirmed member.
    const [unconfirmed, approved] = [{ members: [bob.did] }, new Deferred<unknown>()]
    const me = {
      on: (_: string, listener: (chat: object) => void) =>
        listener({ info: { unconfirmed }, approve: approved.resolve }),
    }
    await run([approval], { me, askUser: () => true })
    assert.equal(await approved.promise, unconfirmed)
  })

  await t.test('a bot that greets', async () => {
    const [bot, carol] = await Promise.all([open(t), open(t)])
    const running = run(examplesIn(page('quickstart'), 'Greet newcomers'), { me: bot })
    await aliceChat.add(bot.did)
    await until(bot, 'change', () => bot.conversations().some(({ info }) => info.accepted))
    await aliceChat.add(carol.did)
    const greeting = `Welcome, ${carol.did}!`
    assert.deepEqual(await texts(await joined(carol, aliceChat.id), greeting), [greeting])
    await Promise.all([bot.close(), running])
  })

  // pds/oauth.test.ts signs in at a real PDS.
  await t.test('OAuth', async () => {
    const [did, inbox, asked] = [newDid(), new Deferred<Catbird>(), [] as unknown[]]
    const given = {
      clientId: '',
      handleResolver: '',
      serviceDid: 'did:web:chat.example',
      askForHandle: () => 'ann.test',
      showInbox: inbox.resolve,
    }
    for (const signedIn of [undefined, { session: agentOf(did) }]) {
      const BrowserOAuthClient = {
        load: () => ({ init: () => signedIn, signIn: (...args: unknown[]) => asked.push(args) }),
      }
      await run(examplesIn(page('sign-in'), 'Sign in with OAuth'), given, undefined, {
        '@atproto/oauth-client-browser': { BrowserOAuthClient },
      })
    }
    const me = await inbox.promise
    await me.close()
    assert.deepEqual([asked, me.did], [[['ann.test', { scope: atproto.oauthScope(given.serviceDid) }]], did])
  })

  await t.test('the eleventh device', async () => {
    const did = newDid()
    for (let i = 0; i < 10; i++) await (await open(t, { did, deviceId: `old${String(i)}` })).close()
    const me = await opened(examplesIn(page('sign-in'), 'Devices'), { agent: agentOf(did), askWhichOne: () => 'old3' })
    const devices = await me.devices()
    assert.deepEqual([devices.length, devices.includes('old3'), devices.includes(me.deviceId)], [10, false, true])
  })

  await t.test('stores', async () => {
    const [directory, agent] = [newDirectory(), agentOf(newDid())]
    mkdirSync(directory, { recursive: true })
    const earlier = await openWithAgent(agent, { service: service(), store: fileStore(join(directory, 'keys')) })
    await earlier.close()
    assert.equal((await opened(examplesIn(page('stores')), { directory, agent })).deviceId, earlier.deviceId)
  })

  await t.test('history', async t => {
    const old = await open(t)
    const notes = await old.create()
    await notes.post('Keep this')
    const newDevice = (deviceId: string) => open(t, { did: old.did, deviceId })
    const hasHistory = async (me: Catbird) => {
      await me.loadInbox()
      assert.deepEqual(await shownTexts(me.conversation(notes.id)), ['Keep this'])
    }
    const common = { onProgress() {}, ask: () => true, render() {} }
    const [onNew, onOld, resume] = examplesIn(page('history'), 'Transfer from an old device')

    const [phone, chosen] = [await newDevice('phone'), new Deferred<HistoryRequest>()]
    const render = ([request]: HistoryRequest[]) => request && chosen.resolve(request)
    const [onClick] = (await run([onOld], { ...common, me: old, render }, 'onClick')) as [
      (request: HistoryRequest) => Promise<void>,
    ]
    await Promise.all([run([onNew], { ...common, me: phone }), chosen.promise.then(onClick)])
    await hasHistory(phone)

    const tablet = await newDevice('tablet')
    const own = await requestHistory(tablet)
    const request = (await historyRequests(old)).find(({ deviceId }) => deviceId === 'tablet') ?? assert.fail()
    await Promise.all([own.code(), request.code()])
    const stop = new AbortController()
    await assert.rejects(own.confirm({ signal: stop.signal, onProgress: () => stop.abort() }))
    await Promise.all([run([resume], { ...common, me: tablet }), request.approve()])
    await hasHistory(tablet)

    const path = `${newDirectory()}.catbird`
    assert.deepEqual(await run(examplesIn(page('history'), 'A backup file'), { me: old, path }, 'messages'), [1])

    const [automatic, code] = [examplesIn(page('history'), 'The automatic backup'), newRecoveryCode()]
    await run(automatic, { ...common, me: old, code })
    await backUp(old)
    const desktop = await newDevice('desktop')
    await run(automatic, { ...common, me: desktop, code })
    await hasHistory(desktop)
  })

  assert.deepEqual([...untested], [])
})
