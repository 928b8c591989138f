// tier: more
// A removal is complete, and people are found by their names.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { repositoryIdentity, summarize, type Conversation } from '@catbird/client'
import { joined, methodOf, newDid, open, pair, until } from './support/clients.js'
import { Network } from './support/network.js'
import { long } from './support/tier.js'
import { when } from './support/timeline.js'

const hasNone = async (chat: Conversation, did: string) => (await chat.messagesOf(did)).length === 0

test('a removal deletes what was posted while it was on its way, and is told from leaving', async t => {
  const removal: { before?: () => Promise<unknown> } = {}
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, {
    async fetch(url, init) {
      if (methodOf(url) === 'leaveConvo') await removal.before?.()
      return fetch(url, init)
    },
  })
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await bobChat.post('Spam')
  const own = await carolChat.post('Not spam')
  await until(alice, 'change', () => aliceChat.info.lastMessage?.id === own)
  await assert.rejects(carolChat.remove(bob.did, { deleteMessages: true }), { code: 'NotAuthorized' })

  removal.before = () => Promise.all(['More', 'And more'].map(text => bobChat.post(text)))
  await aliceChat.remove(bob.did, { deleteMessages: true })
  assert.ok(await hasNone(aliceChat, bob.did))
  const last = await aliceChat.post('He is gone')
  await until(carol, 'change', () => carolChat.info.lastMessage?.id === last)
  assert.deepEqual([await carolChat.messagesOf(bob.did), await carolChat.messagesOf(carol.did)], [[], [own]])
  assert.deepEqual(await carolChat.departures(), [{ did: bob.did, by: alice.did }])

  await carolChat.leave()
  await until(alice, 'change', () => aliceChat.info.members.length === 1)
  await aliceChat.remove(carol.did, { deleteMessages: true })
  assert.ok(await hasNone(aliceChat, carol.did))
  await aliceChat.add(bob.did)
  assert.deepEqual(await aliceChat.departures(), [{ did: carol.did, by: carol.did }])
})

test('the deletions of a removal go on after a restart, and spare what is written after a return', long, async t => {
  const network = new Network()
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { fetch: network.fetch })
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await aliceChat.appoint(carol.did)
  const spam = await Promise.all(Array.from({ length: 41 }, (_, i) => bobChat.post(`Spam ${String(i)}`)))
  await until(alice, 'change', () => aliceChat.info.lastMessage?.id === spam.at(-1))

  // The app closes when the removal is done, and no deletion is.
  network.refuses = method => method === 'sendMessage'
  const refused = network.refused.promise
  const removal = assert.rejects(aliceChat.remove(bob.did, { deleteMessages: true }), { code: 'Closed' })
  await refused
  await alice.close()
  await removal
  await until(carol, 'change', () => !carolChat.info.members.includes(bob.did))
  await until(bob, 'change', () => bobChat.info.status === 'removed')
  await carolChat.add(bob.did)
  const sorry = await (await joined(bob, id)).post('Sorry')

  const again = await open(t, { ...alice.options, fetch })
  const timeline = await carolChat.timeline({ limit: 100 })
  t.after(() => {
    timeline.close()
  })
  const deleted = () => timeline.entries.filter(entry => entry.kind === 'message' && entry.deleted).length
  await when(timeline, () => deleted() >= spam.length)
  const last = await again.conversation(id).post('All gone')
  await until(carol, 'change', () => carolChat.info.lastMessage?.id === last)
  assert.deepEqual(await carolChat.messagesOf(bob.did), [sorry])
})

test('a member who may add learns from the server who was removed before they joined', async t => {
  const [{ alice, bob, aliceChat, id }, erin] = await Promise.all([pair(t), open(t)])
  await aliceChat.remove(bob.did)
  await aliceChat.setPolicy({ add: 'members' })
  await aliceChat.add(erin.did)
  const erinChat = await joined(erin, id)
  assert.deepEqual(await erinChat.departures(), [])
  assert.deepEqual(await erinChat.departures([alice.did, bob.did, newDid()]), [{ did: bob.did }])
  await aliceChat.setPolicy({ add: 'admins' })
  await assert.rejects(erinChat.departures([bob.did]), { code: 'NotAuthorized' })
})

test('letIn() without the right to add returns an error', async t => {
  const [{ bob, aliceChat, bobChat }, erin] = await Promise.all([pair(t), open(t)])
  await erin.askToJoin((await bobChat.link('https://chat.example.org/')).url)
  await aliceChat.setPolicy({ add: 'admins' })
  await until(bob, 'change', () => bobChat.info.policy?.add === 'admins')
  assert.equal((await bobChat.letIn(erin.did)).get(erin.did)?.code, 'NotAuthorized')
})

test('letIn() returns an error if the right to add ends while it checks the requests', async t => {
  const check: { before?: () => Promise<void> } = {}
  const [alice, erin] = await Promise.all([open(t), open(t)])
  const bob = await open(t, {
    async fetch(url, init) {
      if (methodOf(url) === 'getLinks') await check.before?.()
      return fetch(url, init)
    },
  })
  const chat = await alice.create({ members: [bob.did] })
  const bobChat = await joined(bob, chat.id)
  await erin.askToJoin((await bobChat.link('https://chat.example.org/')).url)
  check.before = () => chat.setPolicy({ add: 'admins' })
  assert.equal((await bobChat.letIn(erin.did)).get(erin.did)?.code, 'NotAuthorized')
})

test('a summary has the mentions, and a search finds them by name', async t => {
  const chat = await (await open(t)).create()
  const zoe = { did: newDid(), handle: 'zm.test', displayName: 'Zoë Müller' }
  const id = await chat.post({ text: '@zm.test has the key', mentions: [zoe.did] })
  await chat.post('Who has the key?')
  const entry = await chat.entry(id)
  assert.deepEqual(entry && summarize(entry).mentions, [zoe.did])
  const found: string[] = []
  for await (const { id } of chat.search('muller key', { people: [zoe] })) found.push(id)
  assert.deepEqual(found, [id])
})

test('the name of a stranger comes only from the PDS of the user', async () => {
  const [own, neighbor, foreigner] = ['a', 'b', 'c'].map(letter => `did:plc:${letter.repeat(24)}`)
  const hosts = new Set<string>()
  const identity = repositoryIdentity({
    putRecord: () => Promise.resolve(),
    fetch(input) {
      const { origin, pathname } = new URL(input instanceof Request ? input.url : input)
      hosts.add(origin)
      const id = pathname.slice(1)
      const serviceEndpoint = id === foreigner ? 'https://other.example' : 'https://pds.example'
      const document = { id, service: [{ id: '#atproto_pds', serviceEndpoint }] }
      return Promise.resolve(Response.json(id.startsWith('did:') ? document : { value: { displayName: 'Helga' } }))
    },
  })
  const nameOf = async (did = '') => (await identity.neighborProfileOf?.(did, own ?? ''))?.displayName
  assert.deepEqual(await Promise.all([neighbor, foreigner, 'did:web:web.example'].map(nameOf)), [
    'Helga',
    undefined,
    undefined,
  ])
  const atHost = async (did = '') => (await identity.neighborProfileOf?.(did, 'https://pds.example/'))?.displayName
  assert.deepEqual(await Promise.all([neighbor, foreigner].map(atHost)), ['Helga', undefined])
  assert.deepEqual([...hosts], ['https://plc.directory', 'https://pds.example'])
})
