import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get } from 'node:http'
import { test } from 'node:test'
import { cluster } from './support/clients.js'

test('other websites cannot use the development endpoints', async () => {
  const response = await fetch(`${cluster.url}/dev/token?did=did:plc:a`, {
    method: 'POST',
    headers: { origin: 'https://evil.example' },
  })
  assert.equal(response.status, 403)
  const [rebound] = await once(
    get(`${cluster.url}/dev/cluster`, { headers: { host: 'evil.example:3000' } }),
    'response',
  )
  assert.equal(rebound.resume().statusCode, 403)
})
