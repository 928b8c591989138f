// Members pin and unpin messages. agreement.ts checks that all devices have the same pins.
import { MAX_PINS, type Conversation } from '@catbird/client'
import { lacksRight, refusals, type Action } from './actions.js'
import type { Device } from './device.js'
import { hasHappened, isProfileLost } from './lacks.js'
import type { Sent, Span } from './ledger.js'
import { pickTarget } from './posts.js'
import { mayHaveTimer } from './withdrawals.js'
import type { World } from './world.js'

/** A call has no end unless it has resolved. */
export type Pinning = Span & { sent: Sent; id: string; pins: boolean; device: string }

/** Returns the errors that a change of the profile may have. */
export function profileRefusals(world: World, device: Device, chat: Conversation): (code: string) => boolean {
  const [usual, lacked] = [refusals(world, device, chat), lacksRight(world, device, chat, 'profile')]
  return code =>
    usual(code) ||
    code === 'ProfileMissing' ||
    (code === 'NotAuthorized' && lacked()) ||
    (code === 'NotProtected' && world.kind !== 'protected' && world.wasRestored)
}

/** Mostly an admin tries that. */
const pin: Action = (world, random) => {
  const targets = [pickTarget(world, random), pickTarget(world, random), pickTarget(world, random)]
  const target = targets.find(found => found?.chat.info.admins.includes(found.device.account.did)) ?? targets[0]
  if (!target?.chat.info.protected) return undefined
  const { device, chat, message, sent } = target
  const { id } = message
  const pins = chat.info.pins?.includes(id) !== true
  const call = { sent, id, pins, device: device.name, from: world.ledger.now(), to: Infinity }
  world.pinnings.push(call)
  const usual = profileRefusals(world, device, chat)
  const mayBeGone = () => sent.withdrawn === true || (device.clock.isAhead && mayHaveTimer(world, chat.id))
  const mayFail = (code: string) => usual(code) || (code === 'MessageNotFound' && mayBeGone())
  return world.call(device, `${pins ? 'pins' : 'unpins'} ${sent.text} in ${chat.id}`, mayFail, async () => {
    await (pins ? chat.pin(id) : chat.unpin(id))
    call.to = world.ledger.now()
    world.tally.judged.push('pins')
  })
}

export const pinActions = [pin, pin]

/** Returns the problems that remain once everything has settled. */
export async function pinProblems(world: World): Promise<string[]> {
  const problems: string[] = []
  for (const device of world.remaining) {
    for (const id of await world.writableBy(device.account)) {
      const chat = device.chat(id)
      if (chat) problems.push(...checkPins(world, device, chat))
    }
  }
  return problems
}

/** Each pin was set by somebody, and the last call for a message lasts, under the same conditions as a group's name. */
function* checkPins(world: World, device: Device, { id: convo, info }: Conversation): Generator<string> {
  if (world.hostile || isProfileLost(world, convo)) return
  const { pins = [] } = info
  const chain = world.consent.lineage(convo)
  const calls = world.pinnings.filter(({ sent }) => chain.includes(sent.convo))
  for (const id of pins.filter(id => !calls.some(call => call.pins && call.id === id)))
    yield `${device.name} in ${convo}: nobody has pinned ${id}`
  if (hasHappened(world, 'restore', 'rollback') || chain.length > 1 || world.ledger.hasLostKey()) return
  for (const last of calls.filter(call => call.to < Infinity && !call.sent.withdrawn)) {
    const isLast = calls.every(call => call === last || call.id !== last.id || call.to < last.from)
    const mayBePushedOut = last.pins && (calls.length > MAX_PINS || mayHaveTimer(world, convo))
    if (isLast && !mayBePushedOut && pins.includes(last.id) !== last.pins)
      yield `${device.name} in ${convo}: ${last.device} has ${last.pins ? '' : 'un'}pinned ${last.sent.text} in vain`
  }
}
