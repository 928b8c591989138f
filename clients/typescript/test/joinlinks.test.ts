// tier: more
// Invitation links: the ordinary way in, and what a device checks before it offers a request.
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import { CatbirdError, inviteEach, readJoinLink, type Conversation, type Options } from '@catbird/client'
import { readPush } from '@catbird/client/push'
import { formatJoinLink } from '../src/atproto/joinlink.js'
import { Deferred } from '../src/base/async.js'
import { randomId, toBase64 } from '../src/base/bytes.js'
import { deriveLinkKey, signRecord } from '../src/protection/joinlink.js'
import {
  assertTexts,
  cluster,
  identity,
  joined,
  methodOf,
  newDid,
  open,
  reaches,
  shiftClock,
  unreachable,
  until,
  withEdited,
} from './support/clients.js'
import type { Client } from './support/clients.js'
import { engine } from './support/mls.js'

const APP = 'https://chat.example.org/'
const DAY_MS = 86_400_000

type Bytes = { $bytes: string }
type Request = { did: string; signature: Bytes; createdAt: string }
type Link = { convoId: string; linkKey: Bytes; record: Bytes; expiresAt: string; requests: Request[] }

const bytes = (value: Uint8Array) => ({ $bytes: toBase64(value) })
const askers = async (chat: Conversation) => (await chat.requests()).map(({ did }) => did)
const linksOf = async ({ did }: Client) => (await cluster.call<{ links: Link[] }>(did, 'getLinks', {})).links

/** Alice has a group and a link, and Erin has asked. `server.links` replaces what getLinks returns to Alice. */
async function asked(t: TestContext, options: Partial<Options> = {}) {
  const server: { links?: Link[] } = {}
  const edit = (output: object) => (server.links ? { links: server.links, asked: [] } : output)
  const lying = withEdited('getLinks', edit, options.fetch)
  const [alice, erin] = await Promise.all([open(t, { fetch: lying }), open(t)])
  const chat = await alice.create({ name: 'Climbing' })
  const { url } = await chat.link(APP)
  await erin.askToJoin(url)
  const [link] = await linksOf(alice)
  return { alice, erin, chat, url, server, link: link! }
}

test('a link survives what messengers and people do to it', () => {
  const link = { creator: newDid(), secret: randomId(), name: 'Café (St. Paul’s) 50/50!' }
  const url = formatJoinLink(APP, link)
  const damaged = [
    url.replace('#', '%23'),
    url.replace(link.creator, encodeURIComponent),
    `${url}?utm_source=x`,
    `https://mail.example/?to=${encodeURIComponent(url)}&id=1`,
  ]
  for (const text of [url, new URL(url).hash, ` ${url}\n`, `Join us: ${url}.`, `(${url})`, `<${url}>`, ...damaged])
    assert.deepEqual(readJoinLink(text), link, text)
  assert.deepEqual(readJoinLink(url.slice(0, url.indexOf('%') + 2)), { ...link, name: '' })
  assert.equal(readJoinLink(`#/join/${link.creator}/${link.secret}/%E2%80%AEa%0Ab`)?.name, 'a b')
  for (const text of ['', APP, url.slice(0, url.lastIndexOf('/') - 1), url.replace(link.creator, 'alice.test')])
    assert.equal(readJoinLink(text), undefined, text)
})

test('people ask with a link, and its creator lets them in or refuses them', async t => {
  const { alice, erin, chat, url } = await asked(t)
  assert.equal((await chat.link(APP)).url, url)
  const [frank, grace] = await Promise.all([open(t), open(t)])
  let events = 0
  alice.on('requests', () => events++)
  for (const visitor of [frank, frank, grace]) assert.equal(await visitor.askToJoin(url), undefined)
  await until(alice, 'requests', () => events >= 2)
  assert.deepEqual(await askers(chat), [erin.did, frank.did, grace.did])
  await chat.refuse(grace.did)
  assert.deepEqual(await chat.letIn(erin.did, frank.did, grace.did), new Map())
  assert.deepEqual([await askers(chat), chat.info.members.length], [[], 3])

  const invitation = await reaches(erin, chat.id, 'active')
  await until(erin, 'change', () => invitation.info.accepted)
  assert.equal(invitation.info.invitedBy, alice.did)
  await invitation.send('thanks')
  await assertTexts(chat, 'thanks')
  assert.deepEqual([await erin.ownJoinRequests(), await erin.askToJoin(url)], [[], chat.id])
  const [waiting] = await grace.ownJoinRequests()
  assert.deepEqual([waiting?.creator, waiting?.name], [alice.did, 'Climbing'])
})

test('an account that cannot be added goes on waiting, and the others get in', async t => {
  const { erin, chat, url } = await asked(t)
  const gone = await open(t)
  await gone.askToJoin(url)
  await gone.signOut()
  const failures = await chat.letIn(gone.did, erin.did)
  assert.deepEqual(
    [...failures].map(([did, { code }]) => [did, code]),
    [[gone.did, 'NoKeyPackages']],
  )
  assert.deepEqual([chat.info.members.includes(erin.did), await askers(chat)], [true, [gone.did]])
})

test('another device of the creator answers, also after the first one has signed out', async t => {
  const { alice, erin, chat, url } = await asked(t)
  await alice.signOut()
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const there = await joined(phone, chat.id)
  assert.notEqual((await there.link(APP)).url, url)
  await there.letIn(erin.did)
  await reaches(erin, chat.id, 'active')
  await there.turnOffLinks()
  await assert.rejects((await open(t)).askToJoin(url), { code: 'LinkNotFound' })
})

test('a request is withdrawn, and asking again brings it back', async t => {
  const { alice, erin, url } = await asked(t)
  const [request] = await erin.ownJoinRequests()
  await erin.withdrawJoinRequest(request!)
  assert.deepEqual([await erin.ownJoinRequests({ ended: true }), await alice.joinRequests()], [[], []])
  await erin.askToJoin(url)
  assert.deepEqual([await erin.ownJoinRequests(), (await alice.joinRequests()).length], [[request], 1])
})

test('the links of a stolen device end with it, and those of other devices stay', async t => {
  const { alice, erin, chat, url } = await asked(t)
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const own = await (await joined(phone, chat.id)).link(APP)
  const ended: string[] = []
  phone.on('linksEnded', chats => ended.push(...chats.map(({ id }) => id)))
  await phone.removeDevice(alice.deviceId, { retire: true })
  assert.equal((await erin.ownJoinRequests()).length, 1)
  await phone.removeDevice(alice.deviceId)
  assert.deepEqual([await erin.ownJoinRequests(), ended], [[], [chat.id]])
  await assert.rejects(erin.askToJoin(url), { code: 'LinkNotFound' })
  await erin.askToJoin(own.url)
})

test('a device that is newer than a removal does not let that account in', async t => {
  const { alice, erin, chat, url } = await asked(t)
  await chat.letIn(erin.did)
  await joined(erin, chat.id)
  await chat.remove(erin.did)
  await erin.askToJoin(url)
  await alice.close()
  const withoutBookmark: typeof fetch = async (url, init) =>
    methodOf(url) === 'getBookmark' ? Response.json({ error: 'BookmarkNotFound' }, { status: 404 }) : fetch(url, init)
  const there = await joined(await open(t, { did: alice.did, deviceId: 'phone', fetch: withoutBookmark }), chat.id)
  await there.letIn(erin.did)
  assert.deepEqual(
    [there.info.members, (await there.requests()).map(({ wasMember, wasRemoved }) => [wasMember, wasRemoved])],
    [[alice.did], [[true, true]]],
  )
})

test('a push about requests has the name of the group', async t => {
  const { alice, chat } = await asked(t)
  const content = await readPush(alice.options, {
    kind: 'request',
    did: alice.did,
    convoId: chat.id,
    seq: 0,
    unread: 3,
  })
  assert.deepEqual([content?.name, content?.requests], ['Climbing', 3])
})

describe('a dishonest server gets no request offered', () => {
  /** Returns a link with a key of the server, and a request of `did` that is signed with it. */
  async function forged(
    { convoId, expiresAt }: Link,
    signer: Parameters<typeof signRecord>[1],
    did: string,
  ): Promise<Link> {
    const { linkKey, signRequest } = await deriveLinkKey(randomId())
    const record = await signRecord(engine, signer, { convoId, linkKey, expiresAt: Date.parse(expiresAt) })
    const requests = [{ did, signature: bytes(await signRequest(did)), createdAt: expiresAt }]
    return { convoId, expiresAt, linkKey: bytes(linkKey), record: bytes(record!), requests }
  }

  test('with a record or a request that it has made up or changed', async t => {
    const { alice, erin, chat, server, link } = await asked(t)
    const other = await alice.create()
    const mallory = await open(t)
    const [unpublished, foreign] = await Promise.all([
      engine.createSigner(alice.did, 'x'),
      engine.createSigner(mallory.did, 'y'),
    ])
    await identity.publish!(foreign)
    const own = await forged(link, foreign, mallory.did)
    const lies: Record<string, Link> = {
      "the record's key is in no device record": await forged(link, unpublished, mallory.did),
      'the record is of another account': own,
      'the record has another conversation': { ...link, convoId: other.id },
      'the record has another link key': { ...own, record: link.record },
      'the record has another expiry': { ...link, expiresAt: new Date(Date.parse(link.expiresAt) + 1).toISOString() },
      'another key has signed the request': { ...link, requests: own.requests },
      'the request names another account': { ...link, requests: [{ ...link.requests[0]!, did: mallory.did }] },
    }
    for (const [lie, changed] of Object.entries(lies)) {
      server.links = [changed]
      assert.deepEqual(await alice.joinRequests(), [], lie)
      for (const group of [chat, other]) await group.letIn(erin.did, mallory.did)
      assert.deepEqual([chat.info.members, other.info.members], [[alice.did], [alice.did]], lie)
    }
    server.links = [link]
    assert.deepEqual([await askers(chat), await askers(other)], [[erin.did], []])
  })

  test('in the successor of the conversation', async t => {
    const { erin, chat, server, link } = await asked(t)
    const successor = await chat.replace()
    for (const convoId of [chat.id, successor.id]) {
      server.links = [{ ...link, convoId }]
      await successor.letIn(erin.did)
      assert.deepEqual([await askers(successor), successor.info.members.length], [[], 1])
    }
  })

  test('after the expiry by the clock of the device', async t => {
    const { erin, chat } = await asked(t)
    assert.deepEqual(await askers(chat), [erin.did])
    shiftClock(t, 30 * DAY_MS)
    await chat.letIn(erin.did)
    assert.deepEqual([await askers(chat), chat.info.members.length], [[], 1])
  })

  test('for a link that the device has turned off, which it turns off again', async t => {
    const deleted: string[] = []
    const { alice, erin, chat, server, link } = await asked(t, {
      fetch: (url, init) => (methodOf(url) === 'deleteLink' && deleted.push('link'), fetch(url, init)),
    })
    await chat.turnOffLinks()
    await alice.close()
    server.links = [link]
    deleted.length = 0
    const again = await open(t, alice.options)
    await until(again, 'requests', () => again.online)
    const same = again.conversation(chat.id)
    await same.letIn(erin.did)
    assert.deepEqual([await askers(same), same.info.members.length, deleted.length > 0], [[], 1, true])
  })

  test('for an account that has left: only add() brings it back', async t => {
    const { alice, erin, chat, server, link } = await asked(t)
    await chat.letIn(erin.did)
    await (await joined(erin, chat.id)).leave()
    await until(alice, 'change', () => chat.info.members.length === 1)
    server.links = [link]
    await chat.send('she has left')
    assert.deepEqual(
      (await chat.requests()).map(request => request.wasMember),
      [true],
    )
    await chat.letIn(erin.did)
    assert.deepEqual(chat.info.members, [alice.did])
    await chat.add(erin.did)
    assert.equal(chat.info.members.length, 2)
  })

  test('if the account is removed while its addition waits', async t => {
    const [waits, goesOn] = [new Deferred(), new Deferred()]
    let holds = false
    const { alice, erin, chat, server, link } = await asked(t, {
      async fetch(url, init) {
        if (holds && methodOf(url) === 'getKeyPackages') await (waits.resolve(), goesOn.promise)
        return fetch(url, init)
      },
    })
    const bob = await open(t)
    await chat.add(bob.did)
    await chat.appoint((await joined(bob, chat.id), bob.did))
    server.links = [link]
    holds = true
    const letting = chat.letIn(erin.did)
    await waits.promise
    await bob.conversation(chat.id).add(erin.did)
    await bob.conversation(chat.id).remove(erin.did)
    goesOn.resolve()
    assert.deepEqual(
      [[...(await letting).keys()], chat.info.members.toSorted()],
      [[erin.did], [alice.did, bob.did].sort()],
    )
  })
})

test('inviteEach leaves out only those who fail', async () => {
  const dids = Array.from({ length: 120 }, (_, i) => `did:plc:${i}`)
  const added: string[] = []
  const failures = await inviteEach([...dids, dids[0]!], async batch => {
    assert(batch.length <= 50)
    if (batch.includes(dids[3]!)) throw new CatbirdError('NoKeyPackages', '', { dids: [dids[3]!] })
    if (batch.includes(dids[70]!)) throw new CatbirdError('InvitationLimit', '')
    added.push(...batch)
  })
  assert.deepEqual([...failures.keys()], [dids[3], dids[70]])
  assert.deepEqual(
    added,
    dids.filter(did => !failures.has(did)),
  )
  await assert.rejects(
    inviteEach(dids, () => Promise.reject(new CatbirdError('NotMember', ''))),
    { code: 'NotMember' },
  )
})

test('an addition names all invitees who cannot be looked up', async t => {
  const [alice, bob, carol, dave] = await Promise.all([open(t), open(t), open(t), open(t)])
  const chat = await alice.create()
  for (const { did } of [bob, carol]) unreachable.add(did)
  const failures = await inviteEach([bob.did, carol.did, dave.did], dids => chat.add(...dids))
  assert.deepEqual([[...failures.keys()], chat.info.members.length], [[bob.did, carol.did], 2])
})

describe('a direct invitation', () => {
  async function invited(t: TestContext) {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    const club = await alice.create({ name: 'Climbing', members: [bob.did] })
    const direct = await alice.direct(bob.did)
    await direct.send('hello')
    const push = { kind: 'invitation', did: bob.did, convoId: direct.id, seq: 2, unread: 1 } as const
    const request = await reaches(bob, direct.id, 'active')
    const shared = async () => [
      (await request.sharedGroup())?.info.name,
      (await readPush(bob.options, push))?.sharedGroup,
    ]
    return { alice, bob, club, request, shared }
  }

  test('names a group only while both are in it, and stays an invitation', async t => {
    const { bob, club, request, shared } = await invited(t)
    assert.deepEqual(await shared(), [undefined, undefined])
    const there = await joined(bob, club.id)
    assert.deepEqual([await shared(), request.info.accepted], [['Climbing', 'Climbing'], false])
    await there.leave()
    assert.deepEqual(await shared(), [undefined, undefined])
  })

  test('in the name of a fellow member names no group', async t => {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    await joined(bob, (await alice.create({ name: 'Climbing', members: [bob.did] })).id)
    const forger = await open(t, { did: alice.did, deviceId: 'forged', identity: { verify: async () => true } })
    const request = await reaches(bob, (await forger.direct(bob.did)).id, 'active')
    assert.deepEqual([request.info.directWith, await request.sharedGroup()], [alice.did, undefined])
  })
})
