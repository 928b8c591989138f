// What users do. An action returns undefined if it is not possible at the moment.
import type { Conversation, Policy } from '@catbird/client'
import type { Account } from './account.js'
import type { Device } from './device.js'
import type { Random } from './random.js'
import type { Group, World } from './world.js'

export type Action = (world: World, random: Random) => Promise<unknown> | undefined

const MAX_DEVICES = 6
const MAX_GROUPS = 3
const isGone = (code: string) => ['NotMember', 'ConvoNotFound', 'ConvoReplaced'].includes(code)

/** Picks an open device and one of its conversations. */
export function pickChat(world: World, random: Random) {
  const choices = world.remaining.flatMap(device =>
    [...world.groups.values()].flatMap(group => {
      const chat = device.chat(group.id)
      return chat && !['removed', 'replaced'].includes(chat.info.status) ? [{ device, group, chat }] : []
    }),
  )
  const choice = random.pick(choices)
  if (choice) world.consent.give(choice.device.account, choice.group.id)
  return choice
}

/** Returns the errors that any change of this conversation may have. */
export function refusals(world: World, device: Device, chat: Conversation): (code: string) => boolean {
  const { ledger } = world
  const wasInvitation = !chat.info.accepted
  return code =>
    isGone(code) ||
    // The app has not accepted yet, or the account may have been invited again in the meantime.
    (code === 'NotAccepted' && (wasInvitation || !device.chat(chat.id)?.info.accepted)) ||
    (code === 'GroupBroken' && world.hostile !== undefined && ledger.breakable.has(chat.id))
}

/** Returns a check whether the device has lacked a right, either now or when the check is called. */
function lacksRight(
  world: World,
  { account }: Device,
  chat: Conversation,
  action?: keyof Policy,
  target = '',
): () => boolean {
  const lacks = () => {
    const { admins, policy } = chat.info
    const isOpen = action !== undefined && policy?.[action] !== 'admins' && !(policy && admins.includes(target))
    const undone = world.admins.get(`${chat.id} ${account.did}`) === 'undone'
    return !isOpen && (undone || !admins.includes(account.did))
  }
  const before = lacks()
  return () => before || lacks()
}

/** A restore, an accomplice or the removal of a device can leave members without proof. */
const mayLackProof = (world: World, { id }: Conversation) =>
  world.wasRestored ||
  world.ledger.hasUnprovableGrant(id) ||
  world.ledger.causes.some(c => c.kind === 'attack' && c.name === 'addAccomplice')

/** Inviting may also fail if one of the accounts has no device that was sound all along, or if a PDS is down. */
export function inviteRefusals(world: World, accounts: Account[]): (code: string) => boolean {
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

export function createGroup(
  world: World,
  device: Device,
  others: Account[],
  hostile: Account[] = [],
): Promise<boolean> {
  const from = world.ledger.now()
  world.consent.give(device.account)
  return world.call(device, 'creates a conversation', inviteRefusals(world, others), async () => {
    const { id } = await device.client!.create({
      name: 'Climbing',
      members: [...others, ...hostile].map(account => account.did),
    })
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
  const [usual, ofInvitation] = [refusals(world, device, chat), inviteRefusals(world, [account])]
  const lacked = lacksRight(world, device, chat, joining ? 'add' : 'remove', account.did)
  const isRefusal = (code: string) =>
    usual(code) ||
    (code === 'NotAuthorized' && lacked()) ||
    (joining
      ? ofInvitation(code) || (code === 'UnconfirmedMembers' && mayLackProof(world, chat))
      : code === 'TargetNotMember' && world.wasRestored) // A restore may lose the addition before the removal arrives.
  const stored = joining
    ? world.call(device, `adds ${account.name} to ${chat.id}`, isRefusal, () => chat.add(account.did))
    : world.call(device, `removes ${account.name} from ${chat.id}`, isRefusal, () => chat.remove(account.did))
  return membership.change(device, Boolean(joining), stored)
}

const updateKeys: Action = (world, random) => {
  const choice = pickChat(world, random)
  if (!choice) return undefined
  const { device, chat } = choice
  return world.call(device, `updates its keys in ${chat.id}`, refusals(world, device, chat), () => chat.updateKeys())
}

/** Changes the admins, the policy or the profile. Mostly an admin tries that. */
const configure: Action = (world, random) => {
  const choices = [pickChat(world, random), pickChat(world, random)]
  const choice = choices.find(c => c?.chat.info.admins.includes(c.device.account.did)) ?? choices[0]
  if (!choice) return undefined
  const { device, chat } = choice
  const { did, name } = random.pick(world.accounts)!
  const policy = { [random.pick(['add', 'remove', 'profile'])!]: random.pick(['members', 'admins'] as const) }
  const profile = { [random.pick(['name', 'description'])!]: `text ${world.step}` }
  const [what, change, ...codes] = random.pick<[string, () => Promise<void>, ...string[]]>([
    [`appoints ${name}`, () => chat.appoint(did), 'TargetNotMember', 'InvalidCommit'], // It may not have accepted.
    [`dismisses ${name}`, () => chat.dismiss(did), 'InvalidRequest'], // It may be the last admin.
    [`sets the policy ${JSON.stringify(policy)}`, () => chat.setPolicy(policy)],
    [`sets the profile ${JSON.stringify(profile)}`, () => chat.setProfile(profile)],
  ])!
  const usual = refusals(world, device, chat)
  const lacked = lacksRight(world, device, chat, what.includes('sets the profile') ? 'profile' : undefined)
  const wasProtected = chat.info.protected
  if (/^appoints|^sets the policy/.test(what))
    world.ledger.grants.push({ device: device.name, convo: chat.id, added: [] })
  const isRefusal = (code: string) =>
    usual(code) ||
    codes.includes(code) ||
    (code === 'NotAuthorized' && lacked()) ||
    (code === 'UnconfirmedMembers' && mayLackProof(world, chat)) ||
    (code === 'NotProtected' && world.kind !== 'protected' && (!wasProtected || world.wasRestored))
  return world.call(device, `${what} in ${chat.id}`, isRefusal, change)
}

const replace: Action = (world, random) => {
  const choice = pickChat(world, random)
  if (!choice || choice.group.replaced || [...choice.group.memberships.values()].some(m => !m.period)) return undefined
  return replaceGroup(world, choice.device, choice.group, choice.chat)
}

export function replaceGroup(world: World, device: Device, group: Group, chat: Conversation, without?: string[]) {
  const memberships = [...group.memberships.values()]
  const members = memberships.filter(m => m.period?.member).map(m => m.account)
  const from = world.ledger.now()
  const [usual, lacked] = [refusals(world, device, chat), lacksRight(world, device, chat)]
  const cause = { kind: 'replace', convo: group.id } as const
  group.replaced = true
  world.ledger.causes.push(cause)
  const isRefusal = (code: string) => {
    if (code !== 'NotAuthorized') return code !== 'GroupBroken' && usual(code)
    group.replaced = false
    world.ledger.causes.splice(world.ledger.causes.indexOf(cause), 1)
    return lacked()
  }
  return world.call(device, `replaces ${chat.id}`, isRefusal, async () =>
    world.addGroup((await chat.replace({ without })).id, device, members, from),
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
export const actions = [
  create,
  changeMembers,
  changeMembers,
  changeMembers,
  configure,
  configure,
  configure,
  updateKeys,
  replace,
  install,
  removeDevice,
]
