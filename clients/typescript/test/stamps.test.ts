// tier: more
// Any device that knows of a deletion brings it back after a restore.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Conversation, Options } from '@catbird/client'
import type { Output } from '../src/api/http.js'
import { Deferred, within } from '../src/base/async.js'
import { toBase64 } from '../src/base/bytes.js'
import { signNotice } from '../src/protection/notice.js'
import { backUp } from './support/backups.js'
import {
  cluster,
  copyableStore,
  deactivated,
  joined,
  methodOf,
  open,
  reaches,
  texts,
  until,
  type Client,
} from './support/clients.js'
import { Network } from './support/files.js'
import { engine } from './support/mls.js'
import { recordsWith, showsMessages } from './support/timeline.js'

/** All scenarios share the backup at their first yield, and the restore at their second. */
type Scenario = (t: TestContext) => AsyncGenerator<void, void>

const PATIENCE = Number(process.env.PATIENCE ?? 60_000)

/** Opens a closed client again, and waits until it has had a response to a call of `method` about deletions. */
async function reopenUntil(t: TestContext, { options }: Client, method: string): Promise<Client> {
  const answered = new Deferred()
  const client = await open(t, {
    ...options,
    async fetch(url, init) {
      const response = await fetch(url, init)
      const isAboutTimers = new Request(url).url.includes('kind=timer')
      if (methodOf(url) === method && response.ok && !isAboutTimers) answered.resolve()
      return response
    },
  })
  await within(PATIENCE, answered.promise)
  return client
}

/** Repeats an erasure after the restore, as a node with a record of it does, and waits until a member has seen that. */
async function eraseAgain({ did }: Client, member: Client, id: string): Promise<void> {
  await cluster.call(did, 'deleteAccount', { confirm: `delete ${did}` })
  await until(member, 'change', () => !member.conversation(id).info.members.includes(did))
}

/** Returns a group of the admin Dave, in which Alice has written. Carol is away, and has read it unless `unread`. */
async function group(t: TestContext, { unread = false, protection = 'preferred' as Options['protection'] } = {}) {
  const store = copyableStore()
  const member = (more?: Partial<Options>) => open(t, { protection, ...more })
  const [alice, bob, carol, dave] = await Promise.all([member(), member(), member({ store }), member()])
  const daveChat = await dave.create({ members: [alice.did, bob.did, carol.did] })
  const { id } = daveChat
  const [aliceChat, bobChat, carolChat] = await Promise.all([joined(alice, id), joined(bob, id), joined(carol, id)])
  await aliceChat.post('kept')
  await texts(carolChat, 'kept')
  if (unread) await carol.close()
  const write = async () => {
    const target = await aliceChat.post('regretted')
    for (const chat of [bobChat, daveChat, ...(unread ? [] : [carolChat])]) await texts(chat, 'regretted')
    await carol.close()
    return target
  }
  /** Waits until the witness has the deletion. Then everybody is away. */
  const seenBy = async (witness: Conversation) => {
    await showsMessages(witness, 'kept', '(deleted)')
    await Promise.all([alice, bob, dave].map(client => client.close()))
  }
  const expectDeleted = async (back?: Client, ...others: string[]) => {
    await showsMessages((back ?? (await open(t, carol.options))).conversation(id), 'kept', ...others)
    assert.deepEqual(recordsWith(store, 'regretted'), [])
  }
  return { alice, bob, carol, dave, aliceChat, bobChat, daveChat, id, write, seenBy, expectDeleted }
}

const fates: Record<string, (alice: Client, daveChat: Conversation) => unknown> = {
  'never returns': () => undefined,
  'was removed': (alice, daveChat) => daveChat.remove(alice.did),
  'is deactivated': alice => deactivated.add(alice.did),
}

const scenarios: Record<string, Scenario> = {
  async *'the author has erased her account, from a device that nobody has seen'(t) {
    const { alice, bob, bobChat, id, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    yield
    const phone = await open(t, { did: alice.did, deviceId: 'phone' })
    const chat = await joined(phone, id)
    const restore = await backUp(alice)
    await restore(phone)
    await chat.delete(target)
    await seenBy(bobChat)
    await phone.deleteAccount()
    yield
    await eraseAgain(alice, await open(t, bob.options), id)
    await expectDeleted(undefined, '(deleted)')
  },

  async *'only another device of the author has seen it'(t) {
    const { alice, aliceChat, id, write, seenBy, expectDeleted } = await group(t)
    const phone = await open(t, { did: alice.did, deviceId: 'phone' })
    const chat = await joined(phone, id)
    const target = await write()
    yield
    await aliceChat.delete(target)
    await showsMessages(chat, '(deleted)')
    await Promise.all([seenBy(aliceChat), phone.close()])
    yield
    await open(t, phone.options)
    await expectDeleted(undefined, '(deleted)')
  },

  async *'the author was removed before, so that the log has lost nothing'(t) {
    const { alice, bob, aliceChat, bobChat, daveChat, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    await daveChat.remove(alice.did)
    await reaches(alice, aliceChat.id, 'removed')
    yield
    await aliceChat.delete(target)
    await seenBy(bobChat)
    yield
    await open(t, bob.options)
    await expectDeleted(undefined, '(deleted)')
  },

  async *'it is passed on while the reader learns of a removal'(t) {
    const { alice, bob, carol, aliceChat, bobChat, daveChat, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    await daveChat.remove(alice.did)
    await reaches(alice, aliceChat.id, 'removed')
    yield
    await aliceChat.delete(target)
    await seenBy(bobChat)
    yield
    const network = new Network()
    network.before = method => {
      if (method === 'getMembers') throw new TypeError('the connection was reset')
    }
    const back = await open(t, { ...carol.options, fetch: network.fetch })
    await back.loadInbox()
    await reopenUntil(t, bob, 'putNotice')
    network.before = () => undefined
    await expectDeleted(back, '(deleted)')
  },

  async *'the witness has read the notice before the list that announces it'(t) {
    const { alice, bob, aliceChat, daveChat, id, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    await daveChat.remove(alice.did)
    await reaches(alice, id, 'removed')
    const restore = await backUp(bob)
    await bob.close()
    const network = new Network()
    const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: network.fetch })
    const chat = await joined(phone, id)
    await chat.updateKeys()
    yield
    const listing = network.hold('getConvos')
    await aliceChat.delete(target)
    await restore(phone)
    await seenBy(chat)
    await phone.close()
    listing.release()
    yield
    await open(t, phone.options)
    await expectDeleted(undefined, '(deleted)')
  },

  async *'only the author has seen it, who was removed before'(t) {
    const { alice, bob, dave, aliceChat, daveChat, id, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    await daveChat.remove(alice.did)
    await Promise.all([reaches(alice, id, 'removed'), bob.close(), dave.close()])
    yield
    await aliceChat.delete(target)
    await seenBy(aliceChat)
    yield
    await open(t, alice.options)
    await expectDeleted(undefined, '(deleted)')
  },

  async *'it was made in a successor that is lost'(t) {
    const { alice, daveChat, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    yield
    const successor = await daveChat.replace()
    await (await joined(alice, successor.id)).delete(target)
    await seenBy(successor)
    yield
    await open(t, alice.options)
    await expectDeleted(undefined, '(deleted)')
  },

  async *'only a backup of the witness is left'(t) {
    const { bob, aliceChat, bobChat, id, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    yield
    await aliceChat.delete(target)
    await showsMessages(bobChat, 'kept', '(deleted)')
    const restore = await backUp(bob)
    await seenBy(bobChat)
    yield
    const phone = await open(t, { did: bob.did, deviceId: 'phone' })
    await joined(phone, id)
    await restore(phone)
    await expectDeleted(undefined, '(deleted)')
  },

  async *'the reader is removed before the witness returns'(t) {
    const { bob, carol, dave, aliceChat, bobChat, id, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    yield
    await dave.close()
    await aliceChat.delete(target)
    await seenBy(bobChat)
    yield
    const chat = (await open(t, dave.options)).conversation(id)
    await chat.remove(carol.did)
    await chat.post('later')
    const removed = await reopenUntil(t, carol, 'getNotices')
    await reaches(removed, id, 'removed')
    await removed.close()
    await reopenUntil(t, bob, 'putNotice')
    await expectDeleted(undefined, '(deleted)')
  },

  async *'the message is repeated after the notice'(t) {
    const { alice, bob, carol, bobChat, daveChat, id, write, seenBy, expectDeleted } = await group(t, { unread: true })
    yield
    const target = await write()
    await alice.close()
    await daveChat.delete(target)
    await seenBy(bobChat)
    yield
    await reopenUntil(t, bob, 'putNotice')
    const back = await reopenUntil(t, carol, 'getNotices')
    await back.conversation(id).post('reviewed')
    await open(t, alice.options)
    await expectDeleted(back, 'reviewed', '(deleted)')
  },

  async *'the backup has the notice, but not the deletion'(t) {
    const { alice, bob, bobChat, id, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    await alice.close()
    const network = new Network()
    const slow = await open(t, { ...alice.options, fetch: network.fetch })
    const erasing = network.hold('deleteMessages')
    const deleting = slow.conversation(id).delete(target)
    await erasing.reached
    yield
    erasing.release()
    await deleting
    await Promise.all([seenBy(bobChat), slow.close()])
    yield
    await open(t, bob.options)
    await expectDeleted(undefined, '(deleted)')
  },

  async *'a member cannot pass on what the server has not stamped'(t) {
    const { alice, bob, aliceChat, bobChat, id, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    const [kept] = (await showsMessages(bobChat, 'kept', 'regretted')).entries.filter(entry => entry.kind === 'message')
    yield
    await aliceChat.delete(target)
    await aliceChat.leave() // From now on, her notices need no genuine key.
    const query = { convoId: id, kind: 'deletion' }
    const [genuine] = (await cluster.call<Output<'getNotices'>>(bob.did, 'getNotices', query)).notices
    await seenBy(bobChat)
    yield
    const signer = await engine.createSigner(alice.did, 'laptop')
    const signed = await signNotice(engine, signer, id, { kind: 'deletion', target: kept!.id })
    const forged = { ...query, notice: toBase64(signed!) }
    const { stamp } = await cluster.call<Output<'putNotice'>>(bob.did, 'putNotice', forged)
    for (const borrowed of [stamp, genuine!.stamp, undefined]) {
      const call = cluster.call(bob.did, 'putNotice', { ...forged, sender: alice.did, stamp: borrowed })
      await assert.rejects(call, /NotAuthorized/)
    }
    await open(t, bob.options)
    await expectDeleted(undefined, '(deleted)')
  },
}

for (const [name, befall] of Object.entries(fates)) {
  scenarios[`the author ${name}`] = async function* (t) {
    const { alice, bob, aliceChat, bobChat, daveChat, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    yield
    await aliceChat.delete(target)
    await showsMessages(bobChat, 'kept', '(deleted)')
    await befall(alice, daveChat)
    await seenBy(bobChat)
    yield
    await (await reopenUntil(t, bob, 'putNotice')).close()
    await expectDeleted(undefined, '(deleted)')
  }
}

for (const order of ['before', 'after']) {
  scenarios[`the message is first read ${order} the witness returns`] = async function* (t) {
    const { bob, carol, aliceChat, bobChat, id, write, seenBy, expectDeleted } = await group(t, { unread: true })
    const target = await write()
    yield
    await aliceChat.delete(target)
    await seenBy(bobChat)
    yield
    const back = order === 'before' ? await open(t, carol.options) : undefined
    if (back) await texts(back.conversation(id), 'regretted')
    await reopenUntil(t, bob, 'putNotice')
    await expectDeleted(back, '(deleted)')
  }
}

for (const protection of ['preferred', 'off'] as const) {
  scenarios[`its admin has gone before the witness returns, with protection ${protection}`] = async function* (t) {
    const { bob, carol, dave, bobChat, daveChat, id, write, seenBy, expectDeleted } = await group(t, { protection })
    const target = await write()
    yield
    await daveChat.delete(target)
    await showsMessages(bobChat, 'kept', '(deleted)')
    await dave.deleteAccount()
    await seenBy(bobChat)
    yield
    const back = await open(t, carol.options)
    await eraseAgain(dave, back, id)
    await back.conversation(id).post('reviewed')
    await open(t, bob.options)
    await expectDeleted(back, '(deleted)', 'reviewed')
  }
}

for (const first of ['admin', 'witness']) {
  scenarios[`the appointment of its admin is lost too, and the ${first} returns first`] = async function* (t) {
    const { alice, bob, carol, dave, aliceChat, bobChat, daveChat, id, write, seenBy, expectDeleted } = await group(t)
    const target = await write()
    yield
    await daveChat.appoint(bob.did)
    await until(bob, 'change', () => bobChat.info.admins.includes(bob.did))
    await bobChat.delete(target)
    await seenBy(aliceChat)
    yield
    await reopenUntil(t, first === 'admin' ? bob : alice, 'putNotice')
    const back = await reopenUntil(t, carol, 'getNotices')
    await back.conversation(id).post('reviewed')
    await open(t, dave.options)
    await expectDeleted(back, '(deleted)', 'reviewed')
  }
}

/** With more scenarios at a time, each wait of one would include the work of all others. */
const CONCURRENCY = 5

test('a deletion outlasts a restore', { concurrency: CONCURRENCY }, async t => {
  const runs = Object.entries(scenarios).map(([name, scenario]) => ({ name, run: scenario(t) }))
  const advanceAll = async () => {
    for (let i = 0; i < runs.length; i += CONCURRENCY) {
      const steps = runs.slice(i, i + CONCURRENCY).map(({ run }) => run.next())
      await Promise.allSettled(steps) // A client that opens after the test has failed would never be closed.
      await Promise.all(steps)
    }
  }
  await advanceAll()
  const backup = await cluster.backup()
  await advanceAll()
  await cluster.restore(backup)
  await Promise.all(runs.map(({ name, run }) => t.test(name, async () => void (await run.next()))))
})
