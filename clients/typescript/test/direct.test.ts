import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Catbird, Options } from '@catbird/client'
import { CatbirdError, fromData, toData } from '../src/base/errors.js'
import { assertTexts, cluster, fitting, joined, methodOf, newDid, open, reaches, until } from './support/clients.js'
import { LONG, long } from './support/tier.js'

const ids = (client: Catbird) => client.conversations().map(chat => chat.id)

async function couple(t: TestContext, aliceOptions: Partial<Options> = {}) {
  const [alice, bob] = await Promise.all([open(t, aliceOptions), open(t, fitting(aliceOptions.protection))])
  const aliceChat = await alice.direct(bob.did)
  return { alice, bob, aliceChat, bobChat: await bob.direct(alice.did) }
}

/** Returns a fetch that lets `edit` change the JSON of each response. */
function editing(edit: (method: string | undefined, body: Record<string, unknown>) => void): typeof fetch {
  return async (url, init) => {
    const response = await fetch(url, init)
    const body = (await response.json()) as Record<string, unknown>
    edit(methodOf(url), body)
    return Response.json(body, { status: response.status, headers: { 'x-request-id': 'edited' } })
  }
}

test('direct() gives all devices and calls the same conversation', async t => {
  for (let round = 0; round < (LONG ? 20 : 1); round++) {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    const clients = [alice, bob, await open(t, { did: alice.did, deviceId: 'phone' })]
    const start = (me: Catbird) => me.direct(me === bob ? ` ${alice.did}\n` : bob.did)
    const chats = await Promise.all([...clients, ...clients].map(start))
    const [first] = chats
    assert.ok(first)
    await first.send('hello')
    for (const chat of chats) {
      await assertTexts(chat, 'hello')
      assert.deepEqual([chat.info.direct, chat.info.accepted, chat.info.admins], [true, true, []])
    }
    for (const client of clients) assert.deepEqual([ids(client), client.errors], [[first.id], []])
    await Promise.all(clients.map(client => client.close()))
  }
})

test('the two members of a direct conversation are equals', async t => {
  const { alice, bob, aliceChat, bobChat } = await couple(t)
  assert.deepEqual([aliceChat.info.invitedBy, aliceChat.info.directWith], [undefined, bob.did])
  assert.deepEqual([bobChat.info.invitedBy, bobChat.info.directWith], [alice.did, alice.did])
  const refused = { code: 'NotAuthorized' }
  for (const [chat, other] of [[aliceChat, bob.did] as const, [bobChat, alice.did] as const]) {
    await assert.rejects(chat.remove(other), refused)
    await assert.rejects(chat.add(newDid()), refused)
    await assert.rejects(chat.replace({ without: [other] }), refused)
    await assert.rejects(chat.setPolicy({ profile: 'admins' }), refused)
  }
  const posted = await bobChat.post('mine')
  await until(alice, 'change', () => aliceChat.info.lastMessage?.id === posted)
  await assert.rejects(aliceChat.delete(posted), refused)
  await bobChat.setProfile({ name: 'Us' })
  await until(alice, 'change', () => aliceChat.info.name === 'Us')

  const successor = await bobChat.replace()
  assert.equal(await bob.direct(alice.did), successor)
  await (await alice.direct(bob.did)).send('moved')
  await assertTexts(successor, 'moved')
})

test('the inbox is in order of activity', async t => {
  const { alice, bob, aliceChat, bobChat } = await couple(t)
  const inbox = (client: Catbird) => client.inbox().map(chat => chat.id)
  const shows = (client: Catbird, ...chats: { id: string }[]) =>
    until(client, 'change', () => inbox(client).join() === chats.map(chat => chat.id).join())
  await aliceChat.post('one')
  const group = await alice.create({ members: [bob.did] })
  assert.deepEqual(inbox(alice), [group.id, aliceChat.id])
  await shows(bob, group, bobChat)
  const { accepted, invitedBy } = bob.conversation(group.id).info
  assert.deepEqual([accepted, invitedBy], [false, alice.did])

  await aliceChat.post('two')
  await shows(bob, bobChat, group)
  await until(bob, 'change', () => bobChat.info.lastMessage?.text === 'two' && bobChat.info.unread === 2)
  const successor = await group.replace()
  assert.deepEqual(inbox(alice), [successor.id, aliceChat.id])
  await aliceChat.leave()
  assert.deepEqual(inbox(alice), [successor.id])

  await shows(bob, successor, bobChat)
  await bob.close()
  assert.deepEqual(inbox(await open(t, bob.options)), [successor.id, bobChat.id])
})

test('the inbox leaves out a withdrawn invitation once there is a new one', long, async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const withdrawn = await alice.direct(bob.did)
  await reaches(bob, withdrawn.id, 'active')
  await withdrawn.leave()
  const chat = await alice.direct(bob.did)
  await until(bob, 'change', () => bob.inbox().length === 1 && bob.inbox()[0]?.id === chat.id)
})

test('canMessage() and NoKeyPackages name the accounts without a device', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const dids = [newDid(), newDid()]
  const many = Array.from({ length: 150 }, newDid)
  const answers = await alice.canMessage([...many, `${bob.did} `, bob.did])
  assert.deepEqual(answers, { ...Object.fromEntries(many.map(did => [did, false])), [bob.did]: true })
  assert.deepEqual(await alice.canMessage([]), {})
  await assert.rejects(alice.canMessage(Array.from({ length: 1001 }, newDid)), { code: 'TooManyDids' })
  await assert.rejects(alice.canMessage(['bob.example.com']), { code: 'InvalidRequest' })

  const missing = { code: 'NoKeyPackages', dids, message: new RegExp(`${dids.join(', ')}.*a private service`) }
  await assert.rejects(alice.create({ members: [bob.did, ...dids] }), missing)
  await assert.rejects(alice.direct(dids[0] ?? ''), { code: 'NoKeyPackages', dids: dids.slice(0, 1) })
  await assert.rejects(alice.direct(alice.did), { code: 'InvalidRequest' })
  assert.deepEqual(ids(alice), [])
  const notes = await alice.create()
  assert.equal(notes.info.direct, false)
  await assert.rejects(notes.add(bob.did, ...dids), missing)
  const inOtherTab = fromData(structuredClone(toData(new CatbirdError('NoKeyPackages', '', { dids }))))
  assert.deepEqual(inOtherTab.dids, dids)
})

for (const protection of ['preferred', 'off'] as const) {
  test(`direct() continues after one has left, with protection ${protection}`, long, async t => {
    const { alice, bob, aliceChat, bobChat } = await couple(t, { protection })
    await aliceChat.send('one')
    await assertTexts(bobChat, 'one')
    // Whoever has stayed invites the other to the same conversation, whether or not it is the creator.
    await bobChat.leave()
    assert.equal(await alice.direct(bob.did), aliceChat)
    assert.equal(await bob.direct(alice.did), bobChat)
    await aliceChat.leave()
    assert.equal(await bob.direct(alice.did), bobChat)
    assert.equal(await alice.direct(bob.did), aliceChat)
    await bobChat.send('two')
    await assertTexts(aliceChat, 'one', 'two')

    await bobChat.leave()
    const fresh = await bob.direct(alice.did)
    assert.notEqual(fresh.id, bobChat.id)
    await (await alice.direct(bob.did)).send('three')
    await assertTexts(fresh, 'three')
    await assert.rejects(aliceChat.add(bob.did), { code: 'DirectConvoExists' })
  })
}

test('direct() shows no block, and works again after it', long, async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const chat = await alice.direct(bob.did)
  await reaches(bob, chat.id, 'active')
  await bob.block(alice.did)
  await reaches(bob, chat.id, 'removed')
  assert.equal(await alice.direct(bob.did), chat)
  await chat.send('anybody there?')
  await assert.rejects(bob.direct(alice.did), { code: 'NotAuthorized', message: /unblock/ })

  await bob.unblock(alice.did)
  const bobChat = await bob.direct(alice.did)
  await bobChat.send('yes')
  await assertTexts(chat, 'anybody there?', 'yes')
})

test('after a decline with a block, the account looks like one without a device', long, async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const chat = await alice.direct(bob.did)
  await (await reaches(bob, chat.id, 'active')).decline({ block: true })
  assert.deepEqual(await alice.canMessage([bob.did]), { [bob.did]: false })
  await assert.rejects(alice.direct(bob.did), { code: 'NoKeyPackages', dids: [bob.did] })
  await bob.unblock(alice.did)
  assert.equal(await alice.direct(bob.did), chat)
  await (await bob.direct(alice.did)).send('sorry')
  await assertTexts(chat, 'sorry')
})

test('direct() returns a stored conversation offline, and a new device finds it', long, async t => {
  const { alice, bob, aliceChat, bobChat } = await couple(t)
  await alice.close()
  const offline = await open(t, { ...alice.options, fetch: () => Promise.reject(new Error('offline')) })
  assert.equal((await offline.direct(bob.did)).id, aliceChat.id)
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await (await phone.direct(bob.did)).send('new phone')
  await assertTexts(bobChat, 'new phone')
})

for (const protection of ['preferred', 'off'] as const) {
  test(`a group that the server passes off as direct gets no message, with protection ${protection}`, long, async t => {
    const [bob, mallory] = await Promise.all([open(t), open(t, { protection })])
    const honest = (members: unknown) => (members as { did: string }[]).filter(({ did }) => did !== mallory.did)
    let convoId = ''
    const alice = await open(t, {
      ...fitting(protection),
      fetch: editing((method, body) => {
        if (method === 'getDirect') body.convoId = convoId
        for (const view of (body.conversations ?? []) as Record<string, unknown>[])
          Object.assign(view, { direct: true, directWith: bob.did, members: honest(view.members) })
      }),
    })
    convoId = (await mallory.create({ members: [alice.did, bob.did] })).id
    await assert.rejects(alice.direct(bob.did), { code: 'UnconfirmedMembers' })
    const chat = await joined(alice, convoId)
    await assert.rejects(chat.send('secret'), { code: 'UnconfirmedMembers' })
    assert.equal(chat.info.direct, false)
  })
}

test("direct() does not accept a stranger's invitation that the server names", long, async t => {
  let convoId = ''
  const fetch = editing((method, body) => method === 'getDirect' && (body.convoId = convoId))
  const [alice, mallory] = await Promise.all([open(t, { fetch }), open(t)])
  convoId = (await mallory.direct(alice.did)).id
  await assert.rejects(alice.direct(newDid()), { code: 'UnconfirmedMembers' })
  const { conversations } = await cluster.call<{ conversations: { accepted: boolean }[] }>(alice.did, 'getConvos', {})
  assert.equal(conversations[0]?.accepted, false)
})

test('the inbox keeps the unread count across replace(), until the successor is read', long, async t => {
  const { bob, aliceChat, bobChat } = await couple(t)
  await aliceChat.post('before')
  await until(bob, 'change', () => bobChat.info.unread === 1)
  const successor = await aliceChat.replace()
  await successor.post('after')
  const shown = await until(bob, 'change', () => bob.inbox().find(({ info }) => info.lastMessage?.text === 'after'))
  assert.equal(shown.info.unread, 2)
  await shown.markRead()
  await until(bob, 'change', () => shown.info.unread === 0)
  const query = { convoId: bobChat.id }
  const page = await cluster.call<{ conversations: { unreadCount: number }[] }>(bob.did, 'getConvos', query)
  assert.equal(page.conversations[0]?.unreadCount, 0)
})

test('direct() does not wait for a successor that the account has left', long, async t => {
  const calls: (string | undefined)[] = []
  const { alice, bob, aliceChat } = await couple(t, {
    fetch: (url, init) => (calls.push(methodOf(url)), fetch(url, init)),
  })
  const successor = await aliceChat.replace()
  await successor.leave()
  await reaches(alice, successor.id, 'removed')
  calls.length = 0
  assert.notEqual((await alice.direct(bob.did)).id, successor.id)
  assert.equal(calls.filter(call => call === 'getDirect').length, 1)
})

test('canMessage() takes many long DIDs', long, async t => {
  const me = await open(t)
  const dids = Array.from({ length: 99 }, (_, i) => `did:web:${'a'.repeat(490)}${String(i)}`)
  const reachable = await me.canMessage([...dids, me.did])
  assert.deepEqual(reachable, { ...Object.fromEntries(dids.map(did => [did, false])), [me.did]: true })
})
