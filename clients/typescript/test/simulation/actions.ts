// What users do. An action returns undefined if it is not possible at the moment.
import type { Account } from './account.js'
import type { Device } from './device.js'
import type { Random } from './random.js'
import type { World } from './world.js'

export type Action = (world: World, random: Random) => Promise<unknown> | undefined

const MAX_DEVICES = 6
const MAX_GROUPS = 3
const isGone = (code: string) => ['NotMember', 'ConvoNotFound', 'ConvoReplaced'].includes(code)

/** Picks an open device and one of its conversations. */
function pickChat(world: World, random: Random) {
  const choices = world.remaining.flatMap(device =>
    [...world.groups.values()].flatMap(group => {
      const chat = device.chat(group.id)
      return chat && !['removed', 'replaced'].includes(chat.info.status) ? [{ device, group, chat }] : []
    }),
  )
  return random.pick(choices)
}

/** Inviting may also fail if one of the accounts has no device that was sound all along, or if a PDS is down. */
function inviteRefusals(world: World, accounts: Account[]): (code: string) => boolean {
  const from = world.ledger.now()
  const isSound = (account: Account) => world.remaining.some(d => d.account === account && d.soundSince < from)
  const hadOutage = () => world.ledger.causes.some(cause => cause.kind === 'outage')
  return code =>
    isGone(code) ||
    (code === 'NoKeyPackages' && !accounts.every(isSound)) ||
    (code === 'IdentityUnavailable' && hadOutage())
}

export const send: Action = (world, random) => {
  const choice = pickChat(world, random)
  if (!choice) return undefined
  return Promise.all(Array.from({ length: random.between(1, 2) }, () => choice.device.send(choice.group.id)))
}

export function createGroup(world: World, device: Device, others: Account[]): Promise<boolean> {
  const from = world.ledger.now()
  return world.call(device, 'creates a conversation', inviteRefusals(world, others), async () => {
    const { id } = await device.client!.create({ members: others.map(account => account.did) })
    world.addGroup(id, device, [device.account, ...others], from)
  })
}

const create: Action = (world, random) => {
  const device = random.pick(world.remaining.filter(d => d.client))
  if (!device || world.groups.size >= MAX_GROUPS) return undefined
  return createGroup(
    world,
    device,
    world.accounts.filter(a => a !== device.account && random.chance(0.7)),
  )
}

/** Adds an account that is not a member, or removes one that is. An account that removes itself leaves. */
const changeMembers: Action = (world, random) => {
  const choice = pickChat(world, random)
  if (!choice || choice.group.replaced) return undefined
  const { device, group, chat } = choice
  const certain = [...group.memberships.values()].filter(m => m.period)
  const outside = certain.filter(m => !m.period?.member && m.account !== device.account)
  const joining = random.pick(outside)
  const membership = joining ?? random.pick(certain.length > 2 ? certain.filter(m => m.period?.member) : [])
  if (!membership) return undefined
  const { account } = membership
  // A restore may lose the addition before the removal arrives.
  const isRefusal = (code: string) =>
    isGone(code) || (code === 'TargetNotMember' && world.ledger.causes.some(c => c.kind === 'restore'))
  const stored = joining
    ? world.call(device, `adds ${account.name} to ${chat.id}`, inviteRefusals(world, [account]), () =>
        chat.add(account.did),
      )
    : world.call(device, `removes ${account.name} from ${chat.id}`, isRefusal, () => chat.remove(account.did))
  return membership.change(device, Boolean(joining), stored)
}

const updateKeys: Action = (world, random) => {
  const choice = pickChat(world, random)
  return (
    choice && world.call(choice.device, `updates its keys in ${choice.chat.id}`, isGone, () => choice.chat.updateKeys())
  )
}

const replace: Action = (world, random) => {
  const choice = pickChat(world, random)
  if (!choice || choice.group.replaced) return undefined
  const { device, group, chat } = choice
  const memberships = [...group.memberships.values()]
  if (memberships.some(m => !m.period)) return undefined
  const members = memberships.filter(m => m.period?.member).map(m => m.account)
  const from = world.ledger.now()
  group.replaced = true
  world.ledger.causes.push({ kind: 'replace', convo: group.id })
  return world.call(device, `replaces ${chat.id}`, isGone, async () =>
    world.addGroup((await chat.replace()).id, device, members, from),
  )
}

const install: Action = (world, random) => {
  if (world.devices.length >= MAX_DEVICES) return undefined
  const device = world.install(random.pick(world.accounts)!)
  world.ledger.causes.push({ kind: 'newDevice', device: device.name })
  return Promise.resolve()
}

const removeDevice: Action = (world, random) => {
  const device = random.pick(world.remaining.filter(d => d.client))
  const target = random.pick(world.remaining.filter(d => d.client && d !== device && d.account === device?.account))
  if (!device || !target) return undefined
  target.retired = true
  world.ledger.causes.push({ kind: 'removedDevice', device: target.name })
  // This call is not queued, so temporary failures reach the app.
  return world.call(
    device,
    `removes ${target.name}`,
    () => false,
    () =>
      device.client!.removeDevice(target.name).catch(error => {
        if (!error.temporary && error.code !== 'IdentityUnavailable') throw error
      }),
  )
}

/** An action that is listed several times is chosen more often. */
export const actions = [create, changeMembers, changeMembers, changeMembers, updateKeys, replace, install, removeDevice]
