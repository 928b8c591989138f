// Counts the requests with which the real app opens.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { list } from './actions.js'
import { Demo } from './support.js'
import { becomes } from './worker-support.js'

const [ALICE, BOB] = ['did:example:alice', 'did:example:bob']
const NAMES = ['Climbing', 'Choir', 'Garden']
/** No event says that no further request follows. The idle conversations take their step within this time. */
const QUIET_MS = 2000

test('the app opens with its subscription and one request, which brings the news', async t => {
  const demo = await Demo.start({ HISTORY_QUOTA_BYTES: '100000000' })
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob')])
  const ids: string[] = []
  for (const name of NAMES) {
    const convoId = await bob.evaluate(async options => (await me.create(options)).id, { name, members: [ALICE] })
    await alice.waitForFunction(id => me.conversations().some(chat => chat.id === id), convoId)
    await alice.evaluate(id => me.conversation(id).accept(), convoId)
    await becomes(() => demo.cluster.call(BOB, 'getBookmark', { convoId }).then(Boolean, () => false), true)
    ids.push(convoId)
  }
  // The first start has signed in. The second one starts a session with the device's key, and keeps it.
  const address = bob.url()
  await bob.reload()
  await list(bob).waitFor()
  await bob.evaluate(() => me.catchUp())
  await bob.goto('about:blank')

  for (const [n, id] of ids.slice(1).entries())
    await alice.evaluate(({ id, text }) => me.conversation(id).post(text), { id, text: `News ${String(n)}` })
  const methods: string[] = []
  const note = (url: string) => methods.push(...(/(?<=\/xrpc\/blue\.catbird\.mls\.)\w+/.exec(url) ?? []))
  bob.on('request', request => note(request.url()))
  bob.on('websocket', socket => note(socket.url()))
  await bob.goto(address)
  for (const text of ['News 0', 'News 1']) await list(bob).getByText(text).waitFor()
  await bob.waitForTimeout(QUIET_MS)
  assert.deepEqual(methods, ['subscribeEvents', 'getUpdates'])
})
