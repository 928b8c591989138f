// tier: long, slow
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Attachment, Options } from '@catbird/client'
import { historyRequests, requestHistory } from '@catbird/client/archive'
import { fileStore } from '@catbird/client/node'
import { Deferred } from '../src/base/async.js'
import { cluster, joined, newDid, newDirectory, open, reaches, until } from './support/clients.js'
import { Cluster } from './support/cluster.js'
import { assertContent, entryWhere, keeps, limitedStore, Network, photo } from './support/files.js'
import { replayScene } from './support/scenes.js'
import { messagesIn, showsMessages } from './support/timeline.js'

const isPiece = (key: string) => key.startsWith('file/')

async function setUp(t: TestContext, options: Partial<Options> = {}) {
  const [store, network] = [limitedStore(), new Network()]
  const [alice, bob] = await Promise.all([open(t, { store, fetch: network.fetch, ...options }), open(t)])
  const chat = await alice.create({ members: [bob.did] })
  return { alice, bob, chat, bobChat: await joined(bob, chat.id), store, network }
}

/** The server treats an upload that has waited for a day like a deleted one. */
async function expireUpload(did: string, { url }: Attachment): Promise<void> {
  const [convoId, id] = url.slice('catbird:'.length).split('/')
  await cluster.call(did, 'deleteUpload', { convoId, id })
}

/** Makes the client's pauses and its stopwatch run a thousand times faster. */
function hurry(t: TestContext): void {
  const [timeout, elapsed] = [globalThis.setTimeout, performance.now.bind(performance)]
  let skipped = 0
  t.mock.method(performance, 'now', () => elapsed() + skipped)
  t.mock.method(globalThis, 'setTimeout', (callback: (...args: unknown[]) => void, ms = 0, ...args: unknown[]) => {
    if (!new Error().stack?.includes('.sleep')) return timeout(callback, ms, ...args)
    skipped += ms
    return timeout(callback, ms / 1000)
  })
}

test('a message with a file survives an outage and a restart, and is encrypted in the store', async t => {
  const directory = newDirectory()
  const options = { store: fileStore(directory), storeKey: new Uint8Array(32).fill(1) }
  const { alice, chat, bobChat, network } = await setUp(t, options)
  const file = photo(3 << 20)
  network.offline = true
  const posts = [chat.post({ text: 'Photo', files: [file] }), chat.post('Text')]
  const rejected = Promise.all(posts.map(posted => assert.rejects(posted, { code: 'Closed' })))
  await alice.close()
  await rejected

  network.offline = false
  await open(t, alice.options)
  const [entry] = messagesIn(await showsMessages(bobChat, 'Photo', 'Text'))
  await assertContent(bobChat, entry!.files[0], file)
})

test('uploads wait for as long as the server is out of reach, but not for a store that fails', async t => {
  const { chat, bobChat, network } = await setUp(t)
  const file = photo()
  hurry(t)
  const since = performance.now()
  network.before = () => (network.offline = network.count('PUT') > 0 && performance.now() - since < 700_000)
  const [uploaded] = await Promise.all([chat.upload(file), chat.post({ text: 'First', files: [file] })])
  await assertContent(chat, uploaded, file)

  network.offline = false
  network.before = method => method === 'PUT' && Promise.reject(new TypeError('CORS'))
  const failing = assert.rejects(chat.post({ text: 'Second', files: [file] }), { code: 'UploadFailed' })
  await Promise.all([failing, chat.post('Text')])
  network.before = () => undefined
  await chat.retry((await entryWhere(chat, entry => entry.status === 'failed')).id)
  await assertContent(bobChat, messagesIn(await showsMessages(bobChat, 'First', 'Text', 'Second'))[2]!.files[0], file)
})

test('an upload that expires while its message waits is repeated', async t => {
  const { alice, chat, bobChat, network } = await setUp(t)
  const file = photo()
  const uploaded = await chat.upload(file)
  const sending = network.hold('sendMessage')
  const posted = chat.post({ text: 'Old', files: [uploaded, file] })
  await sending.reached
  const waiting = await entryWhere(chat, entry => entry.text === 'Old')
  const edited = chat.edit(waiting.id, 'New')
  await entryWhere(chat, entry => entry.edited)
  for (const attachment of waiting.files) await expireUpload(alice.did, attachment)
  sending.release()
  await edited
  const [entry] = messagesIn(await showsMessages(bobChat, 'New (edited)'))
  assert.equal(entry!.id, await posted)
  for (const attachment of entry!.files) await assertContent(bobChat, attachment, file)

  const discarded = await chat.upload(file)
  await chat.discardUpload(discarded)
  await assert.rejects(chat.post({ files: [discarded] }), { code: 'UploadNotFound' })
})

test('a refused file fails with its message, stays through freeFiles(), and goes when that is discarded', async t => {
  const own = await Cluster.start({ UPLOAD_QUOTA_BYTES: '100000', MAX_UPLOAD_BYTES: '90kB' }, 1)
  const [did, store] = [newDid(), limitedStore()]
  const me = await open(t, { did, store, service: own.url, token: () => own.token(did) })
  t.after(() => own.close())
  const chat = await me.create()
  await assert.rejects(chat.post({ files: [photo(60_000), photo(60_000)] }), { code: 'QuotaExceeded' })
  await me.freeFiles()
  assert.equal((await me.fileUsage()).files, 2)
  await chat.discard((await entryWhere(chat, entry => entry.status === 'failed')).id)
  await store.until(() => store.fileKeys().length === 0)
  await assert.rejects(chat.post({ files: [photo(), new Blob(Array(60).fill(photo(1 << 20)))] }), {
    code: 'UploadTooLarge',
  })
  for (const bad of ['a.png', null, { data: 'text' }, { data: photo(), name: 1 }])
    await assert.rejects(chat.post({ files: [photo(), bad as unknown as Blob] }), { code: 'InvalidRequest' })
  assert.deepEqual([store.fileKeys(), (await chat.timeline()).entries], [[], []])
})

test('a message whose conversation is replaced during the upload takes its file to the successor', async t => {
  const { alice, bob, chat, bobChat, network, store } = await setUp(t)
  await chat.appoint(bob.did)
  await until(bob, 'change', () => bobChat.info.admins.includes(bob.did))
  const [file, put] = [photo(), network.hold('PUT')]
  const failed = assert.rejects(chat.post({ text: 'Photo', files: [file] }), { code: 'ConvoReplaced' })
  const { signal } = await put.reached
  const bobNext = await bobChat.replace()
  await failed
  const next = await joined(alice, bobNext.id)
  assert.ok(signal?.aborted)
  put.release()
  await next.retry((await entryWhere(next, entry => entry.status === 'failed')).id)
  await assertContent(bobNext, messagesIn(await showsMessages(bobNext, 'Photo'))[0]!.files[0], file)
  await keeps(store, next, 1)
  await next.clearHistory()
  assert.deepEqual(store.fileKeys(), [])
})

test('deleting a message ends its upload, and frees the quota and the store', async t => {
  const { alice, chat, bobChat, network, store } = await setUp(t)
  const second = new Deferred<RequestInit>()
  network.before = (method, init) =>
    method === 'PUT' && network.count('PUT') === 2 && new Promise(() => second.resolve(init))
  const posts = [chat.post({ text: 'Photos', files: [photo(), photo()] }), chat.post('Text')]
  const { signal } = await second.promise
  await chat.delete((await entryWhere(chat, entry => entry.text === 'Photos')).id)
  await Promise.all(posts)
  await showsMessages(bobChat, 'Text')
  await store.until(() => store.fileKeys().length === 0)
  assert.deepEqual([signal?.aborted, network.count('deleteUpload'), alice.errors], [true, 2, []])
})

test('a file whose message is deleted during the download is not kept', async t => {
  const { chat, bobChat, network, store } = await setUp(t, { fetchFilesUpTo: 0 })
  await bobChat.post({ text: 'Photo', files: [photo()] })
  const { id, files } = await entryWhere(chat, entry => entry.text === 'Photo')
  const get = network.hold('GET')
  const downloading = chat.download(files[0]!).catch((error: unknown) => error)
  await get.reached
  // The server deletes the bytes a moment after the message, so this message keeps them there.
  await bobChat.post({ text: 'Again', files, expiresIn: 3600 })
  await entryWhere(chat, entry => entry.text === 'Again')
  await bobChat.delete(id)
  await chat.clearHistory()
  get.release()
  assert.ok((await downloading) instanceof Blob)
  assert.deepEqual(store.fileKeys(), [])
})

test('no response of a proxy counts as a file, as its absence or as its arrival', async t => {
  const page = (status: number, type: string, text: string) =>
    new Response(text, { status, headers: { 'content-type': type } })
  const login = (times = 1) => page(200, 'text/html', '<html>Sign in to the hotel</html>'.repeat(times))
  const pages = () => [
    login(),
    login(100),
    page(200, 'application/json', '{"status":"maintenance"}'),
    page(404, 'text/html', '<html>Not Found</html>'),
    page(404, 'text/plain', '404 page not found'),
  ]
  let answers: Response[] = []
  const viaProxy: typeof fetch = async (url, init) =>
    (String(url).includes('/blobs/') ? answers.shift() : undefined) ?? fetch(url, init)
  const { alice, chat, bobChat, store } = await setUp(t, { fetch: viaProxy })
  const file = photo()
  hurry(t)

  await t.test('in the background', async () => {
    answers = pages()
    await bobChat.post({ files: [file] })
    await keeps(store, chat, 1)
  })
  await t.test('in download()', async () => {
    const { files } = await entryWhere(chat, entry => entry.files.length > 0)
    for (const answer of pages()) {
      await alice.freeFiles()
      answers = [answer]
      await assertContent(chat, files[0], file)
    }
    await alice.freeFiles()
    answers = [page(404, 'application/xml', '<Error><Code>NoSuchKey</Code></Error>')]
    await assert.rejects(assertContent(chat, files[0], file), { code: 'UploadNotFound' })
  })
  await t.test('in an upload', async () => {
    answers = Array.from({ length: 5 }, () => login())
    await chat.post({ text: 'Photo', files: [file] })
    await assertContent(bobChat, (await entryWhere(bobChat, entry => entry.text === 'Photo')).files[0], file)
  })
})

test('nothing is fetched for an invitation until it is accepted', async t => {
  const { alice, bob, chat, bobChat, network, store } = await setUp(t)
  await bobChat.post('Alice knows this device, so she can read it in an invitation')
  const invitation = await bob.create({ members: [alice.did] })
  await invitation.post({ files: [photo()] })
  const invited = await reaches(alice, invitation.id, 'active')
  await bobChat.post({ files: [photo()] })
  await keeps(store, chat, 1)
  assert.deepEqual([network.count('getDownload'), (await invited.fileUsage()).files], [1, 0])
  await invited.accept()
  await keeps(store, invited, 1)
})

test('a device that was away fetches the files from before its removal', async t => {
  const [store, network] = [limitedStore(), new Network()]
  const [alice, bob] = await Promise.all([open(t), open(t, { store, fetch: network.fetch })])
  const chat = await alice.create({ members: [bob.did] })
  await joined(bob, chat.id)
  await bob.close()
  await chat.post({ files: [photo(), photo()] })
  await chat.remove(bob.did)
  const download = network.hold('GET')
  const ended = await reaches(await open(t, bob.options), chat.id, 'removed')
  download.release()
  await keeps(store, ended, 2)
})

test('a restart in the middle of storing leaves no pieces, and the fetch starts again', async t => {
  let crash: Deferred | undefined
  const store = limitedStore(key => {
    if (!crash || !/^file\/.*\/1$/.test(key)) return true
    copies.push(store.copy())
    crash.resolve()
    return true
  })
  const copies: ReturnType<typeof store.copy>[] = []
  const { alice, chat, bobChat } = await setUp(t, { store })
  const file = photo(2 << 20)
  crash = new Deferred()
  await chat.post({ files: [file] })
  crash = new Deferred()
  await chat.clearHistory()
  await bobChat.post({ text: 'Photo', files: [file] })
  await crash.promise
  await alice.close()
  crash = undefined

  const restart = (copy: (typeof copies)[number], options?: Partial<Options>) => {
    store.values.clear()
    for (const [key, value] of copy.values) store.values.set(key, value)
    assert.ok(store.fileKeys().some(isPiece))
    return open(t, { ...alice.options, ...options })
  }
  const offline = await restart(copies[0]!, { fetch: () => Promise.reject(new TypeError('offline')) })
  await store.until(() => store.fileKeys().length === 0)
  await offline.close()
  const again = (await restart(copies[1]!)).conversation(chat.id)
  await keeps(store, again, 1)
  await assertContent(again, (await entryWhere(again, entry => entry.text === 'Photo')).files[0], file)
})

test('a full store refuses files, and leaves room for messages', async t => {
  const used = () => [...store.values.values()].reduce((sum, value) => sum + value.length, 0)
  const store: ReturnType<typeof limitedStore> = limitedStore((_, value) => used() + value.length < 5 << 20)
  const { alice, chat, bobChat } = await setUp(t, { store })
  const file = photo(2 << 20)
  const id = await chat.post({ files: [file] }, { id: 'first' })
  await bobChat.post({ text: 'Photo', files: [file] })
  await until(alice, 'error', () => alice.errors.length > 0)
  assert.deepEqual(alice.errors, ['StoreFull'])
  await assertContent(chat, (await entryWhere(chat, entry => entry.text === 'Photo')).files[0], file)
  await assert.rejects(chat.post({ files: [photo(), file] }), { code: 'StoreFull' })
  assert.equal(await chat.post({ files: [file] }, { id: 'first' }), id)
  await chat.post('x'.repeat(100_000))
  assert.deepEqual(await alice.fileUsage(), { files: 1, bytes: file.size })
  await alice.freeFiles()
  await chat.post({ files: [file] })
})

test('a damaged piece is downloaded again, and storing a file reads no other', async t => {
  const { chat, store, network, alice } = await setUp(t, { storeKey: new Uint8Array(32) })
  const file = photo()
  const { files } = (await chat.entry(await chat.post({ files: [file] })))!
  store.values.get(store.fileKeys().find(isPiece)!)!.fill(0, 20, 30)
  for (let i = 0; i < 2; i++) await assertContent(chat, files[0], file)
  assert.deepEqual([network.count('GET'), alice.errors], [1, []])

  const earlier = store.fileKeys().filter(isPiece)
  const get = t.mock.method(store.values, 'get')
  await chat.post({ files: [file] })
  assert.ok(get.mock.calls.every(call => !earlier.includes(call.arguments[0])))
})

test('a transfer includes files by choice, and an import that lacks room for them continues later', async t => {
  const old = await open(t)
  const chats = [await old.create(), await old.create()]
  const file = photo((2 << 20) + 1)
  const ids = await Promise.all(chats.map(chat => chat.post({ text: 'Photo', files: [file] })))
  for (const [i, chat] of chats.entries()) await cluster.expire(chat.id, (await chat.entry(ids[i]!))!.seq!)
  let hasRoom = false
  const phone = await open(t, { did: old.did, deviceId: 'phone', store: limitedStore(key => hasRoom || !isPiece(key)) })
  const own = await requestHistory(phone)
  const [incoming] = await historyRequests(old)
  await Promise.all([own.code(), incoming!.code()])
  await incoming!.approve({ files: true })
  await assert.rejects(own.confirm(), { code: 'StoreFull' })
  const entries = await Promise.all(chats.map(({ id }, i) => phone.conversation(id).entry(ids[i]!)))
  hasRoom = true
  assert.equal((await own.confirm()).files, 2)
  for (const entry of entries) await assertContent(phone.conversation(entry!.convoId), entry!.files[0], file)
})

test('the files in a store of release 0.3 are fetched after the upgrade', async t => {
  const { id, message, device } = await replayScene<{ id: string; message: string }>(t, '0.3-file')
  const store = limitedStore()
  for (const [key, value] of device('bob').store.values) store.values.set(key, value)
  await keeps(store, await open(t, { ...device('bob'), store }), 1)
  await (await open(t, device('alice'))).conversation(id).delete(message)
  await store.until(() => store.fileKeys().length === 0)
})

test('sendAgain() uploads the files that have expired', async t => {
  const store = limitedStore()
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const chat = await alice.direct(bob.did)
  await joined(bob, chat.id)
  await bob.signOut()
  const files = Array.from({ length: 32 }, () => photo())
  await chat.post({ text: 'Photos', files })
  await cluster.expire(chat.id, 1000)
  const phoneChat = await joined(await open(t, { did: bob.did, deviceId: 'phone', store }), chat.id)
  await until(alice, 'change', () => chat.info.toSendAgain)
  await chat.sendAgain()
  await keeps(store, phoneChat, files.length)
  const [file] = (await entryWhere(phoneChat, entry => entry.text === 'Photos')).files
  await assertContent(phoneChat, file, files[0]!)
  const input = { convoId: chat.id, id: '0'.repeat(32), sha256: Buffer.from(file!.sha256).toString('hex') }
  await assert.rejects(cluster.call(newDid(), 'getDownload', input), /UploadNotFound/)
})
