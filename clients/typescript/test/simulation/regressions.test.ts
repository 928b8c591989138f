// Faults that the simulation has found.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Commit } from '@catbird/client'
import { Deferred } from '../../src/async.js'
import { fromBase64, toBase64 } from '../../src/bytes.js'
import {
  assertTexts,
  cluster,
  copyableStore,
  joined,
  methodOf,
  open,
  pair,
  reaches,
  until,
} from '../support/clients.js'
import { forgeJoin } from '../support/mls.js'

test('a device notices a restore even if the entries that took the place of its last ones have expired', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const backup = await cluster.backup()
  await alice.close()
  await bobChat.updateKeys()
  for (const text of ['lost 1', 'lost 2']) await bobChat.send(text)
  await bob.close()
  await cluster.restore(backup)

  const chat = (await open(t, alice.options)).conversation(aliceChat.id)
  await chat.updateKeys()
  for (const text of ['expired 1', 'expired 2']) await chat.send(text)
  await cluster.expire(id, 4)

  const bobAgain = await open(t, bob.options)
  const { gaps } = await until(bobAgain, 'change', () => {
    const { info } = bobAgain.conversation(id)
    return info.gaps.some(gap => gap.reason === 'expired') && info
  })
  assert.deepEqual(
    gaps.filter(gap => gap.reason === 'expired').map(gap => [gap.fromSeq, gap.toSeq]),
    [[3, 4]],
  )
  await assertTexts(chat, 'expired 1', 'expired 2', 'lost 1', 'lost 2')
})

test('a restored store sends its queued messages again after they have expired, and each appears once', async t => {
  const store = copyableStore()
  let copy = store
  const copyAtFirstSend: typeof fetch = (url, init) => {
    if (methodOf(url) === 'sendMessage' && copy === store) copy = store.copy()
    return fetch(url, init)
  }
  const { alice, aliceChat, bobChat, id } = await pair(t, { store, fetch: copyAtFirstSend })
  await Promise.all(['pending', 'queued'].map(text => aliceChat.send(text)))
  await assertTexts(bobChat, 'pending', 'queued')
  await alice.close()
  await cluster.expire(id, 100)
  await (await open(t, { ...alice.options, store: copy })).conversation(id).send('end')
  await assertTexts(bobChat, 'pending', 'queued', 'end')
})

test('replace() succeeds although a restore loses the successor halfway', async t => {
  const refused = new Deferred()
  let lost = false
  const restoreFirst: typeof fetch = async (url, init) => {
    if (methodOf(url) === 'createConvo' && lost) await refused.promise
    if (methodOf(url) !== 'replaceConvo') return fetch(url, init)
    if (!lost) {
      lost = true
      await cluster.restore(backup)
    }
    const response = await fetch(url, init)
    if (response.status === 404) refused.resolve()
    return response
  }
  const { bob, aliceChat } = await pair(t, { fetch: restoreFirst })
  const backup = await cluster.backup()
  const successor = await aliceChat.replace()
  await successor.send('hello')
  await assertTexts(await joined(bob, successor.id), 'hello')
})

test('a member who was away when an accomplice was added can send without asking the user', async t => {
  const { alice, bob, aliceChat, bobChat, id: convoId } = await pair(t)
  const [mallory, trudy] = await Promise.all([open(t), open(t)])
  await aliceChat.add(mallory.did)
  await joined(mallory, convoId)
  await Promise.all([mallory.close(), trudy.close(), bobChat.leave()])
  await aliceChat.updateKeys()

  const store = (method: string, { message, groupInfo, welcome }: Commit, input = {}) =>
    cluster.call(mallory.did, method, {
      ...{ convoId, commit: toBase64(message), groupInfo: toBase64(groupInfo) },
      ...{ welcomeMessage: welcome && toBase64(welcome), ...input },
    })
  const entry = await forgeJoin(mallory.did, convoId, mallory.did, mallory.deviceId)
  await store('commit', entry)
  type Found = { keyPackages: [{ keyPackage: string; keyPackageHash: string }] }
  const [found] = (await cluster.call<Found>(mallory.did, 'getKeyPackages', { dids: trudy.did })).keyPackages
  const added = { didList: [trudy.did], keyPackageHashes: [{ did: trudy.did, hash: found.keyPackageHash }] }
  await store('addMembers', await entry.group.commit([fromBase64(found.keyPackage)], []), added)
  await until(alice, 'change', () => aliceChat.info.unconfirmed)

  // A new device takes the members as it finds them, and so it can add Bob.
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await (await reaches(phone, convoId, 'active')).add(bob.did)
  await phone.close()
  await (await joined(bob, convoId)).send('back')
  await assertTexts(aliceChat, 'back')
  assert.deepEqual([bobChat.info.unconfirmed?.members, await bobChat.devices(trudy.did)], [[trudy.did], []])
})
