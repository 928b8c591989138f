// Counts how often users are asked, and what a run has excused and judged.
import { isPassing, REASONS, type Reason } from './doubts.js'
import type { Excuse } from './excuses.js'

/** The sign-outs, reinstalls, deactivations and second invitations, and the reason for each question. */
export interface Tally {
  events: string[]
  questions: { reason?: Reason }[]
  /** It includes the reasons, and is set at the end of the run. */
  excuses: Excuse[]
  /** The votes, closings, pins, copies and shared messages. */
  judged: string[]
}

/** These reasons have nothing to do with the events. */
const APART: Reason[] = ['restore', 'accomplice', 'deletedKey']

const countIn = (list: string[], item: string) => list.filter(other => other === item).length

export const countEach = (list: string[]) =>
  [...new Set(list)]
    .sort()
    .map(item => `${String(countIn(list, item))} ${item}`)
    .join(', ') || 'none'

export const reasonsIn = ({ questions }: Tally) => questions.flatMap(({ reason }) => reason ?? [])

export function summarize(tallies: Tally[]): string {
  const events = tallies.flatMap(tally => tally.events)
  const questions = tallies.flatMap(reasonsIn)
  const rate = (count: number) => ((100 * count) / Math.max(events.length, 1)).toFixed(1)
  const line = (figure: string, text: string) => `${figure.padStart(7)}  ${text}`
  const describe = (reason: Reason) => `${reason}: ${REASONS[reason]}`
  const usual = (Object.keys(REASONS) as Reason[]).filter(reason => !APART.includes(reason))
  const table = (title: string, reasons: Reason[]) => [
    `${title}, per 100 events: ${rate(questions.filter(reason => reasons.includes(reason)).length)}`,
    ...reasons.map(reason => line(rate(countIn(questions, reason)), describe(reason))),
  ]
  return [
    `${String(events.length)} events in ${String(tallies.length)} runs: ${countEach(events)}`,
    `Judged: ${countEach(tallies.flatMap(tally => tally.judged))}`,
    ...table(
      'Questions that need an answer',
      usual.filter(reason => !isPassing(reason)),
    ),
    ...table('Questions that go away by themselves', usual.filter(isPassing)),
  ].join('\n')
}
