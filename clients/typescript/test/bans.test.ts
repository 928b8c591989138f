import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertTexts, hasRecord, methodOf, newDid, next, open, pair, reaches, until } from './support/clients.js'
import { Cluster, LONG } from './support/cluster.js'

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

test('open() rejects at once on a private service', { skip: !LONG && 'runs with LONG=1' }, async t => {
  const server = await Cluster.start({ PRIVATE_SERVICE: 'true', OPERATOR_CONTACT: '@operator.example' }, 1)
  t.after(() => server.close())
  const did = newDid()
  await assert.rejects(open(t, { did, service: server.url, token: () => server.token(did) }), {
    code: 'AccountNotAllowed',
    message: /ask @operator\.example to allow/,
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
