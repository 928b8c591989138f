// tier: more
// A removal meets a restore or an addition of the same account.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Identity, Options } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { toBase64 } from '../src/base/bytes.js'
import { cluster, fitting, identity, joined, methodOf, open, pair, reaches, until } from './support/clients.js'
import { engine, joinFromServer } from './support/mls.js'

const isListed = async (caller: string, convoId: string, did: string) =>
  (await cluster.call<{ members: { did: string }[] }>(caller, 'getMembers', { convoId })).members.some(
    member => member.did === did,
  )

/** Alice's commits for a removal lose three races, so she ends the membership first. `onCommit` sees the next one. */
async function withLostRace(t: TestContext, protection: Options['protection'], onCommit: () => unknown) {
  let lost = 0
  return pair(t, {
    protection,
    async fetch(url, init) {
      if (methodOf(url) === 'commit' && lost === 3) await onCommit()
      if (methodOf(url) !== 'leaveConvo' || lost === 3) return fetch(url, init)
      lost++
      return Response.json({ error: 'EpochMismatch' }, { status: 409 })
    },
  })
}

test('a removal that has ended the membership before its commit outlasts a restore', async t => {
  const cases = (['preferred', 'off'] as const).flatMap(protection =>
    [true, false].map(async isPending => {
      const committing = new Deferred()
      const onCommit = () => {
        committing.resolve()
        if (isPending) throw new TypeError('the server is down')
      }
      const name = `protection ${protection}, ${isPending ? 'before' : 'after'} the commit`
      return { name, isPending, committing, ...(await withLostRace(t, protection, onCommit)) }
    }),
  )
  const groups = await Promise.all(cases)
  for (const { bob } of groups) await bob.close()
  const backup = await cluster.backup()
  for (const { alice, bob, aliceChat, isPending, committing } of groups) {
    const removed = aliceChat.remove(bob.did).catch(() => undefined)
    await (isPending ? committing.promise : removed)
    await alice.close()
  }
  await cluster.restore(backup)

  for (const { name, alice, bob, id } of groups) {
    await t.test(name, async t => {
      const back = await open(t, { ...alice.options, fetch })
      await back.conversation(id).updateKeys()
      assert.equal(await isListed(alice.did, id, bob.did), false)
    })
  }
})

test('a removal in a broken group outlasts a restore', async t => {
  const moments = ['the addition', 'the break', 'the removal'] as const
  const groups = await Promise.all(
    moments.map(async backupBefore => {
      const [group, mallory] = await Promise.all([pair(t, { protection: 'off' }), open(t)])
      await Promise.all([group.bob.close(), mallory.close()])
      const { alice, aliceChat, id } = group
      const steps = [
        () => aliceChat.add(mallory.did),
        async () => {
          const { message } = await joinFromServer(await engine.createSigner(mallory.did, 'x'), mallory.did, id)
          await cluster.call(mallory.did, 'commit', { convoId: id, commit: toBase64(message.slice(0, 40)) })
          await reaches(alice, id, 'broken')
        },
        () => aliceChat.remove(mallory.did),
      ]
      for (const step of steps.splice(0, moments.indexOf(backupBefore))) await step()
      return { ...group, mallory, backupBefore, steps }
    }),
  )
  const backup = await cluster.backup()
  for (const { alice, steps } of groups) {
    for (const step of steps) await step()
    await alice.close()
  }
  await cluster.restore(backup)

  for (const { alice, bob, mallory, id, backupBefore } of groups) {
    await t.test(`with a backup from before ${backupBefore}`, async t => {
      const chat = (await open(t, alice.options)).conversation(id)
      const next = backupBefore === 'the removal' ? await chat.replace() : chat
      await next.send('without')
      assert.equal(await isListed(alice.did, id, mallory.did), false)
      assert.deepEqual(next.info.members.sort(), [alice.did, bob.did].sort())
      await next.add(mallory.did)
      await next.updateKeys()
      assert.equal(await isListed(alice.did, next.id, mallory.did), true)
    })
  }
})

for (const protection of ['preferred', 'off'] as const) {
  test(`a removal holds if the account is added again before its commit, with protection ${protection}`, async t => {
    let added: Promise<void> | undefined
    const addAgain = async () => {
      await until(carol, 'change', () => !carolChat.info.members.includes(bob.did))
      await carolChat.add(bob.did)
    }
    const { alice, bob, aliceChat, id } = await withLostRace(t, protection, () => (added ??= addAgain()))
    const carol = await open(t, fitting(protection))
    await aliceChat.add(carol.did)
    const carolChat = await joined(carol, id)
    await aliceChat.remove(bob.did)
    assert.equal(await isListed(alice.did, id, bob.did), false)
  })
}

test('a device without keys adds an account whose removal it has yet to read', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  const carol = await open(t)
  await carol.close()
  await aliceChat.add(carol.did)
  await bobChat.updateKeys()
  await bob.close()
  // Carol rejects the key of Bob's device, so her commit removes its leaf.
  const verify: Identity['verify'] = async (device, store) => device.did !== bob.did && identity.verify(device, store)
  await (await joined(await open(t, { ...carol.options, identity: { ...identity, verify } }), id)).updateKeys()
  await aliceChat.remove(carol.did)

  const [rejoining, queued] = [new Deferred(), new Deferred()]
  const back = await open(t, {
    ...bob.options,
    async fetch(url, init) {
      if (methodOf(url) === 'getGroupInfo') {
        rejoining.resolve()
        await queued.promise
      }
      return fetch(url, init)
    },
  })
  await rejoining.promise
  const chat = await reaches(back, id, 'joining')
  const added = chat.add(carol.did)
  await chat.entry('01'.padEnd(64, '0')) // The change is queued by now.
  queued.resolve()
  await added
  assert.equal(await isListed(bob.did, id, carol.did), true)
})
