// tier: more
// Deleted and disappearing messages must not weaken the delivery of the others.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { type Conversation, type Group } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import {
  assertTexts,
  cluster,
  copyableStore,
  gapsOf,
  joined,
  methodOf,
  open,
  pair,
  texts,
  unreachable,
  until,
  type Client,
} from './support/clients.js'
import { forgeJoin } from './support/mls.js'
import { LONG, long } from './support/tier.js'

type Log = { messages: { seq: number; messageType: string; silent?: boolean }[]; deleted?: { seq: number }[] }
type Plain = Parameters<Group['encrypt']>
type Sending = { expiresIn?: number }

const reopen = async (t: TestContext, client: Client, id: string) => (await open(t, client.options)).conversation(id)

/** Returns a letter for each entry of the server's log: commit, message, silent message or tombstone. */
async function serverLog({ did }: Client, convoId: string): Promise<string> {
  const { messages, deleted = [] } = await cluster.call<Log>(did, 'getMessages', { convoId, deleted: true })
  const letters: string[] = []
  for (const { seq, messageType, silent } of messages)
    letters[seq] = messageType === 'commit' ? 'c' : silent ? 's' : 'm'
  for (const { seq } of deleted) letters[seq] = 't'
  return letters.join('')
}

/** After a restore, it is open who commits first. */
const messagesIn = async (client: Client, convoId: string) => (await serverLog(client, convoId)).replaceAll('c', '')

/** Waits for a state that no event announces. */
async function eventually(condition: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = AbortSignal.timeout(15_000)
  while (!(await condition())) {
    assert(!deadline.aborted, `timed out waiting for ${String(condition)}`)
    await new Promise(resolve => setTimeout(resolve, 50))
  }
}

/** Waits for the last text, and checks that the timeline shows exactly these, without a gap. */
async function assertShown(chat: Conversation, ...expected: string[]): Promise<void> {
  await texts(chat, expected.at(-1))
  const timeline = await chat.timeline()
  const shown = timeline.entries.flatMap(entry => (entry.kind === 'message' && !entry.deleted ? [entry.text] : []))
  timeline.close()
  assert.deepEqual([shown, gapsOf(chat)], [expected, []])
}

const holds = (store: ReturnType<typeof copyableStore>, text: string) =>
  [...store.values.values()].some(value => Buffer.from(value).includes(text))

test('a message that was deleted before a device read it causes no gap, and a deleted anchor no restore', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const anchor = await aliceChat.post('anchor')
  await texts(bobChat, 'anchor')
  await bob.close()
  await aliceChat.delete(await aliceChat.post('unread'))
  await aliceChat.delete(anchor)
  await aliceChat.post('last')
  assert.equal(await serverLog(alice, id), 'cttssm')

  const back = await reopen(t, bob, id)
  await assertShown(back, 'last')
  await back.post('answer')
  await assertShown(aliceChat, 'last', 'answer')
  assert.equal(await serverLog(alice, id), 'cttssmm', 'nobody had a reason to commit')
})

test('a message that is deleted before its sender has the response resolves, and stays deleted', async t => {
  const store = copyableStore()
  const alice = await open(t)
  const bob = await open(t, { store })
  const aliceChat = await alice.create({ members: [bob.did] })
  const bobChat = await joined(bob, aliceChat.id)
  await bobChat.post('first')
  // The copy has the request as pending, and has not seen its entry.
  const copy = new Deferred<ReturnType<typeof copyableStore>>()
  await bob.close()
  const watched = await open(t, {
    ...bob.options,
    fetch(url, init) {
      if (methodOf(url) === 'sendMessage') copy.resolve(store.copy())
      return fetch(url, init)
    },
  })
  const secret = await watched.conversation(aliceChat.id).post('hidden text', { id: 'change' })
  await watched.close()
  await texts(aliceChat, 'hidden text')
  await aliceChat.delete(secret)

  const crashed = await copy.promise
  const back = (await open(t, { ...bob.options, store: crashed })).conversation(aliceChat.id)
  await back.post('hidden text', { id: 'change' })
  await back.post('last')
  for (const chat of [aliceChat, back]) await assertShown(chat, 'first', 'last')
  assert(!holds(crashed, 'hidden text'))
})

test('a held message leaves the store when it is deleted', async t => {
  const store = copyableStore()
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const carol = await open(t, { store })
  await bobChat.post('before')
  await aliceChat.add(carol.did)
  await carol.close()
  const [own, moderated] = [await bobChat.post('own hidden text'), await bobChat.post('moderated hidden text')]
  await bobChat.post('last')
  await texts(aliceChat, 'last')
  unreachable.add(bob.did)
  const back = await open(t, carol.options)
  const carolChat = await joined(back, id)
  await until(back, 'change', () => carolChat.info.held === 3)
  assert(holds(store, 'own hidden text'))

  await aliceChat.delete(moderated)
  await bobChat.delete(own)
  await until(back, 'change', () => carolChat.info.held === 4)
  assert(!holds(store, 'hidden text'))
  unreachable.delete(bob.did)
  if (LONG) await assertShown(carolChat, 'last')
  assert.equal(await serverLog(alice, id), 'cmcttmss')
})

test('a typed message with a wrong report tag is dropped, and the next one arrives', async t => {
  const { alice, aliceChat, bobChat, id } = await pair(t)
  const { group } = await forgeJoin(alice.did, id, alice.did, 'unused')
  const groups = Object.getPrototypeOf(group) as {
    encrypt: (this: Group, ...args: Plain) => ReturnType<Group['encrypt']>
  }
  const { encrypt } = groups
  t.mock.method(groups, 'encrypt', function (this: Group, ...[data, header]: Plain) {
    // The tag is the last field of the header.
    const isTarget = this.id === id && Buffer.from(data).includes('mistagged')
    return encrypt.call(
      this,
      data,
      isTarget ? header?.map((byte, i) => byte ^ Number(i === header.length - 1)) : header,
    )
  })
  const dropped = await aliceChat.post('mistagged')
  await aliceChat.post('last')
  await assertTexts(bobChat, 'last')
  assert.deepEqual([await bobChat.entry(dropped), gapsOf(bobChat)], [undefined, ['undecryptable']])
})

test('an action that repeats a queued one fails with it', async t => {
  const gate = new Deferred()
  let refuses = false
  const { aliceChat: chat } = await pair(t, {
    async fetch(url, init) {
      if (!refuses || methodOf(url) !== 'sendMessage') return fetch(url, init)
      await gate.promise
      return Response.json({ error: 'InvalidRequest', message: 'refused' }, { status: 400 })
    },
  })
  const [kept, deleted] = [await chat.post('kept'), await chat.post('deleted')]
  await chat.react(kept, '👍')
  refuses = true
  const act = () => [chat.edit(kept, 'edited'), chat.react(kept, '🎉'), chat.unreact(kept, '👍'), chat.delete(deleted)]
  const outcomes = Promise.allSettled([...act(), ...act()])
  await eventually(async () => (await chat.entry(deleted))?.deleted === true)
  gate.resolve()
  assert.deepEqual(
    (await outcomes).map(outcome => outcome.status),
    Array<string>(8).fill('rejected'),
  )
})

test('a disappeared message at the end of the log causes no gap, and leaves held messages', long, async t => {
  const store = copyableStore()
  const { alice, bob, aliceChat, id } = await pair(t, { protection: 'off' })
  await bob.close()
  const carol = await open(t, { store })
  await carol.close() // An invitee gets no event for a message, and reads only what is there when it connects.
  await aliceChat.add(carol.did)
  await aliceChat.post({ text: 'hidden text', expiresIn: 4 })
  await open(t, carol.options)
  await eventually(() => holds(store, 'hidden text')) // It is held in the invitation.
  await eventually(async () => !holds(store, 'hidden text') && (await serverLog(alice, id)) === 'cct')

  const back = await reopen(t, bob, id)
  await back.post('last')
  await assertShown(back, 'last')
})

interface Steps {
  backup: () => Promise<void>
  restore: () => Promise<void>
}

const afterRestore: Record<string, (t: TestContext, steps: Steps) => Promise<void>> = {
  async 'a lost deletion is repeated, also on the server'(t, { backup, restore }) {
    const { alice, bob, aliceChat, id } = await pair(t)
    await bob.close()
    const secret = await aliceChat.post('hidden text')
    await backup()
    await aliceChat.delete(secret)
    await aliceChat.post('after')
    const bobChat = await reopen(t, bob, id) // He reads the tombstone, and has no key for the message afterwards.
    await texts(bobChat, 'after')
    await restore()
    await aliceChat.post('last')
    await assertShown(bobChat, 'after', 'last')
    assert.equal(await messagesIn(alice, id), 'tsmm')
  },

  async 'deleted and disappeared messages are not repeated'(t, { backup, restore }) {
    const { alice, bob, aliceChat, id } = await pair(t)
    await bob.close()
    await backup()
    await aliceChat.delete(await aliceChat.post('deleted'))
    await aliceChat.post({ text: 'short', expiresIn: 1 })
    await eventually(async () => (await serverLog(alice, id)) === 'ctst')
    await restore()
    await aliceChat.post('last')
    await assertShown(await reopen(t, bob, id), 'last')
    assert.equal(await messagesIn(alice, id), 'sm')
  },

  async 'a repeated message disappears when the original would have'(t, { backup, restore }) {
    const { alice, bob, aliceChat, id } = await pair(t)
    await bob.close()
    await backup()
    const lost = await aliceChat.post({ text: 'lost', expiresIn: 3600 })
    const original = await aliceChat.entry(lost)
    assert(original?.expiresAt)
    await alice.close()
    await restore()
    await eventually(() => Date.now() > Date.parse(original.at) + 2000) // The server counts whole seconds.
    const asked: number[] = []
    const back = await open(t, {
      ...alice.options,
      fetch(url, init) {
        if (methodOf(url) === 'sendMessage') asked.push((JSON.parse(init?.body as string) as Sending).expiresIn ?? 0)
        return fetch(url, init)
      },
    })
    await back.conversation(id).post('last')
    const bobChat = await reopen(t, bob, id)
    await assertShown(bobChat, 'lost', 'last')
    const repeated = await bobChat.entry(lost)
    assert(repeated && repeated.at > original.at)
    assert.equal(repeated.expiresAt, original.expiresAt)
    assert.equal((await back.conversation(id).entry(lost))?.expiresAt, original.expiresAt)
    const onServer = Math.max(...asked)
    assert(onServer > 3400 && onServer <= 3598, `the server keeps the repetition for ${String(onServer)} s`)
  },

  async 'a deletion removes the repetition, not the message that has its old seq'(t, { backup, restore }) {
    const { alice, bob, aliceChat, bobChat, id } = await pair(t)
    await backup()
    const lost = await bobChat.post('lost')
    await texts(aliceChat, 'lost')
    await Promise.all([alice.close(), bob.close()])
    await restore()
    const chat = await reopen(t, alice, id)
    await chat.post('usurper')
    await (await reopen(t, bob, id)).post('last')
    await texts(chat, 'last')
    await chat.delete(lost)
    assert.equal(await messagesIn(alice, id), 'mtms')
  },

  async 'a message is repeated with its files, also those that the server has lost'(t, { backup, restore }) {
    const { bob, aliceChat, id } = await pair(t)
    await bob.close()
    const kept = await aliceChat.upload(Uint8Array.of(1, 2, 3))
    await backup()
    const lost = await aliceChat.upload(Uint8Array.of(4))
    await aliceChat.post({ text: 'files', files: [kept, lost] })
    await restore()
    await aliceChat.post('last')
    const bobChat = await reopen(t, bob, id)
    await assertShown(bobChat, 'files', 'last')
    assert.deepEqual([(await bobChat.download(kept)).size, (await bobChat.download(lost)).size], [3, 1])
  },
}

test('deletions and files after a restore', { concurrency: true, ...long }, async t => {
  const scenarios = Object.entries(afterRestore)
  const meet = (action: () => Promise<void>) => {
    const done = new Deferred()
    const arrived = new Set<string>()
    return (name: string) => {
      if (!arrived.has(name) && arrived.add(name).size === scenarios.length) action().then(done.resolve, done.reject)
      return done.promise
    }
  }
  let copy = ''
  const backup = meet(async () => {
    copy = await cluster.backup()
  })
  const restore = meet(() => cluster.restore(copy))
  const run = ([name, scenario]: (typeof scenarios)[number]) =>
    t.test(name, async t => {
      // A scenario that fails early must not hold up the others.
      t.after(() => backup(name).then(() => restore(name)))
      await scenario(t, { backup: () => backup(name), restore: () => restore(name) })
    })
  await Promise.all(scenarios.map(run))
})
