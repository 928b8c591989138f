import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertTexts, newDid, open, pair, until } from './support/clients.js'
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
  const server = await Cluster.start({ ALLOWED_ACCOUNTS: newDid() }, 1)
  t.after(() => server.close())
  const did = newDid()
  await assert.rejects(open(t, { did, service: server.url, token: () => server.token(did) }), {
    code: 'AccountNotAllowed',
    temporary: false,
  })
})
