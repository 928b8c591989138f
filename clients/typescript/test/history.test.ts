// tier: more
// A server that lies cannot drop a sender's message or reorder its edits unnoticed, and an honest one causes no gap.
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import { type Conversation, type Group } from '@catbird/client'
import type { Entry, Page } from '../src/api/api.js'
import { Deferred } from '../src/base/async.js'
import { fromUtf8 } from '../src/base/bytes.js'
import { bytesOf } from '../src/base/json.js'
import { parseHeader } from '../src/mls/header.js'
import {
  cluster,
  copyableStore,
  gapsOf,
  joined,
  methodOf,
  open,
  pair,
  shiftClock,
  texts,
  until,
  type Client,
} from './support/clients.js'
import { engine } from './support/mls.js'
import { Liar } from './support/liar.js'
import { replayScene } from './support/scenes.js'
import { long } from './support/tier.js'
import { shows, showsMessages } from './support/timeline.js'

type Lie = (page: Page) => void

const logOf = async (did: string, convoId: string) =>
  (await cluster.call<Page>(did, 'getMessages', { convoId, sinceSeq: 0, limit: 100 })).messages

/** Alice writes while Bob is away. `read` then brings him back to a server that changes each page of the log. */
async function away(t: TestContext) {
  const started = await Liar.start(t)
  const { liar, alice, bob, bobChat, id } = started
  await texts(bobChat, 'before')
  await bob.close()
  const latest = async () => (await logOf(alice.did, id)).findLast(entry => entry.messageType === 'app')!.seq
  const read = async (...lies: Lie[]) => {
    await alice.close()
    liar.lies.getMessages = (page: Page) => {
      for (const lie of lies) lie(page)
    }
    const back = await liar.open(t, bob.options)
    return { back, chat: back.conversation(id) }
  }
  return { ...started, latest, read }
}

/** Leaves an entry out, and claims that the account was no member then. */
const outsidePeriods =
  (seq: number): Lie =>
  page => {
    page.messages = page.messages.filter(entry => entry.seq !== seq)
    page.periods = [{ fromSeq: 0, toSeq: seq - 1 }, { fromSeq: seq + 1 }]
  }

const asDeleted =
  (seq: number): Lie =>
  page => {
    const dropped = page.messages.filter(entry => entry.seq === seq)
    page.messages = page.messages.filter(entry => entry.seq !== seq)
    page.deleted = [...(page.deleted ?? []), ...dropped.map(({ ciphertext: _, messageType: __, ...rest }) => rest)]
  }

/** Gives an entry's place to the next one. */
const renumbered =
  (seq: number): Lie =>
  page => {
    page.messages = page.messages.flatMap(e => (e.seq === seq ? [] : { ...e, seq: e.seq - (e.seq > seq ? 1 : 0) }))
    page.lastSeq--
  }

const redated =
  (seq: number, ms: number): Lie =>
  page => {
    const move = (entry: Entry) => ({ ...entry, createdAt: new Date(Date.parse(entry.createdAt) + ms).toISOString() })
    page.messages = page.messages.map(entry => (entry.seq === seq ? move(entry) : entry))
  }

async function assertWithheld(client: Client, chat: Conversation, sender: string): Promise<void> {
  await until(client, 'change', () => chat.info.gaps.length > 0)
  assert.deepEqual(
    chat.info.gaps.map(gap => [gap.reason, gap.sender]),
    [['withheld', sender]],
  )
}

/** Waits until the device has read `last`, and has nothing left that could become a gap. */
async function assertComplete(
  t: TestContext,
  client: Client,
  chat: Conversation,
  last: string,
  ...gaps: string[]
): Promise<void> {
  await texts(chat, last)
  shiftClock(t, 10_000)
  await chat.updateKeys()
  await chat.updateKeys()
  assert.deepEqual([gapsOf(chat), client.errors], [gaps, []])
}

describe('a dropped message is a gap', () => {
  for (const [name, lie] of Object.entries({ outsidePeriods, asDeleted, renumbered })) {
    test(`if it is the last before a commit: ${name}`, async t => {
      const { alice, aliceChat, latest, read } = await away(t)
      await aliceChat.post('dropped')
      const seq = await latest()
      await aliceChat.updateKeys()
      await aliceChat.post('later')
      const { back, chat } = await read(lie(seq))
      await assertWithheld(back, chat, alice.did)
      const expected = lie === asDeleted ? ['later', '[missing]'] : ['[missing]', 'later']
      await shows(await chat.timeline(), 'before', ...expected)
    })
  }

  test('if the server names another sender, who has used the same id', async t => {
    const { liar, alice, bob, aliceChat, id, read } = await away(t)
    const carol = await liar.open(t)
    await aliceChat.add(carol.did)
    const carolChat = await joined(carol, id)
    await aliceChat.post('dropped')
    const victim = (await logOf(alice.did, id)).at(-1)!
    const { messageId } = parseHeader(bytesOf(victim.ciphertext))!
    const prototype = Object.getPrototypeOf(
      await engine.createGroup(await engine.createSigner(carol.did, 'x'), 'aa'),
    ) as Group
    const encrypt = prototype.encrypt
    const forged = t.mock.method(prototype, 'encrypt', function (this: Group, data: Uint8Array, header: Uint8Array) {
      if (fromUtf8(data) === 'same id') header.set(Buffer.from(messageId!, 'hex'), 2)
      return encrypt.call(this, data, header)
    })
    await carolChat.send('same id')
    forged.mock.restore()
    await aliceChat.post('later')
    await carol.close()
    const twin = (await logOf(alice.did, id)).at(-2)!
    // A claimed restore makes the device expect its latest messages again.
    const first = await read(page => {
      page.messages = page.messages.flatMap(e =>
        e.seq < victim.seq ? e : e.seq === twin.seq ? { ...e, seq: victim.seq, createdAt: victim.createdAt } : [],
      )
      page.lastSeq = victim.seq
    })
    await texts(first.chat, 'same id')
    await first.back.close()
    const { back, chat } = await read(page => {
      const swapped = {
        [victim.seq]: { ...twin, seq: victim.seq },
        [twin.seq]: { ...victim, seq: twin.seq, createdAt: twin.createdAt, sender: carol.did },
      }
      page.messages = page.messages.map(e => swapped[e.seq] ?? e)
    })
    await texts(chat, 'later')
    await until(back, 'change', () => gapsOf(chat).includes('undecryptable'))
    assert.deepEqual(bob.errors, [])
  })

  test('if it is the first of its sender', async t => {
    const { liar, alice, bob, aliceChat, id, latest, read } = await away(t)
    const carol = await liar.open(t)
    await aliceChat.add(carol.did)
    const carolChat = await joined(carol, id)
    await carolChat.send('dropped')
    const seq = await latest()
    await carolChat.updateKeys()
    await carolChat.send('later')
    await carol.close()
    const { back, chat } = await read(outsidePeriods(seq))
    await assertWithheld(back, chat, carol.did)
    assert.deepEqual([alice.errors, bob.errors], [[], []])
  })

  test('if another device has joined since', async t => {
    const { liar, alice, aliceChat, latest, read } = await away(t)
    await aliceChat.send('dropped')
    const seq = await latest()
    await aliceChat.add((await liar.open(t)).did)
    await aliceChat.send('later')
    const { back, chat } = await read(outsidePeriods(seq))
    await assertWithheld(back, chat, alice.did)
  })

  test('if it is an edit, or has yet to disappear', async t => {
    for (const kind of ['edit', 'disappearing']) {
      const { alice, aliceChat, latest, read } = await away(t)
      const first = await aliceChat.post('first')
      await (kind === 'edit' ? aliceChat.edit(first, 'dropped') : aliceChat.post({ text: 'dropped', expiresIn: 3600 }))
      const seq = await latest()
      await aliceChat.post('later')
      const { back, chat } = await read(outsidePeriods(seq))
      await assertWithheld(back, chat, alice.did)
    }
  })

  test('if the messages after it are deleted', async t => {
    const { alice, aliceChat, latest, read } = await away(t)
    await aliceChat.post('dropped')
    const seq = await latest()
    const deleted = await aliceChat.post('version')
    for (let i = 0; i < 7; i++) await aliceChat.edit(deleted, `version ${i}`)
    await aliceChat.delete(deleted)
    const { back, chat } = await read(asDeleted(seq))
    await until(back, 'change', () => chat.info.messageCount === 2)
    shiftClock(t, 10_000)
    await chat.updateKeys()
    await assertWithheld(back, chat, alice.did)
  })

  test('if the server also hides a commit, so that the device joins again', async t => {
    const { alice, aliceChat, liar, latest, read, id } = await away(t)
    await aliceChat.updateKeys()
    await aliceChat.send('dropped')
    const seq = await latest()
    await aliceChat.updateKeys()
    const { back, chat } = await read(page => {
      page.messages = page.messages.filter(entry => entry.seq !== seq && entry.seq !== seq - 1)
      page.periods = [{ fromSeq: 0, toSeq: seq - 2 }, { fromSeq: seq + 1 }]
    })
    await chat.send('back')
    liar.lies.getMessages = undefined
    await (await liar.open(t, alice.options)).conversation(id).send('later')
    await assertWithheld(back, chat, alice.did)
  })

  test('if the server claims a restore, and drops one of the repetitions', async t => {
    const { alice, bob, aliceChat, liar, id } = await away(t)
    const backup = await cluster.backup()
    for (const text of ['dropped', 'later']) await aliceChat.post(text)
    await cluster.restore(backup)
    await aliceChat.updateKeys()
    await alice.close()
    const repeated = (await logOf(alice.did, id)).filter(entry => parseHeader(bytesOf(entry.ciphertext))?.firstSent)
    assert.equal(repeated.length, 2)
    liar.lies.getMessages = outsidePeriods(repeated[0]!.seq)
    const back = await liar.open(t, bob.options)
    await assertWithheld(back, back.conversation(id), alice.did)
  })
})

describe('what the server can still do', () => {
  test('a withheld last message becomes a gap with the next one of its device', async t => {
    const { alice, aliceChat, id, latest, read } = await away(t)
    await aliceChat.post('dropped')
    const { back, chat } = await read(outsidePeriods(await latest()))
    await chat.send('reply')
    assert.deepEqual(gapsOf(chat), [])
    await (await new Liar().open(t, alice.options)).conversation(id).post('later')
    await assertWithheld(back, chat, alice.did)
  })

  test('two devices can be reordered, and lose nothing by it', async t => {
    const { liar, aliceChat, id, latest, read } = await away(t)
    const carol = await liar.open(t)
    await aliceChat.add(carol.did)
    const carolChat = await joined(carol, id)
    await carolChat.updateKeys()
    await aliceChat.post('question')
    await carolChat.post('answer')
    const seq = await latest()
    await aliceChat.post('end')
    const swapped = { [seq - 1]: seq, [seq]: seq - 1 }
    const { back, chat } = await read(page => {
      page.messages = page.messages.map(e => ({ ...e, seq: swapped[e.seq] ?? e.seq })).sort((a, b) => a.seq - b.seq)
    })
    await showsMessages(chat, 'before', 'answer', 'question', 'end')
    await assertComplete(t, back, chat, 'end')
  })

  test('a drop with a false reason is a gap of that kind', async t => {
    const { aliceChat, latest, read } = await away(t)
    await aliceChat.post('dropped')
    const seq = await latest()
    await aliceChat.post('later')
    const { back, chat } = await read(page => {
      page.messages = page.messages.filter(entry => entry.seq !== seq)
    })
    await assertComplete(t, back, chat, 'later', 'expired')
  })
})

describe('the latest edit wins', () => {
  test('whatever the server’s times and the clocks of two devices say', async t => {
    const { alice, aliceChat, liar, id, latest, read } = await away(t)
    const phone = await liar.open(t, { did: alice.did, deviceId: 'phone' })
    const phoneChat = await joined(phone, id)
    const message = await aliceChat.post('first')
    await aliceChat.edit(message, 'second')
    const second = await latest()
    await aliceChat.edit(message, 'third')
    const third = await latest()
    await showsMessages(phoneChat, 'third (edited)')
    shiftClock(t, -60_000)
    await phoneChat.edit(message, 'fourth')
    await phone.close()
    await aliceChat.post('end')
    const { chat } = await read(redated(second, 7_200_000), redated(third, 3_600_000))
    await showsMessages(chat, 'before', 'fourth (edited)', 'end')
  })

  test('over an older one that is repeated after a restore', async t => {
    const { alice, aliceChat, bobChat, id } = await pair(t)
    const phoneChat = await joined(await open(t, { did: alice.did, deviceId: 'phone' }), id)
    await phoneChat.updateKeys()
    await bobChat.updateKeys()
    const message = await aliceChat.post('first')
    const backup = await cluster.backup()
    await aliceChat.edit(message, 'second')
    await showsMessages(phoneChat, 'second (edited)')
    await alice.close()
    await cluster.restore(backup)
    await phoneChat.edit(message, 'third')
    const again = (await open(t, alice.options)).conversation(id)
    await again.post('end')
    for (const chat of [again, bobChat]) await showsMessages(chat, 'third (edited)', 'end')
  })

  test('or disappears with its message, if the server makes it expire early', async t => {
    const { aliceChat, latest, read } = await away(t)
    await aliceChat.edit(await aliceChat.post({ text: 'first', expiresIn: 3600 }), 'second')
    const seq = await latest()
    await aliceChat.post('end')
    await showsMessages((await read(redated(seq, -7_200_000))).chat, 'before', 'end')
  })
})

describe('an honest server causes no gap', () => {
  test('for deleted messages, their edits and reactions, and those that have disappeared', async t => {
    const { bob, aliceChat, id } = await pair(t)
    await bob.close()
    const carol = await open(t)
    await aliceChat.add(carol.did)
    const carolChat = await joined(carol, id)
    const [own, spam] = [await aliceChat.post('own'), await carolChat.post('spam')]
    await showsMessages(carolChat, 'own', 'spam')
    await carolChat.react(own, '👍')
    await carolChat.edit(spam, 'more spam')
    await carolChat.post({ text: 'brief', expiresIn: 1 })
    await carolChat.post('stays')
    await showsMessages(aliceChat, 'own 👍1', 'more spam (edited)', 'stays')
    for (const message of [own, spam]) await aliceChat.delete(message)
    await showsMessages(carolChat, '(deleted)', '(deleted)', 'stays')
    await carolChat.post('end')
    const back = await open(t, bob.options)
    await assertComplete(t, back, back.conversation(id), 'end')
  })

  test('for the oldest of 100 edits, which its author deletes', long, async t => {
    const { alice, bob, aliceChat, id } = await pair(t)
    await bob.close()
    const message = await aliceChat.post('first')
    for (let i = 1; i <= 100; i++) await aliceChat.edit(message, `version ${i}`)
    await aliceChat.post('end')
    const input = { convoId: id, sinceSeq: 0, limit: 10, deleted: true }
    for (let i = 0; !(await cluster.call<Page>(alice.did, 'getMessages', input)).deleted?.length; i++) {
      assert(i < 20, 'the oldest edit is still on the server')
      await aliceChat.updateKeys()
    }
    const back = await open(t, bob.options)
    await assertComplete(t, back, back.conversation(id), 'end')
  })

  test('if a device of release 0.3, which sends no link, has deleted a message', long, async t => {
    const { id, device } = await replayScene(t, '0.3-deletion-without-link')
    const bob = await open(t, device('bob'))
    await assertComplete(t, bob, bob.conversation(id), 'end')
  })

  test('once a deletion arrives that is long after its tombstone, and has no notice', async t => {
    let isSlow = false
    const [reached, delay] = [new Deferred(), new Deferred()]
    const slow: typeof fetch = async (url, init) => {
      if (isSlow && methodOf(url) === 'sendMessage') {
        reached.resolve()
        await delay.promise
      }
      return fetch(url, init)
    }
    const { alice, bob, aliceChat, id } = await pair(t, { fetch: slow })
    await bob.close()
    const message = await aliceChat.post('deleted')
    await aliceChat.post('later')
    isSlow = true
    const deleting = aliceChat.delete(message)
    await reached.promise
    const withoutNotices: typeof fetch = async (url, init) =>
      methodOf(url) === 'getNotices' ? Response.json({ notices: [] }) : fetch(url, init)
    const back = await open(t, { ...bob.options, fetch: withoutNotices })
    const chat = back.conversation(id)
    const timeline = await showsMessages(chat, 'later')
    await assertWithheld(back, chat, alice.did)
    await shows(timeline, 'later', '[missing]')
    delay.resolve()
    await deleting
    await shows(timeline, 'later')
    assert.deepEqual(gapsOf(chat), [])
  })

  test('for a refused message, a lost response, or a copy of the sender’s store', async t => {
    const store = copyableStore()
    let fault: 'refuse' | 'lose' | undefined
    const faulty: typeof fetch = async (url, init) => {
      const now = methodOf(url) === 'sendMessage' ? fault : undefined
      if (now) fault = undefined
      if (now === 'refuse') return Response.json({ error: 'InvalidRequest' }, { status: 400 })
      const response = await fetch(url, init)
      if (now === 'lose') throw new Error('connection reset')
      return response
    }
    const { alice, bob, aliceChat, bobChat, id } = await pair(t, { store, fetch: faulty })
    await aliceChat.send('first')
    const copy = store.copy()
    fault = 'refuse'
    await assert.rejects(aliceChat.send('refused'))
    fault = 'lose'
    await aliceChat.send('lost response')
    await aliceChat.updateKeys()
    await aliceChat.send('unknown to the copy')
    await alice.close()
    const copyChat = (await open(t, { ...alice.options, store: copy })).conversation(id)
    for (const text of ['from the copy', 'end']) await copyChat.send(text)
    await assertComplete(t, bob, bobChat, 'end')
  })

  test('for what was sent before a device came, or while its account was away', async t => {
    const { bob, aliceChat, id } = await pair(t)
    await aliceChat.send('first')
    await aliceChat.remove(bob.did)
    await aliceChat.send('secret')
    await aliceChat.add(bob.did)
    await aliceChat.send('second')
    await texts(await joined(bob, id), 'second')
    await bob.conversation(id).leave()
    await aliceChat.send('also secret')
    await aliceChat.add(bob.did)
    const bobChat = await joined(bob, id)
    const phone = await open(t, { did: bob.did, deviceId: 'phone' })
    const phoneChat = await joined(phone, id)
    await phoneChat.updateKeys()
    await aliceChat.send('end')
    await assertComplete(t, bob, bobChat, 'end')
    await assertComplete(t, phone, phoneChat, 'end', 'newDevice')
  })
})

test('an invented tombstone does not take a message from its sender', async t => {
  const { liar, alice, bob, id } = await Liar.start(t)
  await alice.close()
  const stored = new Deferred()
  const sender = await open(t, {
    ...alice.options,
    async fetch(url, init) {
      const response = await liar.fetch(url, init)
      if (methodOf(url) !== 'sendMessage') return response
      stored.resolve()
      throw new Error('connection reset')
    },
  })
  sender
    .conversation(id)
    .post('mine')
    .catch(() => undefined)
  await stored.promise
  await sender.close()
  liar.lies.getMessages = asDeleted((await logOf(bob.did, id)).at(-1)!.seq)
  const chat = (await liar.open(t, alice.options)).conversation(id)
  await chat.post('next')
  await shows(await chat.timeline(), 'before', 'mine', 'next')
})

test('the link has one size, and shows the server nothing of the earlier messages', async t => {
  const { alice, aliceChat, id } = await pair(t)
  const message = await aliceChat.post('first')
  await aliceChat.react(message, '👍')
  await aliceChat.send('third')
  const links = (await logOf(alice.did, id)).flatMap(
    entry => parseHeader(bytesOf(entry.ciphertext))?.sealedBacklink ?? [],
  )
  assert.deepEqual(
    links.map(link => link.length),
    [166, 166, 166],
  )
  for (const link of links) assert(!Buffer.from(link).includes(Buffer.from(message.slice(-8), 'hex')))
})
