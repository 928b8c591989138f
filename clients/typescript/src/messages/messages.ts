import type { Context } from '../account/context.js'
import type { Source } from '../content/fold.js'
import { mayHaveLegacyId } from '../content/legacy.js'
import { hasExpired, idOf, meaningOf } from '../content/meaning.js'
import type { Missing } from '../state/messagefields.js'
import { patchMessages, type News, type Patch } from '../state/patch.js'
import { noteStamped } from '../state/review.js'
import { notePointer } from '../state/sharing.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import type { State, StateView, Watcher } from '../state/state.js'
import type { Write } from '../store/store.js'
import { addedGaps, gapsOf, MAX_GAPS, toGap } from './gaps.js'
import { Pages } from './pages.js'
import type { Index } from './queries.js'
import { entryBefore, noteTimer, withTimer } from './timers.js'
import { noteDeletion } from './trail.js'

const HISTORY_PAGE = 100
const HISTORY_PAGE_BYTES = 16 << 20

/** Where a stored or an imported message is. */
export type Location = Pick<Source, 'position' | 'offset'>

/** What code outside the conversation's task can use. */
export type MessagesView = Pick<Messages, 'state' | 'index' | 'read' | 'erase' | 'page' | 'redelivered'>

/** The stored messages of one conversation. Each is written by the state update that raises `messageCount` for it. */
export class Messages implements Watcher {
  /** Missing while a push notification is read. */
  index?: Index
  /** Called before a message of this account is erased because it was deleted. */
  onOwnDeleted?: (position: number) => Promise<void>
  /** Rises when a copy has changed a message's `missedBy`, so that timelines read the message again. */
  redelivered = 0
  readonly #state: State
  readonly #pages: Pages
  #gaps: { list: Missing[]; sources: unknown[] } = { list: [], sources: [] }

  constructor(
    private readonly context: Context,
    state: State,
  ) {
    this.#state = state
    this.#pages = new Pages(context.records, state.id)
    state.watcher = this
  }

  get state(): StateView {
    return this.#state
  }

  /** Whether the next message can share a transaction with those before it. */
  get hasRoom(): boolean {
    return this.#pages.hasRoom
  }

  /** Returns the patch that counts the next message. The update that stores the patch also writes the message. */
  async write(item: Item): Promise<Patch> {
    const state = this.#state
    state.mailbox.checkWriter()
    const timer = entryBefore(state.current, item)
    if (timer) await state.update(await this.write(timer))
    const { current, self } = state
    const message = withTimer(current, item)
    const { messageCount } = current.info
    this.index?.scrollback.added(messageCount, message)
    this.#pages.add(messageCount, message)
    return [
      patchMessages({ info: { messageCount: messageCount + 1 } }),
      noteDeletion(current, message, self),
      message.stamped && noteStamped(current, messageCount),
      noteTimer(current, message, self),
      notePointer(current, message, self),
    ]
  }

  read(position: number): Promise<Item> {
    return this.#pages.read(position)
  }

  /** Returns the messages from a position on, as an app sees them. */
  async page(from: number, count = HISTORY_PAGE): Promise<Item[]> {
    const page: Item[] = []
    const end = Math.min(from + count, this.#state.stored.info.messageCount)
    for (let i = from, bytes = 0; i < end && bytes < HISTORY_PAGE_BYTES; i++) {
      const message = await this.read(i)
      const expired = !message.erased && hasExpired(meaningOf(message, 0), this.context.api.session.clock.estimate())
      page.push(expired ? this.#erased(message, 'expired') : message)
      bytes += message.data.length
    }
    return page
  }

  /** Requests that the content of a message is removed. It keeps its position. */
  erase(position: number, why: NonNullable<Item['erased']>): Promise<void> {
    return this.#state.mailbox.request(async () => {
      const message = await this.read(position)
      if (message.erased) return
      // A message from another device of the account counts as own if its deletion may name only its id of release 0.2,
      // because this device may have edited it.
      const isOwn = message.repeatable === true || (mayHaveLegacyId(message) && message.sender === this.#state.self)
      if (isOwn && why === 'deleted') await this.onOwnDeleted?.(position)
      await this.#pages.replace(position, this.#erased(message, why))
    })
  }

  /** Records that a copy of the message has reached all members but those in `except`. */
  async noteSentAgain(position: number, except: string[]): Promise<void> {
    this.#state.mailbox.checkWriter()
    const { missedBy, partlyMissedBy, ...message } = await this.read(position)
    if (!(missedBy ?? partlyMissedBy)) return
    const still = missedBy?.filter(did => except.includes(did))
    await this.#pages.replace(position, still?.length ? { ...message, missedBy: still } : message)
    this.redelivered++
  }

  async written(before: Snapshot, after: Snapshot, news: News): Promise<() => Write[]> {
    const pages = await this.#pages.writesFor(after.info.messageCount)
    return () => [...pages, ...(this.index?.scrollback.events.writesFor(before, after, news) ?? [])]
  }

  stored(snapshot: Snapshot): void {
    this.#pages.stored(snapshot.info.messageCount)
    const before = this.#gaps.list
    const gapsChanged = this.showGaps()
    this.index?.stored(snapshot, gapsChanged)
    for (const gap of gapsChanged ? addedGaps(before, this.#gaps.list) : [])
      this.context.emit({ kind: 'gap', convoId: this.#state.id, gap: toGap(gap) })
  }

  /** Puts the gaps of the stored state into `info`, and reports whether they have changed. */
  showGaps(): boolean {
    const { stored } = this.#state
    const { missing, holes, imported, seq } = stored
    const sources = [missing, holes, imported, missing?.some(gap => gap.archived) && seq]
    if (sources.every((source, i) => source === this.#gaps.sources[i])) return false
    const [before, list] = [this.#gaps.list, gapsOf(stored)]
    this.#gaps = { list, sources }
    if (JSON.stringify(list) === JSON.stringify(before)) return false
    this.#state.summarize({ gaps: list.slice(-MAX_GAPS).map(toGap) })
    return true
  }

  #erased(message: Item, erased: Item['erased']): Item {
    const { proof: _proof, ...rest } = message
    return { ...rest, messageId: idOf(message, this.#state.id), data: new Uint8Array(), erased }
  }
}
