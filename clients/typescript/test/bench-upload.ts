// Measures what the client uploads when it adds one member, in a plain conversation and in a protected one.
// It leaves out the welcome. LEAVES sets the size of the group.
import assert from 'node:assert/strict'
import { Catbird, memoryStore, tsMls, type Options } from '@catbird/client'
import { fromBase64, randomId, toBase64 } from '../src/base/bytes.js'
import { atMost, setting } from './bench-figures.js'
import { decodeAs } from './mls/support.js'
import type { Cluster } from './support/cluster.js'

const LEAVES = setting('LEAVES', 300, 12)
const DEVICES_PER_ACCOUNT = 10
const MAX_BYTES = 40_750
const PROTECTED_EXTENSION = 0xf0c1

/** Registers this many devices, and returns their accounts. They use only the engine, which makes them cheap. */
async function registerAccounts(cluster: Cluster, devices: number): Promise<string[]> {
  const engine = await tsMls()
  const dids = Array.from({ length: Math.ceil(devices / DEVICES_PER_ACCOUNT) }, () => `did:plc:${randomId()}`)
  for (let i = 0; i < devices; i++) {
    const [did = '', deviceId] = [dids[i % dids.length], `device-${String(i)}`]
    const { message } = await engine.createKeyPackage(await engine.createSigner(did, deviceId))
    const keyPackages = [{ keyPackage: toBase64(message), cipherSuite: engine.cipherSuite }]
    await cluster.call(did, 'publishKeyPackages', { deviceId, keyPackages })
  }
  return dids
}

async function isProtected(cluster: Cluster, did: string, convoId: string) {
  const { groupInfo } = await cluster.call<{ groupInfo: string }>(did, 'getGroupInfo', { convoId })
  const { extensions } = decodeAs('mls_group_info', fromBase64(groupInfo)).groupInfo.groupContext
  return extensions.some(extension => extension.extensionType === PROTECTED_EXTENSION)
}

/** Returns the size of all request bodies during add(), without the welcome. */
async function uploadedBytes(cluster: Cluster, kind: 'plain' | 'protected') {
  const did = `did:plc:${randomId()}`
  const members = await registerAccounts(cluster, LEAVES - 1)
  const newcomer = await registerAccounts(cluster, 1)
  const bodies: NonNullable<RequestInit['body']>[] = []
  const options: Options = {
    service: cluster.url,
    did,
    deviceId: 'laptop',
    token: () => cluster.token(did),
    store: memoryStore(),
    identity: { verify: () => Promise.resolve(true) },
    fetch(input, init) {
      if (init?.body) bodies.push(init.body)
      return fetch(input, init)
    },
  }
  const client = await Catbird.open(kind === 'plain' ? { ...options, protection: 'off' } : options)
  try {
    const chat = await client.create({ name: 'Climbing', members })
    bodies.length = 0
    await chat.add(...newcomer)
    const inputs = await Promise.all(bodies.map(async body => (await new Response(body).json()) as object))
    assert(inputs.some(input => 'commit' in input))
    assert.equal(await isProtected(cluster, did, chat.id), kind === 'protected')
    return Buffer.byteLength(inputs.map(input => JSON.stringify({ ...input, welcomeMessage: undefined })).join(''))
  } finally {
    await client.close()
  }
}

export async function upload(cluster: Cluster): Promise<void> {
  const plain = await uploadedBytes(cluster, 'plain')
  const current = await uploadedBytes(cluster, 'protected')
  console.log(`bytes uploaded to add one member to ${String(LEAVES)} leaves, without the welcome`)
  console.log(`  plain: ${plain.toLocaleString('en')}`)
  console.log(`  protected: ${current.toLocaleString('en')}, ${atMost(Math.min(MAX_BYTES, plain / 4), current)}`)
}
