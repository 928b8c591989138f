// Finds out what the server has lost after its database went back in time, and what this device has to repeat.
import type { Entry, Page, Period } from './api.js'
import { randomId } from './bytes.js'
import { dropGroup, readersOf } from './epochs.js'
import { whileMember } from './gaps.js'
import { messageIdOf } from './header.js'
import type { Holds } from './holds.js'
import { bytesOf } from './json.js'
import type { Item, Mark, Patch, Queued, Snapshot, State } from './state.js'

const PAGE = 100
const MAX_COMPARED = 10_000
// Receivers recognize the last MAX_COMPARED messages of all senders, so only the latest ones are repeated.
const MAX_REPEATED = 1000

export type ReadPage = (sinceSeq: number, limit?: number) => Promise<Page>

export const duplicateKey = (sender: string, id: string) => `${sender} ${id}`

/** Reports whether a page that starts at the device's anchor contradicts what the device has read. */
export function contradicts({ seq, anchor }: Snapshot, { lastSeq, messages, periods }: Page): boolean {
  if (lastSeq < seq) return true
  if (!anchor) return false
  if (whileMember(anchor.seq, anchor.seq, periods).length === 0) return true
  return messages.some(entry => entry.seq <= seq && (entry.seq !== anchor.seq || entry.createdAt !== anchor.createdAt))
}

/** The server's log from some point on, without the ciphertexts. It is loaded backwards as needed. */
class ServerLog {
  readonly ids = new Set<string>()
  readonly #entries = new Map<number, Pick<Entry, 'createdAt' | 'epoch'>>()
  readonly #periods: Period[] = []
  #lastSeq = 0
  #loadedAfter = Infinity

  constructor(private readonly readPage: ReadPage) {}

  async entry(seq: number) {
    if (seq <= this.#loadedAfter) await this.#load(Math.max(0, seq - PAGE))
    return this.#entries.get(seq)
  }

  /** Reports whether the server has the entry, or may have deleted it because of its age. No newer entry precedes it then. */
  async keeps({ seq, createdAt }: Mark): Promise<boolean> {
    const entry = await this.entry(seq)
    if (entry) return entry.createdAt === createdAt
    for (const [earlierSeq, earlier] of this.#entries)
      if (earlierSeq < seq && earlier.createdAt > createdAt) return false
    return seq <= this.#lastSeq && whileMember(seq, seq, this.#periods).length > 0
  }

  /** Reports whether the account has been a member from `seq` until now. */
  isMemberSince(seq: number): boolean {
    return this.#periods.some(period => period.fromSeq <= seq && period.toSeq === undefined)
  }

  async #load(after: number): Promise<void> {
    for (let since: number | undefined = after; since !== undefined && since < this.#loadedAfter;) {
      const page: Page = await this.readPage(since)
      this.#lastSeq = page.lastSeq
      this.#periods.push(...(page.periods ?? (page.lastSeq > 0 ? [{ fromSeq: 0 }] : [])))
      for (const { seq, createdAt, epoch, sender, ciphertext } of page.messages) {
        this.#entries.set(seq, { createdAt, epoch })
        this.ids.add(duplicateKey(sender, await messageIdOf(bytesOf(ciphertext))))
      }
      since = page.cursor ? page.messages.at(-1)?.seq : undefined
    }
    this.#loadedAfter = after
  }
}

type Lost = Omit<Item, 'data'> & { position: number }

/** Compares the stored messages with the log, from the newest back to the first one that the server has kept. */
async function compareMessages(state: State, log: ServerLog): Promise<{ common?: Mark; lost: Lost[] }> {
  const { messageCount } = state.current.info
  const lost: Lost[] = []
  for (let position = messageCount - 1; position >= Math.max(0, messageCount - MAX_COMPARED); position--) {
    const { seq, createdAt, sender, deviceId, id, repeatable, late } = await state.readMessage(position)
    if (!(await log.keeps({ seq, createdAt })))
      lost.unshift({ seq, createdAt, sender, deviceId, id, repeatable, position })
    else if (!late) return { common: { seq, createdAt }, lost }
  }
  return { lost }
}

/** Returns this device's lost changes of the members, unless a later change, also lost, has undone them. */
async function lostChanges(before: Snapshot, log: ServerLog, forkSeq: number) {
  const members = new Set(readersOf(before).map(([did]) => did))
  const kept: Snapshot['journal'] = []
  const redo: (Queued & { position: number })[] = []
  for (const record of before.journal) {
    if (record.seq <= forkSeq || (await log.keeps(record))) {
      kept.push(record)
      continue
    }
    const { change, position, createdAt } = record
    const again = { key: randomId(), lostAt: createdAt, position }
    if (change.kind === 'remove' && !members.has(change.did)) redo.push({ ...change, ...again })
    if (change.kind === 'create' || change.kind === 'add')
      redo.push({ ...change, ...again, dids: change.dids.filter(did => members.has(did)), allowMissing: true })
  }
  return { journal: kept, redo }
}

/**
 * Returns the patch that moves the device back to the last entry that it shares with the server.
 *
 * The MLS state never goes back, because that would use keys twice. If the server still has the commit of the
 * device's epoch, the device continues in that epoch. Otherwise it drops its keys and joins again.
 */
export async function rewind(state: State, holds: Holds, readPage: ReadPage, now: number): Promise<Patch> {
  const before = state.current
  const { group, epochStart } = before
  const log = new ServerLog(readPage)
  await log.entry(before.seq)
  if (epochStart) await log.entry(epochStart.seq)
  const { common, lost } = await compareMessages(state, log)
  const epochKept = epochStart
    ? (await log.entry(epochStart.seq))?.createdAt === epochStart.createdAt
    : common !== undefined && (await log.entry(common.seq))?.epoch === group?.epoch
  const fork = epochKept && epochStart && epochStart.seq > (common?.seq ?? 0) ? epochStart : common
  const forkSeq = fork?.seq ?? 0

  const known = lost.flatMap(({ sender, id }) => (id ? [duplicateKey(sender, id)] : []))
  let heldLost = false
  for await (const held of holds.messages()) {
    if (held.id && held.seq > forkSeq) known.push(duplicateKey(held.sender, held.id))
    heldLost ||= !(await log.keeps(held))
  }
  const absent = lost.filter(({ sender, id = '' }) => !log.ids.has(duplicateKey(sender, id)))
  const resends = absent
    .flatMap(({ id, repeatable, position, createdAt: lostAt }) =>
      repeatable && id ? [{ kind: 'resend' as const, id, key: id, position, lostAt }] : [],
    )
    .slice(-MAX_REPEATED)
  const changes = await lostChanges(before, log, forkSeq)
  const redo = [...changes.redo, ...resends].sort((a, b) => a.position - b.position)

  const range = { fromSeq: forkSeq + 1, toSeq: before.seq }
  const allRepeated = epochKept && !heldLost && resends.length === absent.length && before.loss?.notice !== 'due'
  const stillMember = log.isMemberSince(forkSeq + 1)
  const accepted = before.info.accepted || before.acceptedUntil === before.seq
  const keepsGroup = group !== undefined && epochKept
  return {
    ...(keepsGroup ? { repair: group.hasProposals || !epochStart ? 'rejoin' : before.repair } : dropGroup(before)),
    ...(!keepsGroup && before.info.status === 'active' && { info: { status: 'joining' } }),
    seq: forkSeq,
    anchor: fork,
    pending: undefined,
    welcome: before.welcome && { ...before.welcome, seq: Math.min(before.welcome.seq, forkSeq) },
    lostConsent: accepted || before.lostConsent,
    journal: changes.journal,
    redo: [...redo, ...state.current.redo.filter(old => !redo.some(change => change.key === old.key))],
    readers: readersOf(before),
    duplicates: [...new Set([...before.duplicates, ...known])].slice(-MAX_COMPARED),
    loss: {
      ...range,
      after: fork ? Date.parse(fork.createdAt) : 0,
      until: before.anchor ? Date.parse(before.anchor.createdAt) : now,
      notice: allRepeated ? 'needless' : 'due',
    },
    // Only members can read the notices of those who had received more.
    missing: stillMember ? [] : [{ reason: 'restored', ...range }],
  }
}
