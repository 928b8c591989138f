// tier: more
// A device that has followed every commit without keys asks nothing about a member who left and came back.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertTexts, cluster, joined, open, reaches, texts } from './support/clients.js'
import { Network } from './support/network.js'
import { isListing } from './support/updates.js'

for (const way of ['a welcome', 'its own commit'] as const)
  test(`a device that returns by ${way} asks nothing about a member who then returns too`, async t => {
    const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t)])
    const aliceChat = await alice.create({ members: [bob.did, carol.did] })
    const { id } = aliceChat
    await Promise.all([joined(bob, id), joined(carol, id)])
    await bob.close()
    await cluster.age(bob.did, bob.deviceId, 400)
    await aliceChat.add(carol.did) // It only fetches the members' devices.
    await aliceChat.updateKeys() // This removes Bob's leaf.
    await aliceChat.remove(carol.did)
    await reaches(carol, id, 'removed')

    // The server lists the device again, before that has read anything.
    const network = new Network()
    network.refuses = method => isListing(method) || ['getMessages', 'getGroupInfo'].includes(method ?? '')
    const refused = network.refused.promise
    const early = await open(t, { ...bob.options, fetch: network.fetch })
    await refused
    await early.close()
    network.mend()
    if (way === 'a welcome') {
      await aliceChat.add(bob.did)
      await aliceChat.send('welcome back')
    }
    const chat = (await open(t, { ...bob.options, fetch: network.fetch })).conversation(id)
    await (way === 'a welcome' ? texts(chat, 'welcome back') : chat.send('I am back'))
    assert.equal(network.calls.includes('getGroupInfo'), way === 'its own commit')

    await aliceChat.add(carol.did)
    await aliceChat.send('so is Carol')
    await assertTexts(chat, way === 'a welcome' ? 'welcome back' : 'I am back', 'so is Carol')
    assert.equal(chat.info.unconfirmed, undefined)
  })
