// tier: more
// The order of held messages, with the moment of the user's consent and of each lookup under control.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Options } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import {
  assertTexts,
  copyableStore,
  identity,
  joined,
  methodOf,
  open,
  reaches,
  storedTexts,
  until,
} from './support/clients.js'
import { withoutLogs } from './support/updates.js'

const ALL = ['1', '2', '3', '4', '5', '6']

/** Alice, Carol and Dave write in turn while Bob is away. Bob has verified only Alice. */
async function invitation(t: TestContext) {
  const store = copyableStore()
  const [alice, bob, carol, dave] = await Promise.all([
    open(t, { protection: 'off' }),
    open(t, { store, protection: 'preferred' }),
    open(t, { protection: 'preferred' }),
    open(t, { protection: 'preferred' }),
  ])
  const first = await alice.create({ members: [bob.did] })
  await first.send('hello')
  const known = await joined(bob, first.id)
  await until(bob, 'change', () => known.info.messageCount === 1)
  await bob.close()
  const chat = await alice.create({ members: [bob.did, carol.did, dave.did] })
  const chats = [chat, await joined(carol, chat.id), await joined(dave, chat.id)]
  for (const [i, text] of ALL.entries()) await chats[i % 3]!.send(text)

  /** Opens Bob. Dave's PDS answers only after Carol's first message is shown. `onHeld` delays the write of that message. */
  async function reopen(options: Partial<Options>, onHeld?: () => Promise<void>) {
    const carolShown = new Deferred()
    const opened = await store.open()
    const set: typeof opened.set = async (key, value) => {
      if (key.startsWith(`held/${chat.id}/`)) await onHeld?.()
      if (key === `message/${chat.id}/1`) carolShown.resolve()
      return opened.set(key, value)
    }
    const verify: typeof identity.verify = async (device, own) => {
      if (device.did === dave.did) await carolShown.promise
      return identity.verify(device, own)
    }
    const slow = { store: { open: async () => ({ ...opened, set }) }, identity: { ...identity, verify } }
    const client = await open(t, { ...bob.options, ...slow, ...options })
    const invited = await reaches(client, chat.id, 'active')
    const shown = async () => {
      await until(client, 'change', () => invited.info.messageCount >= ALL.length)
      return (await storedTexts(invited)).slice(0, ALL.length)
    }
    return { client, invited, shown }
  }
  return { bob, carol, chat, reopen, store }
}

test('messages keep their order if the user accepts between two pages of the log', async t => {
  const { chat, reopen } = await invitation(t)
  const [stopped, accepted] = [new Deferred(), new Deferred()]
  let held = false
  const { client, invited, shown } = await reopen(
    {
      async fetch(input, init) {
        const url = new URL(String(input))
        if (methodOf(url) !== 'getMessages' || url.searchParams.get('convoId') !== chat.id)
          return withoutLogs(input, init)
        url.searchParams.set('limit', '1')
        if (held) stopped.resolve()
        if (held) await accepted.promise
        return fetch(url, init)
      },
    },
    async () => void (held = true),
  )
  await stopped.promise
  const accepting = invited.accept()
  await until(client, 'change', () => invited.info.accepted)
  accepted.resolve()
  await accepting
  assert.deepEqual(await shown(), ALL)
})

test('messages keep their order if the user answers between two entries of a page', async t => {
  const { reopen } = await invitation(t)
  const [stopped, answered] = [new Deferred(), new Deferred()]
  const { invited, shown } = await reopen({}, () => {
    stopped.resolve()
    return answered.promise
  })
  await stopped.promise
  const sent = invited.send('7')
  answered.resolve()
  await sent
  assert.deepEqual(await shown(), ALL)
})

test('messages keep their order if a sender has left the group, and the app stops while it shows them', async t => {
  const { bob, carol, chat, store } = await invitation(t)
  await chat.remove(carol.did)
  const read = new Deferred()
  const opened = await store.open()
  let midway: typeof store | undefined
  const set: typeof opened.set = (key, value) => {
    if (key === `message/${chat.id}/3`) midway = store.copy()
    return opened.set(key, value)
  }
  const client = await open(t, {
    ...bob.options,
    store: { open: async () => ({ ...opened, set }) },
    fetch(url, init) {
      if (methodOf(url) === 'confirmWelcome') read.resolve() // This follows the last page.
      return fetch(url, init)
    },
  })
  await read.promise
  const invited = await joined(client, chat.id)
  await until(client, 'change', () => invited.info.messageCount === ALL.length)
  assert.deepEqual(await storedTexts(invited), ALL)

  await client.close()
  const restarted = await open(t, { ...bob.options, store: midway! })
  const resumed = restarted.conversation(chat.id)
  await until(restarted, 'change', () => resumed.info.messageCount === ALL.length)
  assert.deepEqual(await storedTexts(resumed), ALL)
})

test("a slow lookup keeps its message's place if it answers before the next sender's", async t => {
  const store = copyableStore()
  const [alice, bob, carol, dave] = await Promise.all([open(t), open(t, { store }), open(t), open(t)])
  const chat = await alice.create({ members: [bob.did] })
  await joined(bob, chat.id)
  await bob.close()
  await chat.add(carol.did, dave.did)
  await (await joined(carol, chat.id)).send('first')
  await (await joined(dave, chat.id)).send('second')

  // Bob asks for Dave's key only after he has stopped waiting for Carol's.
  const [askedForDave, knowsCarol] = [new Deferred(), new Deferred()]
  const verify: typeof identity.verify = async (device, own) => {
    if (device.did === carol.did) await askedForDave.promise
    if (device.did === dave.did) await (askedForDave.resolve(), knowsCarol.promise)
    return identity.verify(device, own)
  }
  const opened = await store.open()
  const set: typeof opened.set = async (key, value) => {
    await opened.set(key, value)
    if (key.startsWith('verdicts/') && Buffer.from(value).includes(carol.did)) knowsCarol.resolve()
  }
  const slow = { store: { open: async () => ({ ...opened, set }) }, identity: { ...identity, verify } }
  const again = await open(t, { ...bob.options, ...slow })
  await assertTexts(again.conversation(chat.id), 'first', 'second')
})
