// Checks that a device which lacks something says so, that senders are told, and that nobody loses a name or a picture.
import type { Conversation, ConversationInfo } from '@catbird/client'
import { inviteRefusals, pickChat, refusals, type Action } from './actions.js'
import type { Device } from './device.js'
import type { Cause, Sent, Span } from './ledger.js'
import type { Random } from './random.js'
import { finish, waitFor, type Steps } from './steps.js'
import type { World } from './world.js'

type Field = 'name' | 'description' | 'picture'

/** A call of setProfile. It has no end unless it has resolved. */
export interface Renaming extends Span {
  device: string
  convo: string
  field: Field
  value: string
}

const FIRST: Record<Field, string> = { name: 'Climbing', description: '', picture: '' }
export const MAX_INSTALLATIONS = 12

export const hasHappened = (world: World, ...kinds: Cause['kind'][]) =>
  world.ledger.causes.some(({ kind }) => kinds.includes(kind))

const valueOf = (info: ConversationInfo, field: Field) =>
  field === 'picture' ? Buffer.from(info.picture?.data ?? []).toString() : info[field]

/** Changes one field of the profile, and records that. */
export async function rename(world: World, device: Device, chat: Conversation, field: Field): Promise<void> {
  const value = `${field} ${String(world.step)}`
  const renaming = { device: device.name, convo: chat.id, field, value, from: world.ledger.now(), to: Infinity }
  world.renamings.push(renaming)
  await chat.setProfile({ [field]: field === 'picture' ? { type: 'image/png', data: Buffer.from(value) } : value })
  renaming.to = world.ledger.now()
}

/** The user sends again what a device offers. Any earlier message of the account may then arrive late. */
function sendAgain(world: World, device: Device, chat: Conversation): Promise<boolean> {
  for (const sent of world.ledger.sent.values())
    if (sent.convo === chat.id && sent.account === device.account.name) sent.sentAgain = true
  const usual = refusals(world, device, chat)
  const mayFail = (code: string) => usual(code) || ['NoKeyPackages', 'NotProtected', 'OutcomeUnknown'].includes(code)
  return world.call(device, `sends again in ${chat.id}`, mayFail, () => chat.sendAgain())
}

const takeOffer: Action = (world, random) => {
  const offers = world.remaining.flatMap(device =>
    (device.client?.conversations() ?? []).flatMap(chat => (chat.info.toSendAgain ? [{ device, chat }] : [])),
  )
  const offer = random.pick(offers)
  return offer && sendAgain(world, offer.device, offer.chat)
}

export function install(world: World, { account }: Device): Device {
  const device = world.install(account)
  world.ledger.causes.push({ kind: 'newDevice', device: device.name })
  return device
}

/** An account loses its only device, misses a direct message, and gets it on its next device. */
export function* onlyDeviceLost(world: World, random: Random): Steps {
  const survivor = world.devices[world.random('survivor').between(0, 3)]
  const open = world.remaining.filter(device => device.client)
  const lost = random.pick(open.filter(device => device !== survivor && world.devicesOf(device.account).length === 1))
  const sender = random.pick(open.filter(device => device.account !== lost?.account))
  if (!lost || !sender || world.devices.length >= MAX_INSTALLATIONS || world.remaining.length < 3) return
  const found: { id?: string } = {}
  world.consent.giveDirect(sender.account, lost.account)
  const mayFail = inviteRefusals(world, [lost.account])
  yield world.call(sender, `starts a direct conversation with ${lost.account.name}`, mayFail, async () => {
    const chat = await sender.client?.direct(lost.account.did).catch((error: unknown) => {
      if (!(error as { temporary?: boolean }).temporary) throw error
    })
    found.id = chat?.id
  })
  const { id } = found
  if (id === undefined || lost.retired || world.remaining.length < 3) return
  const wipes = random.chance(0.5)
  const ending = lost.end(wipes)
  world.count(wipes ? 'reinstall' : 'signOut')
  yield* finish(ending)
  const sending = sender.retired ? undefined : sender.send(id)
  const sent = sending && [...world.ledger.sent.values()].at(-1)
  yield sending
  const wasStored = sent?.outcome === 'resolved' && world.devicesOf(lost.account).length === 0
  const next = install(world, lost)
  yield* waitFor(() => sender.chat(id)?.info.toSendAgain)
  if (wasStored) world.missed.push({ sent, sender, next })
  yield takeOffer(world, random)
}

/** A new device changes a part of the profile as soon as it can. */
export function* renameFromNewDevice(world: World, random: Random): Steps {
  const choice = pickChat(world, random)
  if (!choice?.chat.info.protected || world.devices.length >= MAX_INSTALLATIONS) return
  const { id } = choice.chat
  const device = install(world, choice.device)
  yield* waitFor(() => device.chat(id)?.info.accepted)
  const chat = device.chat(id)
  if (!chat?.info.accepted || device.retired) return
  const usual = refusals(world, device, chat)
  const mayFail = (code: string) => usual(code) || ['NotAuthorized', 'NotProtected', 'ProfileMissing'].includes(code)
  const field = random.pick<Field>(['description', 'picture']) ?? 'picture'
  yield world.call(device, `sets the ${field} in ${id}`, mayFail, () => rename(world, device, chat, field))
}

/** Reports whether all devices that had the conversation's profile are gone. */
export const isProfileLost = (world: World, id: string) =>
  world.remaining.every(device => {
    const info = device.chat(id)?.info
    return info?.status !== 'active' || info.profileMissing
  })

/** Returns the problems that remain once everything has settled. It takes the offers that are left. */
export async function lackProblems(world: World): Promise<string[]> {
  const problems: string[] = []
  for (const device of world.remaining) {
    for (const id of await world.writableBy(device.account)) {
      const chat = device.chat(id)
      if (chat) problems.push(...profileProblems(world, device, chat), ...(await silentLosses(world, device, chat)))
    }
  }
  for (const missed of world.missed) problems.push(...(await notSentAgain(world, missed)))
  return problems
}

/** Each field has a value that somebody has set, and that no later call has replaced. */
function* profileProblems(world: World, device: Device, { id, info }: Conversation): Generator<string> {
  // A guest may be gone before any other device has its profile.
  const isOfGuest = [...world.guests.values()].some(({ chat }) => chat?.id === id)
  if (info.direct || world.hostile || isProfileLost(world, id) || isOfGuest) return
  if (info.profileMissing) yield `${device.name} in ${id} lacks the profile`
  const chain = world.consent.lineage(id) // A member who was added to a successor does not know its predecessors.
  // These repeat changes in any order. A replacement can cross a change, too.
  const isOrdered = !hasHappened(world, 'restore', 'rollback') && chain.length === 1
  for (const field of ['name', 'description', 'picture'] as const) {
    const calls = world.renamings.filter(call => chain.includes(call.convo) && call.field === field)
    // A device that rejects a call's key refuses its value, and starts its own change from the earlier one.
    const binding = calls.filter(call => !world.ledger.hasLostKey(call.device))
    const lasting = [{ value: FIRST[field], to: 0 }, ...calls].filter(
      ({ to }) => !isOrdered || !binding.some(later => later.from > to && later.to < Infinity),
    )
    const value = valueOf(info, field)
    if (!lasting.some(call => call.value === value))
      yield `${device.name} in ${id}: the ${field} is "${value}", but was set to ${JSON.stringify(lasting)}`
  }
}

/** A device that lacks a message of its account's present membership shows a gap. */
async function silentLosses(world: World, device: Device, chat: Conversation): Promise<string[]> {
  const period = world.groups.get(chat.id)?.memberships.get(device.account)?.period
  if (!period?.member || chat.info.gaps.length > 0 || hasHappened(world, 'restore', 'rollback')) return []
  const problems: string[] = []
  for (const { convo, from, outcome, withdrawn, id, text } of world.ledger.sent.values()) {
    if (convo !== chat.id || from < period.from || outcome !== 'resolved' || withdrawn || id === undefined) continue
    if (!(await device.entry(chat.id, id)))
      problems.push(`${device.name} in ${chat.id} lacks ${text}, and shows no gap`)
  }
  return problems
}

/** A message that was sent to an account without a working device. */
export interface Missed {
  sent: Sent
  sender: Device
  next: Device
}

async function notSentAgain(world: World, { sent, sender, next }: Missed): Promise<string[]> {
  const chat = sender.chat(sent.convo)
  const isDisturbed = hasHappened(world, 'restore', 'rollback', 'expiry') || sender.retired || next.retired
  if (!chat || isDisturbed || sent.withdrawn || next.gaps(sent.convo).some(gap => gap.reason !== 'newDevice')) return []
  if (chat.info.toSendAgain) await sendAgain(world, sender, chat)
  const entry = await next.entry(sent.convo, sent.id ?? '')
  return entry ? [] : [`${sender.name} was not offered to send ${sent.text} again, or ${next.name} has not got it`]
}
