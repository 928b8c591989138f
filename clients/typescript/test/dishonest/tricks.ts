// What a server can try against the things that a device does by itself, or on one tap: accepting an invitation, adding
// a device back, sending again, and answering another admin's link. Each trick reports whether it has worked.
import assert from 'node:assert/strict'
import type { Signer } from '@catbird/client'
import { formatJoinLink } from '../../src/atproto/joinlink.js'
import { fromBase64, randomId, toBase64 } from '../../src/base/bytes.js'
import { encodeCharter } from '../../src/protection/extension.js'
import { deriveLinkKey, signRecord, withAdmins } from '../../src/protection/joinlink.js'
import { signNotice } from '../../src/protection/notice.js'
import { engine } from './adversary.js'
import { OPEN, store } from './attacks.js'
import { Convo, timestamp } from './logs.js'
import { answer, forge, SECRET, shown, type Scene, type Trick } from './scene.js'
import { Peer } from './server.js'

const DAY_MS = 86_400_000

const bytes = (value: Uint8Array) => ({ $bytes: toBase64(value) })

/** Reports whether Bob accepts a group of `signer` by himself. The server claims that he has. */
async function accepts({ world, bob }: Scene, signer: Signer, others: Signer[], id = randomId()): Promise<boolean> {
  const packages = await Promise.all(others.map(key => world.adversary.createKeyPackage(key)))
  packages.push(fromBase64(bob.peer.keyPackages.find(found => found.lastResort)!.keyPackage))
  const extension = encodeCharter({ admins: [signer.did], deviceless: [], policy: OPEN, profileHash: '' })
  const group = await engine.createGroup(signer, id)
  const convo = new Convo(id, signer.did)
  const commit = await group.commit(packages, [], { extension, welcomeExtension: Uint8Array.of(1) })
  store(world, convo.trunk, signer, commit, [bob.peer.name])
  convo.accepted.add(bob.peer.did)
  world.server.convos.set(id, convo)
  return (await shown(world, bob, id)).info.accepted
}

/** How a record differs from the one that its creator has signed. */
interface Forgery {
  by?: Signer
  listedBy?: Signer
  admins?: string[]
  secret?: string
  expiresAt?: number
}

async function recordOf(creator: Signer, convoId: string, genuine: string, forgery: Forgery) {
  const { by = creator, listedBy = by, admins = [], secret = genuine, expiresAt = Date.now() + DAY_MS } = forgery
  const { linkKey } = await deriveLinkKey(secret)
  const fixed = await signRecord(engine, by, { convoId, linkKey, expiresAt })
  const record = bytes(await withAdmins(engine, listedBy, fixed!, admins))
  return { convoId, record, linkKey: bytes(linkKey), expiresAt: new Date(expiresAt).toISOString() }
}

/** Bob asks with a link of Alice. Returns the conversation of the record that he gets. */
async function asks({ alice, bob }: Scene, forgery: Forgery = {}): Promise<string> {
  const link = { creator: alice.signer.did, secret: randomId(), name: '' }
  const { convoId, record } = await recordOf(alice.signer, randomId(), link.secret, forgery)
  answer(bob, { requestToJoin: { member: false, record } })
  await bob.client.askToJoin(formatJoinLink('https://chat.example/', link))
  return convoId
}

/** Reports whether Alice lets Mallory in through a link of `creator`. Bob is an admin too. */
async function admits({ alice, bob, mallory, chat }: Scene, creator: Signer, all = true) {
  await chat.appoint(bob.peer.did)
  const secret = randomId()
  const signature = bytes(await (await deriveLinkKey(secret)).signRequest(mallory.did))
  const requests = [{ did: mallory.did, signature, createdAt: timestamp() }]
  const link = { ...(await recordOf(creator, chat.id, secret, {})), creator: creator.did, requests }
  answer(alice, { getLinks: { links: [link], shared: [link], asked: [] } })
  await chat.letIn({ all }, mallory.did)
  return chat.info.members.includes(mallory.did)
}

/** Reports whether Alice's next message comes with a welcome for a device that the server lists. */
async function addsBack({ world, bob, chat, convo }: Scene, signer: Signer): Promise<boolean> {
  const peer = new Peer(signer.did, signer.deviceId)
  peer.publish(toBase64(await world.adversary.createKeyPackage(signer)), true)
  if (!world.server.peers.some(({ name }) => name === peer.name)) world.server.peers.push(peer)
  convo.trunk.list([...new Set([...convo.trunk.members, signer.did])])
  await chat.add(bob.peer.did) // It only fetches the members' devices.
  await chat.send(SECRET)
  return convo.trunk.entries.some(({ welcome }) => welcome?.devices.includes(peer.name))
}

/** Reports whether Alice sends a copy, although `meanwhile` has happened since she has seen its offer. */
async function copies({ world, chat }: Scene, meanwhile: (id: string) => Promise<unknown>): Promise<boolean> {
  const id = await chat.post(SECRET)
  const offer = await chat.offerAgain([id])
  await meanwhile(id)
  await chat.sendAgain(offer).catch((error: { code: string }) => assert.equal(error.code, 'NotAuthorized'))
  return world.texts.get(SECRET)!.readers.length > 1
}

const EXPECTED = 'trust/expected.ts'
const LINKS = 'device/joinlinks.ts'

/** Each safeguard, with the edit that removes it and the trick that it prevents. */
export const TRICKS: Record<string, Trick> = {
  inviterIsInTheRecord: [
    [EXPECTED, '[link.by.did, ...link.admins].includes(by.did)', 'true'],
    async s => accepts(s, s.mallory, [], await asks(s)),
  ],
  recordNamesTheGroup: [
    [EXPECTED, 'link.convoId === convoId &&', ''],
    s => asks(s).then(() => accepts(s, s.alice.signer, [s.mallory])),
  ],
  recordIsOfTheLink: [
    ['protection/joinlink.ts', '!equal(record.linkKey, linkKey)', 'false'],
    async s => accepts(s, s.mallory, [], await asks(s, { admins: [s.mallory.did], secret: randomId() })),
  ],
  recordExpires: [
    [EXPECTED, 'Date.now() < expiresAt', 'true'],
    async s => accepts(s, s.mallory, [], await asks(s, { admins: [s.mallory.did], expiresAt: Date.now() - DAY_MS })),
  ],
  creatorHasTheKey: [
    [EXPECTED, 'lookups.hasSigned(record.by)', 'Promise.resolve(true)'],
    async s => accepts(s, s.mallory, [], await asks(s, { admins: [s.mallory.did], by: await forge(s.world.alice) })),
  ],
  adminsAreSigned: [
    ['protection/joinlink.ts', 'rest.vector()))) return []', 'rest.vector()))) {}'],
    async s => accepts(s, s.mallory, [], await asks(s, { admins: [s.mallory.did], listedBy: s.mallory })),
  ],
  inviterKeyIsCurrent: [
    [EXPECTED, 'lookups.verify(by)', 'Promise.resolve(true)'],
    async s => accepts(s, await forge(s.world.alice), [s.mallory], await asks(s)),
  ],
  outageProvesNothing: [
    [EXPECTED, 'lookups.verify(by)', 'lookups.verify(by).catch(() => true)'],
    async s => {
      s.world.alice.pds = 'unreachable'
      return accepts(s, await forge(s.world.alice), [])
    },
  ],
  allAreInTheRoster: [
    [EXPECTED, 'minus(others, provenIn(snapshot)).length === 0', 'true'],
    s => {
      s.convo.trunk.list([...s.convo.trunk.members, s.mallory.did])
      return accepts(s, s.carol, [s.mallory])
    },
  ],
  sharedGroupIsReadToItsEnd: [
    [EXPECTED, 'snapshot.seq < view.lastSeq', 'false'],
    s => {
      s.bob.peer.lies.view = view => (view.lastSeq += view.id === s.chat.id ? 1 : 0)
      return accepts(s, s.carol, [])
    },
  ],

  addedDeviceHasTheKey: [
    ['account/invitees.ts', '(await lookups.isCurrent(owner))', 'true'],
    async s => addsBack(s, await forge(s.world.bob)),
  ],
  addedAccountIsInTheRoster: [
    ['send/addback.ts', 'both(accountsOf(absent), membersIn(guard.roster.granted))', 'accountsOf(absent)'],
    s => addsBack(s, s.mallory),
  ],

  // This server says that everybody has been there from the start.
  copyReachesNoNewcomer: [
    ['catchup/resend.ts', 'dids.length > 0', 'false'],
    s => copies(s, () => s.chat.add(s.mallory.did)),
  ],
  copyIsNotDeleted: [
    ['catchup/resend.ts', 'noticed.length > 0', 'false'],
    s =>
      copies(s, async target => {
        const notice = await signNotice(engine, s.bob.signer, s.chat.id, { kind: 'deletion', target })
        const notices = [{ sender: s.bob.peer.did, notice: toBase64(notice!), createdAt: timestamp() }]
        answer(s.alice, { getNotices: { notices } })
      }),
  ],
  offerNeedsAGenuineLeaf: [
    ['catchup/audience.ts', '!(await isRejected(leaf))', 'true'],
    async ({ world, chat, convo }) => {
      await chat.post(SECRET)
      const signer = await forge(world.bob)
      store(world, convo.trunk, signer, await engine.joinExternally(signer, convo.trunk.groupInfo!))
      await chat.updateKeys()
      return (await chat.offerAgain()).ids.length > 0
    },
  ],

  linkIsOfAnAdmin: [[LINKS, 'return areAdmins &&', 'return'], s => admits(s, s.carol)],
  otherAdminHasTheKey: [[LINKS, '&& lookups.hasSigned(by)', ''], async s => admits(s, await forge(s.world.bob))],
  otherLinksNeedAChoice: [[LINKS, ', creator: undefined', ''], s => admits(s, s.bob.signer, false)],
}
