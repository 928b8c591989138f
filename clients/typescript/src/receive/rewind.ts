// Finds out what the server has lost after its database went back in time, and what this device has to repeat.
import type { Entry, Page, Period } from '../api/api.js'
import { randomId } from '../base/bytes.js'
import { bytesOf } from '../base/json.js'
import { withLeaves } from '../catchup/spans.js'
import { duplicateKey, keyOf } from '../messages/duplicates.js'
import type { MessagesView } from '../messages/messages.js'
import { messageIdOf, type Loss } from '../mls/header.js'
import { both, minus, union } from '../protection/extension.js'
import { membersIn } from '../protection/grants.js'
import { forgetCoverage } from '../messages/coverage.js'
import { dropGroup, repairBy } from '../state/epochs.js'
import { noteGaps, whileMember } from '../messages/gaps.js'
import { listedIn } from '../state/info.js'
import { mayHaveMissed } from '../state/review.js'
import { patchPosition, type Patch } from '../state/patch.js'
import { profileHashIn } from '../state/profiles.js'
import type { Item, Mark, KnownLoss, Queued, Snapshot } from '../state/snapshot.js'
import { rosterIn } from '../state/standing.js'
import { forgetEpochs } from '../messages/trail.js'
import { isWithdrawn } from '../state/typed.js'
import type { Holds } from '../trust/holds.js'
import * as membership from '../state/membership.js'
import * as queue from '../state/queue.js'

const PAGE = 100
export const MAX_COMPARED = 10_000
// Receivers recognize the last MAX_COMPARED messages of all senders, so only the latest ones are repeated.
const MAX_REPEATED = 1000
const MAX_REPEATED_FOR_REJOINED = 100
const REPEAT_FOR_REJOINED_MS = 7 * 86_400_000
const ADDED_AT_ONCE = 50

export type ReadPage = (sinceSeq: number, limit?: number) => Promise<Page>

/** Reports whether a page that starts at the device's anchor contradicts what the device has read. */
export function contradicts({ seq, anchor, group }: Snapshot, { messages, periods }: Page): boolean {
  if (!anchor) return false
  if (anchor.loose) {
    const differs = (entry: Entry) =>
      entry.seq === anchor.seq
        ? entry.createdAt !== anchor.createdAt
        : entry.seq === seq && entry.epoch !== (group ?? entry).epoch
    return messages.some(differs)
  }
  if (whileMember(anchor.seq, anchor.seq, periods).length === 0) return true
  return messages.some(entry => entry.seq <= seq && (entry.seq !== anchor.seq || entry.createdAt !== anchor.createdAt))
}

/** The server's log from some point on, without the ciphertexts. It is loaded backwards as needed. */
class ServerLog {
  readonly ids = new Set<string>()
  readonly #entries = new Map<number, Pick<Entry, 'createdAt' | 'epoch' | 'messageType'>>()
  readonly #periods: Period[] = []
  #lastSeq = 0
  #loadedAfter = Infinity

  constructor(private readonly readPage: ReadPage) {}

  async entry(seq: number) {
    if (seq <= this.#loadedAfter) await this.#load(Math.max(0, seq - PAGE))
    return this.#entries.get(seq)
  }

  /**
   * Reports whether the server has the entry, or the entry may have expired. It cannot have expired if an entry with a
   * lower seq is newer.
   */
  async keeps({ seq, createdAt }: Mark): Promise<boolean> {
    const entry = await this.entry(seq)
    if (entry) return entry.createdAt === createdAt
    for (const [earlierSeq, earlier] of this.#entries)
      if (earlierSeq < seq && earlier.createdAt > createdAt) return false
    return seq <= this.#lastSeq && whileMember(seq, seq, this.#periods).length > 0
  }

  /** Returns the commit that has started an epoch, if it is loaded and older than `time`. */
  startOf(epoch: number | undefined, time = ''): Mark | undefined {
    for (const [seq, entry] of this.#entries)
      if (entry.messageType === 'commit' && entry.epoch === epoch && entry.createdAt <= time)
        return { seq, createdAt: entry.createdAt }
    return undefined
  }

  get isEmpty(): boolean {
    return this.#lastSeq === 0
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
      for (const { seq, createdAt, epoch, messageType, sender, ciphertext } of page.messages) {
        this.#entries.set(seq, { createdAt, epoch, messageType })
        this.ids.add(duplicateKey(sender, await messageIdOf(bytesOf(ciphertext))))
      }
      since = page.cursor ? page.messages.at(-1)?.seq : undefined
    }
    this.#loadedAfter = after
  }
}

type Lost = Omit<Item, 'data'> & { position: number }

/**
 * Compares the stored messages with the log, from the newest back to the first one that the server has kept, and at
 * least back to the position `atLeast`.
 */
async function compareMessages(messages: MessagesView, log: ServerLog, atLeast = Infinity) {
  const { messageCount } = messages.state.current.info
  const lost: Lost[] = []
  const known: string[] = [] // The keys of all messages after `common`. The device may read these again.
  let common: Mark | undefined
  for (let position = messageCount - 1; position >= Math.max(0, messageCount - MAX_COMPARED); position--) {
    if (common && position < atLeast) break
    const { seq, createdAt, sender, deviceId, id, repeatable, late, erased, sending, fromNotice } =
      await messages.read(position)
    if (fromNotice) continue
    const message = { seq, createdAt, sender, deviceId, id, repeatable, erased, sending, position }
    if (!(await log.keeps(message))) lost.unshift(message)
    else if (!late) common ??= { seq, createdAt }
    if (!common) known.unshift(keyOf(message))
  }
  return { common, lost, known }
}

/** Returns the positions of this device's deleted messages among the latest ones. */
async function latestOwnDeleted(messages: MessagesView): Promise<number[]> {
  const { messageCount } = messages.state.current.info
  const positions: number[] = []
  for (let position = Math.max(0, messageCount - PAGE); position < messageCount; position++) {
    const { repeatable, erased } = await messages.read(position)
    if (repeatable && erased === 'deleted') positions.push(position)
  }
  return positions
}

/** Returns the previous loss, unless the log up to `fork` still has all entries that reported or repeated it. */
function unsettledLoss({ loss, redo }: Snapshot, fork?: Mark): KnownLoss | undefined {
  if (!loss || !fork || loss.notice === 'due' || redo.some(change => change.kind === 'resend')) return loss
  return Date.parse(fork.createdAt) < (loss.handledAt ? Date.parse(loss.handledAt) : loss.until) ? loss : undefined
}

/**
 * Merges two losses. The result's `until` is later than any lost entry, so that no device mistakes its report for one
 * that it has already read.
 */
const combine = (earlier: KnownLoss, later: KnownLoss, now: number): KnownLoss => ({
  ...later,
  fromSeq: Math.min(earlier.fromSeq, later.fromSeq),
  toSeq: Math.max(earlier.toSeq, later.toSeq),
  after: Math.min(earlier.after, later.after),
  until: Math.max(earlier.until + 1, later.until + 1, now),
  several: true,
})

/** Reports whether the device had read the entries of a reported loss before they were lost. */
export async function hasRead(messages: MessagesView, report: Loss): Promise<boolean> {
  const { info, loss } = messages.state.current
  if (!loss || loss.several || report.until <= loss.after || report.until > loss.until) return false
  // The device may have missed an earlier restore, and read the entries that have replaced those of the report.
  if (report.toSeq > loss.toSeq) return false
  for (let position = info.messageCount - 1; position >= Math.max(0, info.messageCount - MAX_COMPARED); position--) {
    const { seq, createdAt, late, fromNotice } = await messages.read(position)
    if (fromNotice) continue
    const time = Date.parse(createdAt)
    if (time <= report.until && !late) break
    if (report.until < time && time <= loss.until && seq <= report.toSeq) return false
  }
  return true
}

/** Returns this device's lost changes of the members, unless a later change, also lost, has undone them. */
async function lostChanges(before: Snapshot, log: ServerLog, forkSeq: number, self: string) {
  // An evicted account keeps its leaves until the next commit, and a broken group never gets one.
  const evicted = before.evicted?.map(([did]) => did) ?? []
  const readers = minus(withLeaves(before), evicted)
  // A member without a device has no leaf, and one who has left or was erased has leaves until the next commit.
  const { granted, removed } = rosterIn(before, self)
  const named = before.rosterLog ? membersIn(granted) : listedIn(before)
  const gone = membersIn(removed.map(({ grant }) => grant))
  const members = new Set(union(minus(readers, gone), minus(named, [self])))
  const kept: Snapshot['journal'][number][] = []
  const redo: (Queued & { position: number })[] = []
  for (const record of before.journal) {
    if (record.seq <= forkSeq || (await log.keeps(record))) {
      kept.push(record)
      continue
    }
    const { change, position, createdAt } = record
    const again = { key: randomId(), lostAt: createdAt, position }
    if (change.kind === 'remove' && !readers.includes(change.did)) redo.push({ ...change, ...again })
    if (change.kind === 'configure') redo.push({ ...change, ...again })
    if (change.kind === 'create' || change.kind === 'add')
      redo.push({ ...change, ...again, dids: change.dids.filter(did => members.has(did)), allowMissing: true })
  }
  // The role of creator may have passed to this account, or another of its devices may have created the conversation.
  const dids = before.rosterLog ? both([...members], named) : [...members]
  if (log.isEmpty && before.creator === self && dids.length > 0 && !redo.some(change => change.kind === 'create')) {
    const again = () => ({
      id: randomId(),
      key: randomId(),
      lostAt: before.anchor?.createdAt ?? '0',
      position: 0,
      allowMissing: true,
    })
    // A name without the rest of the profile would replace the profile that other members have.
    const name = before.rosterLog ? '' : before.info.name
    const changes: typeof redo = [{ ...again(), kind: 'create', name, dids: dids.splice(0, ADDED_AT_ONCE) }]
    while (dids.length > 0) changes.push({ ...again(), kind: 'add', dids: dids.splice(0, ADDED_AT_ONCE) })
    redo.unshift(...changes)
  }
  const profileHash = profileHashIn(before, self)
  const removals = redo.filter(change => change.kind === 'remove')
  for (const removal of removals) removal.groupSize = new Set([self, ...members]).size + removals.length
  return { journal: kept, redo: redo.map(change => (change.kind === 'create' ? { ...change, profileHash } : change)) }
}

/**
 * Returns the patch that moves the device back to the last entry that it shares with the server.
 *
 * The MLS state never goes back, because that would use keys twice. If the server still has the commit of the
 * device's epoch, the device continues in that epoch. Otherwise it drops its keys and joins again.
 */
export async function rewind(
  messages: MessagesView,
  holds: Holds,
  readPage: ReadPage,
  did: string,
  now: number,
): Promise<Patch> {
  const { state } = messages
  const before = state.current
  const { group } = before
  const log = new ServerLog(readPage)
  await log.entry(before.seq)
  if (before.epochStart) await log.entry(before.epochStart.seq)
  const compared = await compareMessages(messages, log)
  const { common, known } = compared
  const epochStart = before.epochStart ?? log.startOf(group?.epoch, before.anchor?.createdAt)
  const epochKept = epochStart
    ? (await log.entry(epochStart.seq))?.createdAt === epochStart.createdAt
    : common !== undefined && (await log.entry(common.seq))?.epoch === group?.epoch
  const fork = epochKept && epochStart && epochStart.seq > (common?.seq ?? 0) ? epochStart : common
  const forkSeq = fork?.seq ?? 0
  // A repeated message keeps its place in the store, which can be before messages that the server still has.
  const earlier = unsettledLoss(before, fork)
  const { lost } = earlier ? await compareMessages(messages, log, earlier.position) : compared

  let heldLost = false
  for await (const held of holds.messages()) {
    if (held.seq > forkSeq) known.push(keyOf(held))
    heldLost ||= !isWithdrawn(held, now) && !(await log.keeps(held))
  }
  const absent = lost.filter(item => !isWithdrawn(item, now) && !log.ids.has(duplicateKey(item.sender, item.id ?? '')))
  const resends = absent
    .flatMap(({ id, repeatable, position, createdAt: lostAt, erased }) =>
      repeatable && id && !erased ? [{ kind: 'resend' as const, id, key: id, position, lostAt }] : [],
    )
    .slice(-MAX_REPEATED)
  // These deleted messages must be removed from the server even if their deletions cannot be repeated.
  const undeleted = [...lost.flatMap(({ sending }) => sending?.erases ?? []), ...(await latestOwnDeleted(messages))]
  const changes = await lostChanges(before, log, forkSeq, did)
  // Removals go first, because a protected group allows no message or addition while a removed account is back in it.
  const order = (change: { kind: string; position: number }) =>
    before.rosterLog && change.kind === 'remove' && !log.isEmpty ? -1 : change.position
  const redo = [...changes.redo, ...resends].sort((a, b) => order(a) - order(b))

  const range = { fromSeq: forkSeq + 1, toSeq: before.seq }
  const allRepeated = epochKept && !heldLost && resends.length === absent.length && before.loss?.notice !== 'due'
  const stillMember = log.isMemberSince(forkSeq + 1)
  const accepted = before.info.accepted || before.acceptedUntil === before.seq
  const keepsGroup = group !== undefined && epochKept
  const loss: KnownLoss = {
    ...range,
    after: fork ? Date.parse(fork.createdAt) : 0,
    until: before.anchor ? Date.parse(before.anchor.createdAt) : now,
    notice: allRepeated ? 'needless' : 'due',
    position: lost[0]?.position,
  }
  return [
    keepsGroup ? (group.hasProposals || !epochStart) && repairBy('rejoin') : dropGroup(before),
    forgetCoverage(state.current, forkSeq + 1),
    !keepsGroup && forgetEpochs(state.current),
    !keepsGroup && state.current.info.status === 'active' && membership.joining(),
    accepted && membership.consentLost(true),
    patchPosition({
      seq: forkSeq,
      anchor: fork,
      welcome: before.welcome && { ...before.welcome, seq: Math.min(before.welcome.seq, forkSeq) },
      journal: changes.journal,
      erasing: [...new Set([...(state.current.erasing ?? []), ...undeleted])],
      duplicates: [...new Set([...before.duplicates, ...known])].slice(-MAX_COMPARED),
    }),
    mayHaveMissed(state.current, did), // The review passes on the notices that were lost.
    queue.mayBeLost(state.current),
    queue.unstage(),
    queue.repeat(state.current, redo, 'first'),
    queue.recordLoss(earlier ? combine(earlier, loss, now) : loss),
    // A former member cannot read the loss reports of members who had received more entries, so it records a gap.
    !stillMember && noteGaps('restored', range),
  ]
}

/**
 * Returns the patch that repeats this device's messages for another device, which has rejoined because a restore lost
 * its epoch. That device could not read the messages that were sent since the restore.
 *
 * Any member can claim a loss. So a device repeats messages only if it has seen the restore itself, and recently.
 */
export async function afterRejoin(messages: MessagesView, report: Loss, now: number): Promise<Patch> {
  const { state } = messages
  const { info, loss, redo } = state.current
  if (!loss || loss.after > report.until || now - loss.until >= REPEAT_FOR_REJOINED_MS) return []
  const own: Queued[] = []
  for (let position = info.messageCount - 1; position >= Math.max(0, info.messageCount - MAX_COMPARED); position--) {
    const { id, repeatable, late, erased, createdAt: lostAt } = await messages.read(position)
    if (Date.parse(lostAt) <= report.until && !late) break
    if (!id || !repeatable || erased) continue
    // A message that the server has lost stays owed to everybody. A repetition for one device may be dropped silently.
    const queued = redo.find(({ key }) => key === id)
    own.unshift(queued ?? { kind: 'resend', id, key: id, position, lostAt, forRejoined: true })
  }
  return queue.repeat(state.current, own.slice(-MAX_REPEATED_FOR_REJOINED), 'last')
}
