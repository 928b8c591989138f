// Authors send their messages again in groups. A copy reaches every device of the members, and never a new reader.
import type { Action } from './actions.js'
import type { Device } from './device.js'
import { hasHappened } from './lacks.js'
import type { Sent } from './ledger.js'
import { messageRefusals, pickTarget } from './posts.js'
import { mayBeShared } from './shares.js'
import type { World } from './world.js'

/** A call of sendAgain() that has resolved, and the devices that were in the group when it began. */
export interface Copied {
  sent: Sent
  by: Device
  to: Device[]
}

/** The ledger learns `id` only when a user reads the message, which can be after a device has offered it. */
const idOf = ({ id, postedAs }: Sent) => id ?? postedAs ?? ''

/** The user takes the device's offer, or chooses a message. A careless app also passes what the offer rules out. */
const sendAgain: Action = (world, random) => {
  const offering = world.remaining.flatMap(device =>
    [...world.groups.keys()].flatMap(id => {
      const chat = device.chat(id)
      return chat?.info.mayLack && chat.info.accepted ? [{ device, chat, message: undefined }] : []
    }),
  )
  const chosen = pickTarget(world, random, ({ device, message }) => message.sender === device.account.did)
  const target = (random.chance(0.7) ? random.pick(offering) : undefined) ?? chosen
  if (!target) return undefined
  const { device, chat, message } = target
  const isCareless = random.chance(0.5)
  const calledAt = world.ledger.now()
  const usual = messageRefusals(world, device, chat)
  let all: Sent[] = []
  const hasNewcomer = () =>
    world.hostile !== undefined ||
    hasHappened(world, 'restore', 'rollback') ||
    world.ledger.grants.some(g => g.convo === chat.id && g.added.length > 0 && all.some(sent => sent.from < g.at)) ||
    [...(world.groups.get(chat.id)?.memberships.values() ?? [])].some(({ period }) => !period || period.from > calledAt)
  const mayFail = (code: string) => usual(code) || (code === 'NotAuthorized' && (isCareless || hasNewcomer()))
  return world.call(device, `sends again in ${chat.id}${isCareless ? ', carelessly' : ''}`, mayFail, async () => {
    const offer = await chat.offerAgain(message && [message.id])
    const ids = isCareless ? [...offer.ids, ...offer.anew] : offer.ids
    all = [...world.ledger.sent.values()].filter(sent => ids.includes(idOf(sent)))
    for (const sent of all) sent.sentAgain = true
    world.trace(`${device.name} copies ${all.map(({ text }) => text).join() || 'nothing'}`)
    const to = world.remaining.filter(other => other.chat(chat.id)?.info.accepted && hasWritten(world, other, chat.id))
    await chat.sendAgain({ ids, newcomers: [] })
    for (const sent of all.filter(sent => offer.ids.includes(idOf(sent)))) {
      world.copied.push({ sent, by: device, to })
      world.tally.judged.push('copies')
    }
  })
}

/** A device that has written during its account's present membership has a leaf. */
function hasWritten({ ledger, groups }: World, { name, account, traffic }: Device, convo: string): boolean {
  const { member, from = Infinity } = groups.get(convo)?.memberships.get(account)?.period ?? {}
  const stored = ledger.stored.flatMap(entry => (entry.device === name && entry.convo === convo ? [entry.at] : []))
  return member === true && [...stored, ...traffic.of(convo).commits].some(at => at > from)
}

export const copyActions = [sendAgain, sendAgain]

/** Returns the problems that remain once everything has settled. */
export async function copyProblems(world: World): Promise<string[]> {
  const problems: string[] = []
  for (const { sent, by, to } of hasHappened(world, 'restore', 'rollback') ? [] : world.copied) {
    const { convo, id = '', text, withdrawn, account } = sent
    const hasLeft = (name: string) => world.ledger.removals.some(r => r.convo === convo && r.removed === name)
    if (withdrawn || hasLeft(account)) continue
    for (const device of to.filter(other => !other.retired && !hasLeft(other.account.name))) {
      const isWhole = device.gaps(convo).every(gap => gap.reason === 'newDevice') && !device.chat(convo)?.info.held
      if (isWhole && !(await device.entry(convo, id)))
        problems.push(`${device.name} lacks ${text}, which ${by.name} has sent again`)
    }
  }
  for (const sent of world.ledger.sent.values()) {
    for (const device of world.remaining.filter(({ account }) => world.ledger.wasOutside(sent, account.name))) {
      const entry = sent.id === undefined ? undefined : await device.entry(sent.convo, sent.id)
      if (entry && !mayBeShared(sent, entry))
        problems.push(`${device.name} reads ${sent.text}, which was sent while it was no member`)
    }
  }
  return problems
}
