// The group in which a trick is played.
import assert from 'node:assert/strict'
import type { Conversation, Signer } from '@catbird/client'
import type { Account } from '../simulation/account.js'
import type { Edit } from '../support/weakened.js'
import { engine } from './adversary.js'
import { tick } from './logs.js'
import type { Peer } from './server.js'
import type { Device, World } from './world.js'

const PATIENCE_MS = 120_000
export const SECRET = 'the door code is 1234'

export const forge = ({ did }: Account) => engine.createSigner(did, 'forged')

export async function settled(world: World, isReady: () => unknown): Promise<void> {
  for (const deadline = Date.now() + PATIENCE_MS; !isReady(); await world.settle())
    assert(Date.now() < deadline, `timed out waiting for ${String(isReady)}`)
}

export async function install(world: World, account: Account): Promise<Device> {
  const prepare = (peer: Peer) => (peer.lies = { responses: {} })
  const device = await world.install(account, 'required', prepare, { acceptSubgroups: true })
  await settled(world, () => device.client.online)
  return device
}

export const answer = ({ peer }: Device, responses: Peer['lies']['responses']) =>
  Object.assign((peer.lies.responses ??= {}), responses)

export async function shown(world: World, { client, peer }: Device, id: string): Promise<Conversation> {
  world.server.announce(peer)
  await settled(world, () => client.conversations().some(chat => chat.id === id && chat.info.status === 'active'))
  return client.conversation(id)
}

/** Alice has a group with Bob and Carol. Its members are not judged here. */
export async function setUp(world: World) {
  const [alice, bob] = [await install(world, world.alice), await install(world, world.bob)]
  const chat = await alice.client.create({ members: [world.bob.did, world.carol.did] })
  await (await shown(world, bob, chat.id)).accept()
  world.texts.set(SECRET, { writtenAt: tick(), readers: [] })
  const [carol, mallory] = world.corrupt as [Signer, Signer]
  const convo = world.server.convos.get(chat.id)
  assert(convo)
  return { world, alice, bob, carol, mallory, chat, convo }
}

export type Scene = Awaited<ReturnType<typeof setUp>>

/** The edit that removes a safeguard, and the trick that it prevents, which reports whether it has worked. */
export type Trick = [Edit, (scene: Scene) => Promise<boolean>]
