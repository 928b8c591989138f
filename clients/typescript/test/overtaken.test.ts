// tier: more
// A restore brings a removed member back, and the conversation is replaced before the removal is repeated.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { Deferred } from '../src/base/async.js'
import { toBase64 } from '../src/base/bytes.js'
import { cluster, joined, methodOf, open, pair, reaches, texts, until } from './support/clients.js'
import { engine, joinFromServer } from './support/mls.js'
import { long } from './support/tier.js'

/** Carol removes Bob and then the others after a backup, and goes offline. */
async function removedAfterBackup(t: TestContext, protection: 'off' | 'preferred', others: string[] = []) {
  const [alice, bob, carol] = await Promise.all([
    open(t, { protection }),
    open(t, { protection }),
    open(t, { protection }),
  ])
  const chat = await alice.create({ members: [bob.did, carol.did, ...others] })
  const [, carolChat] = [await joined(bob, chat.id), await joined(carol, chat.id)]
  await carolChat.send('before')
  await texts(chat, 'before')
  await alice.close()
  const backup = await cluster.backup()
  for (const did of [bob.did, ...others]) await carolChat.remove(did)
  await carol.close()
  return { alice, bob, carol, backup, id: chat.id }
}

for (const protection of ['off', 'preferred'] as const) {
  for (const replacements of [1, 2]) {
    test(
      `a lost removal is repeated in successor ${String(replacements)}, with protection ${protection}`,
      replacements === 1 ? {} : long,
      async t => {
        const { alice, bob, carol, backup, id } = await removedAfterBackup(t, protection)
        await cluster.restore(backup)
        const admin = await open(t, alice.options)
        let next = admin.conversation(id)
        for (let i = 0; i < replacements; i++) next = await next.replace()
        assert(next.info.members.includes(bob.did))

        const back = await open(t, carol.options)
        await until(admin, 'change', () => !next.info.members.includes(bob.did))
        await (await joined(back, next.id)).send('without bob')
        await texts(next, 'without bob')
        assert.deepEqual(back.errors, [])
      },
    )
  }
}

test('a lost removal from a broken group is repeated in its successor', async t => {
  const [{ alice, bob, aliceChat, bobChat, id }, mallory] = await Promise.all([pair(t, { protection: 'off' }), open(t)])
  await mallory.close()
  await aliceChat.add(mallory.did)
  const { message } = await joinFromServer(await engine.createSigner(mallory.did, 'x'), mallory.did, id)
  await cluster.call(mallory.did, 'commit', { convoId: id, commit: toBase64(message.slice(0, 40)) })
  await reaches(bob, id, 'broken')
  await alice.close()
  const backup = await cluster.backup()
  await bobChat.remove(mallory.did)
  await bob.close()
  await cluster.restore(backup)
  const admin = await open(t, alice.options)
  const next = await admin.conversation(id).replace()
  assert(next.info.members.includes(mallory.did))

  await open(t, bob.options)
  await until(admin, 'change', () => !next.info.members.includes(mallory.did))
})

const decisions = {
  'added again before the replacement': ['remove', 'add', 'replace'],
  'removed before the replacement and added after it': ['remove', 'replace', 'add'],
  'added again in the successor': ['replace', 'remove', 'add'],
  'added again between two replacements': ['replace', 'remove', 'add', 'replace'],
  'removed by somebody else': ['replace', 'remove'],
} as const

for (const [name, steps] of Object.entries(decisions)) {
  test(`a lost removal does nothing to an account that was ${name}`, long, async t => {
    const dave = await open(t)
    const { alice, bob, carol, backup, id } = await removedAfterBackup(t, 'off', [dave.did])
    await cluster.restore(backup)
    const admin = await open(t, alice.options)
    let chat = admin.conversation(id)
    for (const step of steps) {
      if (step === 'replace') chat = await chat.replace()
      else await chat[step](bob.did)
    }
    const expected = chat.info.members.filter(did => did !== dave.did)
    const back = await open(t, carol.options)
    await until(admin, 'change', () => !chat.info.members.includes(dave.did))
    assert.deepEqual([[...chat.info.members].sort(), back.errors], [expected.sort(), []])
  })
}

test('a lost removal is repeated if another device of the account has replaced the conversation', long, async t => {
  const { alice, bob, aliceChat, id } = await pair(t, { protection: 'off' })
  const phone = await open(t, { did: alice.did, deviceId: 'phone', protection: 'off' })
  await (await joined(phone, id)).send('before')
  await phone.close()
  const backup = await cluster.backup()
  await aliceChat.remove(bob.did)
  await alice.close()
  await cluster.restore(backup)
  const admin = await open(t, phone.options)
  const next = await admin.conversation(id).replace()
  assert(next.info.members.includes(bob.did))
  await open(t, alice.options)
  await until(admin, 'change', () => !next.info.members.includes(bob.did))
})

for (const leavers of [0, 51]) {
  test(
    `a lost removal is repeated after a move in two additions, if ${String(leavers)} have left the predecessor`,
    long,
    async t => {
      const others = []
      for (let i = 0; i < 50; i++) {
        const other = await open(t)
        await other.close()
        others.push(other.did)
      }
      const { alice, bob, carol, backup, id } = await removedAfterBackup(t, 'off', others)
      await cluster.restore(backup)
      const admin = await open(t, alice.options)
      const next = await admin.conversation(id).replace()
      assert.equal(next.info.members.length, 53)
      for (const did of [bob.did, ...others].slice(0, leavers)) await cluster.call(did, 'leaveConvo', { convoId: id })
      await open(t, carol.options)
      // The removals follow one another, so each gets its own time limit.
      for (let left = 52; left >= 2; left--) await until(admin, 'change', () => next.info.members.length <= left)
      assert.deepEqual(next.info.members.toSorted(), [alice.did, carol.did].toSorted())
    },
  )
}

test('a lost removal that the successor forbids leaves the member unconfirmed', long, async t => {
  const { alice, bob, carol, backup, id } = await removedAfterBackup(t, 'preferred')
  await cluster.restore(backup)
  const next = await (await open(t, alice.options)).conversation(id).replace()
  await next.setPolicy({ remove: 'admins' })
  const back = await open(t, carol.options)
  const chat = await joined(back, next.id)
  await until(back, 'change', () => chat.info.unconfirmed?.members.includes(bob.did))
  await until(back, 'error', () => back.errors.includes('NotAuthorized'))
  await assert.rejects(chat.send('secret'), { code: 'UnconfirmedMembers' })
})

for (const approves of [false, true]) {
  test(
    `after a lost removal, a waiting replace() ${approves ? 'moves an approved' : 'leaves out an unconfirmed'} member`,
    long,
    async t => {
      const { alice, bob, backup, id } = await removedAfterBackup(t, 'preferred')
      const stopped = new Deferred()
      let mayLink = false
      const admin = await open(t, {
        ...alice.options,
        async fetch(url, init) {
          if (mayLink || methodOf(url) !== 'replaceConvo') return fetch(url, init)
          stopped.resolve()
          throw new TypeError('offline')
        },
      })
      const chat = admin.conversation(id)
      await until(admin, 'change', () => !chat.info.members.includes(bob.did))
      await chat.setPolicy({ add: 'admins' }) // To repeat this, the device joins again and sees Bob.
      const replacing = chat.replace()
      await stopped.promise
      await cluster.restore(backup)
      const unconfirmed = await until(admin, 'change', () => chat.info.unconfirmed)
      if (approves) await chat.approve(unconfirmed)
      mayLink = true
      assert.equal((await replacing).info.members.includes(bob.did), approves)
    },
  )
}
