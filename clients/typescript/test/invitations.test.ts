import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { assertTexts, gapsOf, joined, open, reaches, shiftClock, texts, unreachable, until } from './support/clients.js'
import { recordLookups } from './support/lookups.js'

/** Bob was offline while Alice invited him to a plain conversation and wrote to him. */
async function invited(t: TestContext) {
  const { identity, lookups } = recordLookups()
  const [alice, offline] = await Promise.all([
    open(t, { protection: 'off' }),
    open(t, { identity, protection: 'preferred' }),
  ])
  await offline.close()
  const aliceChat = await alice.create({ members: [offline.did] })
  await aliceChat.send('hello')
  const bob = await open(t, offline.options)
  const bobChat = await reaches(bob, aliceChat.id, 'active')
  return { alice, bob, aliceChat, bobChat, lookupsOfAlice: () => lookups.filter(key => key.did === alice.did) }
}

test('an invitation causes no lookup, and its messages do not keep a reader waiting after a removal', async t => {
  const { bob, aliceChat, bobChat, lookupsOfAlice } = await invited(t)
  await aliceChat.remove(bob.did)
  await reaches(bob, bobChat.id, 'removed')
  assert.deepEqual(await texts(bobChat), [])
  assert.deepEqual(lookupsOfAlice(), [])
})

test('the messages of an old invitation appear after accept(), even if the first lookup fails', async t => {
  const { alice, bob, bobChat } = await invited(t)
  shiftClock(t, 31 * 86_400_000)
  unreachable.add(alice.did)
  await bobChat.accept()
  await until(bob, 'change', () => bobChat.info.held === 1)
  unreachable.delete(alice.did)
  await assertTexts(bobChat, 'hello')
  assert.deepEqual(gapsOf(bobChat), [])
})

test('an invitation shows the messages of a key that was verified before, without a lookup', async t => {
  const { alice, bob, bobChat, lookupsOfAlice } = await invited(t)
  await bobChat.accept()
  await assertTexts(bobChat, 'hello')
  await bob.close()
  const second = await alice.create({ members: [bob.did] })
  await second.send('again')
  const before = lookupsOfAlice().length
  await assertTexts(await reaches(await open(t, bob.options), second.id, 'active'), 'again')
  assert.equal(lookupsOfAlice().length, before)
})

test('the messages of an invitation appear in the order of the log, whoever has sent them', async t => {
  const { alice, bob, bobChat } = await invited(t)
  await bobChat.accept()
  await assertTexts(bobChat, 'hello') // Bob has now verified Alice, but not Carol and Dave.
  await bob.close()
  const [carol, dave] = await Promise.all([open(t, { protection: 'preferred' }), open(t, { protection: 'preferred' })])
  const second = await alice.create({ members: [bob.did, carol.did, dave.did] })
  const chats = [second, await joined(carol, second.id), await joined(dave, second.id)]
  const all = ['1', '2', '3', '4', '5', '6']
  for (const [i, text] of all.entries()) await chats[i % 3]!.send(text)
  const invitation = await reaches(await open(t, bob.options), second.id, 'active')
  await assertTexts(invitation, '1')
  await invitation.markRead() // Meanwhile, the device reads the rest of the page.
  await invitation.accept()
  await assertTexts(invitation, ...all)
})

test('a removal never looks like an invitation', async t => {
  const [alice, bob] = [await open(t), await open(t)]
  const group = await alice.create({ name: 'Team', members: [bob.did] })
  const chat = await joined(bob, group.id)
  await chat.accept()
  const isInvitation: boolean[] = []
  bob.on('change', () => isInvitation.push(!chat.info.accepted && chat.info.status !== 'removed'))
  await group.remove(bob.did)
  await reaches(bob, group.id, 'removed')
  assert.deepEqual(new Set(isInvitation), new Set([false]))
})
