// A poll is a text with numbered lines, and a vote is a reaction with a line's emoji. So any client can vote.
import { CatbirdError } from '../base/errors.js'
import type { Custom, MessageContent } from '../model/types.js'
import { emojiKey } from './compose.js'

const TYPE = 'blue.catbird.poll'
const EMOJI = [...Array.from('123456789', digit => `${digit}\ufe0f\u20e3`), '🔟']
const MAX_LINE = 300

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
  /** `voters` are those whose vote this device has; see Conversation.hasAllVotes. */
  options: { emoji: string; text: string; voters: string[] }[]
}

type Shown = Pick<MessageContent, 'text' | 'custom'> & {
  edited?: boolean
  kind?: string
  reactions?: { emoji: string; senders: string[] }[]
}

const invalid = (message: string) => new CatbirdError('InvalidRequest', message)
const fits = (line: string) => line !== '' && line.length <= MAX_LINE

function toLine(text: unknown): string {
  if (typeof text !== 'string') throw invalid('the question and the options of a poll must be strings')
  return text.replace(/\s+/g, ' ').trim().normalize()
}

/** Returns a draft for post(). */
export function newPoll(poll: NewPoll): { text: string; custom: Custom } {
  const { question, options, single } = Object(poll) as Record<string, unknown>
  const [first, lines] = [toLine(question), Array.isArray(options) ? options.map(toLine).filter(Boolean) : []]
  if (lines.length < 2 || lines.length > EMOJI.length || new Set(lines).size < lines.length)
    throw invalid('a poll needs 2 to 10 different options')
  if (![first, ...lines].every(fits))
    throw invalid(`the question and each option have 1 to ${String(MAX_LINE)} characters`)
  const text = [first, ...lines.map((line, i) => `${EMOJI[i] ?? ''} ${line}`)].join('\n')
  return { text, custom: { type: TYPE, value: { single: single === true } } }
}

/** Returns undefined unless an entry is an open poll. An edit could change what people have voted for, so it closes one. */
export function readPoll({ text, custom, edited, kind, reactions = [] }: Shown): Poll | undefined {
  if (custom?.type !== TYPE || edited || kind === 'edit') return undefined
  const { single } = Object(custom.value) as Record<string, unknown>
  const [question = '', ...lines] = text.split('\n', EMOJI.length + 2)
  const options = lines.map((line, i) => {
    const emoji = EMOJI[i] ?? ''
    const voters = reactions.find(other => emojiKey(other.emoji) === emojiKey(emoji))?.senders ?? []
    return { emoji, text: emoji && line.startsWith(`${emoji} `) ? line.slice(emoji.length).trim() : '', voters }
  })
  const isValid = options.length >= 2 && fits(question.trim()) && options.every(option => fits(option.text))
  return isValid && typeof single === 'boolean' ? { question: question.trim(), single, options } : undefined
}

/** Returns a line such as "3 × Friday" for each option, the most chosen first. */
export const countVotes = ({ options }: Poll): string =>
  [...options]
    .sort((a, b) => b.voters.length - a.voters.length)
    .map(({ text, voters }) => `${String(voters.length)} × ${text}`)
    .join('\n')

/** Returns the changes of an account's reactions that cast or withdraw a vote. */
export function reactionsFor(poll: Poll | undefined, { option, chosen }: { option: number; chosen: boolean }) {
  if (!poll) throw invalid('the message is not an open poll')
  const wanted = Number.isInteger(option) ? poll.options[option] : undefined
  if (!wanted) throw invalid(`the option must be a number from 0 to ${String(poll.options.length - 1)}`)
  const withdrawn = chosen ? poll.options.filter(other => poll.single && other !== wanted) : [wanted]
  return [
    ...withdrawn.map(({ emoji }) => ({ kind: 'unreact' as const, emoji })),
    ...(chosen ? [{ kind: 'react' as const, emoji: wanted.emoji }] : []),
  ]
}

/** Returns the text that closes a poll. */
export function closingText(entry: Shown | undefined, hasAllVotes: boolean, heading: string): string {
  const poll = entry && readPoll(entry)
  if (!poll) throw invalid('the message is not an open poll')
  if (!hasAllVotes) throw invalid('this device may lack votes, so it cannot count them')
  return [entry.text, '', ...(heading ? [heading] : []), countVotes(poll)].join('\n')
}
