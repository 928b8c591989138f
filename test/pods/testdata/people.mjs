// Usage: people.mjs SERVICE [POD]
//
// Alice and Bob write to each other with the TypeScript client until standard input ends. With POD, Carol is connected
// to that pod alone. The script prints "ready", and at the end a line of JSON.
import { createHmac, randomUUID } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { Catbird, memoryStore, trustOnFirstUse } from '../../../clients/typescript/dist/index.js'

const [service, pod] = process.argv.slice(2)
const INTERVAL_MS = 4000
const PATIENCE_MS = 90_000

function sign(claims) {
  const encode = value => Buffer.from(JSON.stringify(value)).toString('base64url')
  const iat = Math.floor(Date.now() / 1000)
  const signed = `${encode({ alg: 'HS256', typ: 'JWT' })}.${encode({ ...claims, iat, exp: iat + 60, jti: randomUUID() })}`
  return `${signed}.${createHmac('sha256', process.env.JWT_SECRET).update(signed).digest('base64url')}`
}

const changes = new EventEmitter()

async function until(condition) {
  const signal = AbortSignal.timeout(PATIENCE_MS)
  while (!condition()) await once(changes, 'change', { signal })
}

async function signIn(name, service) {
  const did = `did:plc:${name}${randomUUID().slice(0, 8)}`
  const token = async lxm => sign({ iss: did, lxm })
  const options = { service, did, token, deviceId: 'phone', identity: trustOnFirstUse(), store: memoryStore() }
  const me = await Catbird.open(options)
  me.on('error', error => console.error(new Date(), name, error.code, error.message))
  for (const event of ['online', 'conversation', 'change']) me.on(event, () => changes.emit('change'))
  await until(() => me.online)
  return me
}

const report = { sent: 0, lost: [], doubled: [], slowestMs: 0 }
const alice = await signIn('alice', service)
const bob = await signIn('bob', service)
if (pod) (await signIn('carol', pod)).on('online', () => (report.carolOfflineAt ??= new Date()))

const created = await alice.create({ name: 'Rollout', members: [bob.did] })
const invitation = () => bob.conversations().find(chat => chat.id === created.id && chat.info.status === 'active')
await until(invitation)
const chats = [created, invitation()]
await chats[1].accept()

/** When each message that has not arrived yet was sent, by its text. */
const underway = new Map()

async function read(chat, writer) {
  for await (const { sender, text } of chat.messages()) {
    if (sender !== writer.did) continue
    if (underway.has(text)) report.slowestMs = Math.max(report.slowestMs, Date.now() - underway.get(text))
    if (!underway.delete(text)) report.doubled.push(text)
    changes.emit('change')
  }
}

// A rejection ends the process with an error.
read(chats[0], bob)
read(chats[1], alice)
const writing = setInterval(() => {
  const text = `Message ${++report.sent}`
  underway.set(text, Date.now())
  chats[report.sent % 2].post(text)
}, INTERVAL_MS)

console.log('ready')
await once(process.stdin.resume(), 'end')
clearInterval(writing)
await until(() => underway.size === 0).catch(() => report.lost.push(...underway.keys()))
console.log(JSON.stringify(report))
process.exit()
