// tier: more
// What makes an account leave, what may delay that, and what the timeline shows of it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Deferred } from '../src/base/async.js'
import { backUp } from './support/backups.js'
import { cluster, joined, methodOf, open, pair, reaches, until } from './support/clients.js'
import { Network } from './support/network.js'
import { long } from './support/tier.js'
import { shows, showsMessages } from './support/timeline.js'
import { isListing } from './support/updates.js'

for (const when of ['online', 'away']) {
  test(`a block by a client that does not leave ends the direct conversation on a device that is ${when}`, async t => {
    const { alice, bob, bobChat } = await pair(t)
    const other = await bob.direct((await open(t)).did)
    const chat = await alice.direct(bob.did)
    await joined(bob, chat.id)
    if (when === 'away') await bob.close()
    await cluster.call(bob.did, 'blockAccount', { did: alice.did }) // Release 0.3 does only this.
    const device = when === 'away' ? await open(t, bob.options) : bob
    await reaches(device, chat.id, 'removed')
    await until(alice, 'change', () => chat.info.members.length === 1)
    await assert.rejects(chat.post('hello?'), { code: 'TargetNotMember' })
    for (const { id } of [bobChat, other]) await device.conversation(id).post('still open')
    assert.deepEqual(device.errors, [])
  })
}

test('leave() waits for an upload that works', async t => {
  const { aliceChat, bobChat } = await pair(t)
  await Promise.all([aliceChat.post({ text: 'photo', files: [new Blob(['pixels'])] }), aliceChat.leave()])
  await showsMessages(bobChat, 'photo')
})

test('leave() gives up an upload that keeps failing, and sends the text behind it', long, async t => {
  const network = new Network()
  const { aliceChat, bobChat } = await pair(t, { fetch: network.fetch })
  network.refuses = method => method === 'createUpload'
  const photo = aliceChat.post({ text: 'photo', files: [new Blob(['pixels'])] })
  const calls = [assert.rejects(photo, { code: 'UploadFailed' }), aliceChat.post('bye'), aliceChat.leave()]
  await Promise.all([...calls, showsMessages(bobChat, 'bye')])
  await showsMessages(aliceChat, 'bye', 'photo (failed)')
  assert.equal(aliceChat.info.status, 'removed')
})

for (const protection of ['preferred', 'off'] as const) {
  test(`nobody joins or leaves an invitation that a block hides, with protection ${protection}`, async t => {
    const [alice, bob] = await Promise.all([open(t, { protection }), open(t, { protection })])
    const hers = await alice.direct(bob.did)
    await hers.post('hello')
    await reaches(bob, hers.id, 'active')
    await bob.block(alice.did)
    await reaches(bob, hers.id, 'removed')
    await bob.unblock(alice.did)
    const chat = await joined(bob, hers.id)
    await showsMessages(chat, 'hello')
    await chat.leave()
    await shows(await chat.timeline(), 'hello', '[left]')
  })
}

test('nobody joins an ended conversation when its backup comes before the list', async t => {
  const [alice, bob, restored] = [await open(t), await open(t), new Deferred()]
  const hers = await alice.direct(bob.did)
  const his = await joined(bob, hers.id)
  await his.post('hello')
  await alice.block(bob.did)
  await shows(await his.timeline(), 'hello', '[left]')
  const restore = await backUp(bob)
  const holdList: typeof fetch = async (url, init) => {
    if (isListing(methodOf(url))) await restored.promise
    return fetch(url, init)
  }
  const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: holdList })
  await restore(phone)
  restored.resolve()
  const { entries } = await showsMessages(await reaches(phone, his.id, 'active'), 'hello')
  assert.deepEqual(
    entries.filter(({ kind }) => kind === 'joined'),
    [],
  )
})
