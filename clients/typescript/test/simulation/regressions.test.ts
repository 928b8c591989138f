// Faults that the simulation has found.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertTexts, cluster, open, pair, until } from '../support/clients.js'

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
