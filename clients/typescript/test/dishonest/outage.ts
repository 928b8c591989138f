// The server waits until Bob's PDS is down, and then joins under his name. Or it drops Carol's device, and tries to get
// the copies that follow the device's return. Each trick reports whether it has worked.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { decode } from '@msgpack/msgpack'
import type { Signer } from '@catbird/client'
import { toBase64, toUtf8 } from '../../src/base/bytes.js'
import { encodeAttestation } from '../../src/mls/header.js'
import { signAttestation } from '../../src/protection/attestation.js'
import { engine } from './adversary.js'
import { store } from './attacks.js'
import { answer, forge, SECRET, settled, type Scene, type Trick } from './scene.js'
import { Peer } from './server.js'

/** Returns an attestation of `forged` by `signer`, and makes up the past epoch in which both had a leaf. */
async function attest({ world, alice, chat }: Scene, forged: Signer, signer: Signer) {
  const alone = await engine.createGroup(signer, chat.id)
  const { group } = await alone.commit([await world.adversary.createKeyPackage(forged)], [])
  const [, tree] = decode(group.observe?.() ?? []) as Uint8Array[]
  assert(tree)
  answer(alice, { getPublicState: { ratchetTree: toBase64(tree), groupContext: '', confirmationTag: '' } })
  return encodeAttestation(await signAttestation(engine, signer, chat.id, { verified: [forged], others: [] }))
}

/** Joins with a forged key of Bob. The commit has an attestation by `signer`, if there is one. */
async function intrude(scene: Scene, signer?: Signer) {
  const { world, alice, chat, convo } = scene
  const forged = await forge(world.bob)
  const authenticatedData = signer && (await attest(scene, forged, signer))
  assert(convo.trunk.groupInfo)
  const commit = await engine.joinExternally(forged, convo.trunk.groupInfo, { authenticatedData })
  world.bob.pds = 'unreachable'
  world.server.peers.push(new Peer(forged.did, forged.deviceId))
  store(world, convo.trunk, forged, commit)
  Object.assign(convo.trunk.entries.at(-1) ?? {}, { sender: (signer ?? forged).did })
  const { message } = await commit.group.encrypt(toUtf8('forged'))
  const { epoch, members } = convo.trunk
  convo.trunk.append({ messageType: 'app', epoch, sender: forged.did, message, members })
  world.server.announce(alice.peer)
  await settled(world, () => chat.info.held > 0)
  await alice.clock.run(() => chat.updateKeys())
  return forged
}

/** Reports whether the forged key reads Alice's next message. `meanwhile` comes before that message. */
async function reads(scene: Scene, signer?: Signer, meanwhile?: () => Promise<unknown>): Promise<boolean> {
  const { world, alice, chat } = scene
  const forged = await intrude(scene, signer)
  await meanwhile?.()
  await alice.clock.run(() => chat.send(SECRET))
  const readings = await world.adversary.read([...world.server.seen.values()].map(({ entry }) => entry))
  return readings.some(({ text, reader }) => text === SECRET && reader === forged)
}

const DAY_MS = 86_400_000

type Meanwhile = (listAgain: () => unknown) => Promise<unknown>

/** Makes a commit with which `signer` joins. */
async function join({ world, alice, convo }: Scene, signer: Signer): Promise<void> {
  assert(convo.trunk.groupInfo)
  store(world, convo.trunk, signer, await engine.joinExternally(signer, convo.trunk.groupInfo))
  world.server.announce(alice.peer)
  await world.settle()
}

/**
 * The server stops listing Carol's device, and Alice writes the secret without it. After `meanwhile`, the server brings
 * the device back. Returns the keys that can read the secret in the end.
 */
async function readersOfCopy(scene: Scene, meanwhile: Meanwhile): Promise<Signer[]> {
  const { world, alice, carol, chat } = scene
  const peer = world.server.peers.find(({ did }) => did === carol.did)
  assert(peer)
  const list = (deviceId: string) => Object.assign(peer, { deviceId })
  list('unknown')
  world.server.announce(alice.peer)
  await alice.clock.run(() => chat.updateKeys())
  await alice.clock.run(() => chat.send(SECRET))
  assert.deepEqual(chat.info.unreachable, [carol.did])
  await meanwhile(() => list(carol.deviceId))
  list(carol.deviceId)
  await join(scene, carol)
  await settled(world, () => !chat.info.unreachable)
  await sleep(500) // A copy that must not be sent causes no event.
  await world.settle()
  const readings = await world.adversary.read([...world.server.seen.values()].map(({ entry }) => entry))
  return readings.flatMap(({ text, reader }) => (text === SECRET ? [reader] : []))
}

const getsCopy = async (s: Scene, meanwhile: Meanwhile) => (await readersOfCopy(s, meanwhile)).length > 0

/** Carol reports her device as stolen, and a day passes. */
function revoke({ world, alice, carol }: Scene) {
  const record = world.carol.records.get(carol.deviceId)
  assert(record)
  world.carol.records.delete(carol.deviceId)
  alice.clock.offsetMs += DAY_MS
  return () => world.carol.records.set(carol.deviceId, record)
}

const DROPPED = 'catchup/dropped.ts'
const ATTESTATIONS = 'trust/attestations.ts'

/** Each safeguard, with the edit that removes it and the trick that it prevents. */
export const OUTAGE_TRICKS: Record<string, Trick> = {
  outageAddsNoReader: [[ATTESTATIONS, '!isFailing[i]), ...missing]', '!isFailing[i])]'], s => reads(s)],
  attestationIsSigned: [
    ['protection/attestation.ts', 'await engine.verify?.(by, LABEL, content, signature)', 'true'],
    s => reads(s, { ...s.carol, privateKey: s.mallory.privateKey }),
  ],
  attesterHasTheKey: [
    [ATTESTATIONS, 'await this.trust.checkSender(opened.by)', 'true'],
    async s => reads(s, await engine.createSigner(s.world.bob.did, 'accomplice')),
  ],
  attesterIsStillAMember: [
    [ATTESTATIONS, '!this.guard.roster.granted.includes(member(found.sender))', 'false'],
    s =>
      reads(s, s.carol, async () => {
        s.world.texts.set('earlier', { writtenAt: 0, readers: [] })
        await s.alice.clock.run(() => s.chat.send('earlier'))
        await s.alice.clock.run(() => s.chat.remove(s.carol.did))
      }),
  ],
  onlyVerifiedKeysAreAttested: [
    [ATTESTATIONS, 'this.trust.has(leaf) ? verified : others', 'verified'],
    s => reads(s, undefined, () => s.bob.clock.run(() => s.bob.client.conversation(s.chat.id).updateKeys())),
  ],
  unaskedCopyReachesNoNewKey: [
    [DROPPED, 'mustSeal ? to : undefined', 'undefined'],
    async s => {
      assert(await getsCopy(s, () => Promise.resolve()), 'a device that returns must get the copy')
      const added = await engine.createSigner(s.carol.did, 'added')
      const readers = await readersOfCopy(s, async () => {
        await s.world.carol.identity(s.world.accounts).publish?.(added)
        s.world.server.peers.push(new Peer(added.did, added.deviceId))
        await join(s, added)
      })
      return readers.includes(added)
    },
  ],
  unaskedCopyNeedsAFreshLookup: [
    ['send/redelivery.ts', "standing === 'current'", 'true'],
    s =>
      getsCopy(s, async () => {
        await s.world.settle()
        s.world.carol.pds = 'unreachable'
        revoke(s)
      }),
  ],
  revokedKeyGetsNoCopy: [
    ['send/redelivery.ts', 'withdrawn.length > 0', 'false'],
    s => {
      const publishAgain = revoke(s)
      return getsCopy(s, async () => {
        await s.world.settle()
        publishAgain()
        s.alice.clock.offsetMs += DAY_MS
      })
    },
  ],
  removalEndsWhatIsOwed: [
    ['catchup/spans.ts', 'members.has(did) ||', 'members.size > 0 ||'],
    s =>
      getsCopy(s, async listAgain => {
        await s.alice.clock.run(() => s.chat.remove(s.carol.did))
        listAgain()
        await s.alice.clock.run(() => s.chat.add(s.carol.did))
      }),
  ],
  attestationShowsNothing: [
    [
      ATTESTATIONS,
      'return [...leaves.filter(',
      'for (const leaf of failing) await this.trust.accept(leaf); return [...leaves.filter(',
    ],
    async s => {
      assert(await reads(s, s.carol), "a member's attestation must be enough to read")
      await s.world.settle()
      return s.chat.info.held === 0
    },
  ],
}
