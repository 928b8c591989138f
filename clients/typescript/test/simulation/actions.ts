// What users do. An action returns undefined if it is not possible at the moment.
import type { Conversation, Policy } from '@catbird/client'
import type { Account } from './account.js'
import type { Device } from './device.js'
import { rename } from './lacks.js'
import type { Membership } from './membership.js'
import type { Random } from './random.js'
import type { Group, World } from './world.js'

export type Action = (world: World, random: Random) => Promise<unknown> | undefined

/** A device, and one of its conversations. */
export interface Choice {
  device: Device
  chat: Conversation
}

const MAX_DEVICES = 6
const MAX_GROUPS = 3
const isGone = (code: string) => ['NotMember', 'ConvoNotFound', 'ConvoReplaced'].includes(code)

const wasInstalled = (world: World, account: Account) => world.devices.some(device => device.account === account)

/** Picks an open device and one of its conversations. */
export function pickChat(world: World, random: Random) {
  const choices = world.remaining.flatMap(device =>
    [...world.groups.values()].flatMap(group => {
      const chat = device.chat(group.id)
      const isOpen = chat && !['removed', 'replaced'].includes(chat.info.status) && !device.user.isInvitedAgain(chat)
      return isOpen ? [{ device, group, chat }] : []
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
  const call = { device: device.name, convo: chat.id, from: ledger.now(), to: Infinity }
  return code =>
    isGone(code) ||
    // The app has not accepted yet, or the account may have been invited again in the meantime.
    (code === 'NotAccepted' && (wasInvitation || !device.chat(chat.id)?.info.accepted)) ||
    (code === 'UnconfirmedMembers' && ledger.wasInDoubt(call)) ||
    (code === 'GroupBroken' && world.hostile !== undefined && ledger.breakable.has(chat.id))
}

/** Returns a check whether the device has lacked a right, either now or when the check is called. */
export function lacksRight(
  world: World,
  { account }: Device,
  chat: Conversation,
  action?: keyof Policy,
  target = '',
): () => boolean {
  const lacks = () => {
    const { admins, policy, unconfirmed } = chat.info
    const isAdmin = [...admins, ...(unconfirmed?.admins ?? [])].includes(target)
    // An upgrade that the device has yet to read makes the creator an admin, whom only an admin can remove.
    const isGuarded = (policy !== undefined || world.protection !== 'off') && isAdmin
    const isOpen = action !== undefined && policy?.[action] !== 'admins' && !isGuarded
    const undone = world.admins.get(`${chat.id} ${account.did}`) === 'undone'
    return !isOpen && (undone || !admins.includes(account.did))
  }
  const before = lacks()
  return () => before || lacks()
}

/** Records a call that takes away a role, or the account `removed`. */
async function takeAway(world: World, device: Device, convo: string, work: () => Promise<void>, removed?: Account) {
  const removal = { device: device.name, convo, removed: removed?.name, from: world.ledger.now(), done: false }
  world.ledger.removals.push(removal)
  await work()
  removal.done = true
}

/** Inviting may also fail if one of the accounts has no device that was sound all along, or if a PDS is down. */
export function inviteRefusals(world: World, accounts: Account[]): (code: string) => boolean {
  const from = world.ledger.now()
  const isSound = (account: Account) => world.remaining.some(d => d.account === account && d.soundSince < from)
  return code =>
    isGone(code) ||
    (code === 'NoKeyPackages' && !accounts.every(isSound)) ||
    (code === 'IdentityUnavailable' && world.ledger.wasDown(undefined, from))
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
      ...(world.mayShare && world.kind === 'protected' && { history: true }),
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
    world.accounts.filter(a => a !== device.account && wasInstalled(world, a) && random.chance(0.7)),
  )
}

/** Adds an account that is not a member, or removes one that is. An account that removes itself leaves. */
const changeMembers: Action = (world, random) => {
  const choice = pickChat(world, random)
  if (!choice || choice.group.replaced) return undefined
  const { device, group } = choice
  const certain = [...group.memberships.values()].filter(m => m.period)
  const outside = certain.filter(
    m => !m.period?.member && m.account !== device.account && wasInstalled(world, m.account),
  )
  const inside = certain.filter(m => m.period?.member)
  const joining = random.pick(outside)
  const membership = joining ?? random.pick(inside.length > 2 ? inside : [])
  if (!membership) return undefined
  return setMember(world, choice, membership, Boolean(joining))
}

/** Reports whether the device has written since the account's last addition, and so has certainly read that. */
function hasReadAddition({ ledger }: World, device: Device, convo: string, { name }: Account): boolean {
  const added = ledger.grants.findLast(grant => grant.convo === convo && grant.added.includes(name))?.at ?? 0
  const rollbacks = ledger.causes.flatMap(c => (c.kind === 'rollback' && c.device === device.name ? [c.at] : []))
  const sent = ledger.stored.filter(s => s.device === device.name && s.convo === convo).map(s => s.at)
  return [...sent, ...device.traffic.of(convo).commits].some(at => at > Math.max(added, ...rollbacks))
}

/** Adds or removes an account whose membership is certain. */
export function setMember(world: World, { device, chat }: Choice, membership: Membership, joining: boolean) {
  const { account } = membership
  const [usual, ofInvitation] = [refusals(world, device, chat), inviteRefusals(world, [account])]
  const lacked = lacksRight(world, device, chat, joining ? 'add' : 'remove', account.did)
  // A device that reads both an addition and a removal during its call cannot tell that they came first.
  const mayBeBehind = joining && !hasReadAddition(world, device, chat.id, account)
  // Nor can it tell a new removal from the repetition of one that a restore has lost.
  const calledAt = world.ledger.now()
  const wasRestoredSince = () => world.ledger.causes.some(cause => cause.kind === 'restore' && cause.to > calledAt)
  let seemsOvertaken = false
  const isRefusal = (code: string) =>
    usual(code) ||
    (code === 'NotAuthorized' && (lacked() || ((mayBeBehind || wasRestoredSince()) && seemsOvertaken))) ||
    // A restore may lose the addition before the removal arrives.
    (joining ? ofInvitation(code) : code === 'TargetNotMember' && (world.wasRestored || membership.wasRemovedAgain))
  const add = async () => {
    await chat.add(account.did).catch((error: unknown) => {
      seemsOvertaken = String(error).includes('was removed in the meantime')
      throw error
    })
    if (world.ledger.removals.some(r => r.convo === chat.id && r.removed === account.name))
      world.count('secondInvitation')
  }
  const remove = () => takeAway(world, device, chat.id, () => chat.remove(account.did), account)
  const stored = joining
    ? world.call(device, `adds ${account.name} to ${chat.id}`, isRefusal, add)
    : world.call(device, `removes ${account.name} from ${chat.id}`, isRefusal, remove)
  return membership.change(device, joining, stored)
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
  const field = random.pick(['name', 'description', 'picture'] as const) ?? 'name'
  const [what, change, ...codes] = random.pick<[string, () => Promise<void>, ...string[]]>([
    [`appoints ${name}`, () => chat.appoint(did), 'TargetNotMember', 'InvalidCommit'], // It may not have accepted.
    [`dismisses ${name}`, () => chat.dismiss(did), 'InvalidRequest'], // It may be the last admin.
    [`sets the policy ${JSON.stringify(policy)}`, () => chat.setPolicy(policy)],
    [`sets the profile's ${field}`, () => rename(world, device, chat, field), 'ProfileMissing'],
  ])!
  const usual = refusals(world, device, chat)
  const lacked = lacksRight(world, device, chat, what.includes('sets the profile') ? 'profile' : undefined)
  const wasProtected = chat.info.protected
  if (/^appoints|^sets the policy/.test(what))
    world.ledger.grants.push({ device: device.name, convo: chat.id, added: [], at: world.ledger.now() })
  const isRefusal = (code: string) =>
    usual(code) ||
    codes.includes(code) ||
    (code === 'NotAuthorized' && lacked()) ||
    (code === 'NotProtected' && world.kind !== 'protected' && (!wasProtected || world.wasRestored))
  const work = /^dismisses|"admins"/.test(what) ? () => takeAway(world, device, chat.id, change) : change
  return world.call(device, `${what} in ${chat.id}`, isRefusal, work)
}

const replace: Action = (world, random) => {
  const choice = pickChat(world, random)
  if (world.isOrdinary) return undefined // Only a broken group needs a successor.
  if (!choice || choice.group.replaced || [...choice.group.memberships.values()].some(m => !m.period)) return undefined
  return replaceGroup(world, choice.device, choice.group, choice.chat)
}

export function replaceGroup(world: World, device: Device, group: Group, chat: Conversation, without?: string[]) {
  const memberships = [...group.memberships.values()]
  const members = memberships.filter(m => m.period?.member).map(m => m.account)
  const periods = memberships.map(m => m.period)
  const from = world.ledger.now()
  // A restore during the call can undo a change of the members before they are moved.
  const wasRestoredSince = () => world.ledger.causes.some(cause => cause.kind === 'restore' && cause.to > from)
  const uncertain = () =>
    memberships.filter((m, i) => !periods[i] || (m.period !== periods[i] && wasRestoredSince())).map(m => m.account)
  const [usual, lacked] = [refusals(world, device, chat), lacksRight(world, device, chat)]
  const wasPlain = !chat.info.protected
  const cause = { kind: 'replace', convo: group.id } as const
  group.replaced = true
  world.ledger.causes.push(cause)
  const isRefusal = (code: string) => {
    // The server refuses the plain successor if an upgrade comes first.
    const isOvertaken = code === 'InvalidRequest' && wasPlain && world.ledger.protectedAt.has(chat.id)
    if (code !== 'NotAuthorized' && !isOvertaken) return code !== 'GroupBroken' && usual(code)
    group.replaced = false
    world.ledger.causes.splice(world.ledger.causes.indexOf(cause), 1)
    return isOvertaken || lacked()
  }
  return world.call(device, `replaces ${chat.id}`, isRefusal, async () =>
    world.addGroup((await chat.replace({ without })).id, device, members, from, uncertain()),
  )
}

const install: Action = (world, random) => {
  if (world.remaining.length >= MAX_DEVICES) return undefined
  const device = world.install(random.pick(world.accounts)!)
  world.ledger.causes.push({ kind: 'newDevice', device: device.name })
  return Promise.resolve()
}

const removeDevice: Action = (world, random) => {
  const device = random.pick(world.remaining.filter(d => d.client))
  const target = random.pick(world.remaining.filter(d => d.client && d !== device && d.account === device?.account))
  if (!device || !target) return undefined
  const retire = random.chance(0.5) || world.isOrdinary // Otherwise it was stolen.
  target.retire()
  if (!retire) world.loseKeys('removedDevice', target)
  // This call is not queued, so temporary failures reach the app.
  return world.call(
    device,
    `${retire ? 'retires' : 'removes'} ${target.name}`,
    () => false,
    () =>
      device.client!.removeDevice(target.deviceId, { retire }).catch(error => {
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
