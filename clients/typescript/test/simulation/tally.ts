// Counts how often users are asked.
import { isPassing, REASONS, type Reason } from './doubts.js'

/** The sign-outs, reinstalls, deactivations and second invitations, and the reason for each question. */
export interface Tally {
  events: string[]
  questions: { reason?: Reason }[]
}

/** These reasons have nothing to do with the events. */
const APART: Reason[] = ['restore', 'accomplice', 'deletedKey']

const countIn = (list: string[], item: string) => list.filter(other => other === item).length

export const reasonsIn = ({ questions }: Tally) => questions.flatMap(({ reason }) => reason ?? [])

export function summarize(tallies: Tally[]): string {
  const events = tallies.flatMap(tally => tally.events)
  const questions = tallies.flatMap(reasonsIn)
  const kinds = [...new Set(events)].sort().map(kind => `${String(countIn(events, kind))} ${kind}`)
  const rate = (count: number) => ((100 * count) / Math.max(events.length, 1)).toFixed(1)
  const line = (figure: string, text: string) => `${figure.padStart(7)}  ${text}`
  const describe = (reason: Reason) => `${reason}: ${REASONS[reason]}`
  const usual = (Object.keys(REASONS) as Reason[]).filter(reason => !APART.includes(reason))
  const table = (title: string, reasons: Reason[]) => [
    `${title}, per 100 events: ${rate(questions.filter(reason => reasons.includes(reason)).length)}`,
    ...reasons.map(reason => line(rate(countIn(questions, reason)), describe(reason))),
  ]
  return [
    `${String(events.length)} events in ${String(tallies.length)} runs: ${kinds.join(', ')}`,
    ...table(
      'Questions that need an answer',
      usual.filter(reason => !isPassing(reason)),
    ),
    ...table('Questions that go away by themselves', usual.filter(isPassing)),
    'The number of other questions:',
    ...APART.map(reason => line(String(countIn(questions, reason)), describe(reason))),
  ].join('\n')
}
