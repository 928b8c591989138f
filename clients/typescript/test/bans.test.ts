// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird } from '@catbird/client'
import {
  assertTexts,
  hasRecord,
  joined,
  methodOf,
  newDid,
  next,
  open,
  pair,
  reaches,
  texts,
  until,
} from './support/clients.js'
import { Cluster } from './support/cluster.js'
import { long } from './support/tier.js'

test('a banned client reports that, asks rarely, and sends its queue after the ban', async t => {
  let banned = false
  let refused = 0
  const { alice, aliceChat, bobChat } = await pair(t, {
    async fetch(url, init) {
      if (!banned) return fetch(url, init)
      refused++
      return Response.json({ error: 'AccountBanned', message: 'banned' }, { status: 403 })
    },
  })
  banned = true
  const sent = aliceChat.send('queued')
  await until(alice, 'error', () => alice.errors.includes('AccountBanned'))
  const before = refused
  for (let i = 0; i < 20; i++) await assert.rejects(alice.blocks(), { code: 'AccountBanned', temporary: false })
  assert(refused - before <= 2, `20 calls have caused ${String(refused - before)} requests`)
  banned = false
  await sent
  await assertTexts(bobChat, 'queued')
})

test('open() rejects at once on a private service', long, async t => {
  const server = await Cluster.start({ PRIVATE_SERVICE: 'true', OPERATOR_CONTACT: '@operator.example' }, 1)
  t.after(() => server.close())
  const did = newDid()
  await assert.rejects(open(t, { did, service: server.url, token: () => server.token(did) }), {
    code: 'AccountNotAllowed',
    message: /ask @operator\.example to allow/,
    contact: '@operator.example',
    temporary: false,
  })
})

test('an account that gets no session can export and delete its data', async t => {
  let banned = false
  const { alice } = await pair(t, {
    async fetch(url, init) {
      if (!banned || ['exportAccount', 'deleteAccount'].includes(methodOf(url) ?? '')) return fetch(url, init)
      return Response.json({ error: 'AccountBanned', message: 'banned' }, { status: 403 })
    },
  })
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const stopped = next(phone, 'close')
  banned = true
  assert.match(await (await alice.exportAccount()).text(), /"kind":"membership"/)
  await alice.deleteAccount()
  assert.equal((await stopped)[0].code, 'DeviceRemoved')
  assert.deepEqual([hasRecord(alice), hasRecord(phone)], [false, false])
})

test('a banned account can sign out, and export and delete its data without a device', async t => {
  const server = await Cluster.start({}, 1)
  t.after(() => server.close())
  const did = newDid()
  const device = (deviceId: string) => open(t, { did, deviceId, service: server.url, token: () => server.token(did) })
  const [laptop, tablet] = await Promise.all([device('laptop'), device('tablet')])
  await tablet.close()
  await server.ban(did)
  const { options } = laptop
  const devices = async () => (await (await Catbird.exportAccount(options)).text()).match(/"kind":"device"/g)?.length
  await laptop.signOut()
  assert.equal(await devices(), 1)
  await Catbird.deleteAccount(options)
  assert.equal(hasRecord(tablet), false)
})

test('after a restore, a banned member holds up no lost group or addition, and returns to both', async t => {
  const server = await Cluster.start({}, 1)
  t.after(() => server.close())
  const account = (did = newDid()) => open(t, { did, service: server.url, token: () => server.token(did) })
  const [before, carol, fred] = await Promise.all([account(), account(), account()])
  const older = await before.create({ members: [] })
  const saved = await server.backup()
  await older.add(carol.did, fred.did)
  const ids = [older.id, (await before.create({ members: [carol.did, fred.did] })).id]
  for (const id of ids) await Promise.all([joined(carol, id), joined(fred, id)])
  await Promise.all([before.close(), fred.close()])
  await server.restore(saved)
  await server.ban(fred.did)

  const alice = await open(t, before.options)
  for (const id of ids) {
    const chat = alice.conversation(id)
    const sent = chat.send('without')
    await until(alice, 'change', () => chat.info.unreachable?.includes(fred.did) === true)
    await sent
    await texts(await joined(carol, id), 'without')
  }
  await server.unban(fred.did)
  const back = await open(t, fred.options)
  await back.loadInbox()
  for (const id of ids) {
    const chat = await joined(back, id)
    await chat.send('back')
    await texts(alice.conversation(id), 'back')
    await alice.conversation(id).send('with')
    await texts(chat, 'with')
  }
})

test('a reply to an invitation fails at the quota, and can be repeated below it', async t => {
  let full = true
  const limited: typeof fetch = async (url, init) => {
    if (!full || methodOf(url) !== 'acceptConvo') return fetch(url, init)
    return Response.json({ error: 'QuotaExceeded', message: 'leave some first' }, { status: 400 })
  }
  const [alice, bob] = await Promise.all([open(t), open(t, { fetch: limited })])
  const aliceChat = await alice.create({ members: [bob.did] })
  const invitation = await reaches(bob, aliceChat.id, 'active')
  await assert.rejects(invitation.send('hello', { id: 'reply' }), { code: 'QuotaExceeded' })
  full = false
  await invitation.send('hello', { id: 'reply' })
  await assertTexts(aliceChat, 'hello')
})
