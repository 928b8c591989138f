// tier: more
// With an honest server, new members and new devices write without being asked, whatever has become of the others.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { Catbird, type Conversation } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import {
  assertTexts,
  cluster,
  deactivated,
  joined,
  methodOf,
  open,
  pair,
  reaches,
  texts,
  unreachable,
  until,
  withoutPastStates,
} from './support/clients.js'
import type { Client } from './support/clients.js'
import { long } from './support/tier.js'

/** Collects every question that the client shows from now on: an invitation, or something unconfirmed. */
function questionsOf(client: Client): string[] {
  const questions: string[] = []
  const check = ({ info }: Conversation) => {
    if (info.unconfirmed) questions.push(JSON.stringify(info.unconfirmed))
    if (!info.accepted && info.status !== 'removed') questions.push('invitation')
  }
  client.conversations().forEach(check)
  client.on('change', check)
  return questions
}

async function browserOf(t: TestContext, { did }: Client, id: string, deviceId = 'browser') {
  const client = await open(t, { did, deviceId })
  const questions = questionsOf(client)
  return { client, questions, chat: await reaches(client, id, 'active') }
}

test('a member who was added from a browser that has signed out gets messages', async t => {
  const { alice, bob, id } = await pair(t)
  await bob.close()
  const carol = await open(t)
  const browser = await browserOf(t, alice, id)
  await alice.close()
  await browser.chat.add(carol.did)
  await browser.client.signOut()
  const again = await open(t, bob.options)
  const questions = questionsOf(again)
  const carolChat = await joined(carol, id)
  await again.conversation(id).send('hello Carol')
  await carolChat.send('hello Bob')
  await assertTexts(carolChat, 'hello Carol', 'hello Bob')
  assert.deepEqual([questions, browser.questions], [[], []])
})

test('an invitee can send although the inviter is deactivated', long, async t => {
  const { alice, bobChat, aliceChat, id } = await pair(t)
  await bobChat.send('hello')
  const carol = await open(t)
  await aliceChat.add(carol.did)
  await alice.close()
  deactivated.add(alice.did)
  const chat = await reaches(carol, id, 'active')
  assert.equal(chat.info.invitedBy, alice.did)
  await chat.send('here I am')
  await assertTexts(bobChat, 'hello', 'here I am')
  assert.equal(chat.info.unconfirmed, undefined)
})

for (const how of ['has left', 'was removed', 'was removed while offline']) {
  test(`a former member who ${how} can send after a newer member has invited him`, async t => {
    const { alice, bob, aliceChat, bobChat, id } = await pair(t)
    if (how.endsWith('offline')) await bob.close()
    await (how === 'has left' ? bobChat.leave() : aliceChat.remove(bob.did))
    if (how === 'was removed') await reaches(bob, id, 'removed')
    const carol = await open(t)
    await aliceChat.add(carol.did)
    await alice.close()
    const carolChat = await joined(carol, id)
    await carolChat.add(bob.did)
    const back = how.endsWith('offline') ? await open(t, bob.options) : bob
    const chat = back.conversation(id)
    await until(back, 'change', () => !chat.info.accepted && chat.info.status !== 'removed')
    assert.equal(chat.info.invitedBy, carol.did)
    await chat.send('back')
    await assertTexts(carolChat, 'back')
  })
}

test('a device that has missed a removal and the next invitation follows the device that has accepted', async t => {
  const { bob, aliceChat, id } = await pair(t)
  await bob.close()
  await aliceChat.remove(bob.did)
  await aliceChat.add((await open(t)).did, bob.did)
  await joined(await open(t, { did: bob.did, deviceId: 'phone' }), id)
  await aliceChat.send('welcome back')
  await assertTexts((await open(t, bob.options)).conversation(id), 'welcome back')
})

test('a former member passes on the name that its inviter lacks', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  await aliceChat.leave()
  await bob.signOut()
  const { client, chat } = await browserOf(t, bob, id)
  await chat.add(alice.did)
  await joined(alice, id)
  await until(client, 'change', () => chat.info.name === 'Climbing')
})

test('the next device of an account starts from what the last one knew when it signed out', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  const others = await Promise.all([open(t), open(t)])
  await aliceChat.add(...others.map(other => other.did))
  await aliceChat.appoint(bob.did)
  await until(bob, 'change', () => bobChat.info.admins.length === 2)
  await bob.signOut()
  const { chat, questions } = await browserOf(t, bob, id)
  await chat.send('again')
  await assertTexts(aliceChat, 'again')
  assert.deepEqual([questions, chat.info.members.length, chat.info.admins.length], [[], 4, 2])
})

test('a sign-out in the middle of a replacement leaves nobody out', async t => {
  let signingOut: Promise<void> | undefined
  const { alice, bob, aliceChat } = await pair(t, {
    fetch(url, init) {
      if (methodOf(url) === 'replaceConvo') signingOut ??= alice.signOut()
      return fetch(url, init)
    },
  })
  const { id } = await aliceChat.replace()
  await signingOut
  await joined(bob, id)
})

for (const order of ['during', 'after'])
  test(`a leave that is repeated ${order} the next acceptance does not end a later membership`, async t => {
    const { alice, bob, aliceChat, id } = await pair(t)
    await bob.close()
    const unanswered = await open(t, {
      ...bob.options,
      async fetch(url, init) {
        const response = await fetch(url, init)
        if (methodOf(url) === 'leaveConvo') await unanswered.close()
        return response
      },
    })
    await assert.rejects(unanswered.conversation(id).leave(), { code: 'Closed' })
    await until(alice, 'change', () => aliceChat.info.members.length === 1)
    await aliceChat.add(bob.did)
    const accepted = new Deferred()
    const again = await open(t, {
      ...bob.options,
      async fetch(url, init) {
        if (methodOf(url) === 'leaveConvo' && order === 'after') await accepted.promise
        const response = await fetch(url, init)
        if (methodOf(url) === 'acceptConvo') accepted.resolve()
        return response
      },
    })
    await until(again, 'change', () => !again.conversation(id).info.accepted)
    await (await joined(again, id)).send('back')
    await again.conversation(id).send('and staying')
    await assertTexts(aliceChat, 'back', 'and staying')
  })

for (const [what, deviceId, signsOut] of [
  ['signs out', 'other', true],
  ['signs out and in with the same id', 'laptop', true],
  ['reinstalls with the same id', 'laptop', false],
] as const)
  test(`a sender stops encrypting to an invitee who ${what}, and is told`, async t => {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    const aliceChat = await alice.create({ members: [bob.did] })
    await aliceChat.post('for the first device')
    await alice.close()
    await (signsOut ? bob.signOut() : bob.close())
    await open(t, { did: bob.did, deviceId })
    const chat = (await open(t, alice.options)).conversation(aliceChat.id)
    assert.deepEqual((await chat.entry(await chat.post('for nobody')))?.missedBy, [bob.did])
  })

test('a sender who is online stops encrypting to the stolen device of an invitee', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const chat = await alice.create({ members: [bob.did] })
  await chat.post('before')
  await bob.close()
  await Catbird.removeDevice(bob.options, bob.deviceId)
  await until(alice, 'change', () => chat.info.unreachable?.includes(bob.did))
  assert.deepEqual((await chat.entry(await chat.post('after')))?.missedBy, [bob.did])
})

test('a new device follows a replacement that happened while its account had no device', async t => {
  const { bob, aliceChat } = await pair(t)
  await bob.signOut()
  const successor = await aliceChat.replace()
  const { chat, questions } = await browserOf(t, bob, successor.id)
  await chat.send('found you')
  await assertTexts(successor, 'found you')
  assert.deepEqual([questions, chat.info.replaces], [[], aliceChat.id])
})

test('a newer bookmark of an old device answers for a new one', async t => {
  const { bob, aliceChat, id } = await pair(t)
  await bob.close()
  await aliceChat.add((await open(t)).did)
  const client = await open(t, { did: bob.did, deviceId: 'browser', fetch: withoutPastStates })
  const chat = await reaches(client, id, 'active')
  await until(client, 'change', () => chat.info.unconfirmed)
  await open(t, bob.options)
  await until(client, 'change', () => !chat.info.unconfirmed)
  await chat.send('no question is left')
})

test('the second device follows when the first one accepts, with the messages since the invitation', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const aliceChat = await alice.create({ members: [bob.did] })
  await aliceChat.send('early')
  await aliceChat.add((await open(t)).did)
  const chat = await reaches(phone, aliceChat.id, 'active')
  await joined(bob, aliceChat.id)
  await until(phone, 'change', () => chat.info.accepted)
  await chat.send('from the phone')
  await assertTexts(chat, 'early', 'from the phone')
})

test('a device without keys follows an upgrade, and the additions after it', async t => {
  const { alice, bob, aliceChat, id } = await pair(t, { protection: 'off' })
  const [carol, dave] = await Promise.all([open(t), open(t)])
  await aliceChat.add(carol.did)
  await bob.close()
  await cluster.age(bob.did, bob.deviceId, 366) // The next sender removes its leaf.
  await alice.close()
  const again = await open(t, { ...alice.options, protection: undefined })
  const upgraded = again.conversation(id)
  await until(again, 'change', () => upgraded.info.protected)
  await upgraded.add(dave.did)
  await upgraded.send('without Bob')

  const back = await open(t, bob.options)
  const chat = back.conversation(id)
  await until(back, 'change', () => chat.info.gaps.length > 0 && chat.info.status === 'active')
  await chat.send('back')
  assert.equal(chat.info.unconfirmed, undefined)
  await assertTexts(upgraded, 'without Bob', 'back')
})

test('an addition counts once its signer can be looked up, and so do the additions of the new member', async t => {
  const { alice, bob, id } = await pair(t)
  await bob.close()
  const [carol, dave] = await Promise.all([open(t), open(t)])
  const browser = await browserOf(t, alice, id)
  await browser.chat.add(carol.did)
  const carolChat = await joined(carol, id)
  await carolChat.add(dave.did)
  unreachable.add(alice.did)
  const again = await open(t, bob.options)
  const chat = again.conversation(id)
  await until(again, 'change', () => chat.info.unconfirmed?.members.length === 2)
  const sent = chat.send('late')
  unreachable.delete(alice.did)
  await sent
  assert.deepEqual([await texts(carolChat, 'late'), chat.info.unconfirmed], [['late'], undefined])
})

test('a sender is told which members do not get a message', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  const first = await aliceChat.post('for Bob')
  await bob.signOut()
  await aliceChat.setPolicy({ profile: 'members' }) // It fetches the members' devices.
  const second = await aliceChat.post('for nobody')
  const missed = async (message: string) => (await aliceChat.entry(message))?.missedBy
  assert.deepEqual(
    [await missed(first), await missed(second), aliceChat.info.unreachable],
    [undefined, [bob.did], [bob.did]],
  )
  await browserOf(t, bob, id)
  await until(alice, 'change', () => !aliceChat.info.unreachable)
  assert.equal(await missed(await aliceChat.post('for Bob again')), undefined)
})
