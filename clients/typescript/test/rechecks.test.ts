// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DeviceKey } from '@catbird/client'
import { Deferred, within } from '../src/base/async.js'
import { cluster, open, shiftClock } from './support/clients.js'
import { largeGroup } from './support/largegroup.js'

test('short daily visits check the keys of all members in turn', async t => {
  const alice = await open(t, { identity: { verify: () => Promise.resolve(true) } })
  const { convoId } = await largeGroup(cluster, alice, 7)
  await alice.conversation(convoId).post('hello')
  await alice.close()
  const checked = new Set<string>()
  for (let day = 0; day < 3; day++) {
    shiftClock(t, 86_400_000)
    const over = new Deferred()
    let left = 2
    const verify = ({ did }: DeviceKey) => {
      if (did === alice.did) return Promise.resolve(true)
      if (left-- > 0) return Promise.resolve(checked.add(did).has(did))
      over.resolve()
      return new Deferred<boolean>().promise
    }
    const back = await open(t, { ...alice.options, identity: { verify } })
    await within(60_000, over.promise)
    await back.close()
  }
  assert.equal(checked.size, 6)
})
