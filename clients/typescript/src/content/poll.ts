// A poll is a text with numbered lines, and a vote is a reaction with a line's emoji. So any client can vote.
// The first edit closes it. See docs/protocol.md.
import { sha256 } from '@noble/hashes/sha2.js'
import { toHex, toUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { Custom } from '../model/types.js'
import { CHOICES, emojiKey, isChoice } from './emoji.js'
import type { Composer, Kind, Step, Thread, Version } from './kind.js'
import { byArrival, inOrder, type Logged } from './order.js'

const TYPE = 'blue.catbird.poll'
/** The number of options in a poll: ten. */
export const MAX_POLL_OPTIONS: number = CHOICES.length // eslint-disable-line @typescript-eslint/no-unnecessary-type-annotations -- The reference shows only written types.
/** The number of characters in a question or an option. */
export const MAX_POLL_LINE = 300

export interface NewPoll {
  question: string
  /** Two to ten different answers. Blank ones are left out. */
  options: string[]
  /** Whether each person chooses only one. Default: false. */
  single?: boolean
}

export interface Poll {
  question: string
  single: boolean
  /** `voters` are those whose vote counts, as far as this device has the votes. totalsOf() has the numbers to show. */
  options: { emoji: string; text: string; voters: string[] }[]
  closed?: {
    /** The author's count, unless the author's device may have lacked votes. */
    totals?: number[]
    /** The accounts that have cast or withdrawn a vote after the closing. */
    late: string[]
    /** The admin who has closed it in the author's place, and whose count `totals` then is. */
    by?: string
    /** Set if no device can repeat the author's count, as after a late withdrawal, which erases the vote. */
    unverifiable?: true
  }
}

type Shown = Version & {
  edited?: boolean
  kind?: string
  poll?: Poll | true
  reactions?: { emoji: string; senders: string[] }[]
}

type Vote = { kind: 'vote'; option: number; chosen: boolean }
type Close = { kind: 'close'; heading: string }

const invalid = (message: string) => new CatbirdError('InvalidRequest', message)
const fits = (line: string) => line !== '' && line.length <= MAX_POLL_LINE

function toLine(text: unknown): string {
  if (typeof text !== 'string') throw invalid('the question and the options of a poll must be strings')
  return text.replace(/\s+/g, ' ').trim().normalize()
}

/** Returns a draft for post(). */
export function newPoll(poll: NewPoll): { text: string; custom: Custom } {
  const { question, options, single } = Object(poll) as Record<string, unknown>
  const [first, lines] = [toLine(question), Array.isArray(options) ? options.map(toLine).filter(Boolean) : []]
  if (lines.length < 2 || lines.length > MAX_POLL_OPTIONS || new Set(lines).size < lines.length)
    throw invalid('a poll needs 2 to 10 different options')
  if (![first, ...lines].every(fits))
    throw invalid(`the question and each option have 1 to ${String(MAX_POLL_LINE)} characters`)
  const text = [first, ...lines.map((line, i) => `${CHOICES[i] ?? ''} ${line}`)].join('\n')
  return { text, custom: { type: TYPE, value: { single: single === true } } }
}

const isEdited = ({ edited, kind }: Shown) => edited === true || kind === 'edit'

/** Returns the poll of a MessageEntry while it is open. Any edit closes it, because it could change the options. */
export function readPoll(shown: Shown): Poll | undefined {
  const { text, custom, poll, reactions = [] } = shown
  if (custom?.type !== TYPE || isEdited(shown)) return undefined
  if (typeof poll === 'object') return poll
  const { single } = Object(custom.value) as Record<string, unknown>
  const [question = '', ...lines] = text.split('\n', CHOICES.length + 2)
  const options = lines.map((line, i) => {
    const emoji = CHOICES[i] ?? ''
    const voters = reactions.find(other => emojiKey(other.emoji) === emojiKey(emoji))?.senders ?? []
    return { emoji, text: emoji && line.startsWith(`${emoji} `) ? line.slice(emoji.length).trim() : '', voters }
  })
  const isValid = options.length >= 2 && fits(question.trim()) && options.every(option => fits(option.text))
  return isValid && typeof single === 'boolean' ? { question: question.trim(), single, options } : undefined
}

/** Sorts votes by their arrival, and those of each account by the order in which it has cast them. */
function asCast(reactions: Thread['reactions'] = []) {
  const bySender = new Map<string, (Logged & { emoji?: string; sender: string })[]>()
  for (const { emoji, sender, source } of [...reactions].sort((a, b) => byArrival(a.source, b.source)))
    bySender.set(sender, [...(bySender.get(sender) ?? []), { ...source, emoji, sender }])
  return [...bySender.values()].flatMap(inOrder)
}

/** A closing edit names each member by six hex digits, so that the list fits into a message in any group. */
const shortName = (did: string) => toHex(sha256(toUtf8(did)).subarray(0, 3))

/** Reads a poll's closing edit. The count comes from its text, so that every client shows the same count. */
function readClosing({ options }: Poll, { text, custom, at }: Version & { at: string }) {
  const { until, members } = Object(custom?.value) as Record<string, unknown>
  const counted = new Map(Array.from(text.matchAll(/^(\d{1,6}) × (.+)$/gm), ([, n, option]) => [option, Number(n)]))
  const totals = options.flatMap(option => counted.get(option.text) ?? [])
  const names = typeof members === 'string' && new Set(members.match(/.{6}/g))
  return {
    totals: totals.length === options.length ? totals : undefined,
    end: Math.min(Date.parse(at), typeof until === 'number' ? until : Infinity),
    isMember: (did: string) => !names || names.has(shortName(did)),
  }
}

function fold(poll: Poll, { closing: edit, members, ...votes }: Thread): Poll {
  const closing = edit && readClosing(poll, edit)
  const present = new Set(members)
  const isMember = closing?.isMember ?? ((did: string) => present.size === 0 || present.has(did))
  const isLate = (at: string) => Date.parse(at) > (closing?.end ?? Infinity)
  const withdrawers = Object.entries(votes.withdrawn ?? {}).flatMap(([did, at]) => (isLate(at) ? did : []))
  const late = new Set(withdrawers)
  const counted = new Map<string, { sender: string; voters: string[] }>()
  const optionOf = new Map(poll.options.map(option => [emojiKey(option.emoji), option]))
  let hasOmitted = false
  for (const { emoji = '', sender, at } of asCast(votes.reactions)) {
    const option = optionOf.get(emojiKey(emoji))
    if (!option) continue
    if (isLate(at)) late.add(sender)
    else if (isMember(sender)) counted.set(poll.single ? sender : sender + option.emoji, { ...option, sender })
    else hasOmitted ||= present.has(sender) // The voter has come back, or the closing is false.
  }
  for (const { sender, voters } of counted.values()) voters.push(sender)
  const isUnverifiable = hasOmitted || withdrawers.length > 0
  const stated = closing?.totals && { totals: closing.totals, ...(isUnverifiable && { unverifiable: true as const }) }
  return closing ? { ...poll, closed: { ...stated, late: [...late], ...(edit.by && { by: edit.by }) } } : poll
}

/** Returns the numbers to show, if there are any: the device's own count if `hasAllVotes`, or else the author's. */
export function totalsOf(poll: Poll, hasAllVotes: boolean): { totals: number[]; byAuthor: boolean } | undefined {
  const { totals, unverifiable } = poll.closed ?? {}
  if (hasAllVotes && !unverifiable) return { totals: poll.options.map(({ voters }) => voters.length), byAuthor: false }
  return totals && { totals, byAuthor: true }
}

/** Returns a line such as "3 × Friday" for each option, the most chosen first. */
export const countVotes = ({ options }: Poll): string =>
  [...options]
    .sort((a, b) => b.voters.length - a.voters.length)
    .map(({ text, voters }) => `${String(voters.length)} × ${text}`)
    .join('\n')

/** Returns the changes of an account's reactions that cast or withdraw a vote. */
function vote({ option, chosen }: Vote, poll: Poll, { self, reactions = [] }: Composer): Step[] {
  const wanted = Number.isInteger(option) ? poll.options[option] : undefined
  if (!wanted) throw invalid(`the option must be a number from 0 to ${String(poll.options.length - 1)}`)
  // Another device may have cast an earlier vote, which must not count again.
  const replacesOthers = poll.single && (chosen || wanted.voters.includes(self))
  const own = new Set(reactions.flatMap(({ sender, emoji = '' }) => (sender === self ? emojiKey(emoji) : [])))
  const cast = poll.options.filter(({ emoji }) => own.has(emojiKey(emoji)))
  const withdrawn = cast.filter(other => (other === wanted ? !chosen : replacesOthers))
  // A vote that is already there is cast again, to overrule these withdrawals and what an offline device has chosen since.
  return [
    ...withdrawn.map(({ emoji }) => ({ kind: 'unreact' as const, emoji })),
    ...(chosen ? [{ kind: 'react' as const, emoji: wanted.emoji }] : []),
  ]
}

/** Returns the edit that closes a poll. It includes a count only if the device has all votes. */
function close({ heading }: Close, poll: Poll, { text, members, complete, reactions = [], withdrawn }: Composer): Step {
  const times = [...reactions.map(({ source }) => source.at), ...Object.values(withdrawn ?? {})]
  const until = complete && Math.max(Date.parse(complete.asOf ?? '') || 0, ...times.map(at => Date.parse(at)))
  const result = [heading, complete && countVotes(poll)].filter(Boolean).join('\n')
  return {
    kind: 'close',
    text: `${text}\n\n${result}`.trimEnd(),
    custom: { type: TYPE, value: { single: poll.single, until, members: members.map(shortName).join('') } },
  }
}

export const POLL: Kind<Poll, Vote | Close> = {
  type: TYPE,
  mayBeCopied: true,
  mayBeShared: true,
  goesFirst: true,
  read: readPoll,
  fold,
  compose: (request, poll, by) => (request.kind === 'vote' ? vote(request, poll, by) : [close(request, poll, by)]),
  summarize: latest => (isEdited(latest) || readPoll(latest) ? { poll: true } : {}),
  rivalsOf: ({ closed, single }, emoji) => (!isChoice(emoji) ? [emoji] : closed ? [] : single ? CHOICES : [emoji]),
}
