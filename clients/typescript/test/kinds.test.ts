// tier: more
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type * as client from '@catbird/client'
import { randomId } from '../src/base/bytes.js'
import { cluster, identity, joined, newDid, until } from './support/clients.js'
import { entryWhere } from './support/files.js'
import { has } from './support/shares.js'
import { importWeakened } from './support/weakened.js'

/** A silent list of who is coming, which is neither copied nor shared. */
const ROLL_CALL = `{
  type: 'com.example.rollCall',
  isSilent: true,
  read: () => [],
  fold: (_, { reactions = [] }) => reactions.map(({ sender }) => sender),
  compose: () => [{ kind: 'react', emoji: '🙋' }],
  summarize: () => ({ rollCall: true }),
}`

async function open(t: TestContext, { Catbird, memoryStore }: typeof client) {
  const did = newDid()
  const options = { service: cluster.url, did, deviceId: 'laptop', token: () => cluster.token(did), identity }
  const me = await Catbird.open({ ...options, store: memoryStore() })
  t.after(() => me.close())
  return me
}

test('one row in the table of kinds makes a new kind of message work', async t => {
  const edit = ['content/kinds.ts', '{ poll: POLL }', `{ poll: POLL, rollCall: ${ROLL_CALL} }`] as const
  const library = await importWeakened<typeof client>('src/index.ts', 'rollCall', [[...edit]])
  const [alice, bob, carol] = [await open(t, library), await open(t, library), await open(t, library)]
  const chat = await alice.create({ members: [bob.did], history: true })
  const bobChat = await joined(bob, chat.id)
  const id = await chat.post({ text: 'Who is coming?', custom: { type: 'com.example.rollCall', value: {} } })
  await until(bob, 'change', () => 'rollCall' in (bobChat.info.lastMessage ?? {}))
  const { messages } = await cluster.call<{ messages: { silent?: boolean }[] }>(bob.did, 'getMessages', {
    convoId: chat.id,
  })
  assert.equal(messages.at(-1)?.silent, true)

  await bob.gateway.call('act', chat.id, randomId(), { kind: 'vote', target: id, option: 0, chosen: true })
  const entry = await entryWhere(chat, found => found.reactions.length > 0)
  assert.deepEqual(Reflect.get(entry, 'rollCall'), [bob.did])
  assert.deepEqual((await chat.offerAgain([id])).ids, [])

  await chat.post('shared')
  await chat.add(carol.did)
  const carolChat = await joined(carol, chat.id)
  await has(carolChat, 'shared')
  assert.equal(await carolChat.entry(id), undefined)
})
