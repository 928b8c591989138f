import type { Context } from '../account/context.js'
import { Deferred } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import type { Group } from '../mls/engine.js'
import type { Summary } from '../model/internal.js'
import type { ConversationInfo } from '../model/types.js'
import { profileInfo } from '../protection/profile.js'
import { Parts } from '../store/parts.js'
import { drop, type Write } from '../store/store.js'
import { withArchived } from './archiving.js'
import { affectsInfo, deriveInfo, listedIn } from './info.js'
import { decodeGroup, fromParts, toParts, WHOLE_GROUP } from './layout.js'
import { Mailbox } from './mailbox.js'
import { formerAdminsAfter, missedAfter } from './review.js'
import { fieldsOf, type Fields, type News, type Patch } from './patch.js'
import { shownProfile } from './profiles.js'
import { readRemnant, revive, type Remnant } from './remnant.js'
import { emptySnapshot, type Snapshot } from './snapshot.js'
import { isUndecided, shownInfo } from './standing.js'

/** Follows what a State writes. */
export interface Watcher {
  /** Called before an update is committed. The returned function runs just before the commit, and adds writes to it. */
  written(before: Snapshot, after: Snapshot, news: News): Promise<() => Write[]>
  stored(snapshot: Snapshot): void
}

/** What code outside the conversation's task can use. */
export type StateView = Pick<
  State,
  'id' | 'self' | 'now' | 'current' | 'stored' | 'nextStored' | 'announce' | 'summarize' | 'noteLoading'
>

/** The stored state of one conversation. Only the work that its mailbox runs can change it. */
export class State {
  readonly mailbox: Mailbox
  watcher?: Watcher
  #current: Snapshot
  readonly #parts: Parts
  #batching = false
  /** Set while the snapshot in memory has changes that no write includes. */
  #deferred = false
  /** The fields of `info` that follow from the messages. They are never stored, so that no preview is left behind. */
  #summary: Partial<Summary> = {}
  readonly #loading = { log: false, share: false }
  #stored?: Snapshot
  #nextStored?: Deferred
  #encoded?: { group: Group; parts: Record<string, Uint8Array> }

  constructor(
    private readonly context: Context,
    readonly id: string,
    remnant?: Remnant,
  ) {
    const { pace } = context.api
    this.mailbox = new Mailbox({ take: () => pace.step(id), mustYield: () => pace.pauses(id) })
    this.#current = remnant ? revive(id, remnant) : emptySnapshot(id)
    this.#parts = new Parts(context.records, `conversation/${id}`)
  }

  get current(): Snapshot {
    return this.#current
  }

  /** The latest snapshot that is in the store. */
  get stored(): Snapshot {
    return this.#stored ?? this.#current
  }

  get self(): string {
    return this.context.signer.did
  }

  /** Resolves when the next update is in the store. */
  nextStored(): Promise<void> {
    return (this.#nextStored ??= new Deferred()).promise
  }

  /** The keys of the records that hold the snapshot. */
  get keys(): string[] {
    return this.#parts.keys
  }

  async load(): Promise<void> {
    const parts = await this.#parts.load()
    const remnant = !parts && (await readRemnant(this.context.records, this.id))
    if (remnant) this.#current = revive(this.id, remnant)
    if (!parts) return
    const { snapshot, group } = fromParts(this.id, parts)
    const loaded = { ...snapshot, group: group && this.#decode(group) }
    const { info } = loaded
    const profile = shownProfile(loaded, this.context.signer.did)
    const derived = deriveInfo(loaded, loaded, listedIn(loaded), this.context.signer.did)
    this.#current = { ...loaded, info: { ...info, ...derived, ...(profile && profileInfo(profile)) } }
    this.#stored = this.#current
  }

  /** Applies the patches in memory immediately, and resolves when they are stored. */
  update(...patches: (Patch | false | undefined)[]): Promise<void> {
    return this.#write(fieldsOf(patches, this))
  }

  /**
   * Like update, for an entry that the device would read again after a crash. Within batch(), the change is stored with
   * a later write, and the app does not see it until then.
   */
  async updateSoon(...patches: Patch[]): Promise<void> {
    const fields = fieldsOf(patches, this)
    const { info, writes, news, ...others } = fields
    const { messageCount = this.current.info.messageCount, ...shown } = info ?? {}
    const next = { ...this.current, ...others, info: { ...this.current.info, messageCount } }
    const isQuiet =
      !writes && !news && Object.keys(shown).length === 0 && !affectsInfo(this.current, next, listedIn(next))
    if (!this.#batching || !isQuiet) return this.#write(fields)
    this.mailbox.checkWriter()
    this.#current = next
    this.#deferred = true
  }

  /** Lets the calls of updateSoon() in `work` share their writes. */
  async batch<T>(work: () => Promise<T>): Promise<T> {
    this.#batching = true
    try {
      return await work()
    } finally {
      this.#batching = false
      await this.flush()
    }
  }

  /** Stores what updateSoon() has left for later. */
  async flush(): Promise<void> {
    if (this.#deferred) await this.#write({})
  }

  /** Like update, but skips the write if nothing differs. */
  async ensure(...patches: (Patch | false | undefined)[]): Promise<void> {
    const { info = {}, ...fields } = fieldsOf(patches, this)
    const current = { ...this.current.info, members: listedIn(this.current) }
    const differs = ([name, value]: [string, unknown]) =>
      JSON.stringify(value) !== JSON.stringify(current[name as keyof ConversationInfo])
    const changes = Object.entries(info).filter(differs)
    if (changes.length > 0) await this.#write({ ...fields, info: Object.fromEntries(changes) })
    else if (Object.entries(fields).some(([name, value]) => value !== this.current[name as keyof Snapshot]))
      await this.#write(fields)
  }

  async #write({ writes = [], news = {}, ...patch }: Fields): Promise<void> {
    this.mailbox.checkWriter()
    const before = this.current
    const { members: listed = listedIn(before), ...given } = patch.info ?? {}
    const next = {
      ...before,
      ...patch,
      missed: missedAfter(before, patch, this.context.signer.did),
      info: { ...before.info, ...given },
    }
    const derived = affectsInfo(before, next, listed)
      ? deriveInfo(next, before, listed, this.context.signer.did)
      : undefined
    const info = { ...next.info, ...derived }
    const unlike = derived ? listed.join() !== info.members.join() : before.listed !== undefined
    const formerAdmins = formerAdminsAfter(before, { ...next, info }, this.context.signer.did)
    const snapshot = (this.#current = { ...next, info, formerAdmins, listed: unlike ? listed : undefined })
    const wasDeferred = this.#deferred
    this.#deferred = false
    const more = await this.watcher?.written(before, snapshot, news)
    await this.context.records.commit([
      ...writes,
      ...(more?.() ?? []),
      ...this.#parts.writesFor(toParts(snapshot, this.#encode())),
    ])
    this.#stored = snapshot
    this.#nextStored?.resolve()
    this.#nextStored = undefined
    this.watcher?.stored(snapshot)
    const { did } = this.context.signer
    const decided = snapshot.offer !== before.offer || isUndecided(snapshot, did) !== isUndecided(before, did)
    const isNews = decided || snapshot.recipients !== before.recipients || Object.keys(derived ?? {}).length > 0
    if (patch.info || wasDeferred || isNews) this.announce(snapshot)
  }

  /** Emits the conversation's info to the app, once the server has confirmed that it exists. */
  announce(snapshot = this.current): void {
    if (this.mailbox.isClosed) return // The app would show a forgotten conversation again.
    const info = shownInfo(snapshot, this.context.signer.did)
    if (info.members.length > 0) this.context.emit({ kind: 'info', info: withArchived({ ...info, ...this.#summary }) })
  }

  /** Tells the caller of a change, in whichever tab it is, that the outbox has it. */
  announceStored(changeId: string): void {
    this.context.emit({ kind: 'stored', convoId: this.id, changeId })
  }

  /** Sets fields of `info` that follow from the messages, and announces them if they have changed. */
  summarize(summary: Partial<Summary>): void {
    const next = { ...this.#summary, ...summary }
    if (JSON.stringify(next) === JSON.stringify(this.#summary)) return
    this.#summary = next
    if (this.#stored) this.announce(this.#stored)
  }

  /** `info.loading` is set while either source has messages on their way. */
  noteLoading(source: 'log' | 'share', isLoading: boolean): void {
    this.#loading[source] = isLoading
    this.summarize({ loading: this.#loading.log || this.#loading.share || undefined })
  }

  /** Puts this conversation's requests and writes before those of the others until the user's `work` has settled. */
  attend(work: Promise<unknown>): void {
    this.context.api.pace.attend(this.id, work)
  }

  /** The time by the server's clock. */
  now(): number {
    return this.context.api.session.now()
  }

  /** Requests that the state is deleted. Nothing is written after that. */
  delete(): Promise<void> {
    return this.mailbox.request(() => {
      this.mailbox.close(new CatbirdError('ConvoNotFound', `this device has no conversation ${this.id}`))
      return this.context.records.commit(this.keys.map(drop))
    })
  }

  #encode(): Record<string, Uint8Array> | undefined {
    const { group } = this.current
    if (group !== this.#encoded?.group) {
      const parts = this.context.engine.decodeParts && group?.encodeParts?.()
      this.#encoded = group && { group, parts: parts ?? { [WHOLE_GROUP]: group.encode() } }
    }
    return this.#encoded?.parts
  }

  #decode(parts: Record<string, Uint8Array>): Group {
    const group = decodeGroup(this.context.engine, parts)
    this.#encoded = { group, parts }
    return group
  }
}
