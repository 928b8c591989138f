// Deletions that devices cannot read in the log, messages that are taken back unsent, and the timer.
import { setTimeout as sleep } from 'node:timers/promises'
import { maySetTimer, type Conversation, type MessageEntry } from '@catbird/client'
import { lacksRight, pickChat, refusals, setMember } from './actions.js'
import type { Device } from './device.js'
import { Guest } from './guest.js'
import type { Sent } from './ledger.js'
import { amend, type Amendment } from './posts.js'
import type { Random } from './random.js'
import { recordsWith } from './records.js'
import { waitFor, WAIT_MS, type Steps } from './steps.js'
import { isLasting, isMemberSince } from './timelines.js'
import type { World } from './world.js'

/** No message of a run lives that long. */
const TIMERS = [0, 3600, 7200, 86_400]
/** Longer than any timer. */
const SLEEP_MS = 2 * 86_400_000

interface Setting {
  convo: string
  seconds: number
  /** Whether it has resolved, and its device had shown the setting before it. */
  isCertain: boolean
}

/** What the run has done that only this file checks. */
export class Withdrawals {
  readonly settings: Setting[] = []
  /** The timer that a device showed when it sent a message. */
  readonly timers = new Map<Sent, number | undefined>()
  readonly canceled: Sent[] = []
  /** The text that the guest has deleted before it erased its account. */
  regret?: { convo: string; text: string }
}

function* whileAway(world: World, device: Device, steps: Steps): Steps {
  world.note(`${device.name} is away`)
  device.running = false
  yield device.close()
  yield* steps
  device.running = !device.retired
}

/** While a reader is away, the author deletes a message and perhaps leaves, and then the whole log expires. */
function* lateDeletion(world: World, random: Random): Steps {
  const choice = pickChat(world, random)
  if (!choice) return
  const { device, chat, group } = choice
  const sending = device.send(chat.id, false, {})
  const sent = [...world.ledger.sent.values()].at(-1)
  yield sending
  const find = ({ shown }: Device) => shown.get(chat.id)?.find(({ text }) => text === sent?.text)
  const readers = () => world.remaining.filter(other => other !== device && find(other))
  yield* waitFor(() => readers().length > 0)
  const [reader, message] = [random.pick(readers()), find(device)]
  if (!sent || !reader || !message || device.chat(chat.id) !== chat) return
  function* deletion(target: Parameters<typeof amend>[1]): Steps {
    target.sent.withdrawn = true
    yield amend(world, target, 'delete', id => chat.delete(id))
    const membership = group.memberships.get(device.account)
    const mayLeave = membership?.period?.member && !group.replaced && device.chat(chat.id) === chat
    if (mayLeave && random.chance(0.3)) yield setMember(world, { device, chat }, membership, false)
    const upToSeq = Math.max(...world.ledger.stored.flatMap(({ convo, seq }) => (convo === chat.id ? [seq] : [0])))
    world.ledger.causes.push({ kind: 'expiry', convo: chat.id, upToSeq })
    world.trace(`${chat.id} expires up to ${String(upToSeq)}`)
    yield world.cluster.expire(chat.id, upToSeq)
  }
  yield* whileAway(world, reader, deletion({ device, chat, message, sent }))
}

/** A device without a connection deletes a message, and its account is removed before that is sent. */
function* removedAuthor(world: World, random: Random): Steps {
  const choice = pickChat(world, random)
  if (!choice) return
  const { device, chat, group } = choice
  const sending = device.send(chat.id, false, {})
  const sent = [...world.ledger.sent.values()].at(-1)
  yield sending
  const message = device.shown.get(chat.id)?.find(({ text }) => text === sent?.text)
  const membership = group.memberships.get(device.account)
  const remover = world.remaining.find(other => other.account !== device.account && other.chat(chat.id)?.info.accepted)
  const theirs = remover?.chat(chat.id)
  if (!sent || !message || !remover || !theirs || !membership?.period?.member) return
  if (group.replaced || device.chat(chat.id) !== chat) return
  device.link.offline = true
  sent.withdrawn = true
  void amend(world, { device, chat, message, sent }, 'delete', id => chat.delete(id))
  yield setMember(world, { device: remover, chat: theirs }, membership, false)
  device.link.offline = false
}

/** A stranger writes to an account. While a device is away, it deletes its message and then its account. */
function* erasedAuthor(world: World, random: Random): Steps {
  const reader = random.pick(world.remaining.filter(device => device.client))
  if (!reader || world.guests.has('guest')) return
  const guest = new Guest(world, 'guest')
  const text = '<regret of the guest>'
  const posted: { id?: string } = {}
  const write = async () => (posted.id = await (await guest.invite(reader.account)).post(text))
  const regret = async ({ chat } = guest) => {
    if (!chat || !posted.id) return
    await chat.delete(posted.id)
    world.withdrawals.regret = { convo: chat.id, text }
    await guest.erase(chat.id)
  }
  yield* guest.attempt(`writes to ${reader.account.name}`, write)
  yield* waitFor(() => reader.hasText(text))
  yield* whileAway(world, reader, guest.attempt('deletes its message and its account', regret))
  yield guest.client?.close()
}

/** A device without a connection writes a message, and deletes it. */
function* secondThoughts(world: World, random: Random): Steps {
  const choice = pickChat(world, random)
  if (!choice || choice.device.link.offline) return
  const { device, chat } = choice
  device.link.offline = true
  void device.send(chat.id, false, {})
  const sent = [...world.ledger.sent.values()].at(-1)
  if (!sent) return
  sent.withdrawn = true
  const cancel = async () => {
    await sleep(WAIT_MS)
    const entry = (await messagesOf(chat)).find(({ text, status }) => text === sent.text && status === 'pending')
    const deleting = entry && chat.delete(entry.id)
    deleting?.catch(() => undefined) // It is awaited below.
    await sleep(WAIT_MS)
    const wasOffline = device.link.offline && !(await messagesOf(chat)).some(({ text }) => text === sent.text)
    device.link.offline = false
    await deleting
    if (entry && wasOffline) world.withdrawals.canceled.push(sent)
  }
  const usual = refusals(world, device, chat)
  const mayFail = (code: string) => usual(code) || world.ledger.allows({ ...sent, outcome: code })
  yield world.call(device, `takes back ${sent.text}`, mayFail, cancel).finally(() => (device.link.offline = false))
}

function* timer(world: World, random: Random, choice = pickChat(world, random)): Steps {
  if (!choice) return
  const { device, chat } = choice
  if (!maySetTimer(chat.info, device.account.did)) return
  const lacks = lacksRight(world, device, chat, 'profile')
  const { settings } = world.withdrawals
  const before = settingsIn(world, chat.id).at(-1)
  const seconds = random.pick(TIMERS.filter(other => other !== before?.seconds)) ?? 0
  const isInformed = !before || (before.isCertain && (chat.info.timer ?? 0) === before.seconds)
  const setting = { convo: chat.id, seconds, isCertain: false }
  settings.push(setting)
  const usual = refusals(world, device, chat)
  const call = { convo: chat.id, device: device.name, account: device.account.name, from: world.ledger.now() }
  const mayFail = (outcome: string) =>
    usual(outcome) ||
    (outcome === 'NotAuthorized' && chat.info.protected && lacks()) ||
    world.ledger.allows({ ...call, to: world.ledger.now(), text: 'timer', outcome, seqs: new Set() })
  yield world.call(device, `sets the timer of ${chat.id} to ${String(seconds)}`, mayFail, async () => {
    await chat.setTimer(seconds)
    setting.isCertain = isInformed
  })
}

/** A device sleeps past the end of a message, and wakes without a connection. It must hide it, but not erase it. */
function* oversleeping(world: World, random: Random): Steps {
  const choice = pickChat(world, random)
  if (!choice) return
  const { device, chat } = choice
  if (!chat.info.timer) yield* timer(world, random, choice)
  if (device.retired || device.chat(chat.id) !== chat || !chat.info.timer) return
  const { offsetMs } = device.clock
  const sending = device.send(chat.id, false, {})
  const sent = [...world.ledger.sent.values()].at(-1)
  yield sending
  const id = sent?.id
  if (id === undefined || sent?.outcome !== 'resolved' || device.link.offline) return
  const wake = async () => {
    device.link.offline = true
    await sleep(WAIT_MS) // The last response can still tell the time.
    if (!device.link.offline) return
    device.clock.offsetMs += SLEEP_MS // Timers and performance.now() stand still during sleep.
    const entry = await device.chat(chat.id)?.entry(id)
    // No device can notice a sleep if its clock is set back at the same time.
    const isSetBack = device.clock.offsetMs < offsetMs + SLEEP_MS
    if (entry?.expiresAt && !entry.deleted && device.link.offline && !isSetBack)
      world.problems.push(`${device.name} wakes with ${sent.text}`)
  }
  yield world.call(device, 'sleeps for two days', () => false, wake).finally(() => (device.link.offline = false))
}

export const withdrawalStories = { lateDeletion, removedAuthor, erasedAuthor, secondThoughts, timer, oversleeping }

const settingsIn = (world: World, convo: string) =>
  world.withdrawals.settings.filter(setting => world.consent.lineage(convo).includes(setting.convo))

/** An archive has no disappearing messages. */
export const mayHaveTimer = (world: World, convo: string) => settingsIn(world, convo).length > 0

async function messagesOf(chat: Conversation): Promise<MessageEntry[]> {
  const timeline = await chat.timeline()
  timeline.close()
  return timeline.entries.filter(entry => entry.kind === 'message')
}

/** Returns the problems that remain once everything has settled. */
export async function withdrawalProblems(world: World): Promise<string[]> {
  const chats = new Map<string, { device: Device; chat: Conversation }[]>()
  for (const device of world.remaining) {
    for (const id of await world.writableBy(device.account)) {
      const chat = device.chat(id)
      if (chat) chats.set(id, [...(chats.get(id) ?? []), { device, chat }])
    }
  }
  const problems = [...(await undeleted(world)), ...editsForNewcomers(world)]
  for (const { text, seqs, device } of world.withdrawals.canceled)
    if (seqs.size > 0 && !wasRolledBack(world, device)) problems.push(`${text} was sent after its deletion`)
  for (const [id, views] of chats) problems.push(...timerProblems(world, id, views))
  for (const [sent, seconds] of world.withdrawals.timers)
    problems.push(...(await lifetimeProblems(world, sent, seconds)))
  return problems
}

const wasRolledBack = ({ ledger }: World, device?: string) =>
  ledger.causes.some(cause => cause.kind === 'rollback' && (device ?? cause.device) === cause.device)

/** After a restore, any device that has applied a deletion passes it on, unless the restore has lost its basis. */
async function hasWitness(world: World, { by, target }: Amendment): Promise<boolean> {
  const { convo, id = '' } = target
  const hasLostRole = by.account.name !== target.account && world.admins.get(`${convo} ${by.account.did}`) === 'undone'
  if (hasLostRole || world.groups.get(convo)?.replaced) return false
  const devices = world.remaining.filter(d => !wasRolledBack(world, d.name) && isMemberSince(world, d, target))
  return (await Promise.all(devices.map(d => d.entry(convo, id)))).some(entry => entry?.deleted)
}

/** A device has no proof of a role that began and ended while its account was out of a protected group. */
function hasMissedRole(world: World, device: Device, { by, target }: Amendment): boolean {
  if (by.account.name === target.account || !device.chat(target.convo)?.info.protected) return false
  return !isMemberSince(world, device, target) && !device.admins.has(`${target.convo} ${by.account.did}`)
}

/** No device of a member has a deleted text, whatever it has missed or imported. */
async function undeleted(world: World): Promise<string[]> {
  const problems: string[] = []
  const check = async ({ convo, text }: { convo: string; text: string }, devices = world.remaining) => {
    for (const device of devices.filter(other => other.hasText(text))) {
      const records = recordsWith(device.values, text)
      if (await world.isMember(device.account, convo))
        problems.push(`${device.name} has the deleted ${text} in ${records.join(', ')}`)
    }
  }
  for (const amendment of world.amendments) {
    const { kind, resolved, by, target } = amendment
    // A device that has never verified the key cannot tell its signature from a thief's.
    if (kind !== 'delete' || !resolved || world.ledger.hasLostKey(by.name)) continue
    const stayed = world.remaining.filter(device => isMemberSince(world, device, target))
    const able = world.remaining.filter(device => !hasMissedRole(world, device, amendment))
    if (isLasting(world, amendment)) await check(target, able)
    else if (await hasWitness(world, amendment)) await check(target, stayed)
  }
  const { regret } = world.withdrawals
  if (regret && !world.wasRestored) await check(regret)
  return problems
}

/** An account that had never been a member when a message was sent keeps no edit of it, unless that has a proof. */
function* editsForNewcomers(world: World): Generator<string> {
  const { causes, periods } = world.ledger
  if (world.mayShare || causes.some(({ kind }) => ['restore', 'rollback', 'replace'].includes(kind))) return
  for (const { kind, target } of world.amendments) {
    for (const device of kind === 'edit' ? world.remaining : []) {
      const first = periods.find(({ convo, account }) => convo === target.convo && account === device.account.name)
      const isNewcomer = first?.member === false && first.from < target.from && target.to < first.to
      const isFounder = periods.some(
        p =>
          p.convo === target.convo && p.account === device.account.name && p.member && (p.invitedAt ?? 0) < target.to,
      )
      if (isNewcomer && !isFounder && device.hasText(target.text))
        yield `${device.name} keeps an edit of ${target.text}, which is from before it joined`
    }
  }
}

function* timerProblems(world: World, id: string, views: { device: Device; chat: Conversation }[]): Generator<string> {
  const settings = settingsIn(world, id)
  const last = settings.at(-1)
  const isKnown = !last || (last.isCertain && !world.wasRestored && !wasRolledBack(world))
  const expected = isKnown ? (last?.seconds ?? 0) : (views[0]?.chat.info.timer ?? 0)
  for (const { device, chat } of views) {
    const { timer: shown = 0 } = chat.info
    if (shown !== expected) yield `${device.name} in ${id}: the timer is ${String(shown)}, expected ${String(expected)}`
  }
}

/** A post lives no longer than the timer that its sender has shown. The last messages live exactly that long. */
async function lifetimeProblems(world: World, sent: Sent, seconds = Infinity): Promise<string[]> {
  if (sent.id === undefined || sent.withdrawn || !(sent.fresh === true || sent.draft)) return []
  const problems: string[] = []
  for (const device of world.remaining) {
    const entry = await device.entry(sent.convo, sent.id)
    const lifetime = entry?.expiresAt ? (Date.parse(entry.expiresAt) - Date.parse(entry.at)) / 1000 : Infinity
    const isExact = sent.fresh === true || !mayHaveTimer(world, sent.convo)
    if (entry && (isExact ? lifetime !== seconds : lifetime > seconds))
      problems.push(`${device.name} keeps ${sent.text} for ${String(lifetime)} s, with a timer of ${String(seconds)} s`)
  }
  return problems
}
