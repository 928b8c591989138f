// The other members of the benchmarks' groups. They use only the engine, which makes a thousand of them affordable.
import { tsMls, type Group, type KeyPackage } from '@catbird/client'
import { fromBase64, randomId, sha256, toBase64 } from '../src/base/bytes.js'
import type { Cluster } from './support/cluster.js'

const DEVICES_PER_ACCOUNT = 10
const engine = await tsMls()
const { cipherSuite } = engine

type Package = { did: string; message: Uint8Array }
type Sender = { did: string; group: Group }

const newDid = () => `did:plc:${randomId()}`

async function fetchPackages(cluster: Cluster, caller: string, dids: string[]): Promise<Package[]> {
  type Found = { keyPackages: { keyPackage: string }[] }
  return Promise.all(
    dids.map(async did => {
      const { keyPackages } = await cluster.call<Found>(caller, 'getKeyPackages', { dids: did })
      return { did, message: fromBase64(keyPackages[0]!.keyPackage) }
    }),
  )
}

/** Returns a commit that adds the packages, and the fields of its request. */
async function commit(group: Group, packages: Package[]) {
  const result = await group.commit(
    packages.map(p => p.message),
    [],
  )
  const input = {
    commit: toBase64(result.message),
    groupInfo: toBase64(result.groupInfo),
    welcomeMessage: toBase64(result.welcome!),
    keyPackageHashes: await Promise.all(
      packages.map(async ({ did, message }) => ({ did, hash: await sha256(message) })),
    ),
  }
  return { ...result, input }
}

async function register(cluster: Cluster, did: string, deviceId: string) {
  const signer = await engine.createSigner(did, deviceId)
  const keyPackage = await engine.createKeyPackage(signer)
  const keyPackages = [{ keyPackage: toBase64(keyPackage.message), cipherSuite }]
  await cluster.call(did, 'publishKeyPackages', { deviceId, keyPackages })
  return { did, signer, ...keyPackage }
}

async function create(cluster: Cluster, did: string, packages: Package[]) {
  const { signer } = await register(cluster, did, 'creator')
  const created = await commit(await engine.createGroup(signer, randomId()), packages)
  const initialMembers = [...new Set(packages.map(p => p.did))].filter(member => member !== did)
  await cluster.call(did, 'createConvo', { groupId: created.group.id, cipherSuite, initialMembers, ...created.input })
  return created
}

/** Registers this many devices, and returns their accounts. */
export async function registerAccounts(cluster: Cluster, devices: number): Promise<string[]> {
  const dids = Array.from({ length: Math.ceil(devices / DEVICES_PER_ACCOUNT) }, newDid)
  for (let i = 0; i < devices; i++) await register(cluster, dids[i % dids.length]!, `device-${i}`)
  return dids
}

/** A new account invites these accounts to a new conversation. */
export async function invite(cluster: Cluster, dids: string[]): Promise<void> {
  const did = newDid()
  await create(cluster, did, await fetchPackages(cluster, did, dids))
}

/** A new account invites these accounts to a conversation that has no MLS group, so that they cannot join. */
export async function inviteWithoutGroup(cluster: Cluster, initialMembers: string[]): Promise<void> {
  await cluster.call(newDid(), 'createConvo', { groupId: randomId(), cipherSuite, initialMembers })
}

/**
 * Creates a group that has `leaves` leaves once add() has added the accounts `dids`.
 * `senderCount` of its members, spread over the tree, can send.
 */
export async function prepareGroup(cluster: Cluster, leaves: number, dids: string[], senderCount: number) {
  const creator = newDid()
  const members: (Package & KeyPackage)[] = []
  for (let i = 1, did = creator; i < leaves - dids.length; i++) {
    if (i % DEVICES_PER_ACCOUNT === 0) did = newDid()
    members.push(await register(cluster, did, `device-${i}`))
  }
  const created = await create(cluster, creator, members)
  const convoId = created.group.id
  const added = await commit(created.group, await fetchPackages(cluster, creator, dids))

  const senders: Sender[] = [{ did: creator, group: added.group }]
  const count = Math.min(senderCount - 1, members.length)
  for (let i = 0; i < count; i++) {
    const member = members[Math.floor((i * members.length) / count)]!
    const processed = await (await engine.join(created.welcome!, [member])).group.process(added.message)
    if (processed.kind !== 'commit') throw new Error('a sender cannot follow the group')
    senders.push({ did: member.did, group: processed.group })
  }

  return {
    id: convoId,
    senders: senders.length,
    add: () => cluster.call(creator, 'addMembers', { convoId, didList: dids, ...added.input }),
    async send(index: number): Promise<void> {
      const sender = senders[index % senders.length]!
      const { group, message } = await sender.group.encrypt(new TextEncoder().encode('Climbing on Thursday?'))
      sender.group = group
      const ciphertext = { $bytes: toBase64(message) }
      await cluster.call(sender.did, 'sendMessage', { convoId, epoch: group.epoch, ciphertext })
    },
  }
}
