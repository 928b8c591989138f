// tier: long, slow
// Which code opens which automatic backup, and what a backup does without room.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { memoryStore, type Catbird } from '@catbird/client'
import { newRecoveryCode } from '@catbird/client/archive'
import * as backup from '@catbird/client/backup'
import { Deferred } from '../src/base/async.js'
import { toUtf8 } from '../src/base/bytes.js'
import { openedBy } from '../src/backup/manifest.js'
import { Random } from './simulation/random.js'
import { gapsOf, newDid, open, reaches, type Client } from './support/clients.js'
import { Cluster } from './support/cluster.js'
import { digestHistory, fillHistory, PAST, shownTexts } from './support/history.js'
import { replayScene } from './support/scenes.js'
import { long } from './support/tier.js'

const { backUp, listBackups, replaceBackup, restoreBackups, startBackup, watchBackup } = backup
const [A, B] = [newRecoveryCode(), newRecoveryCode()]

const another = (t: TestContext, { options }: Client, deviceId: string) =>
  open(t, { ...options, deviceId, store: memoryStore() })

/** Gives the device a conversation with one message. */
const write = (me: Catbird, id: string) =>
  me.gateway.call('importMessages', { ...PAST, id }, [
    { seq: 1, createdAt: '2020-01-01T00:00:00.000Z', sender: me.did, deviceId: 'x', data: toUtf8(id) },
  ])

/** Returns the conversations in the backups that a code opens, without entering it. */
async function behind(me: Catbird, code: string): Promise<string[]> {
  const parts = (await openedBy(me, code)).flatMap(({ manifest }) => manifest.parts)
  return [...new Set(parts.map(part => part.convoId))].sort()
}

async function backedUp(me: Catbird, code: string): Promise<void> {
  await startBackup(me, code)
  await backUp(me)
}

function statusOf(me: Catbird) {
  const status = new Deferred<backup.BackupStatus | undefined>()
  return status.promise.finally(watchBackup(me, status.resolve))
}

test('a code that is found again opens the next backup, and the other code keeps what it had', async t => {
  const old = await open(t)
  await write(old, 'a1')
  await backedUp(old, A)
  const phone = await another(t, old, 'phone')
  await phone.removeDevice('laptop')
  await write(phone, 'b1')
  await backedUp(phone, B)
  const { earlier } = await restoreBackups(phone, A)
  await write(phone, 'c1')
  await backUp(phone)
  assert.deepEqual([await behind(phone, A), await behind(phone, B)], [['a1', 'b1', 'c1'], ['b1']])

  await replaceBackup(phone, earlier!)
  await backUp(phone)
  assert.deepEqual([(await listBackups(phone)).backups.length, await behind(phone, B)], [1, []])
  assert.equal((await restoreBackups(phone, A)).earlier, undefined)
})

test('a deletion that release 0.5 has planned under another code does not happen', long, async t => {
  const { device, codes } = await replayScene<{ codes: [string, string] }>(t, '0.5-planned-deletion')
  const phone = await open(t, device('phone'))
  await phone.removeDevice('laptop')
  await backUp(phone)
  assert.deepEqual([await behind(phone, codes[0]), await behind(phone, codes[1])], [['a1'], ['a1']])
})

for (let seed = 1; seed <= (process.env.LONG ? 20 : 3); seed++)
  test(`new codes, entered codes, removals and new devices in a random order (seed ${seed})`, async t => {
    const random = new Random(`codes ${seed}`)
    const observer = await open(t)
    const devices: Client[] = []
    const codeOf = new Map<Client, string>()
    /** What each code opened after the previous step. */
    const opens = new Map<string, string[]>()
    const steps: string[] = []
    for (let step = 10; step < 26; step++) {
      if (devices.length === 0 || (devices.length < 3 && random.chance(0.4)))
        devices.push(await another(t, observer, `device${step}`))
      const me = random.pick(devices)!
      const known = random.pick([...opens].filter(([, ids]) => ids.length > 0))?.[0]
      const action = known ? random.pick(['makes', 'enters', 'enters', 'writes', 'is removed'])! : 'makes'
      steps.push(`${me.deviceId} ${action}`)
      if (action === 'is removed') {
        await devices.splice(devices.indexOf(me), 1)[0]!.close()
        await observer.removeDevice(me.deviceId)
        continue
      }
      const replaced = action === 'makes' ? codeOf.get(me) : undefined
      const foreign = (await listBackups(me)).backups.filter(({ own }) => !own).map(({ id }) => id)
      if (action !== 'writes') codeOf.set(me, action === 'makes' ? newRecoveryCode() : known!)
      if (action === 'makes') await startBackup(me, codeOf.get(me)!)
      if (action === 'enters') await restoreBackups(me, known!)
      await write(me, String(step))
      await backUp(me)

      const left = (await listBackups(me)).backups.map(({ id }) => id)
      if (action === 'makes')
        assert(
          foreign.every(id => left.includes(id)),
          `a backup is gone: ${steps}`,
        )
      for (const code of new Set([...opens.keys(), ...codeOf.values()])) {
        const now = await behind(observer, code)
        assert.equal(now.includes(String(step)), code === codeOf.get(me), `only the last code opens news: ${steps}`)
        const lost = (opens.get(code) ?? []).filter(id => !now.includes(id))
        if (code !== replaced) assert.deepEqual(lost, [], `a code opens less: ${steps}`)
        opens.set(code, now)
      }
    }
  })

test('with a small quota', async t => {
  const server = await Cluster.start({ HISTORY_QUOTA_BYTES: '600000' }, 1)
  t.after(() => server.close())
  const account = (t: TestContext, did = newDid()) =>
    open(t, { did, service: server.url, token: () => server.token(did) })

  await t.test('very large messages are left out as a gap, and their conversation is named', async t => {
    const alice = await account(t)
    await write(alice, 'a1')
    const chat = await alice.create()
    for (const text of ['before', ...Array<string>(28).fill('x'.repeat(22_000)), 'after']) await chat.post(text)
    await backedUp(alice, A)
    await backUp(alice)
    assert.deepEqual((await statusOf(alice))?.incomplete, [chat.id])
    const phone = await another(t, alice, 'phone')
    const there = await reaches(phone, chat.id, 'active')
    await restoreBackups(phone, A)
    assert.deepEqual([await shownTexts(there), gapsOf(there).length], [['before', 'after'], 1])
    assert.deepEqual(await shownTexts(phone.conversation('a1')), ['a1'])
  })

  await t.test('a conversation that fills it gives up its oldest messages for the others', async t => {
    const alice = await account(t)
    await fillHistory(alice, 3000, 160)
    await assert.rejects(backedUp(alice, A), { code: 'QuotaExceeded' })
    const chat = await alice.create()
    for (let i = 0; i < 12; i++) await chat.post('x'.repeat(10_000))
    await assert.rejects(backUp(alice), { code: 'QuotaExceeded' })
    assert.deepEqual((await statusOf(alice))?.incomplete, [PAST.id])
    const settled = await listBackups(alice)
    await assert.rejects(backUp(alice), { code: 'QuotaExceeded' })
    assert.deepEqual(await listBackups(alice), settled)

    const phone = await another(t, alice, 'phone')
    await restoreBackups(phone, A)
    assert.deepEqual([(await digestHistory(phone, chat.id)).count, (await digestHistory(phone)).count], [12, 1000])
    assert.match((await shownTexts(phone.conversation(PAST.id))).at(-1)!, /^3000 /)
  })

  await t.test('a backup that is being replaced takes no room', async t => {
    const alice = await account(t)
    await fillHistory(alice, 100, 4000)
    await backedUp(alice, A)
    await backedUp(alice, B)
    const phone = await another(t, alice, 'phone')
    await phone.removeDevice('laptop', { retire: true })
    await restoreBackups(phone, B)
    await backUp(phone)
    assert.deepEqual(
      (await listBackups(phone)).backups.map(({ own, size }) => own && size > 400_000),
      [true],
    )
  })
})
