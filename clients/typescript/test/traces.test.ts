// tier: more
// A server that lies cannot use timers, notices, imports or forget() to take a message away or to bring a reader back.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { repositoryIdentity, type Signer } from '@catbird/client'
import type { Page } from '../src/api/api.js'
import type { Output } from '../src/api/http.js'
import { randomId, toBase64 } from '../src/base/bytes.js'
import { concat } from '../src/base/tls.js'
import { composeTimer } from '../src/content/compose.js'
import { reportTag } from '../src/content/mimi.js'
import { encodeMessageId, encodeReportTag } from '../src/mls/header.js'
import { signNotice, type Notice } from '../src/protection/notice.js'
import { backUp } from './support/backups.js'
import { cluster, gapsOf, joined, methodOf, newDid, open, pair, reaches, texts, until } from './support/clients.js'
import { enter, Liar, store } from './support/liar.js'
import { engine } from './support/mls.js'
import { shows, showsMessages } from './support/timeline.js'
import { editing } from './support/updates.js'

type Method = 'getBookmark' | 'getConvos' | 'getMembers' | 'getMessages' | 'getNotices'
type Lies = { [M in Method]?: (body: Output<M>, query: URLSearchParams) => void }

/** Returns a fetch that changes the responses of an honest server. */
const lying = (lies: Lies) => editing(lies)

const lastSeqOf = async (did: string, convoId: string) =>
  (await cluster.call<Page>(did, 'getMessages', { convoId, sinceSeq: 0 })).lastSeq

const hoursAgo = (hours: number) => Date.now() - hours * 3_600_000

const dated = (seq: number, time: number) => (page: Page) => {
  for (const entry of page.messages) if (entry.seq === seq) entry.createdAt = new Date(time).toISOString()
}

async function noticeBy(signer: Signer, id: string, notice: Notice, at = Date.now()) {
  const signed = (await signNotice(engine, signer, id, notice)) ?? new Uint8Array()
  return { sender: signer.did, admin: true, notice: toBase64(signed), createdAt: new Date(at).toISOString() }
}

test('a false time does not put a lasting message under an earlier timer', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  await bob.close()
  await aliceChat.setTimer(60)
  const timer = await lastSeqOf(alice.did, id)
  await aliceChat.setTimer(0)
  await aliceChat.post('lasting')
  const lasting = await lastSeqOf(alice.did, id)
  await aliceChat.post('later')
  const getMessages = (page: Page) => {
    for (const lie of [dated(timer, hoursAgo(2)), dated(lasting, hoursAgo(1))]) lie(page)
  }
  const getNotices: Lies['getNotices'] = page => void (page.notices = [])
  const back = await open(t, { ...bob.options, fetch: lying({ getMessages, getNotices }) })
  await showsMessages(back.conversation(id), 'lasting', 'later')
})

test('an invented timer takes no message without showing in the timeline', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.post('before')
  await texts(bobChat, 'before')
  await bob.close()
  await aliceChat.delete(await aliceChat.post('deleted'))
  await aliceChat.post('taken')
  const taken = await lastSeqOf(alice.did, id)
  await aliceChat.post('later')
  const ghost = await engine.createSigner(newDid(), 'laptop')
  const setting = (seconds: number, order: number) => noticeBy(ghost, id, { kind: 'timer', order, seconds }, order)
  const invented = [await setting(60, hoursAgo(3)), await setting(0, hoursAgo(1))]
  const lies: Lies = {
    getMessages(page) {
      dated(taken, hoursAgo(2))(page)
      for (const tombstone of page.deleted ?? []) tombstone.sender = ''
    },
    getNotices(page, query) {
      if (query.get('kind') === 'timer') page.notices = invented
    },
  }
  const chat = (await open(t, { ...bob.options, fetch: lying(lies) })).conversation(id)
  await shows(await chat.timeline(), 'before', '[timer]', 'later', '[timer]')
})

test('a device does not sign the timer of an unconfirmed account', async t => {
  const { alice, bob, aliceChat, mallory, id } = await Liar.start(t)
  const commit = await enter(mallory, alice.did, id)
  await store(alice.did, id, commit, mallory.did)
  const { data } = composeTimer({ did: mallory.did, convoId: id }, { order: Date.now(), seconds: 60 })
  const header = concat([encodeMessageId(randomId()), encodeReportTag(reportTag(data))])
  const ciphertext = { $bytes: toBase64((await commit.group.encrypt(data, header)).message) }
  await cluster.call(mallory.did, 'sendMessage', { convoId: id, ciphertext, epoch: commit.group.epoch })
  await until(alice, 'change', () => aliceChat.info.held === 1)
  assert.equal(aliceChat.info.timer, undefined)
  const successor = await aliceChat.replace()
  // A device signs when it is idle, as between two messages of another.
  for (const text of ['first', 'second', 'last']) {
    await (await joined(bob, successor.id)).post(text)
    await texts(successor, text)
  }
  const query = { convoId: successor.id, kind: 'timer' }
  assert.deepEqual((await cluster.call<Output<'getNotices'>>(alice.did, 'getNotices', query)).notices, [])
})

test('a member whom the server calls the creator deletes nothing by a notice', async t => {
  const signer = await engine.createSigner(newDid(), 'laptop')
  const withSigner = { did: signer.did, engine: { ...engine, createSigner: () => Promise.resolve(signer) } }
  const [alice, bob] = await Promise.all([open(t), open(t), open(t, withSigner)])
  const { id } = await alice.create({ members: [bob.did, signer.did] })
  const bobChat = await joined(bob, id)
  const [target, regretted] = [await bobChat.post('kept'), await bobChat.post('regretted')]
  await bob.close()
  const forged = await noticeBy(signer, id, { kind: 'deletion', target })
  // It comes second, and so shows that the device has decided about the first.
  await texts(alice.conversation(id), 'regretted')
  await alice.conversation(id).delete(regretted)
  await cluster.expire(id, 1000)
  const others = <M extends { did: string }>(members: M[]) => members.filter(({ did }) => did !== alice.did)
  const lies: Lies = {
    getConvos({ conversations }) {
      for (const view of conversations)
        Object.assign(view, { creator: signer.did, members: others(view.members ?? []) })
    },
    getMembers: list => Object.assign(list, { epoch: 99, members: others(list.members), removed: [alice.did] }),
    getNotices(page, query) {
      if (query.get('kind') === 'deletion') page.notices.unshift(forged)
    },
  }
  await showsMessages((await open(t, { ...bob.options, fetch: lying(lies) })).conversation(id), 'kept', '(deleted)')
})

test('a dismissed admin deletes no later message by a notice', async t => {
  const signer = await engine.createSigner(newDid(), 'laptop')
  const withSigner = { did: signer.did, engine: { ...engine, createSigner: () => Promise.resolve(signer) } }
  const [alice, bob, mallory] = await Promise.all([open(t), open(t), open(t, withSigner)])
  const aliceChat = await alice.create({ members: [bob.did, signer.did] })
  const { id } = aliceChat
  const [bobChat] = await Promise.all([joined(bob, id), joined(mallory, id)])
  await aliceChat.appoint(signer.did)
  await until(bob, 'change', () => bobChat.info.admins.includes(signer.did))
  const earlier = await bobChat.post('earlier')
  await aliceChat.dismiss(signer.did)
  await until(bob, 'change', () => !bobChat.info.admins.includes(signer.did))
  const later = await bobChat.post('later')
  await bob.close()
  // The second one shows that the device has decided about the first.
  const notices = await Promise.all([later, earlier].map(target => noticeBy(signer, id, { kind: 'deletion', target })))
  const lies: Lies = {
    getConvos({ conversations }) {
      for (const view of conversations) view.lateDeletionAt = new Date(0).toISOString()
    },
    getNotices(page, query) {
      if (query.get('kind') === 'deletion') page.notices = notices
    },
  }
  await showsMessages((await open(t, { ...bob.options, fetch: lying(lies) })).conversation(id), '(deleted)', 'later')
})

test('an archive with false seqs hides no later gap', async t => {
  const FAR = 1_000_000
  const { alice, bob, aliceChat, id } = await pair(t)
  const lies: Lies = {}
  const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: lying(lies) })
  await joined(phone, id)
  await bob.close()
  await aliceChat.post('before')
  const before = await lastSeqOf(alice.did, id)
  const getMessages = (page: Page) => {
    for (const entry of page.messages) if (entry.seq === before) entry.seq = FAR
    Object.assign(page, { lastSeq: FAR, periods: [{ fromSeq: 0, toSeq: before - 1 }, { fromSeq: FAR }] })
  }
  const exporter = await open(t, { ...bob.options, fetch: lying({ getMessages }) })
  await texts(exporter.conversation(id), 'before')
  await (
    await backUp(exporter)
  )(phone)
  await phone.conversation(id).post('imported')
  await Promise.all([phone.close(), exporter.close()])

  await aliceChat.post('dropped')
  const dropped = await lastSeqOf(alice.did, id)
  await aliceChat.post('later')
  lies.getMessages = page => void (page.messages = page.messages.filter(({ seq }) => seq !== dropped))
  const chat = (await open(t, phone.options)).conversation(id)
  await texts(chat, 'later')
  assert.deepEqual(gapsOf(chat), ['expired'])
})

test('an old bookmark does not bring a removed member back into a forgotten conversation', async t => {
  const [alice, bob, mallory] = await Promise.all([open(t), open(t), open(t)])
  const aliceChat = await alice.create({ members: [bob.did, mallory.did] })
  const { id } = aliceChat
  const bobChat = await joined(bob, id)
  const old = await cluster.call<Output<'getBookmark'>>(bob.did, 'getBookmark', { convoId: id })
  await aliceChat.remove(mallory.did)
  await aliceChat.post('without Mallory')
  await texts(bobChat, 'without Mallory')
  await bobChat.leave()
  await bobChat.forget()
  await bob.close()
  await aliceChat.updateKeys()
  await aliceChat.add(mallory.did, bob.did)
  await cluster.call(bob.did, 'acceptConvo', { convoId: id })
  const replaying: typeof fetch = async (url, init) =>
    methodOf(url) === 'getBookmark' ? Response.json(old) : fetch(url, init)
  const chat = await reaches(await open(t, { ...bob.options, fetch: replaying }), id, 'active')
  assert.deepEqual([chat.info.accepted, chat.info.acceptedElsewhere], [false, true])
  await chat.accept()
  await chat.post('asked first')
})

test('a device id that no record can have is rejected, although a PDS refuses to look it up', async () => {
  const did = newDid()
  const identity = repositoryIdentity({
    putRecord: () => Promise.resolve(),
    fetch: url =>
      Promise.resolve(
        new URL(url as string).pathname.startsWith('/xrpc/')
          ? Response.json({ error: 'InvalidRequest' }, { status: 400 })
          : Response.json({ id: did, service: [{ id: '#atproto_pds', serviceEndpoint: 'https://pds.example' }] }),
      ),
  })
  const lookup = { get: () => Promise.resolve(undefined), set: () => Promise.resolve() }
  const verify = (deviceId: string) => identity.verify({ did, deviceId, signatureKey: new Uint8Array(32) }, lookup)
  for (const deviceId of ['', '.', '..', 'a b', 'a/b', 'a'.repeat(513)]) assert.equal(await verify(deviceId), false)
  await assert.rejects(verify('laptop'))
})
