// Members ask, vote and close. Devices with the same entries must show the same totals.
import { newPoll, totalsOf, type Conversation, type Poll } from '@catbird/client'
import { pickChat, type Action } from './actions.js'
import type { Device } from './device.js'
import type { Span } from './ledger.js'
import { messageRefusals } from './posts.js'
import type { Random } from './random.js'
import { mayHaveTimer } from './withdrawals.js'
import type { World } from './world.js'

const OPTIONS = ['Friday', 'Saturday', 'Sunday']

/** A call has no end unless it has resolved. */
type Vote = Span & { by: Device; option: number; chosen: boolean }

export interface Asked {
  question: string
  convo: string
  by: Device
  from: number
  id?: string
  votes: Vote[]
  /** When somebody has first tried to close it. */
  closedAt?: number
}

/** The ledger does not judge polls. */
export const isPoll = ({ text }: { text: string }) => text.startsWith('<poll ')

export function ask(world: World, device: Device, chat: Conversation, single: boolean): Promise<boolean> {
  const question = `<poll ${String(world.polls.length + 1)}>`
  const asked: Asked = { question, convo: chat.id, by: device, from: world.ledger.now(), votes: [] }
  world.polls.push(asked)
  return world.call(device, `asks ${question} in ${chat.id}`, messageRefusals(world, device, chat), async () => {
    asked.id = await chat.post(newPoll({ question, options: OPTIONS, single }))
  })
}

const start: Action = (world, random) => {
  const choice = pickChat(world, random)
  return choice && ask(world, choice.device, choice.chat, random.chance(0.6))
}

/** Lets a device act on a poll, if it shows that as open. It may have yet to read the closing. */
function act(world: World, random: Random, byAuthor: boolean, what: string, work: Act): Promise<boolean> | undefined {
  const choices = world.polls.flatMap(asked =>
    world.remaining.flatMap(device => {
      const chat = device.chat(asked.convo)
      const isOpen = chat?.info.accepted && !['removed', 'replaced'].includes(chat.info.status)
      return isOpen && asked.id && (!byAuthor || device.account === asked.by.account) ? [{ asked, device, chat }] : []
    }),
  )
  const choice = random.pick(choices)
  if (!choice) return undefined
  const { asked, device, chat } = choice
  const { id = '', question } = asked
  const usual = messageRefusals(world, device, chat)
  const mayFail = (code: string) =>
    usual(code) ||
    (code === 'InvalidRequest' && asked.closedAt !== undefined) ||
    (code === 'MessageNotFound' && device.clock.isAhead && mayHaveTimer(world, chat.id))
  return world.call(device, `${what} ${question}`, mayFail, async () => {
    const { poll, sharedBy } = (await chat.entry(id)) ?? {}
    if (poll && !poll.closed && !(byAuthor && sharedBy)) await work(asked, device, chat, id)
  })
}

type Act = (asked: Asked, device: Device, chat: Conversation, id: string) => Promise<void>

const vote: Action = (world, random) => {
  const [option, chosen] = [random.between(0, OPTIONS.length - 1), random.chance(0.8)]
  const what = `${chosen ? 'chooses' : 'withdraws'} option ${String(option)} of`
  return act(world, random, false, what, async ({ votes }, by, chat, id) => {
    const call = { by, option, chosen, from: world.ledger.now(), to: Infinity }
    votes.push(call)
    await chat.vote(id, option, chosen)
    call.to = world.ledger.now()
    world.tally.judged.push('votes')
  })
}

const close: Action = (world, random) =>
  act(world, random, true, 'closes', async (asked, _, chat, id) => {
    asked.closedAt ??= world.ledger.now()
    await chat.closePoll(id, 'Result:')
    world.tally.judged.push('closings')
  })

/** An action that is listed several times is chosen more often. */
export const pollActions = [start, vote, vote, vote, vote, vote, vote, close]

/** Returns what an app shows of a poll. */
export async function screenOf(chat: Conversation, id: string) {
  const hasAll = await chat.hasAllVotes(id)
  const { poll, sharedBy } = (await chat.entry(id)) ?? {}
  return poll && { poll, sharedBy, hasAll, totals: totalsOf(poll, hasAll)?.totals.join() }
}

/** Describes the messages of a poll that the device has read in the log, and when the server has stored each. */
function entriesOf({ shown }: Device, { convo, id }: Asked): string {
  const all = shown.get(convo) ?? []
  const own = all.filter(message => message.id === id || message.typed?.target === id || message.erased === 'deleted')
  return own.map(({ id, createdAt }) => `${id} ${createdAt}`).join()
}

/** Reports whether the database or a store has gone back between the question and the last call about it. */
function wasSetBack({ ledger }: World, { from, votes, closedAt }: Asked): boolean {
  const to = closedAt === undefined ? Math.max(from, ...votes.map(vote => vote.to)) : Infinity
  return ledger.setbacks({ from, to }).length > 0
}

/** Returns the problems that remain once everything has settled. */
export async function pollProblems(world: World): Promise<string[]> {
  const problems: string[] = []
  for (const asked of world.polls) {
    const { convo, id, question } = asked
    let first: { device: Device; totals: string } | undefined
    for (const device of world.remaining) {
      const chat = device.chat(convo)
      const screen = chat && id !== undefined ? await device.clock.run(() => screenOf(chat, id)) : undefined
      // shares.ts judges shared polls, because that needs the times of their proofs.
      if (!screen || screen.sharedBy || chat?.info.status !== 'active') continue
      const { poll, hasAll, totals } = screen
      problems.push(...checkVoters(world, asked, poll, hasAll).map(text => `${device.name} ${text} in ${question}`))
      if (totals === undefined) continue
      first ??= { device, totals }
      if (totals === first.totals) continue
      const otherVotes = wasSetBack(world, asked) && entriesOf(device, asked) !== entriesOf(first.device, asked)
      if (!world.ledger.excuses.any(`${question} ${device.name}`, { otherVotes }))
        problems.push(`${question} has ${first.totals} on ${first.device.name}, but ${totals} on ${device.name}`)
    }
  }
  return problems
}

/** No vote is invented. With all votes, a member's last one counts, unless it has crossed another call or the closing. */
function checkVoters(world: World, asked: Asked, { options, single, closed }: Poll, hasAll: boolean): string[] {
  const { convo, votes, closedAt = Infinity } = asked
  const problems = closed && closedAt === Infinity ? ['shows a closing that nobody has sent'] : []
  for (const account of world.accounts) {
    const calls = votes.filter(({ by }) => by.account === account)
    const shown = options.flatMap(({ voters }, i) => (voters.includes(account.did) ? [i] : []))
    if (shown.some(i => !calls.some(call => call.chosen && call.option === i)) || (single && shown.length > 1))
      problems.push(`counts ${account.name} for the options ${shown.join()}`)
    const last = calls.at(-1)
    const period = world.groups.get(convo)?.memberships.get(account)?.period
    if (!hasAll || !last?.chosen || !period?.member || wasSetBack(world, asked)) continue
    // Another device of the account may not have read the earlier calls.
    const isClear = calls.every(call => call === last || (call.to < last.from && call.by === last.by))
    if (isClear && period.from < last.from && last.to < closedAt && !shown.includes(last.option))
      problems.push(`has all votes, but not that of ${last.by.name}`)
  }
  return problems
}
