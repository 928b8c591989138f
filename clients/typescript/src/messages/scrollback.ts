import type { WorkerContext } from '../account/context.js'
import type { Source } from '../content/fold.js'
import type { KeptFiles } from '../files/kept.js'
import type { Progress as UploadProgress } from '../files/uploader.js'
import type { Setting } from '../model/changes.js'
import type { MessageSummary } from '../model/types.js'
import { haveSameNeighbors, shownAfter, shownBefore } from '../state/chain.js'
import { countersOf } from './blocks.js'
import { Events } from './events.js'
import { gapsOf, gapVersion, type Cleared } from './gaps.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import type { StateView } from '../state/state.js'
import type { Records, Write } from '../store/store.js'
import { Contents, type Erasure } from './contents.js'
import { coversUnread } from './coverage.js'
import { countImported } from './importedunread.js'
import { noteUnsentFiles, releaseFiles } from './files.js'
import { add, expire, factOf, summaryOf, type Fact } from './indexer.js'
import type { Location, MessagesView } from './messages.js'
import { checkPinned } from './pins.js'
import { followPurges, type Purge } from './purges.js'
import { Rows, type Cache } from './rows.js'
import { placeStored, rangesOf, type Range, type Run } from './runs.js'
import { Texts } from './texts.js'
import { adopt, countUnread, type Counted, type Reading } from './unread.js'

/** The number of messages that one step handles. */
export const BATCH = 256
/** After a crash, the device reads at most about this many messages again. */
const MAX_UNSAVED = 64
const MAX_FACTS = 16

/** How far the index has come. It is stored together with the rows. */
export interface Progress {
  /** The position of the next stored message. */
  position: number
  /** The pages of imported messages: the first that exists, the next to index, and the next to write. */
  imports: { first: number; next: number; end: number; messages: number }
  /** The imported messages and the stored ones among them, oldest first. */
  runs: Run[]
  reading: Reading
  activeAt: number
  members?: string[]
  /** When the account first joined, or 0 if it was a member from the start. */
  joinedAt?: number
  /** When the account last joined, if it has joined more than once. */
  rejoinedAt?: number
  /** The latest timer that the index has. */
  timer?: Setting
  /** The latest purges. They are kept for messages that arrive later, as from an archive. */
  purges?: Purge[]
  /** The messages on which a later choice of the account may have overruled its reactions. Nothing else lists them. */
  contested?: string[]
  /** The hash of the profile whose pins were last compared with the rows, so that a start need not do that again. */
  pinsChecked?: string
  /** Content that is marked as erased in the rows, but that may still be in the store. */
  erasing: { source: Source; why: Erasure }[]
  /** The number of erasures in each block. A backup uses it to find the changed blocks without reading any message. */
  erasures?: Record<string, number>
  /** What clearHistory() has yet to remove: the stored messages in a range, and records. */
  clearing?: { next: number; end: number; keys: string[] }
  cleared?: Cleared
}

const idsOf = ({ id, alias }: Fact) => (alias === undefined ? [id] : [id, alias])

/**
 * Follows the stored and imported messages of a conversation, and keeps its index up to date.
 *
 * The index can be rebuilt from the messages, so it is saved only now and then. Two things cannot be rebuilt, and are
 * saved at once: events, and the decision to erase content, which is stored before the content is erased.
 */
export class Scrollback {
  readonly rows: Rows<Progress>
  readonly contents: Contents
  readonly events: Events
  readonly texts: Texts
  /** The latest stored snapshot whose messages are all in the index. */
  snapshot: Snapshot
  /** The facts of the latest messages by position, so that they need not be read again. */
  readonly #facts = new Map<number, Fact>()
  /** Whether something has changed that timelines or the inbox may show. */
  changed = true
  /** The server's latest unread count. It is applied once the device has read the log up to its `lastSeq`. */
  counted?: Counted
  /** The count that was applied last. It is kept because an archive can bring the counted messages later. */
  #adopted?: Counted
  #redelivered = 0
  #hasUncountedImports = false
  /** When the device last stored a message, by performance.now(). */
  arrivedAt = -Infinity
  #latest: Snapshot
  #preview?: Location & { summary: MessageSummary }
  #unsaved = 0
  #hasNotedUnsent = false

  constructor(
    private readonly context: WorkerContext,
    readonly messages: MessagesView,
    private readonly cache: Cache,
    readonly others: ReadonlyMap<string, Scrollback>,
  ) {
    const { state } = messages
    const reading = { count: 0, marker: 0, seq: 0, lastSeq: 0 }
    const imports = { first: 0, next: 0, end: 0, messages: 0 }
    const progress: Progress = { position: 0, imports, runs: [], reading, activeAt: 0, erasing: [] }
    this.rows = new Rows(cache, state.id, progress)
    this.contents = new Contents(context.records, messages)
    this.events = new Events(this, context.records, () => new Date(context.api.session.now()).toISOString())
    this.texts = new Texts(this, context.records)
    this.snapshot = this.#latest = state.current
  }

  get state(): StateView {
    return this.messages.state
  }

  get id(): string {
    return this.state.id
  }

  get did(): string {
    return this.context.signer.did
  }

  /** Reports whether a row has expired by the estimated time. Such a row is hidden, and erased once that is certain. */
  isOverdue({ expiresAt = Infinity }: { expiresAt?: number }): boolean {
    return expiresAt <= this.context.api.session.clock.estimate()
  }

  get registeredAt(): number {
    return this.context.registration.since
  }

  get records(): Records {
    return this.context.records
  }

  get files(): KeptFiles {
    return this.context.files
  }

  /** The progress of uploads, by the key of their change. */
  get uploads(): ReadonlyMap<string, UploadProgress> {
    return this.context.uploader.progress
  }

  get isSaved(): boolean {
    return this.#unsaved === 0 && this.texts.behind === undefined
  }

  /** The number of stored messages that are not in the index yet. */
  get backlog(): number {
    return this.#latest.info.messageCount - this.rows.progress.position
  }

  /** What the timeline shows, oldest first. */
  get ranges(): Range[] {
    return rangesOf(this.rows.progress.runs)
  }

  /** Returns this conversation and its predecessors, newest first. */
  chain(): Scrollback[] {
    return [this, ...this.#follow(shownBefore)]
  }

  successors(): Scrollback[] {
    return this.#follow(shownAfter)
  }

  /** Returns the conversation that stores the content of `source`. */
  holderOf({ convoId }: Source): Scrollback | undefined {
    return convoId === undefined ? this : this.others.get(convoId)
  }

  /** Caches a message that is about to be written. The message is indexed only once a stored snapshot includes it. */
  added(position: number, item: Item): void {
    this.arrivedAt = performance.now()
    this.#remember(position, factOf(item, this.id))
  }

  async summaryAt({ position, offset }: Source): Promise<MessageSummary | undefined> {
    const known = offset === undefined ? this.#facts.get(position) : undefined
    if (known) return known.summary
    const last = this.#preview
    if (last?.position === position && last.offset === offset) return last.summary
    const item = await this.contents.read({ position, offset })
    this.#preview = item && { position, offset, summary: summaryOf(item) }
    return this.#preview?.summary
  }

  /** Call it after loading the state. */
  async load(): Promise<void> {
    await this.rows.load()
    await this.events.load()
    this.stored(this.state.current, false)
  }

  /** Records that a snapshot was stored. Reports whether the index has work to do. */
  stored(snapshot: Snapshot, gapsChanged: boolean): boolean {
    const before = this.#latest
    const { info } = snapshot
    this.#latest = snapshot
    // After a restore, the server uses the seqs again.
    const { reading } = this.rows.progress
    if (snapshot.seq < before.seq) reading.seq = Math.min(reading.seq, snapshot.seq)
    const isNews =
      gapsChanged ||
      this.events.areWaiting ||
      !haveSameNeighbors(before, snapshot) ||
      snapshot.outbox !== before.outbox ||
      snapshot.failed !== before.failed ||
      info.pins !== before.info.pins ||
      this.messages.redelivered !== this.#redelivered ||
      snapshot.lacking !== before.lacking ||
      snapshot.spans !== before.spans ||
      info.members.length !== before.info.members.length ||
      (['messageCount', 'unreachable', 'status', 'history'] as const).some(name => info[name] !== before.info[name])
    this.#redelivered = this.messages.redelivered
    this.changed ||= isNews
    this.#hasUncountedImports ||= snapshot.imported !== before.imported
    return isNews || this.counted !== undefined || this.#hasUncountedImports
  }

  /** Records a change of the index. With `urgent`, the next save() stores it. */
  touch(urgent = true): void {
    this.changed = true
    this.#unsaved += urgent ? MAX_UNSAVED : 1
  }

  /** Records a change of `progress` that is not visible to the app. */
  noteProgress(): void {
    this.#unsaved++
  }

  /** Makes the next save() erase the content. */
  erase(sources: Source[], why: Erasure): void {
    for (const source of sources) this.rows.progress.erasing.push({ source, why })
    if (sources.length > 0) this.touch()
  }

  /** Does a bounded amount of work. Reports whether the index is up to date. */
  async step(): Promise<boolean> {
    const { progress } = this.rows
    const snapshot = this.#latest
    if (progress.clearing) await this.#clearSome(progress.clearing)
    else if (progress.imports.next < progress.imports.end) await this.#indexImported()
    else if ((await this.#indexStored(snapshot)) && (await this.#expire())) {
      await checkPinned(this)
      const hasOtherUnsent = this.snapshot.outbox !== snapshot.outbox || this.snapshot.failed !== snapshot.failed
      if (hasOtherUnsent || !this.#hasNotedUnsent) await noteUnsentFiles(this, snapshot)
      this.#hasNotedUnsent = true
      this.changed ||= hasOtherUnsent
      this.snapshot = snapshot
      await this.#adoptCount()
      await this.#countImported()
      return true
    }
    return false
  }

  /** Stores the index with `writes` if a save is due or `force` is set. Then erases the content listed in `erasing`. */
  async save(force = false, writes: Write[] = []): Promise<void> {
    if (this.rows.progress.erasing.length > 0 || this.#unsaved >= (force ? 1 : MAX_UNSAVED))
      await this.#commit([...writes, ...(await this.texts.writesWithRows(false))])
  }

  /** Stores the index if it has changed, with some of the missing search texts. Call it until `isSaved` is true. */
  async saveWithTexts(): Promise<void> {
    if (!this.isSaved) await this.#commit(await this.texts.writesWithRows(true))
  }

  async #commit(writes: Write[]): Promise<void> {
    const { progress } = this.rows
    this.#unsaved = 0
    await this.rows.commit(() => [...writes, ...this.events.writesWithRows()])
    if (progress.erasing.length === 0) return
    for (const { source, why } of progress.erasing) {
      const holder = this.holderOf(source)
      if (holder && source.offset === undefined) holder.#facts.delete(source.position)
      if (holder) holder.#preview = undefined
      if (holder) await releaseFiles(holder, source)
      await holder?.contents.erase(source, why)
      if (holder) holder.#countErasure(source)
    }
    progress.erasing = []
    this.#unsaved++
  }

  #countErasure(location: Location): void {
    const erasures = (this.rows.progress.erasures ??= {})
    for (const name of countersOf(location, this.rows.progress)) erasures[name] = (erasures[name] ?? 0) + 1
    this.#unsaved++
  }

  /** Empties the rows, and returns the keys of their pages and of the imported messages. */
  dropPages(): string[] {
    const { imports, clearing } = this.rows.progress
    const imported = Array.from({ length: imports.end - imports.first }, (_, i) =>
      this.contents.keyOf(imports.first + i),
    )
    return [...(clearing?.keys ?? []), ...this.rows.reset(), ...imported]
  }

  /** Empties the index. The following steps erase the content. */
  async clear(): Promise<void> {
    const { progress } = this.rows
    const end = this.#latest.info.messageCount
    const pages = progress.imports.end
    const keys = this.dropPages()
    progress.clearing = { next: progress.clearing?.next ?? progress.cleared?.position ?? 0, end, keys }
    progress.cleared = {
      position: end,
      gaps: gapsOf(this.#latest)
        .filter(gap => gap.position === end)
        .map(gapVersion),
    }
    progress.position = end
    progress.imports = { first: pages, next: pages, end: pages, messages: 0 }
    progress.runs = []
    progress.reading = { ...progress.reading, count: 0, marker: 0, unseen: undefined, imported: undefined }
    this.#facts.clear()
    this.#preview = undefined
    this.contents.forget()
    this.touch()
    await this.save()
  }

  async #clearSome(clearing: NonNullable<Progress['clearing']>): Promise<void> {
    const keys = clearing.keys.splice(0, BATCH)
    this.cache.evict(keys)
    for (const key of keys) await this.context.records.delete(key)
    // The keys include the search texts, which must not outlast their messages. So all keys are deleted first.
    const end = clearing.keys.length > 0 ? 0 : Math.min(clearing.end, clearing.next + BATCH)
    for (; clearing.next < end; clearing.next++) await this.messages.erase(clearing.next, 'cleared')
    if (clearing.next >= clearing.end && clearing.keys.length === 0) {
      await this.files.releaseAll(this.id)
      this.rows.progress.clearing = undefined
    }
    this.touch()
  }

  async #add(fact: Fact, place: Location): Promise<void> {
    await add(this, fact, place)
    await followPurges(this, fact, place.offset !== undefined)
  }

  async #indexImported(): Promise<void> {
    const { imports } = this.rows.progress
    const batch: { fact: Fact; position: number; offset: number }[] = []
    for (; imports.next < imports.end && batch.length < 4 * BATCH; imports.next++)
      for (const [offset, item] of (await this.contents.imported(imports.next)).entries())
        batch.push({ fact: factOf(item, this.id, true), position: imports.next, offset })
    await this.rows.prefetch(batch.flatMap(({ fact }) => idsOf(fact)))
    for (const { fact, ...place } of batch) await this.#add(fact, place)
    this.touch()
  }

  async #indexStored({ info }: Snapshot): Promise<boolean> {
    const { progress } = this.rows
    const facts: Fact[] = []
    for (let at = progress.position; at < info.messageCount && facts.length < BATCH; at++)
      facts.push(this.#facts.get(at) ?? factOf(await this.messages.read(at), this.id))
    if (facts.length > MAX_FACTS) await this.rows.prefetch(facts.flatMap(idsOf))
    for (const fact of facts) {
      await this.events.addRows(progress.position)
      await this.#add(fact, { position: progress.position++ })
      this.touch(false)
    }
    this.#keepFacts(MAX_FACTS + Math.min(this.state.current.info.messageCount - progress.position, BATCH))
    if (progress.position < info.messageCount) return false
    await this.events.addRows(progress.position)
    if (await placeStored(this.rows)) this.touch(false)
    return true
  }

  /** Reports whether nothing was due. */
  async #expire(): Promise<boolean> {
    const [due, now] = [this.rows.nextDue, this.context.api.session.clock.earliest()]
    if (!due || due.time > now) return true
    await this.rows.sweep(due.list, due.page, now, found => expire(this, found))
    this.touch()
    return false
  }

  async #adoptCount(): Promise<void> {
    const { counted } = this
    if (!counted || this.snapshot.seq < counted.lastSeq) return
    this.counted = undefined
    this.#adopted = counted
    this.#hasUncountedImports = true
    const before = countUnread(this.rows.progress.reading)
    await adopt(this.rows, counted)
    if (countUnread(this.rows.progress.reading) !== before) this.touch()
  }

  async #countImported(): Promise<void> {
    if (!this.#hasUncountedImports || this.snapshot !== this.#latest || coversUnread(this.snapshot)) return
    this.#hasUncountedImports = false
    if (this.#adopted && !this.counted && (await countImported(this, this.#adopted))) this.touch()
  }

  #remember(position: number, fact: Fact): void {
    this.#facts.delete(position)
    this.#facts.set(position, fact)
    // The messages of a backlog arrive together, and the index needs each of them next.
    const unindexed = Math.min(Math.max(0, position - this.rows.progress.position), BATCH)
    this.#keepFacts(MAX_FACTS + unindexed)
  }

  #keepFacts(count: number): void {
    for (const oldest of this.#facts.keys()) {
      if (this.#facts.size <= count) return
      this.#facts.delete(oldest)
    }
  }

  #follow(walk: typeof shownBefore): Scrollback[] {
    const found = walk(this.state.current, id => this.others.get(id)?.state.current)
    return found.flatMap(({ info }) => this.others.get(info.id) ?? [])
  }
}
