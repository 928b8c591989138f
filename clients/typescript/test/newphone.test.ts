// tier: more
// A new device verifies the commits since its account's bookmark, and asks only about what they do not prove.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { type Conversation, type Options } from '@catbird/client'
import { fromBase64, toBase64 } from '../src/base/bytes.js'
import { openBookmark } from '../src/protection/bookmark.js'
import {
  assertTexts,
  cluster,
  joined,
  methodOf,
  open,
  pair,
  reaches,
  texts,
  unreachable,
  until,
  withoutPastStates,
} from './support/clients.js'
import type { Client } from './support/clients.js'
import { engine } from './support/mls.js'
import { when } from './support/timeline.js'

type Stored = { bookmark: string; roster: string }
type Body = Record<string, unknown>

/** Bob loses his phone. Then Alice adds Carol, appoints her and leaves, and Carol adds Dave. */
async function grown(t: TestContext) {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  await bobChat.accept() // The bookmark is stored by now.
  await bob.close()
  const [carol, dave] = await Promise.all([open(t), open(t)])
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await aliceChat.appoint(carol.did)
  await aliceChat.leave()
  await carolChat.add(dave.did)
  return { alice, bob, carol, dave, carolChat, id }
}

/** Returns the conversation on a new phone, and all questions that it shows. */
async function newPhone(t: TestContext, { did }: Client, id: string, options: Partial<Options> = {}) {
  const phone = await open(t, { did, deviceId: 'phone', ...options })
  const questions: unknown[] = []
  phone.on('change', ({ info }) => {
    if (info.unconfirmed ?? !info.accepted) questions.push(info.unconfirmed ?? 'invitation')
  })
  return { phone, questions, chat: await reaches(phone, id, 'active') }
}

test('a message names the device that has sent it', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await bobChat.accept()
  const { chat } = await newPhone(t, bob, id)
  const sent = await chat.post('from the new phone')
  const timeline = await aliceChat.timeline()
  await when(timeline, () => timeline.entries.some(entry => entry.kind === 'message'))
  assert.equal((await aliceChat.entry(sent))?.deviceId, 'phone')
})

test('a device whose account was removed while it was closed is never an active invitation', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await bobChat.accept()
  await bob.close()
  await aliceChat.remove(bob.did)
  const again = await open(t, bob.options)
  const shown = new Set<string>()
  again.on('change', ({ info }) =>
    shown.add(info.acceptedElsewhere && info.status === 'active' ? 'question' : info.status),
  )
  await reaches(again, id, 'removed')
  assert.ok(!shown.has('question'))
})

/** Returns a fetch that changes the responses of one method. */
const changing =
  (method: string, change: (body: Body) => Body | Promise<Body>): typeof fetch =>
  async (url, init) => {
    const response = await fetch(url, init)
    return methodOf(url) === method && response.ok ? Response.json(await change(await response.json())) : response
  }

const doubted = async (phone: Client, chat: Conversation) =>
  (await until(phone, 'change', () => chat.info.unconfirmed)).members.toSorted()

test('a new phone takes the members and admins that its account has never seen, and names them', async t => {
  const { bob, carol, dave, carolChat, id } = await grown(t)
  const { phone, chat, questions } = await newPhone(t, bob, id)
  await chat.send('new phone')
  await assertTexts(carolChat, 'new phone')
  assert.deepEqual([questions, phone.errors, chat.info.admins], [[], [], [carol.did]])
  const timeline = await chat.timeline()
  const named = timeline.entries.flatMap(entry => (entry.kind === 'joined' && entry.beforeDevice ? [entry.did] : []))
  timeline.close()
  assert.deepEqual(named.toSorted(), [carol.did, dave.did].sort())
})

test('a device with an old welcome asks nothing on its way to the state of the bookmark', async t => {
  const { aliceChat, bobChat, bob, id } = await pair(t)
  const [carol, dave] = await Promise.all([open(t), open(t)])
  await carol.close()
  await aliceChat.add(carol.did)
  await aliceChat.send('welcome') // Reading it starts the roster, before the commits that follow.
  await aliceChat.appoint(bob.did)
  await aliceChat.leave()
  await bobChat.add(dave.did)
  const phone = await open(t, { did: carol.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  await phoneChat.send('from the phone')
  await phone.signOut() // The bookmark is stored by now.

  const { chat, questions } = await newPhone(t, carol, id, carol.options)
  await texts(chat, 'from the phone')
  await chat.send('from the laptop')
  assert.deepEqual([questions, chat.info.admins], [[], [bob.did]])
})

test('a signer who cannot be looked up grants nothing, until the lookup answers', async t => {
  const { alice, bob, carol, dave, id } = await grown(t)
  unreachable.add(alice.did)
  const { phone, chat } = await newPhone(t, bob, id)
  assert.deepEqual(await doubted(phone, chat), [carol.did, dave.did].sort())
  unreachable.delete(alice.did)
  await until(phone, 'change', () => !chat.info.unconfirmed)
})

test('what a lost device has granted counts, and what a stolen one has granted does not', async t => {
  for (const retire of [true, false]) {
    const { bob, carol, dave, id } = await grown(t)
    await carol.close()
    await (await open(t, { did: carol.did, deviceId: 'tablet' })).removeDevice(carol.deviceId, { retire })
    const { phone, chat, questions } = await newPhone(t, bob, id)
    if (retire) await chat.send('hello').then(() => assert.deepEqual(questions, []))
    else assert.deepEqual(await doubted(phone, chat), [dave.did])
  }
})

test('the commits prove nothing from another state or tree, and nothing after one that is missing or changed', async t => {
  const { bob, carol, dave, id } = await grown(t)
  const next = await cluster.call<Body>(carol.did, 'getPublicState', { convoId: id, epoch: 2 })
  type Commits = { commitData: { $bytes: string } }[]
  const damaged = ({ commitData, ...rest }: Commits[0]) => {
    const bytes = fromBase64(commitData.$bytes)
    bytes[bytes.length - 80]! ^= 1 // in the signature
    return { ...rest, commitData: { $bytes: toBase64(bytes) } }
  }
  const editing = (edit: (commits: Commits) => Commits) =>
    changing('getCommits', body => {
      const commits = body.commits as Commits
      return commits.length > 1 ? { ...body, commits: edit(commits) } : body
    })
  const lies: [typeof fetch, Client[]][] = [
    [changing('getPublicState', () => next), [carol, dave]],
    [changing('getPublicState', body => ({ ...body, ratchetTree: next.ratchetTree })), [carol, dave]],
    [editing(commits => commits.toSpliced(1, 1)), [dave]],
    [editing(commits => commits.with(0, damaged(commits[0]!))), [carol, dave]],
  ]
  for (const [i, [fetch, strangers]] of lies.entries()) {
    const { phone, chat } = await newPhone(t, bob, id, { deviceId: `phone${i}`, fetch })
    assert.deepEqual(await doubted(phone, chat), strangers.map(({ did }) => did).sort())
    await phone.close()
  }
})

test('the engine refuses a tree that does not belong to the context', async t => {
  const { carol, id } = await grown(t)
  const stateOf = async (epoch: number) => {
    const found = await cluster.call<Record<string, string>>(carol.did, 'getPublicState', { convoId: id, epoch })
    const [groupContext, ratchetTree, confirmationTag] = [found.groupContext, found.ratchetTree, found.confirmationTag]
    return {
      groupContext: fromBase64(groupContext!),
      ratchetTree: fromBase64(ratchetTree!),
      confirmationTag: fromBase64(confirmationTag!),
    }
  }
  const [second, third] = await Promise.all([stateOf(2), stateOf(3)])
  await engine.observe!(second)
  await assert.rejects(engine.observe!({ ...second, ratchetTree: third.ratchetTree }), /does not belong/)
})

test('the epoch of a bookmark counts only with its signature', async t => {
  const { bob, bobChat, id } = await pair(t)
  await bobChat.accept()
  const stored = await cluster.call<Stored>(bob.did, 'getBookmark', { convoId: id })
  const [bookmark, roster] = [fromBase64(stored.bookmark), fromBase64(stored.roster)]
  const opened = (bookmark: Uint8Array) => openBookmark(engine, { self: bob.did, convoId: id }, { bookmark, roster })
  assert.equal((await opened(bookmark))?.signedIn?.epoch, 1)
  const end = bookmark.length - 66
  for (const changed of [bookmark.with(end - 1, ~bookmark[end - 1]!), bookmark.subarray(0, end - 40)]) {
    const found = await opened(changed)
    assert(found && !found.signedIn)
  }
})

test('a new phone asks about the later members if the server has no past states', async t => {
  const { bob, carol, dave, carolChat, id } = await grown(t)
  const { phone, chat } = await newPhone(t, bob, id, { fetch: withoutPastStates })
  assert.deepEqual([await doubted(phone, chat), phone.errors], [[carol.did, dave.did].sort(), []])
  await chat.approve()
  await chat.send('approved')
  await assertTexts(carolChat, 'approved')
})
