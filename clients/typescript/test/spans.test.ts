// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from '@catbird/client'
import { randomId, toUtf8 } from '../src/base/bytes.js'
import { openCopy, placeIn, sealCopy } from '../src/catchup/sealed.js'
import { shortKey } from '../src/mls/header.js'
import { emptySnapshot } from '../src/state/snapshot.js'
import { assertTexts, cluster, identity, joined, newDid, open, until } from './support/clients.js'
import { engine } from './support/mls.js'
import { importClient, releasedUrl } from './support/released.js'
import { long } from './support/tier.js'

test('only its recipient opens a sealed copy, as from its sender, and in place of a skipped message', async () => {
  const signer = () => engine.createSigner(newDid(), 'laptop')
  const [alice, bob, carol] = await Promise.all([signer(), signer(), signer()])
  const packages = await Promise.all([engine.createKeyPackage(bob), engine.createKeyPackage(carol)])
  const alone = await engine.createGroup(alice, randomId())
  const { group, welcome } = await alone.commit(
    packages.map(({ message }) => message),
    [],
  )
  const [ofBob, ofCarol] = await Promise.all(packages.map(async one => (await engine.join(welcome!, [one])).group))
  const text = toUtf8('the key safe is 4711')
  const sealed = await sealCopy(
    group,
    alice,
    group.peers.filter(({ did }) => did === carol.did),
    text,
  )
  assert.deepEqual(await openCopy(ofCarol!, alice, 0, sealed), text)
  assert.equal(await openCopy(ofBob!, alice, 0, sealed), undefined)
  assert.equal(await openCopy(ofCarol!, bob, 0, sealed), undefined)
  for (const place of [-1, 1]) assert.equal(await openCopy(ofCarol!, alice, place, sealed), undefined)

  const gap = { reason: 'keysLost' as const, fromSeq: 2, toSeq: 2, position: 0, at: 0, awaited: ['skipped'] }
  const snapshot = { ...emptySnapshot(group.id), missing: [gap] }
  assert.equal(placeIn([shortKey(carol)], carol, snapshot, 'skipped'), 0)
  assert.equal(placeIn([shortKey(carol)], carol, snapshot, 'other'), -1)
  assert.equal(placeIn([shortKey(carol)], bob, snapshot, 'skipped'), -1)
})

test('a store of the previous release still knows who has joined after which message', long, async t => {
  const [released, did] = [await importClient(releasedUrl()), newDid()]
  const options = { service: cluster.url, did, deviceId: 'laptop', token: () => cluster.token(did), identity }
  const store = memoryStore()
  const [earlier, bob, carol] = await Promise.all([released.Catbird.open({ ...options, store }), open(t), open(t)])
  t.after(() => earlier.close())
  const earlierChat = await earlier.create({ members: [bob.did] })
  const { id } = earlierChat
  await joined(bob, id)
  const before = await earlierChat.post('before Carol')
  await earlierChat.add(carol.did)
  const after = await earlierChat.post('after Carol')
  const phoneChat = await joined(await open(t, { did: bob.did, deviceId: 'phone' }), id)
  await until(earlier, 'change', () => earlierChat.info.mayLack !== undefined)
  await earlier.close()

  const chat = (await open(t, { ...options, store })).conversation(id)
  const offer = await chat.offerAgain()
  assert.deepEqual(offer, { ids: [after], anew: [before], mayLack: [bob.did], newcomers: [carol.did] })
  await assert.rejects(chat.sendAgain({ ids: [before], newcomers: [] }), { code: 'NotAuthorized' })
  await chat.sendAgain({ ids: [after], newcomers: [] })
  await assertTexts(phoneChat, 'after Carol')
})
