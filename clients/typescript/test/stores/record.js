// Records the stores that a release writes, for released.test.ts. Run it once for each new format:
//
//     node test/stores/record.js CLIENT_DIRECTORY URL_OF_MAKE_CHAT > test/stores/COMMIT.json
//
// The output also has the requests that built the conversation, so that a test can replay them on an empty server.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'

const [client, service] = process.argv.slice(2)
const { Catbird } = await import(resolve(client, 'dist/index.js'))
const { fileStore } = await import(resolve(client, 'dist/node.js'))

const root = mkdtempSync(join(tmpdir(), 'catbird-record-'))
const storeKey = new Uint8Array(32).fill(7)
const requests = []
let intercept

async function open(name, storeKey) {
  const did = `did:plc:frozen${name}`
  const directory = join(root, name)
  async function record(url, init) {
    const method = url.pathname.split('.').pop()
    const send = async () => {
      const response = await fetch(url, init)
      if (response.ok && init.body && method !== 'createSession') requests.push({ did, method, body: init.body })
      return response
    }
    return intercept?.method === method ? intercept.handle(send) : send()
  }
  const me = await Catbird.open({
    service,
    did,
    deviceId: 'laptop',
    token: async () => (await fetch(`${service}/dev/token?did=${did}`, { method: 'POST' })).text(),
    identity: { verify: async () => true },
    store: fileStore(directory),
    storeKey,
    fetch: record,
  })
  return Object.assign(me, { directory })
}

const until = (me, condition) =>
  new Promise(done => {
    const check = () => me.conversations().some(c => condition(c.info)) && done()
    me.on('change', check)
    check()
  })

/** Closes `me` while a request of `start` is pending. The server stores the request if `stored` is set. */
async function closeDuring(me, method, stored, start) {
  await new Promise(reached => {
    async function handle(send) {
      if (stored) await send()
      reached()
      throw new Error('the connection broke')
    }
    intercept = { method, handle }
    for (const change of start()) change.catch(() => {})
  })
  await me.close()
  intercept = undefined
}

const [alice, bob, carol] = [await open('alice'), await open('bob', storeKey), await open('carol')]
await carol.close() // Her welcome waits for a key package in her store.
const chat = await alice.create({ name: 'Frozen', members: [bob.did, carol.did] })
await chat.send('one', { id: 'one' })
await until(bob, info => info.messageCount === 1)
const bobChat = bob.conversation(chat.id)
await bobChat.send('two')
await until(alice, info => info.messageCount === 2)
await closeDuring(bob, 'commit', false, () => [bobChat.updateKeys(), bobChat.send('queued by Bob')])
await closeDuring(alice, 'sendMessage', true, () => [chat.send('pending'), chat.send('queued by Alice')])

const files = ({ directory }) =>
  Object.fromEntries(readdirSync(directory).map(name => [name, readFileSync(join(directory, name), 'base64')]))
const stores = { alice: files(alice), bob: files(bob), carol: files(carol) }
console.log(JSON.stringify({ convoId: chat.id, stores, requests }, null, 2))
rmSync(root, { recursive: true })
