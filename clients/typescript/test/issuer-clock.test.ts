// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird } from '@catbird/client'
import { cluster, newDid, open, until } from './support/clients.js'

test('a removal signs nobody out if the clock of the PDS is behind, and a revoked token stays refused', async t => {
  const did = newDid()
  const laptop = await open(t, { did })
  await (await open(t, { did, deviceId: 'lost' })).close()
  // Such a PDS first issues tokens that are dated before the removal.
  const [revoked, ...backdated] = await Promise.all(Array.from({ length: 5 }, () => cluster.token(did)))
  await laptop.removeDevice('lost')
  await laptop.close()
  const again = await open(t, { ...laptop.options, token: async () => backdated.pop() ?? cluster.token(did) })
  const changes: boolean[] = []
  again.on('signedOut', signedOut => changes.push(signedOut))
  await until(again, 'online', () => again.online)
  assert.deepEqual([again.errors, changes], [[], []])
  await assert.rejects(Catbird.listDevices({ ...laptop.options, token: async () => revoked! }), {
    code: 'ExpiredToken',
  })
})
