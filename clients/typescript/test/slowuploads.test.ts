// tier: more
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { Deferred } from '../src/base/async.js'
import { newDid, open } from './support/clients.js'
import { Cluster } from './support/cluster.js'
import { limitedStore } from './support/files.js'

/** A connection that drops after every `limit` bytes of uploads. */
function dropping(limit: number, drops = Infinity) {
  const line = {
    sent: 0,
    fetch(url: RequestInfo | URL, init?: RequestInit) {
      if (init?.method !== 'PUT') return fetch(url, init)
      const [size, room] = [Number(new Headers(init.headers).get('content-length')), limit - (line.sent % limit)]
      line.sent += Math.min(size, room)
      return size > room && drops-- > 0 ? Promise.reject(new TypeError('connection reset')) : fetch(url, init)
    },
  }
  return line
}

test('a file of 12 MB arrives over a connection that drops after every 5 MB', async t => {
  const line = dropping(5e6)
  const me = await open(t, { fetch: line.fetch.bind(line), store: limitedStore(key => !key.startsWith('file/')) })
  const [chat, data] = [await me.create(), randomBytes(12e6)]
  const file = await chat.upload(new File([data], 'concert.bin'))
  assert.ok(data.equals(Buffer.from(await (await chat.download(file)).arrayBuffer())))
  assert.ok(line.sent < 20e6, String(line.sent))
})

test('a file is sent whole if the quota has no room for its parts, which are freed', async t => {
  const small = await Cluster.start({ MAX_UPLOAD_BYTES: '5000000', UPLOAD_QUOTA_BYTES: '5000000' }, 1)
  t.after(() => small.close())
  const [line, did] = [dropping(2e6, 1), newDid()]
  const me = await open(t, { did, service: small.url, token: () => small.token(did), fetch: line.fetch.bind(line) })
  const chat = await me.create()
  for (const size of [3e6, 1.9e6]) await chat.upload(new File([randomBytes(size)], 'a.bin'))
  await assert.rejects(chat.upload(new File([randomBytes(2e5)], 'a.bin')), { code: 'QuotaExceeded' })
  await me.close()
})

test('a text passes a stuck file of 1 MB, unless it answers that, or follows a timer or a smaller file', async t => {
  const unstuck = new Deferred()
  async function write(...sizes: number[]) {
    const me = await open(t, {
      fetch: (url, init) => (init?.method === 'PUT' ? unstuck.promise.then(() => fetch(url, init)) : fetch(url, init)),
    })
    const chat = await me.create()
    const files = []
    for (const size of sizes) {
      const [stored, file] = [new Deferred(), new File([new Uint8Array(size)], 'a.bin')]
      files.push(chat.post({ text: 'file', files: [file] }, { onStored: () => stored.resolve() }))
      await stored.promise
    }
    const pending = (await chat.timeline()).entries.find(entry => entry.kind === 'message')
    const [reply, text] = [chat.post({ text: 'reply', replyTo: pending?.id }), chat.post('text')]
    const all = Promise.all([...files, reply, text, chat.setTimer(3600), chat.post('timed')])
    const order = async () => {
      await all
      return (await chat.timeline()).entries.flatMap(entry => (entry.kind === 'message' ? entry.text : []))
    }
    return { text, order }
  }
  const [small, both, large] = [await write(999_999), await write(1e6, 1), await write(1e6)]
  await large.text
  unstuck.resolve()
  assert.deepEqual(await large.order(), ['text', 'file', 'reply', 'timed'])
  assert.deepEqual(await small.order(), ['file', 'reply', 'text', 'timed'])
  assert.deepEqual(await both.order(), ['file', 'file', 'reply', 'text', 'timed'])
})
