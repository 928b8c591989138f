// Counts what the judges let pass. An excuse that applies more often than usual hides a fault.
import { REASONS, type Reason } from './doubts.js'

type Row = [ceiling: number, text: string]

const question = (reason: Reason, ceiling: number): Row => [ceiling, `a question, because ${REASONS[reason]}`]

/** Each excuse, with how often it may apply in an average run. A message counts once for each device. */
const EXCUSES = {
  expired: [5.5, 'a message is missing, because it has expired on the server'],
  keysLost: [6, 'a message is missing, because the device had no keys'],
  undecryptable: [0.1, 'a message is missing, because a store or the database has gone back, or a member has attacked'],
  untrusted: [0.5, "a message is missing, because its sender's key was deleted"],
  unverified: [0.1, "a message is missing, because its sender's PDS was down"],
  restored: [1.5, 'a message is missing, because a restore has lost it'],
  untraceable: [0.15, 'a message is missing without a gap, because nothing is left to tell the device of it'],
  heldSinceUpgrade: [0.1, 'a message stays held, because its sender has left before an upgrade'],
  heldUnconfirmed: [0.1, 'a message stays held, because its sender was unconfirmed at the end of a membership'],
  heldAfterRemoval: [0.1, 'a message stays held, because the device has removed its sender without reading the return'],
  lateRepetition: [1.1, 'a message is late, because it was repeated or sent again'],
  lateAfterUpgrade: [0.15, "a message is late, because an upgrade has let the account's own ones pass"],
  lateAfterWait: [1, 'a message is late, because it has waited for a lookup or an answer'],
  lateAfterDeletion: [0.1, 'a message is late on its own device, because it was deleted first'],
  lateAfterRemoval: [0.1, 'a message is late, because the device had removed its sender'],
  sendFailed: [1.5, 'a send has ended with a question, a broken or plain group, or an unknown outcome'],
  changeLost: [2, 'an edit, a deletion or a reaction need not last, because of a restore'],
  editOrder: [0.1, 'devices show different edits, because those were repeated or held'],
  otherVotes: [0.1, 'devices with all votes show different totals, because a restore has given them different entries'],
  restore: question('restore', 0.8),
  accomplice: question('accomplice', 0.15),
  deletedKey: question('deletedKey', 0.3),
  refusedRemoval: question('refusedRemoval', 0.1),
  absence: question('absence', 0.2),
  readdition: question('readdition', 0.1),
  noBookmark: question('noBookmark', 0.2),
  oldBookmark: question('oldBookmark', 0.1),
  lateStart: question('lateStart', 0.1),
  outage: question('outage', 0.1),
  lateBookmark: question('lateBookmark', 0.3),
} satisfies Record<string, Row>

/** One fault can cause many excuses in a run. So that a few runs do not fail by chance, they get the ceilings of more. */
const SPARE_RUNS = 10

export type Excuse = keyof typeof EXCUSES

/** The only excuses of an ordinary month. A message may come late, and send() may end with a question. */
export const OF_A_MONTH: Excuse[] = [
  'lateRepetition',
  'lateAfterWait',
  'lateAfterDeletion',
  'lateAfterRemoval',
  'sendFailed',
]

export const isExcuse = (name: string): name is Excuse => name in EXCUSES

/** A check is repeated until it passes, and only the excuses of that round count. */
export class Excuses {
  readonly #kept = new Map<string, Excuse>()
  readonly #round = new Map<string, Excuse>()

  /** Without `allowed`, every excuse counts. */
  constructor(private readonly allowed?: Excuse[]) {}

  allows(name: Excuse): boolean {
    return this.allowed?.includes(name) ?? true
  }

  /** Reports whether one of the excuses applies to `subject`, and counts the first that does. */
  any(subject: string, excuses: Partial<Record<Excuse, boolean>>): boolean {
    const name = Object.keys(excuses)
      .filter(isExcuse)
      .find(name => excuses[name] && this.allows(name))
    if (name) this.#round.set(`${name} ${subject}`, name)
    return name !== undefined
  }

  endRound(hasPassed: boolean): void {
    for (const [key, name] of hasPassed ? this.#round : []) this.#kept.set(key, name)
    this.#round.clear()
  }

  get applied(): Excuse[] {
    return [...this.#kept.values()]
  }
}

/** Takes the excuses of each run. Returns a line for every excuse, and the lines of those that are above their ceiling. */
export function reviewExcuses(runs: Excuse[][]): { lines: string[]; exceeded: string[] } {
  const rows = Object.entries(EXCUSES).map(([name, [perRun, text]]) => {
    const count = runs.flat().filter(other => other === name).length
    const ceiling = Math.floor(perRun * (runs.length + SPARE_RUNS))
    return { count, ceiling, line: `${String(count).padStart(7)} of ${String(ceiling).padEnd(5)} ${name}: ${text}` }
  })
  return {
    lines: rows.map(row => row.line),
    exceeded: rows.filter(row => row.count > row.ceiling).map(row => row.line),
  }
}
