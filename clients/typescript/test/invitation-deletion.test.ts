// tier: more
// A second device that has found no bookmark holds the messages until its user accepts.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { copyableStore, joined, methodOf, open, reaches, texts, until } from './support/clients.js'
import { recordsWith, showsMessages } from './support/timeline.js'

const noBookmark: typeof fetch = async (url, init) =>
  methodOf(url) === 'getBookmark' ? Response.json({ error: 'BookmarkNotFound' }, { status: 404 }) : fetch(url, init)

for (const fate of ['has left', 'has left and returned', 'was dismissed']) {
  test(`a held deletion counts if its admin ${fate} since`, async t => {
    const store = copyableStore()
    const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t, { store, fetch: noBookmark })])
    const phone = await open(t, { did: carol.did, deviceId: 'phone' })
    const aliceChat = await alice.create({ members: [bob.did, carol.did] })
    const { id } = aliceChat
    const [bobChat] = await Promise.all([joined(bob, id), joined(phone, id)])
    const chat = await reaches(carol, id, 'active')
    await until(carol, 'change', () => chat.info.acceptedElsewhere)
    const target = await bobChat.post('regretted')
    await bobChat.post('kept')
    await Promise.all([texts(aliceChat, 'kept'), carol.catchUp()])
    assert.notDeepEqual(recordsWith(store, 'regretted'), [])
    await aliceChat.delete(target)
    await aliceChat.appoint(bob.did)
    await (fate === 'was dismissed' ? aliceChat.dismiss(alice.did) : aliceChat.leave())
    await bobChat.updateKeys()
    if (fate === 'has left and returned') await bobChat.add(alice.did)
    await carol.catchUp()
    await chat.accept()
    await showsMessages(chat, '(deleted)', 'kept')
    assert.deepEqual(recordsWith(store, 'regretted'), [])
  })
}
