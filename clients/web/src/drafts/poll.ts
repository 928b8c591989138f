// A poll that the user has begun to write.
import { t } from '../text/translate.js'

export interface PollDraft {
  question: string
  options: string[]
  several: boolean
  /** The values of the date fields, until the user adds the date as an answer. */
  day: string
  time: string
}

export const EMPTY_POLL: PollDraft = { question: '', options: ['', ''], several: false, day: '', time: '' }

const textIn = (value: unknown, form = /^/) => (typeof value === 'string' && form.test(value) ? value : '')

/** Reads a stored poll, which may be damaged. It returns undefined if the user has entered nothing. */
export function toPollDraft(stored: unknown): PollDraft | undefined {
  const { question, options, several, day, time } = Object(stored) as Record<string, unknown>
  const poll = {
    question: textIn(question),
    options: Array.isArray(options) && options.length > 1 ? options.map(one => textIn(one)) : EMPTY_POLL.options,
    several: several === true,
    day: textIn(day, /^\d{4,6}-\d\d-\d\d$/),
    time: textIn(time, /^\d\d:\d\d$/),
  }
  return [poll.question, ...poll.options, poll.several, poll.day, poll.time].some(Boolean) ? poll : undefined
}

/** Returns a short description of a poll, or undefined if the poll has no text yet. */
export function wordPoll(poll: PollDraft | undefined): string | undefined {
  const question = poll && [poll.question, ...poll.options].find(text => text.trim())
  return question && t('Poll: {question}', { question })
}
