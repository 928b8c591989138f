// Sends one message between two clients of one version, and reports the peak of this process's resident bytes.
import assert from 'node:assert/strict'
import { randomId } from '../src/base/bytes.js'
import { DevServer } from './support/dev.js'
import { importClient } from './support/released.js'

const MESSAGE_BYTES = 9_000_000

const [moduleUrl = '', service = ''] = process.argv.slice(2)
const { Catbird, memoryStore } = await importClient(moduleUrl)

function open() {
  const did = `did:plc:${randomId()}`
  const identity = { verify: () => Promise.resolve(true) }
  const token = () => new DevServer(service).token(did)
  return Catbird.open({ service, did, deviceId: 'laptop', token, store: memoryStore(), identity })
}

const [sender, receiver] = [await open(), await open()]
const chat = await sender.create({ members: [receiver.did] })
while (receiver.conversations()[0]?.info.status !== 'active')
  await new Promise(resolve => receiver.on('change', resolve))
await receiver.conversation(chat.id).accept()
await chat.send(new Uint8Array(MESSAGE_BYTES).fill(0x61))
const next = await receiver.conversation(chat.id).messages().next()
assert.equal(next.done ? 0 : next.value.data.length, MESSAGE_BYTES)
process.send?.(process.resourceUsage().maxRSS * 1024, () => process.exit())
