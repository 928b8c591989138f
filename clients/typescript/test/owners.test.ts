import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Lifetime } from '../src/base/async.js'
import { Http, MAX_OWNERS, type Method } from '../src/api/http.js'

/** Returns a function that sends a request, lets `respond` answer it, and returns the owner that the request named. */
function connect() {
  let sent: string | null = null
  let next: () => Response
  const fetch: typeof globalThis.fetch = async (_, init) => {
    sent = new Headers(init?.headers).get('catbird-owner')
    return next()
  }
  const http = new Http({ service: 'http://127.0.0.1', fetch }, new Lifetime())
  return async (method: Method, convoId: string, respond: () => Response) => {
    next = respond
    await http.request(method, { convoId }, 'token').catch(() => {})
    return sent
  }
}

const ownedBy = (node: string) => () => Response.json({ seq: 1, lastSeq: 1 }, { headers: { 'catbird-owner': node } })

test('changes name the owner of their conversation until a request fails', async () => {
  const send = connect()
  assert.equal(await send('getMessages', 'aa', ownedBy('a')), null)
  assert.equal(await send('getMessages', 'aa', ownedBy('a')), null)
  assert.equal(await send('sendMessage', 'bb', ownedBy('c')), null)
  assert.equal(await send('sendMessage', 'aa', ownedBy('b')), 'a')
  assert.equal(await send('getEpoch', 'aa', ownedBy('b')), 'b')
  const disconnected = () => assert.fail('no connection')
  for (const failure of [disconnected, () => new Response('', { status: 503 }), ownedBy('x'.repeat(64))]) {
    assert.equal(await send('sendMessage', 'aa', failure), 'b')
    assert.equal(await send('sendMessage', 'aa', ownedBy('b')), null)
  }
})

test('only the owners of recent conversations are kept', async () => {
  const send = connect()
  for (let i = 0; i <= MAX_OWNERS; i++) await send('sendMessage', `${i}`, ownedBy('a'))
  assert.equal(await send('sendMessage', '1', ownedBy('a')), 'a')
  assert.equal(await send('sendMessage', '0', ownedBy('a')), null)
})
