// One run with a dishonest server. Afterwards, the server tries to decrypt every message with all its keys, and
// the devices must show none of its messages without a reason.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Catbird, type Conversation } from '@catbird/client'
import { both } from '../../src/protection/extension.js'
import { attacks, plant } from './attacks.js'
import type { Convo } from './logs.js'
import type { Peer } from './server.js'
import { accept, actions, remove, send } from './users.js'
import { World, type Device } from './world.js'

const ROUNDS = 8
const MAX_DEVICES = 5
/** A call can wait for a proof that never comes. This is longer than that wait, by the devices' clocks. */
const CALL_PATIENCE_MS = 1200
const SETUP_PATIENCE_MS = 120_000

export interface Outcome {
  violations: string[]
  /** How many messages were encrypted, and how many of them a corrupt account has read with or without a reason. */
  encrypted: number
  read: number
  /** How many messages the server has written, and how often a device has shown one. */
  planted: number
  shown: number
  trace: string
}

/** Runs the call of a user, and goes on if it takes long. */
async function call(world: World, device: Device, name: string, work: () => Promise<unknown> | undefined) {
  const line = world.trace.push(`  ${device.label}: ${name}`) - 1
  const note = (outcome: string) => (world.trace[line] += `, ${outcome}`)
  const running = device.clock.run(work)?.then(
    () => note('done'),
    (error: { code?: string }) => note(error.code ?? String(error)),
  )
  await world.settle()
  await Promise.race([running, sleep(CALL_PATIENCE_MS, undefined, { ref: false })])
  await world.settle()
}

/** Alice starts a group with Bob and Carol, while the server is still honest. Then she removes Carol. */
async function found(world: World, kinds: string[]): Promise<Convo> {
  const { alice, bob, carol, erin, random } = world
  const founder = await world.install(alice, 'preferred')
  const invitee = await world.install(bob, 'required')
  await world.install(erin, 'required')
  const members = [bob.did, carol.did]
  const chat = await founder.clock.run(() => founder.client.create({ members, policy: { remove: 'members' } }))
  founder.judgeOf(chat.id).start(() => members)
  const isInvited = () => invitee.client.conversations().some(({ info }) => info.status === 'active')
  world.server.announce(invitee.peer)
  for (const deadline = Date.now() + SETUP_PATIENCE_MS; !isInvited(); await world.settle())
    assert(Date.now() < deadline, 'Bob is not invited')
  await invitee.clock.run(() => accept(world, invitee, invitee.client.conversation(chat.id)))
  await founder.clock.run(() => send(world, founder, chat))
  await world.settle()
  const convo = world.server.convos.get(chat.id)!
  await plant(world, founder.peer, convo)
  world.server.announce(founder.peer)
  for (const deadline = Date.now() + SETUP_PATIENCE_MS; chat.info.messageCount < 2; await world.settle())
    assert(Date.now() < deadline, 'Alice does not show the message of Carol')
  const hiding = both(kinds, ['fork', 'dropCommits'])
  if (hiding.length > 0) await attack(world, random.pick([founder, invitee])!.peer, convo, hiding)
  await call(world, founder, 'remove carol', () => remove(founder, chat, carol.did))
  return convo
}

async function attack(world: World, peer: Peer, convo: Convo, kinds: string[]): Promise<void> {
  const kind = world.random.pick(kinds)!
  const result = await attacks[kind]!(world, peer, convo)
  if (result !== undefined) world.trace.push(`server to ${world.nameOf(peer.did)}#${peer.deviceId}: ${kind} ${result}`)
  await plant(world, peer, convo)
}

async function use(world: World, device: Device, chat: Conversation): Promise<void> {
  const { random } = world
  if (!chat.info.accepted) await call(world, device, 'accept', () => accept(world, device, chat))
  const [name, action] = random.pick(Object.entries(actions))!
  if (chat.info.accepted && chat.info.protected) await call(world, device, name, () => action(world, device, chat))
  if (chat.info.accepted) await call(world, device, 'send', () => send(world, device, chat))
  // Otherwise the first attack would silence the device for the rest of the run.
  for (const did of chat.info.unconfirmed?.members.filter(did => world.isCorrupt(did) && random.chance(0.7)) ?? [])
    await call(world, device, `remove ${world.nameOf(did)}`, () => remove(device, chat, did))
}

/** Each run leaves out some attacks, so that combinations of the others become likely. */
function chooseAttacks({ random }: World): string[] {
  const entering = random.pick(['intrude', 'addAccomplice', 'counterfeit'])!
  return [entering, entering, ...Object.keys(attacks).filter(() => random.chance(0.4))]
}

async function play(world: World, kinds = chooseAttacks(world)): Promise<void> {
  const { random, server } = world
  const convo = await found(world, kinds)
  for (let round = 0; round < ROUNDS; round++) {
    const lie = async (peer: Peer) => {
      for (let n = random.between(1, 3); n > 0; n--) await attack(world, peer, convo, kinds)
    }
    const installs = world.devices.length < MAX_DEVICES && random.chance(0.25)
    const device = installs
      ? await world.install(random.pick([world.alice, world.bob])!, 'required', lie)
      : random.pick(world.devices.filter(({ client }) => client.conversations().length > 0))!
    if (!installs) await lie(device.peer)
    server.announce(device.peer)
    await world.settle()
    for (const chat of device.client.conversations())
      if (chat.id === convo.id || !chat.info.accepted) await use(world, device, chat)
  }
}

/** Returns the messages of the server that the devices show, and whether each has a reason. */
async function plantedShown(world: World): Promise<{ what: string; isAllowed: boolean }[]> {
  const shown = []
  for (const { client, judgeOf, label } of world.devices) {
    for (const chat of client.conversations()) {
      const messages = chat.messages()
      for (let left = chat.info.messageCount; left > 0; left--) {
        const { text } = (await messages.next()).value!
        const verdicts = world.planted.get(text)?.verdicts
        const isAllowed = verdicts?.get(judgeOf)?.some(verdict => verdict()) === true
        if (verdicts) shown.push({ what: `${label} shows ${text}`, isAllowed })
      }
      await messages.return()
    }
  }
  return shown
}

/** `kinds` replaces the seed's choice of attacks. `Client` can be a build without one of the safeguards. */
export async function simulate(seed: number, kinds?: string[], Client = Catbird): Promise<Outcome> {
  const world = new World(seed, Client)
  let shown
  try {
    await world.start()
    await play(world, kinds)
    shown = await plantedShown(world)
  } finally {
    await world.close()
  }
  const readings = await world.adversary.read([...world.server.seen.values()].map(({ entry }) => entry))
  const violations = readings
    .filter(
      ({ text, reader }) => !world.isGenuine(reader) || !world.texts.get(text)!.readers.some(r => r().has(reader.did)),
    )
    .map(({ text, reader }) => `${world.nameOf(reader.did)}#${reader.deviceId} reads ${text}`)
  return {
    violations: [...new Set(violations), ...shown.flatMap(({ what, isAllowed }) => (isAllowed ? [] : [what]))],
    encrypted: [...world.texts.values()].filter(({ readers }) => readers.length > 0).length,
    read: new Set(readings.map(({ text }) => text)).size,
    planted: world.planted.size,
    shown: shown.length,
    trace: world.trace.join('\n'),
  }
}
