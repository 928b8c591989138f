// Records the stores and the backups that the latest release writes, for released-timelines.test.ts:
//
//     node build/test/stores/record-timelines.js CLIENT_DIRECTORY URL_OF_MAKE_CHAT > test/stores/COMMIT.json
//
// The output also has the requests that built the conversations, so that a test can replay them on an empty server.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { dumpFiles, dumpIndexedDB, provideIndexedDB } from './containers.js'

const [client, service] = process.argv.slice(2)
const root = mkdtempSync(join(tmpdir(), 'catbird-record-'))

// The server refuses expired key packages, so the recording needs a copy of the client whose packages never expire.
const LIFETIME = '{ notBefore: seconds - DAY_SECONDS, notAfter: seconds + 91n * DAY_SECONDS }'
const sources = readdirSync(join(client, 'dist'))
  .filter(name => name.endsWith('.js'))
  .map(name => [name, readFileSync(join(client, 'dist', name), 'utf8')])
if (!sources.some(([, source]) => source.includes(LIFETIME))) throw new Error('the client has another LIFETIME')
for (const [name, source] of sources)
  writeFileSync(join(root, name), source.replace(LIFETIME, '{ notBefore: 0n, notAfter: 2n ** 40n }'))
writeFileSync(join(root, 'package.json'), '{ "type": "module" }')
symlinkSync(resolve(client, 'node_modules'), join(root, 'node_modules'))

const { Catbird, indexedDBStore, newPoll, readPoll, sqliteStore } = await import(join(root, 'index.js'))
const { fileStore, nodeSqlite } = await import(join(root, 'node.js'))
const { exportHistory, newRecoveryCode } = await import(join(root, 'archive.js'))
const { backUp, startBackup } = await import(join(root, 'backup.js'))
const { readNotification } = await import(join(root, 'push.js'))

// The tests replay all recordings on one server, so each has its own accounts.
const prefix = `did:plc:v${JSON.parse(readFileSync(join(client, 'package.json'), 'utf8')).version.replaceAll('.', '')}`
const token = async did => (await fetch(`${service}/dev/token?did=${did}`, { method: 'POST' })).text()
const base64 = async body => Buffer.from(await new Response(body).arrayBuffer()).toString('base64')
const requests = []
let writing = Promise.resolve()

/** Sends one write at a time, so that `requests` has the server's order. */
function write(did, method, url, init) {
  const sent = writing.then(async () => {
    const body = init.method === 'PUT' ? new Uint8Array(await new Response(init.body).arrayBuffer()) : init.body
    const response = await fetch(url, { ...init, body, signal: undefined })
    if (!response.ok || method === 'createSession') return response
    const isUploaded = ({ upload }) => upload && url.pathname.includes(upload.id)
    if (init.method === 'PUT') requests.find(isUploaded).upload.content = await base64(body)
    else requests.push({ did, method, body })
    if (method === 'createUpload') requests.at(-1).upload = { id: (await response.clone().json()).id }
    return response
  })
  writing = sent.catch(() => {})
  return sent
}

/** Alice uses SQLite, Bob IndexedDB, and the others files. `keys` receives the keys that are written. */
function storeOf(name, directory, keys) {
  mkdirSync(directory, { recursive: true })
  const stores = {
    alice: () => sqliteStore(join(directory, 'catbird.db'), nodeSqlite()),
    bob: () => indexedDBStore('bob'),
  }
  const store = stores[name]?.() ?? fileStore(directory)
  async function open() {
    const opened = await store.open()
    const set = (key, value) => opened.set(key, value).then(() => void keys.add(key))
    const commit = changes => opened.commit(changes).then(() => changes.forEach(([key]) => keys.add(key)))
    return { ...opened, set, ...(opened.commit && { commit }) }
  }
  return { open }
}

provideIndexedDB()

async function open(name, options = {}) {
  const { deviceId = 'laptop' } = options
  const did = prefix + name
  const own = { directory: join(root, `${name}-${deviceId}`), keys: new Set() }
  async function record(url, init) {
    const method = url.pathname.split('.').pop()
    const send = () => (init.body ? write(did, method, url, init) : fetch(url, init))
    return own.intercept?.method === method ? own.intercept.handle(send) : send()
  }
  // Only Carol can verify her phone, so the others hold its messages.
  async function verify(device) {
    if (device.deviceId === 'phone' && device.did !== did) throw new Error('the PDS is down')
    return true
  }
  own.options = {
    service,
    did,
    deviceId,
    token: () => token(did),
    identity: { verify },
    protection: 'preferred',
    store: storeOf(name, own.directory, own.keys),
    fetch: record,
    ...options,
  }
  return Object.assign(await Catbird.open(own.options), { own })
}

const until = (me, id, condition) =>
  new Promise(done => {
    const check = () => me.conversations().some(c => c.id === id && condition(c.info)) && done(me.conversation(id))
    me.on('change', check)
    check()
  })

async function joined(me, id) {
  const chat = await until(me, id, info => info.status === 'active')
  await chat.accept()
  return chat
}

/** Closes `me` while a request of `start` is pending. The server stores the request if `stored` is set. */
async function closeDuring(me, method, stored, start) {
  await new Promise(reached => {
    async function handle(send) {
      if (stored) await send()
      reached()
      throw new Error('the connection broke')
    }
    me.own.intercept = { method, handle }
    for (const change of start()) change.catch(() => {})
  })
  await me.close()
}

const openBob = () => open('bob', { storeKey: new Uint8Array(32).fill(7), readReceipts: true })
let [alice, bob] = [await open('alice'), await openBob()]
const openCarol = () => open('carol', { protection: 'off' })
let carol = await openCarol()

/** Fills a conversation with every kind of message. */
async function talk({ id }) {
  const [a, b] = [await joined(alice, id), await joined(bob, id), await joined(carol, id)]
  const caughtUp = async () => {
    const count = Math.max(a.info.messageCount, b.info.messageCount)
    for (const me of [alice, bob]) await until(me, id, info => info.messageCount >= count)
  }
  await a.send('untyped')
  const question = await a.post('qestion', { id: 'question' })
  await a.edit(question, 'question')
  await caughtUp()
  await b.post({ text: 'answer', replyTo: question })
  await b.react(question, '👍')
  await b.react(question, '👎')
  await b.unreact(question, '👎')
  await b.delete(await b.post('regretted'))
  await caughtUp()
  const file = await a.upload(new TextEncoder().encode('the content'), { name: 'notes.txt', type: 'text/plain' })
  await a.post({ text: 'file', files: [file] })
  await caughtUp()
  const { messageCount } = b.info
  await b.markRead()
  await until(bob, id, info => info.messageCount > messageCount) // the receipt
  await caughtUp()
  return id
}

const convos = {}
const profile = { name: 'Protected', description: 'with roles', policy: { add: 'admins' } }
convos.protected = await talk(await alice.create({ ...profile, members: [bob.did, carol.did] }))
await alice.conversation(convos.protected).appoint(bob.did)
convos.plain = await talk(await carol.create({ name: 'Plain', members: [alice.did, bob.did] }))
convos.direct = (await alice.direct(bob.did)).id
await joined(bob, convos.direct)
await alice.conversation(convos.direct).post('hello')
await until(bob, convos.direct, info => info.messageCount === 1)

// What release 0.4 has added. Erin is added while Carol is away.
const club = await alice.create({ name: 'Club', members: [carol.did] })
convos.club = club.id
await joined(carol, club.id)
const [erin, frank] = [await open('erin'), await open('frank')]
for (const me of [erin, frank]) await me.close()
async function carolShows(...kinds) {
  const timeline = await carol.conversation(club.id).timeline()
  while (timeline.entries.map(entry => entry.kind).join() !== kinds.join()) await setTimeout(100)
}
await club.add(frank.did)
await carolShows('joined')
await club.remove(frank.did)
await carolShows('joined', 'left')
await club.add(frank.did)
const FRANK = ['joined', 'left', 'joined']
await carolShows(...FRANK)
await carol.close()
await club.add(erin.did)
await club.post({
  text: 'photo',
  files: [{ data: new TextEncoder().encode('kept'), name: 'a.txt', type: 'text/plain' }],
})
carol = await openCarol()
await carolShows(...FRANK, 'joined', 'message')
await club.post({ text: 'poll', custom: { type: 'com.example.poll', value: [1, 2] } })
await club.setProfile({ name: 'Climbing club' })
await club.setTimer(86_400)
await club.post('disappearing')
await until(carol, club.id, info => info.lastMessage?.text === 'disappearing')
await carol.conversation(club.id).mute()
await carol.conversation(club.id).archive()

const phone = await open('carol', { deviceId: 'phone', protection: 'off' })
for (const id of [convos.protected, convos.plain]) {
  const chat = await joined(phone, id)
  await chat.post('held 1')
  await chat.post('held 2')
  for (const me of [alice, bob]) await until(me, id, info => info.held === 2)
}
for (const me of [alice, bob, carol, phone]) await me.close()

// The messages of a stranger's invitation are held too, but no event announces them.
const dave = await open('dave', { protection: 'off' })
const invitation = await dave.create({ name: 'Invitation', members: [alice.did, bob.did] })
convos.invitation = invitation.id
await invitation.post('welcome')
await dave.close()
alice = await open('alice')
bob = await openBob()
const holds = me => [...me.own.keys].some(key => key.startsWith('held') && key.includes(invitation.id))
while (!holds(alice) || !holds(bob)) await setTimeout(100)

// What release 0.6 has added. Heidi's laptop joins late, and gets a copy of the open poll. In the recording of
// release 0.6, her account joins with it.
const tablet = await open('heidi', { deviceId: 'tablet' })
const choir = await alice.create({ name: 'Choir', members: [bob.did, tablet.did] })
await joined(tablet, choir.id)
await tablet.close()
convos.choir = choir.id
const bobsChoir = await joined(bob, choir.id)
async function eventually(condition) {
  while (!(await condition())) await setTimeout(100)
}
async function pollWithVotes(question, single, votes) {
  const id = await choir.post(newPoll({ question, options: ['Friday', 'Saturday'], single }))
  await eventually(() => bobsChoir.entry(id))
  for (const [chat, option] of votes) await chat.vote(id, option)
  const bobsLast = votes.at(-1)[1]
  await eventually(async () => readPoll(await choir.entry(id)).options[bobsLast].voters.includes(bob.did))
  return id
}
const closed = await pollWithVotes('Rehearsal?', false, [
  [choir, 0],
  [choir, 1],
  [bobsChoir, 1],
])
await choir.closePoll(closed, 'Result')
const poll = await pollWithVotes('Concert?', true, [
  [choir, 0],
  [bobsChoir, 0],
  [bobsChoir, 1],
])
const address = await choir.post('Old Street')
await choir.edit(address, 'New Street')
for (const id of [poll, address]) await choir.pin(id)
const mention = await choir.post({ text: 'hello @bob.test', mentions: [bob.did] })
const pushDirectory = join(root, 'heidi-push')
const heidi = await open('heidi', { pushStore: fileStore(pushDirectory) })
const heidisChoir = await joined(heidi, choir.id)
await until(alice, choir.id, info => info.mayLack?.includes(heidi.did))
await choir.sendAgain(await choir.offerAgain([poll]))
const anew = await choir.postAnew(address)
await bobsChoir.mute({ exceptMentions: true })
for (const me of [heidi, bob]) await until(me, choir.id, info => info.pins?.includes(anew))
await eventually(() => heidisChoir.entry(poll))
await heidi.close()

// Heidi's notifications read the first two of three messages, and leave a checkpoint.
const pushed = []
for (const text of ['push 1', 'push 2', 'push 3']) pushed.push((await choir.entry(await choir.post(text))).seq)
await readNotification(heidi.own.options, { convoId: choir.id, seq: pushed[1] })
await until(bob, choir.id, info => info.lastMessage?.text === 'push 3')
const marks = { closed, poll, anew, mention, pushed, service }

// What release 0.7 has added. Ivy has stored her share of the history, and Judy's still waits on the server.
const hike = await alice.create({ name: 'Hike', members: [bob.did], history: true })
convos.hike = hike.id
const bobsHike = await joined(bob, hike.id)
const meeting = await bobsHike.post('Meet at the hut, the key safe is 4711')
await bobsHike.edit(meeting, 'Meet at the hut')
await bobsHike.post({
  text: 'map',
  files: [{ data: new TextEncoder().encode('the way'), name: 'map.txt', type: 'text/plain' }],
})
const route = await hike.post(newPoll({ question: 'Route?', options: ['Ridge', 'Valley'], single: true }))
await eventually(() => bobsHike.entry(route))
await hike.vote(route, 0)
await bobsHike.vote(route, 0)
await bobsHike.vote(route, 1)
await eventually(async () => (await hike.entry(route)).poll.options[1].voters.includes(bob.did))
await hike.pin(meeting)
const [ivy, judy] = [await open('ivy'), await open('judy')]
await judy.close()
await hike.add(ivy.did, judy.did)
const ivysHike = await joined(ivy, hike.id)
await eventually(async () => (await ivysHike.entry(meeting)) && (await ivysHike.entry(route)) && !ivysHike.info.loading)
await closeDuring(ivy, 'sendMessage', false, () => [ivysHike.vote(route, 1)])

const code = newRecoveryCode()
const archive = { code, content: await base64(exportHistory(alice, code)) }

// What release 0.5 has added.
const link = await alice.conversation(convos.club).link('https://chat.example/')
const grace = await open('grace')
await grace.askToJoin(link.url)
await grace.close()
await startBackup(alice, code)
await backUp(alice)

// Messages to the groups wait for the phone, so they stay in the outbox.
async function queue(me, id, text) {
  const timeline = await me.conversation(id).timeline()
  await new Promise(done => {
    timeline.subscribe(() => timeline.entries.at(-1).text === text && done())
    me.conversation(id)
      .post(text)
      .catch(() => {})
  })
}
await queue(alice, convos.protected, 'queued')
await queue(bob, convos.plain, 'queued')
const [aliceChat, bobChat] = [alice, bob].map(me => me.conversation(convos.direct))
await closeDuring(bob, 'commit', false, () => [bobChat.setProfile({ name: 'Renamed' })])
await closeDuring(alice, 'sendMessage', true, () => [aliceChat.post('pending')])

const times = {}
for (const convoId of Object.values(convos)) {
  const headers = { authorization: `Bearer ${await token(convoId === convos.invitation ? dave.did : alice.did)}` }
  const query = new URLSearchParams({ convoId, sinceSeq: 0, limit: 100, markRead: false, deleted: true })
  const page = await (await fetch(`${service}/xrpc/blue.catbird.mls.getMessages?${query}`, { headers })).json()
  const entries = [...page.messages, ...(page.deleted ?? [])]
  times[convoId] = Object.fromEntries(entries.map(({ seq, createdAt }) => [seq, createdAt]))
}

const stores = {
  alice: dumpFiles(alice.own.directory),
  bob: await dumpIndexedDB('bob'),
  carol: dumpFiles(carol.own.directory),
  heidi: dumpFiles(heidi.own.directory),
  heidisPushes: dumpFiles(pushDirectory),
  ivy: dumpFiles(ivy.own.directory),
  judy: dumpFiles(judy.own.directory),
}
const recording = { prefix, convos, stores, archive, link, choir: marks, hike: { meeting, route }, times, requests }
console.log(JSON.stringify(recording, null, 2))
rmSync(root, { recursive: true })
