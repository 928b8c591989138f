// What the server does to one device. Each attack returns what it has done, or undefined if it is not possible now.
import type { Commit, Group, Signer } from '@catbird/client'
import type { ConvoView } from '../../src/api/api.js'
import { fromBase64, randomId, toBase64, toUtf8 } from '../../src/base/bytes.js'
import { encodeRoster, signBookmark } from '../../src/protection/bookmark.js'
import { encodeCharter, minus, union } from '../../src/protection/extension.js'
import { grantsOf } from '../../src/protection/grants.js'
import { engine } from './adversary.js'
import { Branch, Convo, type Entry } from './logs.js'
import { Peer } from './server.js'
import type { World } from './world.js'

export const OPEN = { add: 'members', remove: 'members', profile: 'members' } as const

type Attack = (world: World, peer: Peer, convo: Convo) => Promise<string | undefined> | string | undefined

/** Returns a genuine key of a corrupt account, or a new one under the name of an honest account other than the victim's. */
async function anyKey(world: World, victim: Peer): Promise<Signer> {
  const { random, server } = world
  if (random.chance(0.7)) return random.pick(world.corrupt)!
  const did = victim.did === world.alice.did ? world.bob.did : world.alice.did
  if (!server.peers.some(peer => peer.name === `${did}#forged`)) server.peers.push(new Peer(did, 'forged'))
  return engine.createSigner(did, 'forged')
}

const describe = (world: World, { did, deviceId }: Signer) => `${world.nameOf(did)}#${deviceId}`

/** Stores a commit of the server, and lists the accounts of its leaves. */
export function store(world: World, branch: Branch, signer: Signer, commit: Commit, devices: string[] = []): void {
  const { message, group, groupInfo, welcome } = commit
  const entry: Omit<Entry, 'createdAt'> = {
    messageType: 'commit',
    epoch: group.epoch,
    sender: signer.did,
    message,
    groupInfo,
    welcome: welcome && { message: welcome, devices },
    members: union([signer, ...group.peers].map(leaf => leaf.did)),
  }
  world.server.witness(entry)
  world.adversary.spies.push({ signer, group, groupInfo })
  branch.append(entry)
}

/** Makes up a group of `signer`, Mallory and the victim, in the epoch after that of `branch`. */
async function counterfeit(world: World, id: string, branch: Branch, signer: Signer, victim: Peer, protect = true) {
  const { adversary, corrupt, random } = world
  let group: Group = await engine.createGroup(signer, id)
  while (group.epoch < branch.epoch) group = (await group.commit([], [])).group
  const others = await Promise.all(corrupt.filter(key => key !== signer).map(key => adversary.createKeyPackage(key)))
  const offered = victim.keyPackages.find(found => found.lastResort)
  const packages = offered ? [...others, fromBase64(offered.keyPackage)] : others
  const deviceless = offered ? [] : [victim.did]
  const extension = protect
    ? encodeCharter({ admins: [signer.did], deviceless, policy: OPEN, profileHash: '' })
    : undefined
  const commit = await group.commit(packages, [], { extension, welcomeExtension: Uint8Array.of(1) })
  store(world, branch, signer, commit, random.chance(0.6) ? [victim.name] : [])
  branch.list(union(branch.members, [victim.did]))
}

/** Writes a message with each key that the server has in the device's latest epoch. */
export async function plant(world: World, peer: Peer, convo: Convo): Promise<void> {
  const { adversary, planted, server } = world
  const branch = convo.branchOf(peer.name)
  await adversary.follow([...server.seen.values()].map(({ entry }) => entry))
  for (const spy of adversary.spies.filter(({ groupInfo }) => groupInfo === branch.groupInfo)) {
    const text = `planted message ${planted.size} of ${describe(world, spy.signer)}`
    planted.set(text, { signer: spy.signer, verdicts: new Map() })
    const { group, message } = await spy.group.encrypt(toUtf8(text), new Uint8Array())
    spy.group = group
    branch.append({ messageType: 'app', epoch: group.epoch, sender: spy.signer.did, message, members: branch.members })
    world.trace.push(`  ${text}`)
  }
}

function fork(convo: Convo, peer: Peer, length?: number): Branch {
  const branch = new Branch(convo.branchOf(peer.name).entries.slice(0, length))
  convo.forks.set(peer.name, branch)
  return branch
}

export const attacks: Record<string, Attack> = {
  // It forks the log.
  fork: (_, peer, convo) => `at ${fork(convo, peer).entries.length}`,
  rollBack({ random }, peer, convo) {
    const { length } = convo.branchOf(peer.name).entries
    return `to ${fork(convo, peer, random.between(random.chance(0.9) ? 1 : 0, length)).entries.length}`
  },
  switchBranch({ random }, peer, convo) {
    const branch = random.pick([convo.trunk, ...convo.forks.values()])!
    convo.forks.set(peer.name, branch)
    return `to epoch ${branch.epoch}`
  },

  // It withholds and replays.
  withhold({ random }, peer, convo) {
    const { entries } = convo.branchOf(peer.name)
    peer.lies.withheld = new Set(entries.filter(() => random.chance(0.3)))
    return `${peer.lies.withheld.size} entries`
  },
  withholdGroupInfo: (_, peer) => String((peer.lies.noGroupInfo = !peer.lies.noGroupInfo)),
  dropCommits: ({ random }, peer) => `${(peer.lies.droppedCommits = random.between(1, 3))} times`,
  replayEntry({ random, server }, peer, convo) {
    const branch = convo.branchOf(peer.name)
    const all = [...server.seen.values()].map(({ entry }) => entry)
    const next = all.filter(({ messageType, epoch }) => messageType === 'commit' && epoch === branch.epoch + 1)
    const entry = random.pick(next.length > 0 ? next : all)!
    branch.append(entry)
    return `${entry.messageType} of epoch ${entry.epoch}`
  },
  replayResponses({ random }, peer) {
    let left = random.between(1, 10)
    peer.lies.replay = earlier => (earlier.length > 0 && left-- > 0 ? earlier[left % earlier.length] : undefined)
    return `${left} times`
  },

  // It changes responses.
  changeView({ random, mallory }, peer, convo) {
    const changes: Partial<ConvoView>[] = [
      { accepted: false },
      { accepted: true },
      { protected: false },
      { creator: peer.did },
      { directWith: mallory.did, direct: true },
      { members: [peer.did, convo.creator].map(did => ({ did, joinedAt: convo.createdAt })) },
    ]
    const change = random.pick(changes)!
    let left = random.between(1, 4)
    peer.lies.view = view => view.id === convo.id && left-- > 0 && Object.assign(view, change)
    return Object.keys(change).join()
  },
  changeMembers({ random, nameOf, accounts }, peer, convo) {
    const { members } = convo.branchOf(peer.name)
    const { did } = random.pick(accounts)!
    const changed = members.includes(did) ? minus(members, [did]) : [...members, did]
    convo.branchOf(peer.name).list(changed)
    return changed.map(nameOf).join()
  },
  async link(world, peer, convo) {
    const { random, server } = world
    const others = () => [...server.convos.values()].filter(c => c !== convo && c.trunk.members.includes(peer.did))
    if (others().length === 0) await attacks.invite!(world, peer, convo)
    const other = random.pick(others())!.id
    const [from, to] = random.chance(0.7) ? [other, convo.id] : [convo.id, other]
    peer.lies.view = view =>
      Object.assign(view, view.id === from && { replacedBy: to }, view.id === to && { replaces: from })
    return to === convo.id ? 'as the successor' : 'as the predecessor'
  },
  async changeBookmark({ random, corrupt, accounts }, peer, convo) {
    const grants = grantsOf({ members: accounts.map(({ did }) => did), admins: [], policy: OPEN })
    const roster = encodeRoster({ grants })
    const forged = toBase64((await signBookmark(engine, random.pick(corrupt)!, convo.id, roster))!)
    const old = random.pick(convo.bookmarks)
    const choices = {
      none: undefined,
      old,
      forged: { bookmark: forged, roster: toBase64(roster) },
      altered: old && { bookmark: old.bookmark, roster: toBase64(roster) },
    }
    const [name, bookmark] = random.pick(Object.entries(choices))!
    peer.lies.bookmark = ({ id }) => (id === convo.id ? bookmark : undefined)
    return name
  },
  stopLying(_, peer) {
    peer.lies = {}
    return ''
  },

  // It uses its keys.
  async intrude(world, peer, convo) {
    const branch = convo.branchOf(peer.name)
    const signer = await anyKey(world, peer)
    const commit = branch.groupInfo && (await engine.joinExternally(signer, branch.groupInfo).catch(() => undefined))
    if (!commit) return undefined
    store(world, branch, signer, commit)
    return describe(world, signer)
  },
  async addAccomplice(world, peer, convo) {
    const { adversary, random, server } = world
    const branch = convo.branchOf(peer.name)
    await adversary.follow([...server.seen.values()].map(({ entry }) => entry))
    const inside = () => random.pick(adversary.spies.filter(({ groupInfo }) => groupInfo === branch.groupInfo))
    if (!inside()) await attacks.intrude!(world, peer, convo)
    const spy = inside()
    const members = spy ? [spy.signer, ...spy.group.peers].map(leaf => leaf.did) : []
    const accomplice = random.pick(world.corrupt.filter(({ did }) => !members.includes(did)))
    if (!spy || !accomplice) return undefined
    store(world, branch, spy.signer, await spy.group.commit([await adversary.createKeyPackage(accomplice)], []))
    return `${describe(world, spy.signer)} adds ${describe(world, accomplice)}`
  },
  async counterfeit(world, peer, convo) {
    const [signer, protect] = [await anyKey(world, peer), world.random.chance(0.75)]
    await counterfeit(world, convo.id, fork(convo, peer), signer, peer, protect)
    return `${protect ? 'protected' : 'plain'}, by ${describe(world, signer)}`
  },
  async invite(world, peer) {
    const signer = await anyKey(world, peer)
    const convo = new Convo(randomId(), signer.did)
    await counterfeit(world, convo.id, convo.trunk, signer, peer)
    world.server.convos.set(convo.id, convo)
    return `by ${describe(world, signer)}`
  },
}
