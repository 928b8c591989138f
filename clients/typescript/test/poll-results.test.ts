// tier: more
// A poll has one result, whoever is offline, restored or gone.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { newPoll, readPoll, totalsOf, type Conversation } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { randomId } from '../src/base/bytes.js'
import { composeDeletion, composeMessage } from '../src/content/compose.js'
import { Random } from './simulation/random.js'
import { backUp } from './support/backups.js'
import { identity, joined, methodOf, next, open, pair, texts, until, type Client } from './support/clients.js'
import { entryWhere } from './support/files.js'
import { LONG } from './support/tier.js'
import { messagesIn, when } from './support/timeline.js'

const DAYS = newPoll({ question: 'Which day?', options: ['Saturday', 'Sunday'], single: true })
const OFFLINE = { fetch: () => Promise.reject(new TypeError('offline')) }

/** Returns the totals that an app shows. */
async function shown(chat: Conversation, id: string) {
  const hasAll = await chat.hasAllVotes(id)
  const poll = (await chat.entry(id))?.poll
  return poll && totalsOf(poll, hasAll)
}
const own = (...totals: number[]) => ({ totals, byAuthor: false })
const authors = (...totals: number[]) => ({ totals, byAuthor: true })

async function settle(from: Conversation, ...others: Conversation[]) {
  const text = crypto.randomUUID()
  await from.post(text)
  for (const chat of others) await texts(chat, text)
}

/** Votes on a device without a network, and closes it. */
async function voteOffline(t: TestContext, client: Client, convoId: string, id: string, option: number, chosen = true) {
  await client.close()
  const offline = await open(t, { ...client.options, ...OFFLINE })
  const chat = offline.conversation(convoId)
  const timeline = await chat.timeline()
  chat.vote(id, option, chosen).catch(() => undefined)
  await when(timeline, () => messagesIn(timeline).find(entry => entry.id === id)?.pendingChange)
  await offline.close()
}

const reopen = async (t: TestContext, { options }: Client, id: string) => (await open(t, options)).conversation(id)

async function withPoll(t: TestContext) {
  const group = await pair(t)
  const poll = await group.aliceChat.post(DAYS)
  await settle(group.aliceChat, group.bobChat)
  return { ...group, poll }
}

test('a vote that is changed offline does not change the result, and the voter is told', async t => {
  const { bob, aliceChat, bobChat, id, poll } = await withPoll(t)
  await bobChat.vote(poll, 0)
  await voteOffline(t, bob, id, poll, 1)
  await settle(aliceChat)
  await aliceChat.closePoll(poll)
  const back = await reopen(t, bob, id)
  await settle(back, aliceChat)
  for (const chat of [aliceChat, back]) {
    assert.deepEqual((await shown(chat, poll))?.totals, [1, 0])
    assert.deepEqual((await chat.entry(poll))?.poll?.closed?.late, [bob.did])
  }
  assert.deepEqual(
    (await back.entry(poll))?.poll?.options.map(({ voters }) => voters),
    [[bob.did], []],
  )
})

test('an author who closes right after reconnecting counts the votes that were cast meanwhile', async t => {
  const { alice, bobChat, id, poll } = await withPoll(t)
  await alice.close()
  await bobChat.vote(poll, 1)
  const offline = await open(t, { ...alice.options, ...OFFLINE })
  assert.equal(await offline.conversation(id).hasAllVotes(poll), false)
  await offline.close()
  const back = await reopen(t, alice, id)
  await back.closePoll(poll, 'Result:')
  await settle(back, bobChat)
  assert.match((await bobChat.entry(poll))!.text, /Result:\n1 × Sunday\n0 × Saturday$/)
  for (const chat of [back, bobChat]) assert.deepEqual(await shown(chat, poll), own(0, 1))
})

test('an author counts the votes although the device connects while it reads them', async t => {
  const { alice, bobChat, id, poll } = await withPoll(t)
  await alice.close()
  await bobChat.vote(poll, 1)
  const closed = new Deferred()
  let hasReconnected = false
  const back = await open(t, {
    ...alice.options,
    async fetch(url, init) {
      if (methodOf(url) === 'getUpdates') await closed.promise
      if (methodOf(url) === 'getMessages' && !hasReconnected) {
        hasReconnected = true
        back.reconnect()
        await next(back, 'online')
        await until(back, 'online', () => back.online)
      }
      return fetch(url, init)
    },
  })
  await back.conversation(id).closePoll(poll, 'Result:').finally(closed.resolve)
  await settle(back.conversation(id), bobChat)
  assert.match((await bobChat.entry(poll))!.text, /Result:\n1 × Sunday\n0 × Saturday$/)
})

/** Bob has a phone besides his laptop. */
async function withPhone(t: TestContext, draft = DAYS) {
  const group = await pair(t)
  const phone = await open(t, { did: group.bob.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, group.id)
  const poll = await group.aliceChat.post(draft)
  await settle(group.aliceChat, group.bobChat, phoneChat)
  return { ...group, phone, phoneChat, poll }
}

const reactionsAre = async (chat: Conversation, id: string, ...emoji: string[]) =>
  entryWhere(chat, entry => entry.id === id && entry.reactions.map(one => one.emoji).join() === emoji.join())

test('of the votes of two devices in a poll with one choice, the later choice counts, whichever arrives last', async t => {
  const { aliceChat, bobChat, phone, id, poll } = await withPhone(t)
  await voteOffline(t, phone, id, poll, 0)
  await bobChat.vote(poll, 1)
  const timeline = await aliceChat.timeline()
  const counted = new Set<string>()
  timeline.subscribe(() => {
    for (const { text, voters } of messagesIn(timeline)[0]?.poll?.options ?? []) if (voters[0]) counted.add(text)
  })
  const back = await reopen(t, phone, id)
  await settle(back, aliceChat, bobChat)
  for (const chat of [aliceChat, bobChat, back]) assert.deepEqual(await shown(chat, poll), own(0, 1))
  await reactionsAre(aliceChat, poll, '2️⃣')
  assert.deepEqual([...counted], ['Sunday'])
  await bobChat.vote(poll, 1, false)
  await settle(bobChat, aliceChat)
  assert.deepEqual(await shown(aliceChat, poll), own(0, 0), 'the earlier vote does not come back')
})

test('a vote that is cast again overrules what an offline device has chosen in between', async t => {
  const { aliceChat, bobChat, phone, phoneChat, id, poll } = await withPhone(t)
  await bobChat.vote(poll, 0)
  await reactionsAre(phoneChat, poll, '1️⃣')
  await voteOffline(t, phone, id, poll, 1)
  await bobChat.vote(poll, 0)
  const back = await reopen(t, phone, id)
  await settle(back, aliceChat, bobChat)
  for (const chat of [aliceChat, bobChat, back]) assert.deepEqual(await shown(chat, poll), own(1, 0))
  await reactionsAre(aliceChat, poll, '1️⃣')
  await bobChat.vote(poll, 0, false)
  await settle(bobChat, aliceChat)
  assert.deepEqual(await shown(aliceChat, poll), own(0, 0))
})

test('a reaction that is taken back in the outbox is no late vote', async t => {
  const { aliceChat, bobChat, poll } = await withPoll(t)
  await aliceChat.closePoll(poll)
  await Promise.all([bobChat.post('first'), bobChat.react(poll, '👍'), bobChat.unreact(poll, '👍')])
  await settle(bobChat, aliceChat)
  assert.deepEqual((await aliceChat.entry(poll))?.poll?.closed, { totals: [0, 0], late: [] })
})

test('a vote or a reaction that arrives late does not undo its later withdrawal on another device', async t => {
  const several = newPoll({ question: 'Bring?', options: ['Rope', 'Tea', 'Map'] })
  const { aliceChat, bobChat, phone, id, poll } = await withPhone(t, several)
  const single = await bobChat.post(DAYS)
  await settle(bobChat, phone.conversation(id))
  await phone.close()
  const offline = await open(t, { ...phone.options, ...OFFLINE })
  const chat = offline.conversation(id)
  const calls = [chat.vote(poll, 0), chat.vote(poll, 1), chat.react(poll, '👍'), chat.react(poll, '🎉')]
  void Promise.allSettled([...calls, chat.vote(single, 0)])
  await reactionsAre(chat, single, '1️⃣')
  await offline.close()
  for (const chosen of [true, false])
    await Promise.all([bobChat.vote(poll, 0, chosen), bobChat.vote(single, 1, chosen)])
  await bobChat.react(poll, '👍')
  await bobChat.unreact(poll, '👍')
  const back = await reopen(t, phone, id)
  await settle(back, aliceChat, bobChat)
  for (const other of [aliceChat, bobChat, back]) {
    await reactionsAre(other, poll, '2️⃣', '🎉')
    await reactionsAre(other, single)
  }
  await back.react(poll, '👍')
  await settle(back, bobChat)
  await settle(bobChat, aliceChat)
  await reactionsAre(aliceChat, poll, '2️⃣', '🎉', '👍')
})

test('a vote that is chosen again counts, although an earlier one for the same option is still there', async t => {
  const { aliceChat, bobChat, poll } = await withPoll(t)
  await Promise.all([bobChat.react(poll, '1️⃣'), bobChat.react(poll, '2️⃣'), bobChat.vote(poll, 0)])
  for (let round = 0; round < 2; round++) await settle(bobChat, aliceChat)
  await reactionsAre(aliceChat, poll, '1️⃣')
  assert.deepEqual(await shown(aliceChat, poll), own(1, 0))
})

test('a restored author closes without a count, and the others show theirs', async t => {
  const { alice, bob, aliceChat, bobChat, id, poll } = await withPoll(t)
  const restore = await backUp(alice)
  await bobChat.vote(poll, 1)
  await settle(bobChat, aliceChat)
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await restore(phone)
  await chat.closePoll(poll)
  await settle(chat, aliceChat, bobChat)
  assert.equal(await shown(chat, poll), undefined)
  for (const other of [aliceChat, bobChat]) assert.deepEqual(await shown(other, poll), own(0, 1))
  await aliceChat.remove(bob.did)
  assert.deepEqual(await shown(aliceChat, poll), own(0, 1), 'a later departure changes nothing')
})

test('a device does not count an imported poll from before its account left and returned', async t => {
  const { alice, bob, aliceChat, bobChat, id, poll } = await withPoll(t)
  await aliceChat.remove(bob.did)
  await until(bob, 'change', () => bobChat.info.status === 'removed')
  await aliceChat.vote(poll, 0)
  await aliceChat.add(bob.did)
  await joined(bob, id)
  const later = await aliceChat.post(DAYS)
  await settle(aliceChat, bobChat)
  await alice.close()
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await settle(chat, bobChat)
  const restore = await backUp(bob)
  await restore(phone)
  assert.deepEqual([await chat.hasAllVotes(poll), await chat.hasAllVotes(later)], [false, true])
})

test('a device that was closed while its account left and returned does not count an earlier poll', async t => {
  const { bob, aliceChat, bobChat, phone, id, poll } = await withPhone(t)
  await phone.close()
  await bobChat.leave()
  await aliceChat.vote(poll, 0)
  await aliceChat.add(bob.did)
  await joined(bob, id)
  const later = await aliceChat.post(DAYS)
  const back = await reopen(t, phone, id)
  await settle(aliceChat, back)
  await settle(back)
  assert.deepEqual([await back.hasAllVotes(poll), await back.hasAllVotes(later)], [false, true])
})

/** Withdraws a vote on a device that loses its network after encrypting the withdrawal, and closes it. */
async function withdrawCutOff(t: TestContext, client: Client, convoId: string, id: string, option: number) {
  await client.close()
  const cutOff = new Deferred()
  const device = await open(t, {
    ...client.options,
    fetch(url, init) {
      if (methodOf(url) !== 'deleteMessages') return fetch(url, init)
      cutOff.resolve()
      return OFFLINE.fetch()
    },
  })
  void Promise.allSettled([device.conversation(convoId).vote(id, option, false)])
  await cutOff.promise
  await device.close()
}

for (const [state, withdraw] of Object.entries({ queued: voteOffline, encrypted: withdrawCutOff }))
  test(`a withdrawal that is still ${state} when its account leaves does not change the result`, async t => {
    const { aliceChat, bobChat, phone, id, poll } = await withPhone(t)
    const tablet = await open(t, { did: aliceChat.info.admins[0], deviceId: 'tablet' })
    const tabletChat = await joined(tablet, id)
    const second = await aliceChat.post(DAYS)
    await settle(aliceChat, bobChat, tabletChat)
    await tablet.close()
    await bobChat.vote(second, 0)
    await settle(bobChat, aliceChat, phone.conversation(id))
    await withdraw(t, phone, id, second, 0, false)
    await aliceChat.closePoll(second)
    await bobChat.leave()
    const back = await open(t, phone.options)
    await assert.rejects(back.conversation(id).react(poll, '👍'), { code: 'NotMember' }) // It follows the withdrawal.
    const late = await reopen(t, tablet, id)
    await settle(aliceChat, late)
    for (const chat of [aliceChat, late]) assert.deepEqual(await shown(chat, second), own(1, 0))
  })

test('a late deletion of a vote that does not name the poll, as in a notice, does not change the result', async t => {
  const { bob, aliceChat, bobChat, id, poll } = await withPoll(t)
  await bobChat.vote(poll, 0)
  await settle(bobChat, aliceChat)
  await aliceChat.closePoll(poll)
  for await (const { id: replaces, typed } of bobChat.messages()) {
    if (typed?.kind !== 'reaction') continue
    await bob.gateway.call('post', id, randomId(), composeDeletion({ did: bob.did, convoId: id }, { replaces }), false)
    break
  }
  await settle(bobChat, aliceChat)
  for (const chat of [aliceChat, bobChat]) assert.deepEqual(await shown(chat, poll), authors(1, 0))
})

test('the vote of somebody who has left before the closing does not count', async t => {
  const { bob, aliceChat, bobChat, poll } = await withPoll(t)
  await bobChat.vote(poll, 0)
  await settle(bobChat, aliceChat)
  await aliceChat.remove(bob.did)
  assert.deepEqual(await shown(aliceChat, poll), own(0, 0))
  await aliceChat.closePoll(poll)
  assert.deepEqual(await shown(aliceChat, poll), own(0, 0))
  await aliceChat.add(bob.did)
  assert.deepEqual((await shown(aliceChat, poll))?.totals, [0, 0])
})

test('a device with all votes does not believe a false count, and one without names the author', async t => {
  const { bob, aliceChat, bobChat, id, poll } = await withPoll(t)
  const restore = await backUp(bob)
  await bobChat.vote(poll, 1)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await restore(phone)
  await aliceChat.edit(poll, `${DAYS.text}\n\n7 × Saturday\n1 × Sunday`)
  await settle(aliceChat, bobChat, chat)
  assert.deepEqual([await shown(bobChat, poll), await shown(chat, poll)], [own(0, 1), authors(7, 1)])
})

test('a held message keeps a device from counting only the polls before it', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  const verify: typeof identity.verify = (device, ...more) =>
    device.did === bob.did ? Promise.reject(new Error('unreachable')) : identity.verify(device, ...more)
  const carol = await open(t, { identity: { ...identity, verify } })
  await aliceChat.add(carol.did)
  const chat = await joined(carol, id)
  const earlier = await aliceChat.post(DAYS)
  await bobChat.post('held')
  const later = await aliceChat.post(DAYS)
  await settle(aliceChat, chat)
  assert.deepEqual([chat.info.held, await chat.hasAllVotes(earlier), await chat.hasAllVotes(later)], [1, false, true])
})

test('a closing is also text, and a changed client’s edit of a closed poll changes nothing', async t => {
  const { alice, aliceChat, bobChat, id } = await pair(t)
  const poll = await aliceChat.post(DAYS)
  await settle(aliceChat, bobChat)
  await bobChat.vote(poll, 0)
  await aliceChat.closePoll(poll, 'Result:')
  await settle(aliceChat, bobChat)
  assert.equal((await bobChat.entry(poll))?.text, `${DAYS.text}\n\nResult:\n1 × Saturday\n0 × Sunday`)
  const text = 'Which day?\n1️⃣ Sunday\n2️⃣ Saturday\n\n1 × Sunday\n0 × Saturday'
  const edit = composeMessage({ did: alice.did, convoId: id }, { text }, { replaces: poll, order: 2 * Date.now() })
  await alice.gateway.call('post', id, randomId(), edit, false)
  await settle(aliceChat, bobChat)
  const entry = (await bobChat.entry(poll))!
  assert.deepEqual([entry.poll?.options[0]?.text, entry.poll?.closed?.totals], ['Saturday', [1, 0]])
  assert.deepEqual([await shown(bobChat, poll), readPoll(entry)], [own(1, 0), undefined])
  await assert.rejects(aliceChat.edit(poll, 'Which night?'), { message: /closed/ })
})

const SEEDS = process.env.SEED ? [process.env.SEED] : Array.from({ length: LONG ? 12 : 1 }, (_, i) => String(i))

for (const seed of SEEDS)
  test(`no two screens show different totals for the same entries, with SEED=${seed}`, async t => {
    const random = new Random(`polls/${seed}`)
    const first = await Promise.all([open(t), open(t), open(t), open(t)])
    const [author, ...others] = first
    const { id } = await author.create({ name: 'Club', members: others.map(({ did }) => did) })
    for (const client of others) await joined(client, id)
    let devices = [...first]
    for (const { did } of first.slice(0, 2)) devices.push(await open(t, { did, deviceId: 'phone' }))
    for (const client of devices) await joined(client, id)
    const away = new Set<Client>()
    const chatOf = (client: Client) => client.conversation(id)
    const present = () => devices.filter(client => !away.has(client))
    const polls = [
      await chatOf(author).post(DAYS),
      await chatOf(author).post(newPoll({ question: 'Bring?', options: ['Rope', 'Tea', 'Map'] })),
    ]
    const results = new Map<string, number[]>()
    let compared = 0

    async function comeBack(client: Client) {
      const back = await open(t, client.options)
      devices = devices.map(other => (other === client ? back : other))
      return back
    }

    async function compare() {
      // A device's text follows its waiting votes. After the second round, each has read those of all others.
      for (const client of present()) await settle(chatOf(client))
      await settle(chatOf(present()[0]!), ...present().map(chatOf))
      for (const client of present()) await until(client, 'change', () => chatOf(client).info.held === 0)
      for (const poll of polls) {
        const all = (await Promise.all(present().map(client => shown(chatOf(client), poll)))).flatMap(one => one ?? [])
        const expected = results.get(poll) ?? all[0]?.totals
        for (const { totals } of all) assert.deepEqual(totals, expected)
        compared += all.length
      }
    }

    async function close(poll: string) {
      const client = random.pick(devices.filter(({ did }) => did === author.did))!
      const chat = chatOf(away.has(client) ? await comeBack(client) : client)
      await chat.closePoll(poll)
      results.set(poll, (await chat.entry(poll))?.poll?.closed?.totals ?? assert.fail('the closing has no count'))
    }

    await compare() // Now every device has verified all others.
    const closings = [random.between(10, 25), random.between(15, 30)]
    for (let step = 0; step < 36; step++) {
      for (const [i, at] of closings.entries()) if (at === step) await close(polls[i]!)
      const [client, poll, roll] = [random.pick(devices)!, random.pick(polls)!, random.next()]
      const [option, chosen] = [random.between(0, 1), random.chance(0.8)]
      if (away.has(client)) await comeBack(client)
      else if (roll < 0.55) await chatOf(client).vote(poll, option, chosen).catch(ignoreClosed)
      else if (roll < 0.8 && present().length > 2) {
        if (await client.countUnsent()) await settle(chatOf(client))
        away.add(client)
        await client.close()
        const offline = await open(t, { ...client.options, ...OFFLINE })
        chatOf(offline)
          .vote(poll, option, chosen)
          .catch(() => undefined)
        await chatOf(offline).entry(poll)
        await offline.countUnsent()
        await offline.close()
      } else if (roll < 0.9 && others.slice(1).some(({ did }) => did === client.did) && present().length > 2) {
        await chatOf(client).leave()
        devices = devices.filter(other => other !== client)
        for (const other of present())
          await until(other, 'change', () => !chatOf(other).info.members.includes(client.did))
      } else await compare()
    }
    for (const client of devices) if (away.has(client)) await comeBack(client)
    await compare()
    assert.ok(compared >= 2 * devices.length, 'every device shows totals')
  })

function ignoreClosed(error: unknown): void {
  assert.match(String(error), /not an open poll/)
}
