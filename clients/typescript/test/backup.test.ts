// tier: more
// The automatic backup: what a new device gets from it, and what the server keeps.
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import { memoryStore, type Catbird, type Options } from '@catbird/client'
import { newRecoveryCode } from '@catbird/client/archive'
import {
  backUp,
  deleteBackup,
  listBackups,
  restoreBackups,
  startBackup,
  watchBackup,
  type BackupStatus,
} from '@catbird/client/backup'
import { Deferred, within } from '../src/base/async.js'
import {
  cluster,
  copyableStore,
  gapsOf,
  methodOf,
  newDid,
  open,
  pair,
  reaches,
  shiftClock,
  until,
  type Client,
} from './support/clients.js'
import { Cluster } from './support/cluster.js'
import { digestHistory, fillHistory, PAST, shownTexts } from './support/history.js'
import { showsMessages } from './support/timeline.js'

const HOUR = 3600_000
const code = newRecoveryCode()

const newPhone = (t: TestContext, { options }: Client, more: Partial<Options> = {}) =>
  open(t, { ...options, deviceId: 'new', store: memoryStore(), fetch: undefined, ...more })

const writersOf = async (me: Catbird) => (await listBackups(me)).backups.map(({ deviceId }) => deviceId).sort()

/** Records the sizes of a client's uploads, and lets a test answer any request. */
class Spy {
  readonly sizes: number[] = []
  before?: (method?: string) => Response | undefined
  readonly fetch: typeof fetch = (url, init) => {
    const method = methodOf(url)
    if (method === 'createUpload') this.sizes.push((JSON.parse(init?.body as string) as { size: number }).size)
    const response = this.before?.(method)
    return response ? Promise.resolve(response) : fetch(url, init)
  }
}

async function backedUp(me: Catbird, withCode = code): Promise<void> {
  await startBackup(me, withCode)
  assert.equal(await backUp(me), true)
}

describe('a new phone', () => {
  test('has the names and messages from the code alone, and takes the backup over', async t => {
    const { alice, bob, aliceChat, bobChat, id } = await pair(t)
    await aliceChat.setProfile({ name: 'Boulder Buddies' })
    const [first, regretted] = [await aliceChat.post('helo'), await aliceChat.post('oops')]
    await showsMessages(bobChat, 'helo', 'oops')
    assert.equal(await backUp(alice), false)
    await backedUp(alice)
    await bobChat.react(first, '👍')
    await aliceChat.edit(first, 'hello')
    await aliceChat.delete(regretted)
    await showsMessages(aliceChat, 'hello (edited) 👍1', '(deleted)')
    await backUp(alice)
    await Promise.all([alice.close(), bob.close()])

    const phone = await newPhone(t, alice)
    const chat = await reaches(phone, id, 'active')
    assert.deepEqual([chat.info.name, gapsOf(chat).length], ['', 1])
    await assert.rejects(restoreBackups(phone, newRecoveryCode()), { code: 'WrongRecoveryCode' })
    const { backups, missing } = await restoreBackups(phone, ` ${code.toLowerCase().replaceAll('-', ' ')}\n`)
    assert.deepEqual([backups, missing], [1, 0])
    await until(phone, 'change', () => chat.info.name === 'Boulder Buddies' && gapsOf(chat).length === 0)
    assert.deepEqual(await shownTexts(chat), ['hello'])

    await backUp(phone)
    assert.deepEqual(await writersOf(phone), ['laptop', 'new'])
    await phone.removeDevice('laptop', { retire: true })
    await backUp(phone)
    assert.deepEqual(await writersOf(phone), ['new'])

    const third = await newPhone(t, alice, { deviceId: 'third' })
    await restoreBackups(third, code)
    const again = await reaches(third, id, 'active')
    assert.deepEqual([again.info.name, await shownTexts(again)], ['Boulder Buddies', ['hello']])
    assert.deepEqual([alice.errors, phone.errors, third.errors], [[], [], []])
  })

  test('gets no disappearing message, and shows a gap for it', async t => {
    const { alice, aliceChat, id } = await pair(t)
    await aliceChat.post('stays')
    await aliceChat.setTimer(3600)
    await aliceChat.post('goes')
    await backedUp(alice)
    const phone = await newPhone(t, alice)
    const chat = await reaches(phone, id, 'active')
    await restoreBackups(phone, code)
    assert.deepEqual([await shownTexts(chat), gapsOf(chat).length], [['stays'], 1])
  })

  test('skips a missing part, keeps the gap, and does not delete that backup', async t => {
    const { alice, aliceChat, id } = await pair(t)
    await fillHistory(alice, 10, 10)
    await aliceChat.post('lost')
    await backedUp(alice)
    await alice.close()
    const spy = new Spy()
    const phone = await newPhone(t, alice, { fetch: spy.fetch })
    const chat = await reaches(phone, id, 'active')
    // The newest conversation is first, and its messages follow its closing.
    let downloads = 0
    spy.before = method =>
      method === 'getDownload' && ++downloads === 2
        ? Response.json({ error: 'UploadNotFound', message: 'gone' }, { status: 404 })
        : undefined
    assert.equal((await restoreBackups(phone, code)).missing, 1)
    assert.deepEqual([await shownTexts(chat), gapsOf(chat).length, (await digestHistory(phone)).count], [[], 1, 10])
    await phone.removeDevice('laptop')
    await backUp(phone)
    assert.deepEqual(await writersOf(phone), ['laptop', 'new'])
  })

  test('learns how far the backup reaches, also at a second attempt, and that it is unfinished', async t => {
    const alice = await open(t)
    await fillHistory(alice, 1, 10)
    await startBackup(alice, code)
    const phone = await newPhone(t, alice)
    assert.equal((await restoreBackups(phone, code)).partial, true)
    await backUp(alice)
    const { createdAt, partial } = await restoreBackups(phone, code)
    assert.equal(partial, undefined)
    await backUp(phone)
    assert.equal((await restoreBackups(phone, code)).createdAt, createdAt)
  })

  test('keeps a backup that has changed since its import', async t => {
    const alice = await open(t)
    await backedUp(alice)
    const phone = await newPhone(t, alice)
    await restoreBackups(phone, code)
    await fillHistory(alice, 1, 10)
    await backUp(alice)
    await phone.removeDevice('laptop')
    await backUp(phone)
    assert.deepEqual(await writersOf(phone), ['laptop', 'new'])
  })
})

describe('a backup', () => {
  test('is needed once there is a message that no member would send again', async t => {
    const { alice, bob, aliceChat, bobChat } = await pair(t)
    assert.equal(await aliceChat.needsBackup(), false)
    await bobChat.post('unanswered')
    await showsMessages(aliceChat, 'unanswered')
    assert.deepEqual([await aliceChat.needsBackup(), await bobChat.needsBackup()], [false, true])
    await bobChat.leave()
    await until(alice, 'change', () => !aliceChat.info.members.includes(bob.did))
    assert.equal(await aliceChat.needsBackup(), true)
  })

  test('writes only the parts that have changed, without compression', async t => {
    const spy = new Spy()
    const { alice, aliceChat } = await pair(t, { fetch: spy.fetch })
    await fillHistory(alice, 2500, 20)
    const text = 'a'.repeat(20_000)
    const long = await aliceChat.post(text)
    await backedUp(alice)
    assert.equal(spy.sizes.splice(0).length, 3 + 1 + 2)
    await backUp(alice)
    assert.deepEqual(spy.sizes, [])

    await aliceChat.post('more')
    await backUp(alice)
    const [part = 0, ...others] = spy.sizes.splice(0)
    assert.ok(part > text.length && others.length === 0)
    const sizeNow = async () => (await listBackups(alice)).backups[0]?.size ?? 0
    const before = await sizeNow()
    await aliceChat.delete(long)
    await backUp(alice)
    assert.ok((await sizeNow()) < before - 0.9 * text.length)

    await alice.conversation(PAST.id).forget()
    await aliceChat.clearHistory()
    await backUp(alice)
    assert.ok((await sizeNow()) < 2000)
  })

  test('sends the news of several conversations in one upload, which keeps no deleted text', async t => {
    const spy = new Spy()
    const alice = await open(t, { fetch: spy.fetch })
    const chats = [await alice.create(), await alice.create(), await alice.create()]
    const postToAll = (text: string) => Promise.all(chats.map(chat => chat.post(text)))
    const uploadsOfUpdate = async () => {
      spy.sizes.length = 0
      await backUp(alice)
      return spy.sizes.length
    }
    const sizeNow = async () => (await listBackups(alice)).backups[0]?.size ?? 0
    await postToAll('one')
    await backedUp(alice)
    await postToAll('two')
    const long = await chats[0]!.post('a'.repeat(20_000))
    assert.deepEqual([await uploadsOfUpdate(), await uploadsOfUpdate()], [1, 0])
    const before = await sizeNow()
    await chats[0]!.delete(long)
    assert.equal(await uploadsOfUpdate(), 1)
    assert.ok((await sizeNow()) < before - 18_000)

    // A backup whose pack is refused must not claim to cover those messages.
    await chats[1]!.post('three')
    spy.before = method =>
      method === 'createUpload'
        ? Response.json({ error: 'QuotaExceeded', message: 'full' }, { status: 400 })
        : undefined
    await assert.rejects(backUp(alice), { code: 'QuotaExceeded' })
    await alice.close()
    const phone = await newPhone(t, alice)
    const restored = await Promise.all(chats.map(({ id }) => reaches(phone, id, 'active')))
    assert.equal((await restoreBackups(phone, code)).missing, 0)
    for (const chat of restored) assert.deepEqual(await shownTexts(chat), ['one', 'two'])
    await until(phone, 'change', () => restored.map(chat => gapsOf(chat).length).join() === '0,1,0')
  })

  test('drops a deleted message from an old part', async t => {
    const { alice, aliceChat, id } = await pair(t)
    const regretted = await aliceChat.post('oops')
    await backedUp(alice)
    await alice.close()
    // Here the message is in a part that gets no further messages.
    const phone = await newPhone(t, alice)
    const chat = await reaches(phone, id, 'active')
    await restoreBackups(phone, code)
    await phone.removeDevice('laptop', { retire: true })
    await backUp(phone)
    await chat.delete(regretted)
    await phone.close()
    const reopened = await open(t, phone.options)
    await backUp(reopened)
    const third = await newPhone(t, alice, { deviceId: 'third' })
    assert.equal((await restoreBackups(third, code)).messages, 1, 'only the deletion')
  })

  test('adds up short visits', async t => {
    const spy = new Spy()
    const alice = await open(t, { fetch: spy.fetch })
    await fillHistory(alice, 4000, 10)
    await startBackup(alice, code)
    const [controller, now] = [new AbortController(), performance.now.bind(performance)]
    t.mock.method(performance, 'now', () => now() + spy.sizes.length * 2000)
    spy.before = () => void (spy.sizes.length === 3 && controller.abort())
    await assert.rejects(backUp(alice, { signal: controller.signal }), { name: 'AbortError' })
    spy.before = undefined
    await backUp(alice)
    assert.equal(spy.sizes.length, 3 + 2 + 1)
    const phone = await newPhone(t, alice)
    await restoreBackups(phone, code)
    assert.equal((await digestHistory(phone)).count, 4000)
  })

  test('is updated by itself, at most hourly', async t => {
    const { alice, aliceChat } = await pair(t)
    const seen: (BackupStatus | undefined)[] = []
    let complete = new Deferred()
    const nextComplete = () => within(60_000, (complete = new Deferred()).promise)
    watchBackup(alice, status => {
      seen.push(status)
      if (status?.completeAt) complete.resolve()
    })
    await Promise.all([nextComplete(), startBackup(alice, code)])
    const updatedAt = async () => (await listBackups(alice)).backups[0]?.updatedAt
    const first = await updatedAt()
    await aliceChat.post('later')
    alice.reconnect()
    await aliceChat.post('and later')
    assert.equal(await updatedAt(), first)

    shiftClock(t, HOUR)
    alice.reconnect()
    await nextComplete()
    assert.notEqual(await updatedAt(), first)
    assert.deepEqual(
      seen.map(status => status && Object.keys(status)),
      [undefined, [], ['completeAt'], ['completeAt']],
    )
  })

  test('gets a new code, and the backups of other devices stay', async t => {
    const alice = await open(t)
    await fillHistory(alice, 10, 10)
    await backedUp(alice)
    const phone = await newPhone(t, alice)
    await restoreBackups(phone, code)
    await backUp(phone)

    const shown = newRecoveryCode()
    await assert.rejects(startBackup(alice, newRecoveryCode(), { shown }), { code: 'WrongRecoveryCode' })
    await startBackup(alice, shown, { shown })
    assert.deepEqual(await writersOf(alice), ['laptop', 'laptop', 'new'])
    await backUp(alice)
    assert.deepEqual(await writersOf(alice), ['laptop', 'new'])

    await startBackup(phone, shown, { shown: newRecoveryCode() })
    await backUp(phone)
    await assert.rejects(restoreBackups(alice, code), { code: 'WrongRecoveryCode' })
    assert.equal((await restoreBackups(alice, shown)).backups, 2)
  })

  test('comes back after another device has deleted it, but not after its own has', async t => {
    const alice = await open(t)
    await fillHistory(alice, 10, 10)
    await backedUp(alice)
    const phone = await newPhone(t, alice)
    const [{ id, size } = assert.fail()] = (await listBackups(phone)).backups
    await deleteBackup(phone, id)
    assert.deepEqual(await writersOf(phone), [])
    await backUp(alice)
    assert.equal((await listBackups(alice)).backups[0]?.size, size)
    await deleteBackup(alice, id)
    assert.deepEqual([await backUp(alice), await writersOf(alice)], [false, []])
  })

  test('is not overwritten by an older copy of the store', async t => {
    const store = copyableStore()
    const alice = await open(t, { store })
    await backedUp(alice)
    const copy = store.copy()
    await fillHistory(alice, 10, 10)
    await backUp(alice)
    await alice.close()
    const older = await open(t, { ...alice.options, store: copy })
    await assert.rejects(backUp(older), { code: 'BackupConflict' })
    assert.equal((await restoreBackups(older, code)).messages, 10)
    await backUp(older)
    assert.deepEqual(await writersOf(older), ['laptop'])
  })

  test('is repaired after a restore of the server', async t => {
    const alice = await open(t)
    await fillHistory(alice, 10, 10)
    await backedUp(alice)
    const snapshot = await cluster.backup()
    await fillHistory(alice, 20, 10)
    await backUp(alice)
    await cluster.restore(snapshot)
    await backUp(alice)
    const { messages, missing } = await restoreBackups(await newPhone(t, alice), code)
    assert.deepEqual([messages, missing], [(await digestHistory(alice)).count, 0])
  })
})

test('a full quota stops only the backup, which keeps the newest messages in pieces that the server accepts', async t => {
  const own = await Cluster.start({ HISTORY_QUOTA_BYTES: '300000', MAX_UPLOAD_BYTES: '100000' }, 1)
  t.after(() => own.close())
  const did = newDid()
  const alice = await open(t, { did, service: own.url, token: () => own.token(did) })
  await fillHistory(alice, 3000, 100)
  await startBackup(alice, code)
  await assert.rejects(backUp(alice), { code: 'QuotaExceeded' })
  const status = new Deferred<BackupStatus | undefined>()
  watchBackup(alice, status.resolve)
  assert.equal((await status.promise)?.error?.code, 'QuotaExceeded')
  const chat = await alice.create()
  await chat.post({ files: [new File([new Uint8Array(90_000)], 'file')] })

  const phone = await newPhone(t, alice)
  assert.equal((await restoreBackups(phone, code)).messages, 1000)
  assert.match((await shownTexts(phone.conversation(PAST.id))).at(-1) ?? '', /^3000 /)
})
