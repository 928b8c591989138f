// tier: more
// Reading a direct invitation before answering it.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Conversation, InvitationPreview, Options } from '@catbird/client'
import { copyableStore, identity, methodOf, open, reaches, shiftClock, storedTexts, texts } from './support/clients.js'
import { isListing } from './support/updates.js'

const PATIENCE_MS = 60_000

type Edit = (method: string | undefined, body: Record<string, unknown>) => void

/** Alice has started a direct chat. Bob's requests and lookups are recorded. */
async function request(t: TestContext, aliceOptions: Partial<Options> = {}) {
  const [store, calls] = [copyableStore(), new Array<string | undefined>()]
  const network: { isDown: boolean; edit?: Edit } = { isDown: false }
  const bobOptions: Partial<Options> = {
    store,
    identity: {
      ...identity,
      verify(device, lookup) {
        if (device.deviceId !== 'own') calls.push('verify')
        return identity.verify(device, lookup)
      },
    },
    async fetch(url, init) {
      if (network.isDown) throw new Error('offline')
      calls.push(methodOf(url))
      const response = await fetch(url, init)
      const body = (await response.json()) as Record<string, unknown>
      network.edit?.(methodOf(url), body)
      return Response.json(body, { status: response.status, headers: { 'x-request-id': 'edited' } })
    },
  }
  const [alice, bob] = await Promise.all([open(t, aliceOptions), open(t, { ...bobOptions, deviceId: 'own' })])
  const sent = await alice.direct(bob.did)
  const chat = await reaches(bob, sent.id, 'active')
  const stores = (text: string) => [...store.values.values()].some(value => Buffer.from(value).includes(text))
  return { alice, bob, sent, chat, calls, network, stores }
}

/** Returns a function that waits until the preview has these texts. */
function follow(t: TestContext, chat: Conversation) {
  const previews = chat.preview({ signal: AbortSignal.timeout(PATIENCE_MS) })
  t.after(() => previews.return())
  return async (...expected: string[]): Promise<InvitationPreview> => {
    for (let last: InvitationPreview | undefined; ;) {
      const { value } = await previews.next()
      if (!value) assert.fail(`the preview has ended with ${JSON.stringify(last)}`)
      if (value.messages.map(({ text }) => text).join() === expected.join()) return value
      last = value
    }
  }
}

test('a preview stores nothing and tells the sender nothing, and accepting shows each message once', async t => {
  const { alice, sent, chat, calls, stores } = await request(t)
  await sent.edit(await sent.post('Helo'), 'Hello')
  await sent.delete(await sent.post('Oops'))
  await sent.updateKeys()
  await sent.post({ text: 'A picture', files: [new Blob(['bytes'])] })
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await (await phone.direct(chat.info.members.find(did => did !== alice.did) ?? '')).send('From my phone')

  calls.length = 0
  const shows = follow(t, chat)
  const { messages, more } = await shows('Hello', 'A picture', 'From my phone')
  assert.deepEqual(
    [messages.map(m => m.edited), messages.map(m => m.files), more],
    [[true, false, false], [0, 1, 0], false],
  )
  assert.deepEqual(
    calls.filter(call => !/^(get(?!Download)|list|createSession)/.test(call ?? '')),
    [],
  )
  assert.deepEqual([chat.info.messageCount, chat.info.lastMessage, stores('Hello')], [0, undefined, false])

  await chat.accept()
  await shows()
  await sent.send('Welcome')
  await texts(chat, 'Welcome')
  const timeline = await chat.timeline()
  const shown = timeline.entries.flatMap(entry => (entry.kind === 'message' && !entry.deleted ? [entry.text] : []))
  timeline.close()
  assert.deepEqual([shown, chat.info.gaps], [['Hello', 'A picture', 'From my phone', 'Welcome'], []])
})

test('a preview follows deletions, and its messages disappear while offline too', async t => {
  const { sent, chat, network } = await request(t)
  const shows = follow(t, chat)
  const id = await sent.post('First')
  await shows('First')
  await sent.delete(id)
  await sent.post('Stays')
  await sent.setTimer(3600)
  await sent.send('Untyped')
  await sent.post('Typed')
  await shows('Stays', 'Untyped', 'Typed')
  network.isDown = true
  shiftClock(t, 3_600_000)
  await shows('Stays')
})

for (const protection of ['preferred', 'off'] as const) {
  test(`declining erases the first messages, with protection ${protection}`, async t => {
    const { bob, sent, chat, calls, stores } = await request(t, { protection })
    await sent.edit(await sent.post('Secret one'), 'Secret two')
    const shows = follow(t, chat)
    await shows('Secret two')
    await chat.decline({ block: protection === 'off' })
    await shows()
    assert.deepEqual([stores('Secret'), await storedTexts(chat), calls.includes('verify')], [false, [], false])
    assert.deepEqual(bob.errors, [])
  })
}

test('blocking ends a preview, which has a bounded size', async t => {
  const { alice, bob, sent, chat, stores } = await request(t)
  const numbers = Array.from({ length: 20 }, (_, n) => `Spam ${String(n)}`)
  await Promise.all(['x'.repeat(5000), ...numbers].map(text => sent.send(text)))
  const shows = follow(t, chat)
  assert.ok((await shows(`${'x'.repeat(2000)}…`, ...numbers.slice(0, 19))).more)
  await bob.block(alice.did)
  await shows()
  assert.equal(stores('Spam'), false)
})

test('a device that is newer than a request says that it lacks the messages', async t => {
  const { bob, sent, chat } = await request(t)
  assert.equal((await follow(t, chat)()).more, false)
  await sent.send('Hello')
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  assert.equal((await follow(t, await reaches(phone, sent.id, 'active'))()).more, true)
  await sent.send('Anybody?')
  await follow(t, chat)('Hello', 'Anybody?')
})

test('a group has no preview, and the server cannot put the words of another account into one', async t => {
  const { alice, bob, sent, chat, network } = await request(t)
  const group = await alice.create({ members: [bob.did] })
  await group.send('In a group')
  await follow(t, await reaches(bob, group.id, 'active'))()

  // The server calls a chat of Carol's one with Alice.
  const carol = await open(t)
  network.edit = (method, { conversations }) => {
    if (isListing(method)) for (const view of conversations as { directWith?: string }[]) view.directWith &&= alice.did
  }
  const forged = await carol.direct(bob.did)
  await forged.send('I am Alice')
  const invitation = await reaches(bob, forged.id, 'active')
  assert.equal(invitation.info.directWith, alice.did)
  await follow(t, invitation)()

  await sent.send('Genuine')
  await follow(t, chat)('Genuine')
})
