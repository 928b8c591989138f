// What happens to honest accounts and their devices.
import { pickChat, setMember, type Choice } from './actions.js'
import type { Account } from './account.js'
import type { Device } from './device.js'
import { onlyDeviceLost, renameFromNewDevice } from './lacks.js'
import { absence, succession } from './endings.js'
import type { Random } from './random.js'
import { oldRelease } from './releases.js'
import { finish, pause, waitFor, type Steps } from './steps.js'
import { frozenTab } from './tabs.js'
import { withdrawalStories } from './withdrawals.js'
import type { Group, World } from './world.js'

export type Story = (world: World, random: Random) => Steps

const MAX_INSTALLATIONS = 12

/** Returns the account's device that can write in the group. */
function chatOf(world: World, account: Account, { id }: Group): Choice | undefined {
  for (const device of world.devicesOf(account)) {
    const chat = device.chat(id)
    if (chat?.info.status === 'active' && chat.info.accepted) return { device, chat }
  }
  return undefined
}

/** Returns the last thing that the user does on a device before giving it up: write, add, accept, or nothing. */
function lastAction(world: World, random: Random): { device: Device; call?: Promise<unknown> } | undefined {
  const invitations = world.remaining.flatMap(device =>
    (device.client?.conversations() ?? [])
      .filter(chat => chat.info.status === 'active' && !chat.info.accepted && !device.user.isInvitedAgain(chat))
      .map(chat => ({ device, chat })),
  )
  const invited = random.pick(invitations)
  if (invited) return { device: invited.device, call: accept(world, invited) }
  const choice = pickChat(world, random)
  if (!choice) return undefined
  const { device, group } = choice
  const outside = [...group.memberships.values()].find(m => m.period?.member === false && m.account !== device.account)
  if (outside && world.devicesOf(outside.account).length > 0 && !group.replaced && random.chance(0.7))
    return { device, call: setMember(world, choice, outside, true) }
  return { device, call: random.chance(0.7) ? device.send(group.id) : undefined }
}

/** Accepting is not queued, so it can fail in many ways. The user then tries again. */
function accept(world: World, { device, chat }: Choice): Promise<unknown> {
  world.consent.give(device.account, chat.id)
  return world.call(device, `accepts ${chat.id}`, () => true, chat.accept.bind(chat))
}

/** Ends a device right after its last action. Its account gets a new one, unless it has another and `wipes` is false. */
function* giveUp(world: World, random: Random, wipes: boolean): Steps {
  const hasRoom = world.devices.length < MAX_INSTALLATIONS && world.remaining.length > 2
  const last = hasRoom ? lastAction(world, random) : undefined
  if (!last) return
  const { device, call } = last
  // The ledger checks the devices that are left at the end, so one of the first stays.
  if (device === world.devices[world.random('survivor').between(0, 3)]) return
  let ending: Promise<void> | undefined
  const end = () => (ending ??= device.retired || world.remaining.length < 2 ? undefined : device.end(wipes))
  yield Promise.resolve(call).then(end)
  yield* waitFor(() => ending)
  yield end() // The user does not wait for ever.
  if (!ending) return
  world.count(wipes ? 'reinstall' : 'signOut')
  yield* finish(ending)
  yield* pause(wipes ? 0 : random.between(0, 4))
  if (!wipes && world.devicesOf(device.account).length > 0) return
  const { name } = world.install(device.account, random.chance(0.5) ? device.deviceId : undefined)
  world.ledger.causes.push({ kind: 'newDevice', device: name })
}

/** An account is deactivated, sometimes right after its last action, and its apps stop until it is active again. */
function* deactivation(world: World, random: Random): Steps {
  const last = lastAction(world, random)
  if (!last) return
  yield last.call
  const { account } = last.device
  if (account.pds !== 'up') return
  const devices = world.devicesOf(account)
  world.note(`${account.name} is deactivated`)
  world.count('deactivation')
  world.beginOutage(account, 'deactivated')
  for (const device of devices) {
    device.running = false
    void device.close()
  }
  yield* pause(random.between(2, 8))
  world.note(`${account.name} is active again`)
  account.pds = 'up'
  for (const device of devices) device.running = true
}

/** A member leaves or is removed. Often somebody else joins meanwhile, and then is the one who invites it again. */
function* secondInvitation(world: World, random: Random): Steps {
  const group = random.pick([...world.groups.values()].filter(({ replaced }) => !replaced))
  if (!group) return
  const all = [...group.memberships.values()]
  const inside = () => all.filter(m => m.period?.member && chatOf(world, m.account, group))
  const anybody = () => random.pick(inside())?.account
  function* change(by: Account | undefined, membership: (typeof all)[number], joining: boolean): Steps {
    const choice = by && group && !group.replaced ? chatOf(world, by, group) : undefined
    if (!choice || membership.period?.member !== !joining) return
    yield setMember(world, choice, membership, joining)
    yield* waitFor(() => membership.period)
  }
  yield* waitFor(() => inside().length > 1)
  const former = inside().length > 1 ? random.pick(inside()) : undefined
  if (!former) return
  const newcomer = random.chance(0.6) ? all.find(m => m.period?.member === false) : undefined
  if (newcomer && !world.devices.some(({ account }) => account === newcomer.account)) world.install(newcomer.account)
  yield* change(random.chance(0.5) ? former.account : anybody(), former, false)
  yield* change(former.account, former, false) // The other member may have lacked the right.
  if (newcomer) {
    yield* change(anybody(), newcomer, true)
    yield* waitFor(() => inside().includes(newcomer))
  }
  yield* change(newcomer && inside().includes(newcomer) ? newcomer.account : anybody(), former, true)
}

export const stories: Record<string, Story> = {
  signOut: (world, random) => giveUp(world, random, false),
  reinstall: (world, random) => giveUp(world, random, true),
  deactivation,
  secondInvitation,
  absence,
  ...withdrawalStories,
  onlyDeviceLost,
  renameFromNewDevice,
  frozenTab,
  oldRelease,
  succession,
}
