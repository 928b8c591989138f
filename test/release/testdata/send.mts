// Alice sends Bob an encrypted message. The environment has the variables of catbird-server dev.
import { Catbird, trustOnFirstUse, type Conversation } from '@catbird/client'
import { fileStore } from '@catbird/client/node'

setTimeout(() => {
  throw new Error('the message did not arrive')
}, 120_000).unref()

const open = (name: string) =>
  Catbird.open({
    service: new URL(process.env.api ?? '').origin,
    did: `did:plc:${name}`,
    deviceId: 'terminal',
    token: () => Promise.resolve(process.env[name] ?? ''),
    store: fileStore(`keys/${name}`),
    identity: trustOnFirstUse(),
  })

const bob = await open('bob')
const alice = await open('alice')
const invitation = new Promise<Conversation>(resolve => bob.on('conversation', resolve))
const chat = await alice.create({ name: 'Climbing', members: ['did:plc:bob'] })
const joined = await invitation
await joined.accept()
await chat.send('hello from Node')
for await (const message of joined.messages()) {
  console.log(`${message.sender}: ${message.text}`)
  break
}
await Promise.all([alice.close(), bob.close()])
