// Counts how often users are asked.
import { REASONS, type Reason } from './doubts.js'

/** The sign-outs, reinstalls, deactivations and second invitations, and the reason for each question. */
export interface Tally {
  events: string[]
  questions: Reason[]
}

/** These reasons have nothing to do with the events. */
const APART: Reason[] = ['restore', 'accomplice', 'deletedKey', 'expiry']

const countIn = (list: string[], item: string) => list.filter(other => other === item).length

export function summarize(tallies: Tally[]): string {
  const events = tallies.flatMap(tally => tally.events)
  const questions = tallies.flatMap(tally => tally.questions)
  const kinds = [...new Set(events)].sort().map(kind => `${String(countIn(events, kind))} ${kind}`)
  const rate = (count: number) => ((100 * count) / Math.max(events.length, 1)).toFixed(1)
  const line = (figure: string, text: string) => `${figure.padStart(7)}  ${text}`
  const describe = (reason: Reason) => `${reason}: ${REASONS[reason]}`
  const usual = (Object.keys(REASONS) as Reason[]).filter(reason => !APART.includes(reason))
  return [
    `${String(events.length)} events in ${String(tallies.length)} runs: ${kinds.join(', ')}`,
    'Questions per 100 events:',
    ...usual.map(reason => line(rate(countIn(questions, reason)), describe(reason))),
    line(rate(questions.filter(reason => usual.includes(reason)).length), 'in total'),
    'Other questions:',
    ...APART.map(reason => line(String(countIn(questions, reason)), describe(reason))),
  ].join('\n')
}
