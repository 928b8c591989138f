// What must work in each runtime. The other devices run in Node, so that the formats are compared, too.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import type { TestContext } from 'node:test'
import { exportHistory, historyRequests, importHistory, newRecoveryCode } from '@catbird/client/archive'
import { cluster, joined, newDid, open } from '../support/clients.js'
import { eventually, startPushService } from '../support/pushservice.js'
import { startPds, type App } from './host.js'

const TEXT = 'Café at six? 🧗'

/** Runs the subtests. It returns with the app closed. */
export async function checkFeatures(t: TestContext, start: () => Promise<App>) {
  const [app, pds, bob] = await Promise.all([start(), startPds(t), open(t)])
  const did = newDid()
  await app.call('open', cluster.url, pds.origin, did, 'phone')
  const convoId = await app.call('create', [bob.did])
  const chat = await joined(bob, convoId)
  const entryOf = (id: string) => eventually(async () => (await chat.entry(id)) ?? assert.fail(`Bob lacks ${id}`))
  const fileOf = async (id: string) => (await entryOf(id)).files[0]!
  const photo = new Uint8Array(randomBytes(50_000))
  let photoId = ''

  await t.test('text', async () => {
    assert.equal((await entryOf(await app.call('post', TEXT))).text, TEXT)
    const answer = await chat.post('Sí')
    assert.equal(await app.call('read', answer), 'Sí')
    await app.call('react', answer, '👍')
    await eventually(async () => assert.equal((await entryOf(answer)).reactions[0]?.emoji, '👍'))
    assert.deepEqual(await app.call('timeline'), [TEXT, 'Sí'])
    assert.deepEqual(await app.call('search', 'CAFE'), [TEXT])
    assert.ok((await app.call('exportAccount')).includes(did))
  })

  await t.test('files', async () => {
    photoId = await app.call('postFile', photo, 'día.jpg')
    assert.equal((await fileOf(photoId)).name, 'día.jpg')
    assert.deepEqual(await chat.downloadBytes(await fileOf(photoId)), photo)
    assert.equal(await (await chat.download(await fileOf(await app.call('postBlob', TEXT)))).text(), TEXT)

    const bytes = new Uint8Array(randomBytes(5000))
    const received = await chat.post({ files: [{ data: bytes }] })
    assert.deepEqual(await app.call('downloadBytes', received), bytes)
    assert.deepEqual(await chat.downloadBytes(await fileOf(await app.call('forward', received))), bytes)
  })

  await t.test('backups and the transfer of history', async t => {
    const { code, chunks } = await app.call('exportHistory')
    const laptop = await open(t, { did })
    await importHistory(laptop, Buffer.concat(chunks), code)

    // From here on, the photo can only come from an archive.
    await cluster.expire(convoId, (await entryOf(photoId)).seq!)
    const [restored, linked] = await Promise.all([start(), start()])
    await restored.call('open', cluster.url, pds.origin, did, 'restored')
    const otherCode = newRecoveryCode()
    const backup = new Uint8Array(await new Response(exportHistory(laptop, otherCode, { files: true })).arrayBuffer())
    await restored.call('importHistory', backup, otherCode)

    await linked.call('open', cluster.url, pds.origin, did, 'linked')
    await linked.call('requestHistory')
    const [request] = await historyRequests(laptop)
    const [here, there] = await Promise.all([request!.code(), linked.call('transferCode')])
    assert.equal(here, there)
    await Promise.all([request!.approve({ files: true }), linked.call('confirmTransfer')])

    for (const device of [restored, linked]) {
      await device.call('join', convoId)
      assert.deepEqual(await device.call('search', 'cafe'), [TEXT])
      assert.deepEqual(await device.call('downloadBytes', photoId), photo)
      await device.call('close')
      assert.deepEqual(device.logs, [])
    }
  })

  await t.test('a notification while the app is closed', async t => {
    const relay = await startPushService()
    t.after(relay.close)
    const { subscription, nextBody } = relay.subscribe()
    await app.call('newPushKeys')
    await app.call('subscribePush', subscription.endpoint)
    await app.call('close')
    await chat.post('Asleep?')
    // Earlier messages are unread, too.
    let shown
    while (shown?.text !== 'Asleep?') shown = await app.call('readPush', (await nextBody()).body.toString('base64'))
    assert.equal(shown.sender, bob.did)
  })

  await t.test('a redirect of a PDS is not followed', async () => {
    await assert.rejects(app.call('verify', 'did:plc:redirected'))
    assert.ok(pds.paths.includes('/did:plc:redirected') && !pds.paths.includes('/target'))
  })

  return { app, chat, photoId }
}
