// tier: long, slow
// The entries about members follow the commits, whenever the device reads them.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Conversation, TimelineEntry } from '@catbird/client'
import { disprovedAmong } from '../src/migrations/departures.js'
import { copyableStore, fitting, joined, methodOf, open, pair, unreachable, until } from './support/clients.js'
import { crashing, KINDS } from './support/crashes.js'
import { recorded, RECORDINGS, replay } from './support/recording.js'
import { showsMessages, when } from './support/timeline.js'

/** Waits until the timeline has exactly these entries. An account's DID stands for its key in `accounts`. */
async function tells(chat: Conversation, accounts: Record<string, { did: string }>, ...expected: string[]) {
  const nameOf = (did?: string) => Object.keys(accounts).find(name => accounts[name]?.did === did) ?? '?'
  const describe = (entry: TimelineEntry) => {
    if (entry.kind === 'message') return entry.text
    if (entry.kind !== 'joined' && entry.kind !== 'left') return `[${entry.kind}]`
    const verb = entry.kind === 'joined' ? 'added' : 'removed'
    if (entry.by === entry.did) return `${nameOf(entry.did)} left`
    return `${nameOf(entry.by)} ${verb} ${nameOf(entry.did)}${entry.earlierMessages ? ' late' : ''}`
  }
  const timeline = await chat.timeline()
  const shown = () => timeline.entries.map(describe)
  await when(timeline, () => shown().join() === expected.join()).catch(() => assert.deepEqual(shown(), expected))
  timeline.close()
  return timeline.entries
}

for (const protection of ['required', 'off'] as const) {
  test(`a closed app shows each change of the members once, with its author (protection ${protection})`, async t => {
    const { alice, bob, aliceChat, bobChat, id } = await pair(t, { protection })
    const [carol, dave] = [await open(t, fitting(protection)), await open(t, fitting(protection))]
    const all = { alice, bob, carol, dave }
    await aliceChat.post('one')
    await tells(bobChat, all, 'one')
    await bob.close()
    await aliceChat.add(carol.did, dave.did)
    const lines = ['one', 'alice added carol', 'alice added dave']
    const visit = await open(t, bob.options)
    await until(visit, 'change', () => visit.conversation(id).info.members.length === 4)
    await tells(visit.conversation(id), all, ...lines)
    await visit.close()

    const [carolChat, daveChat] = [await joined(carol, id), await joined(dave, id)]
    await daveChat.post('bye')
    await daveChat.leave()
    lines.push('bye', 'dave left')
    await tells(aliceChat, all, ...lines) // No commit has removed his device yet.
    await aliceChat.post('two')
    await aliceChat.remove(carol.did)
    await aliceChat.post('three')
    lines.push('two', 'alice removed carol', 'three')

    const entries = await tells((await open(t, bob.options)).conversation(id), all, ...lines)
    const times = entries.map(entry => entry.at)
    assert.deepEqual(times, times.toSorted())
    await tells(aliceChat, all, ...lines)
    await tells(carolChat, all, 'alice added carol late', 'bye', 'dave left', 'two', 'alice removed carol')
    await tells(daveChat, all, 'alice added dave late', 'bye', 'dave left')
  })
}

for (const [name, races] of Object.entries({ 'one race': 1, 'two races': 2, 'every race': Infinity })) {
  test(`a removal whose commit loses ${name} is shown as a removal`, async t => {
    let lost = 0
    const { alice, bob, aliceChat, bobChat } = await pair(t, {
      async fetch(url, init) {
        const commits = methodOf(url) === 'leaveConvo' && (await new Response(init?.body).text()).includes('"commit"')
        if (commits && lost++ < races) await bobChat.updateKeys()
        return fetch(url, init)
      },
    })
    const carol = await open(t)
    await aliceChat.add(carol.did)
    await tells(bobChat, { alice, carol }, 'alice added carol')
    await aliceChat.remove(carol.did)
    assert.equal(lost, Math.min(races + 1, 3))
    // After three lost races, the membership ends without a commit, and only the remover knows why.
    for (const chat of races < 3 ? [aliceChat, bobChat] : [aliceChat])
      await tells(chat, { alice, bob, carol }, 'alice added carol', 'alice removed carol')
  })
}

test('the races that a device has lost while it joined do not count for a later removal', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const carol = await open(t)
  await aliceChat.add(carol.did)
  await aliceChat.accept() // The bookmark is stored by now.
  let lost = 0
  const removals: string[] = []
  const phone = await open(t, {
    did: alice.did,
    deviceId: 'phone',
    async fetch(url, init) {
      if (methodOf(url) === 'commit' && lost++ < 3) await bobChat.updateKeys()
      if (methodOf(url) === 'leaveConvo') removals.push(await new Response(init?.body).text())
      return fetch(url, init)
    },
  })
  await (await joined(phone, id)).remove(carol.did)
  assert.match(removals[0] ?? '', /"commit"/)
  await tells(bobChat, { alice, bob, carol }, 'alice added carol', '[device]', 'alice removed carol')
})

test('a device whose account was removed and added again while it was closed shows both', async t => {
  const [alice, bob, carol] = [await open(t), await open(t), await open(t)]
  const chat = await alice.create({ members: [bob.did, carol.did] })
  await chat.post('one')
  await tells(await joined(bob, chat.id), {}, 'one')
  await bob.close()
  await chat.remove(carol.did)
  await chat.remove(bob.did)
  await chat.add(bob.did)
  const again = await open(t, bob.options)
  await until(again, 'change', () => !again.conversation(chat.id).info.accepted)
  const lines = ['one', 'alice removed carol', 'alice removed bob', 'alice added bob']
  await tells(await joined(again, chat.id), { alice, bob, carol }, ...lines)
})

for (const protection of ['required', 'off'] as const)
  test(`a device that was closed while its account left and returned shows both (protection ${protection})`, async t => {
    const { alice, bob, aliceChat, bobChat, id } = await pair(t, { protection })
    const phone = await open(t, { ...fitting(protection), did: bob.did, deviceId: 'phone' })
    const phoneChat = await joined(phone, id)
    await phoneChat.post('one')
    await bob.close()
    await phoneChat.leave()
    await aliceChat.post('between')
    await aliceChat.add(bob.did)
    await joined(phone, id)
    await aliceChat.post('two')
    const again = (await open(t, bob.options)).conversation(bobChat.id)
    await tells(again, { alice, bob }, '[device]', 'one', '? removed bob', 'alice added bob', 'two')
  })

test('the signer of a commit is named only if its device is verified', async t => {
  const { bob, aliceChat, bobChat, alice, id } = await pair(t)
  await aliceChat.post('one')
  await tells(bobChat, {}, 'one')
  await bob.close()
  const [phone, carol] = [await open(t, { did: alice.did, deviceId: 'phone' }), await open(t)]
  await (await joined(phone, id)).add(carol.did)
  unreachable.add(alice.did)
  t.after(() => unreachable.delete(alice.did))
  const timeline = await (await open(t, bob.options)).conversation(id).timeline()
  const additions = () => timeline.entries.flatMap(entry => (entry.kind === 'joined' ? [[entry.did, entry.by]] : []))
  await when(timeline, () => additions().length > 0)
  assert.deepEqual(additions(), [[carol.did, undefined]])
})

test('invitees() lists the members who have yet to accept', async t => {
  const { aliceChat, id } = await pair(t)
  const carol = await open(t)
  await aliceChat.add(carol.did)
  assert.deepEqual(await aliceChat.invitees(), [carol.did])
  await joined(carol, id)
  assert.deepEqual(await aliceChat.invitees(), [])
})

test('a false departure that release 0.4 has stored disappears, and a true one stays', async t => {
  const recording = RECORDINGS['0.4']
  const options = await recorded(t, recording, 'carol')
  async function linesOf(fetch: typeof globalThis.fetch, ...expected: string[]) {
    const me = await open(t, { ...options, fetch })
    const timeline = await me.conversation(recording.convos.club).timeline()
    const nameOf = (did: string) => did.slice(recording.prefix.length)
    const shown = () =>
      timeline.entries.flatMap(e => (e.kind === 'joined' || e.kind === 'left' ? `${nameOf(e.did)} ${e.kind}` : []))
    await when(timeline, () => shown().join() === expected.join()).catch(() => assert.deepEqual(shown(), expected))
    await me.close()
  }
  const offline = () => Promise.reject(new Error('offline'))
  const truth = ['frank joined', 'frank left', 'frank joined', 'erin joined']
  await linesOf(offline, ...truth, 'erin left', 'erin joined')
  await linesOf(await replay(recording), ...truth)
  await linesOf(offline, ...truth)
})

test('a departure is disproved only if no addition is left for the next arrival', () => {
  const HOUR = 3_600_000
  const disproved = (kinds: ('joined' | 'left')[], additions: number[]) => {
    const rows = kinds.map((kind, i) => ({ i, row: { kind, id: '', did: 'a', at: new Date(i * HOUR).toISOString() } }))
    return disprovedAmong(rows, new Map([['a', additions.map(hour => hour * HOUR)]])).map(({ i }) => i)
  }
  assert.deepEqual(disproved(['joined', 'left', 'joined'], [0]), [1, 2])
  assert.deepEqual(disproved(['joined', 'left', 'joined'], [-2, -1]), [])
  assert.deepEqual(disproved(['left', 'joined', 'left'], []), [0, 1])
  assert.deepEqual(disproved(['joined', 'left', 'joined', 'left', 'joined'], [0, 3.5]), [1, 2])
  assert.deepEqual(disproved(['joined', 'left'], [0]), [])
})

test('a new name stands at its commit, although its signer is verified only after later messages and a restart', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  await aliceChat.post('one')
  await tells(bob.conversation(id), {}, 'one')
  await bob.close()
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  await until(phone, 'change', () => phoneChat.info.name === 'Climbing')
  await phoneChat.setProfile({ name: 'Hiking' })
  await aliceChat.post('two')
  unreachable.add(alice.did)
  const visit = await open(t, bob.options)
  await showsMessages(visit.conversation(id), 'one', 'two')
  await visit.close()
  unreachable.delete(alice.did)
  const timeline = await (await open(t, bob.options)).conversation(id).timeline()
  await when(timeline, () => timeline.entries.some(({ kind }) => kind === 'renamed'))
  const lines = timeline.entries.flatMap(e => (e.kind === 'message' ? e.text : e.kind === 'renamed' ? e.name : []))
  assert.deepEqual(lines, ['one', 'Hiking', 'two'])
})

for (const kind of KINDS)
  test(`an app that is closed at any write while it catches up loses no entry, and moves none, with ${kind}`, async t => {
    const [alice, carol, values] = [await open(t), await open(t), new Map<string, Uint8Array>()]
    const bob = await open(t, { store: copyableStore(values) })
    const chat = await alice.create({ name: 'Climbing', members: [bob.did] })
    await chat.post('one')
    await tells(await joined(bob, chat.id), {}, 'one')
    await bob.close()
    await chat.setProfile({ name: 'Hiking' })
    await chat.post('two')
    await chat.add(carol.did)
    await chat.post('three')
    const lines = ['one', '[renamed]', 'two', 'alice added carol', 'three']

    const { crashes, store } = crashing(kind, values)
    const catchUp = async (from: typeof store) => {
      const visit = await open(t, { ...bob.options, store: from })
      await tells(visit.conversation(chat.id), { alice, carol }, ...lines)
      await visit.close()
    }
    await catchUp(store)
    assert.ok(crashes.length >= lines.length)
    for (const crashed of crashes) await catchUp(crashed)
  })
