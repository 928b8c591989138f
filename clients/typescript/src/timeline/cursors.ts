// How far Catbird.messages() has read in each conversation. A cursor is an index into the stored messages. That list
// grows only at its end, even when a held message is released, and it does not contain imported messages.
import type { Lifetime } from '../base/async.js'
import { idOf, meaningOf } from '../content/meaning.js'
import type { Item } from '../state/snapshot.js'
import { shownInfo } from '../state/standing.js'
import type { Records } from '../store/store.js'
import type { Scrollback } from '../messages/scrollback.js'
import type { Passages } from './passages.js'
import type { Handled, Next, NextPassage, Passage } from './types.js'
import { View, type Message } from './view.js'

/** Once this record exists, a conversation without a cursor is read from its start. */
const STARTED = 'cursors'
/** How many messages one step can skip. The cursor is also saved after this many skipped messages. */
const MAX_SKIPPED = 100
/** How long the messages of a successor wait for a predecessor whose log makes no progress. */
const PATIENCE_MS = 10_000

export const cursorKey = (convoId: string) => `cursor/${convoId}`

interface Cursor {
  next: number
  saved: number
  /** The conversation that has waited longest has the lowest turn. */
  turn: number
}

/** Runs `work` while the conversation's index is up to date and locked, which also keeps it from being forgotten. */
type Show = <T>(scrollback: Scrollback, work: () => Promise<T>) => Promise<T>

const isAccepted = ({ state, did }: Scrollback) => shownInfo(state.stored, did).accepted

export class Cursors {
  readonly #cursors = new WeakMap<Scrollback, Cursor>()
  readonly #countAtOpen = new WeakMap<Scrollback, number>()
  readonly #progress = new WeakMap<Scrollback, { seq: number; at: number }>()
  /** The predecessors whose next update a successor waits for. */
  readonly #watched = new WeakSet<Scrollback>()
  #started?: Promise<void>
  #turn = 0

  constructor(
    private readonly records: Records,
    private readonly lifetime: Lifetime,
    private readonly scrollbacks: ReadonlyMap<string, Scrollback>,
    private readonly show: Show,
    private readonly exclusive: (work: () => Promise<void>) => Promise<void>,
    private readonly passages: Passages,
  ) {}

  /** Call it after loading the store, and before receiving anything. */
  noteOpen(): void {
    for (const scrollback of this.scrollbacks.values())
      this.#countAtOpen.set(scrollback, scrollback.state.stored.info.messageCount)
  }

  /**
   * Returns the next message, and keeps returning it until it is handled. Conversations take turns. The conversations
   * in `busy` are skipped, with their predecessors and successors. With `members`, joins and departures are returned
   * between the messages.
   */
  async next(all: boolean, busy: string[] = [], members = false): Promise<Next | NextPassage | undefined> {
    await (this.#started ??= this.exclusive(() => this.#start()))
    if (members) await this.passages.load()
    for (let scrollback; (scrollback = await this.#choose(busy, members));) {
      const chosen = scrollback
      const found = await this.#unlessForgotten(chosen, () => this.#find(chosen, all, members))
      if (found) return found
    }
    return undefined
  }

  /**
   * Returns the message after the given one, in its conversation or a successor, without moving a cursor. After a join
   * or a departure come first the joins and departures of other accounts, and then the messages.
   */
  async after({ convoId, index, id }: Handled, all: boolean): Promise<Next | NextPassage | undefined> {
    const first = this.scrollbacks.get(convoId)
    if (first && index === undefined) {
      const waiting = this.passages.waitingIn(first)
      const later = waiting.slice(waiting.findIndex(passage => passage.id === id) + 1)
      const found = later.find(passage => passage === waiting.find(({ did }) => did === passage.did))
      if (found) return placed(first, found)
    }
    for (const scrollback of first ? [first, ...first.successors()].filter(isAccepted) : []) {
      const start = scrollback === first && index !== undefined ? index + 1 : (await this.#cursorOf(scrollback)).next
      for (let at = start; at < scrollback.state.stored.info.messageCount; at++) {
        const found = await this.#unlessForgotten(scrollback, () => messageAt(scrollback, at, all))
        if (found) return found
      }
    }
    return undefined
  }

  handled({ convoId, index, id }: Handled): Promise<void> {
    if (index === undefined) return this.passages.handled(convoId, id)
    return this.exclusive(async () => {
      const scrollback = this.scrollbacks.get(convoId)
      // The conversation may have been forgotten, and may have started again.
      if (!scrollback || index >= scrollback.state.stored.info.messageCount) return
      if (idOf(await scrollback.messages.read(index), convoId) !== id) return
      const cursor = await this.#cursorOf(scrollback)
      cursor.next = Math.max(cursor.next, index + 1)
      cursor.turn = ++this.#turn
      await this.#save(scrollback, cursor)
    })
  }

  #unlessForgotten<T>(scrollback: Scrollback, find: () => Promise<T | undefined>): Promise<T | undefined> {
    return this.show(scrollback, find).catch((error: unknown) => {
      if (this.scrollbacks.get(scrollback.id) === scrollback) throw error
      return undefined
    })
  }

  /** On first use, moves the cursors past the stored messages, so that a program does not get its whole history. */
  async #start(): Promise<void> {
    if (await this.records.get(STARTED)) return
    for (const scrollback of [...this.scrollbacks.values()]) {
      const count = this.#countAtOpen.get(scrollback)
      if (count && !(await this.records.get(cursorKey(scrollback.id))))
        await this.records.set(cursorKey(scrollback.id), count)
    }
    await this.records.set(STARTED, true)
  }

  async #choose(busy: string[], members: boolean): Promise<Scrollback | undefined> {
    const due = await this.#waiting(members)
    const taken = busy.flatMap(id => this.scrollbacks.get(id) ?? [])
    const skipped = new Set(taken.flatMap(scrollback => [...scrollback.chain(), ...scrollback.successors()]))
    for (const scrollback of due.filter(scrollback => !skipped.has(scrollback))) {
      const oldest = scrollback.chain().findLast(earlier => due.includes(earlier) || this.#patienceWith(earlier) > 0)
      if (oldest && due.includes(oldest)) return oldest
      if (oldest) this.#watch(oldest)
    }
    return undefined
  }

  /**
   * Returns how long to wait for more messages of a predecessor. If it was an invitation, its log is read only after
   * the successor is accepted.
   */
  #patienceWith(scrollback: Scrollback): number {
    const { info, locked, seq } = scrollback.state.stored
    const isRead = info.status === 'replaced' && !locked
    if (info.status === 'removed' || (isRead && this.#cursors.get(scrollback)?.next === info.messageCount)) return 0
    const known = this.#progress.get(scrollback)
    const progress = known?.seq === seq ? known : { seq, at: performance.now() }
    this.#progress.set(scrollback, progress)
    return Math.max(0, progress.at + PATIENCE_MS - performance.now())
  }

  /** Makes the reader ask again when the predecessor has changed, or the wait for it is over. */
  #watch(predecessor: Scrollback): void {
    if (this.#watched.has(predecessor)) return
    this.#watched.add(predecessor)
    const successors = predecessor.successors()
    const announce = () => {
      this.#watched.delete(predecessor)
      if (!this.lifetime.reason) for (const { state } of successors) state.announce(state.stored)
    }
    this.lifetime.limit(this.#patienceWith(predecessor), () => predecessor.state.nextStored()).then(announce, announce)
  }

  /** Returns the conversations that have new messages, in the order of their turns. */
  async #waiting(members: boolean): Promise<Scrollback[]> {
    const waiting = new Map<Scrollback, number>()
    for (const scrollback of this.scrollbacks.values()) {
      const { next, turn } = this.#cursors.get(scrollback) ?? (await this.#cursorOf(scrollback))
      const isDue = next < scrollback.state.stored.info.messageCount || (members && this.passages.isDue(scrollback))
      if (isDue && isAccepted(scrollback)) waiting.set(scrollback, turn)
    }
    return [...waiting].sort((a, b) => a[1] - b[1]).map(([scrollback]) => scrollback)
  }

  async #find(scrollback: Scrollback, all: boolean, members: boolean): Promise<Next | NextPassage | undefined> {
    const cursor = await this.#cursorOf(scrollback)
    const end = Math.min(scrollback.rows.progress.position, cursor.next + MAX_SKIPPED)
    for (; cursor.next < end; cursor.next++) {
      const found = await messageAt(scrollback, cursor.next, all)
      if (found) return (members ? await this.#passageBefore(scrollback, cursor, found.item) : undefined) ?? found
    }
    cursor.turn = ++this.#turn
    if (cursor.next - cursor.saved >= MAX_SKIPPED) await this.#save(scrollback, cursor)
    return members && cursor.next >= scrollback.rows.progress.position
      ? this.#passageBefore(scrollback, cursor)
      : undefined
  }

  async #passageBefore(scrollback: Scrollback, cursor: Cursor, item?: Item): Promise<NextPassage | undefined> {
    const passage = await this.passages.before(scrollback, item)
    if (passage) cursor.turn = ++this.#turn
    return passage && placed(scrollback, passage)
  }

  async #cursorOf(scrollback: Scrollback): Promise<Cursor> {
    const saved = this.#cursors.has(scrollback) ? 0 : ((await this.records.get<number>(cursorKey(scrollback.id))) ?? 0)
    const cursor = this.#cursors.get(scrollback) ?? { next: saved, saved, turn: 0 }
    this.#cursors.set(scrollback, cursor)
    return cursor
  }

  #save(scrollback: Scrollback, cursor: Cursor): Promise<void> {
    cursor.saved = cursor.next
    return this.records.set(cursorKey(scrollback.id), cursor.next)
  }
}

/** Returns undefined if the stream leaves this message out. */
async function messageAt(scrollback: Scrollback, index: number, all: boolean): Promise<Next | undefined> {
  const [item] = await scrollback.messages.page(index, 1)
  if (!item) return undefined
  if (all) return { item, index, ...placeOf(scrollback) }
  const news = await asNews(scrollback, item, index)
  const edit = news?.row.edits?.length ? await new View(scrollback).contentOf(news) : undefined
  return news && { item, index, ...(edit && { edit }), ...placeOf(scrollback) }
}

function placeOf(scrollback: Scrollback): Pick<Next, 'convoId' | 'continuesIn'> {
  const latest = scrollback.successors().findLast(isAccepted) ?? scrollback
  return { convoId: scrollback.id, continuesIn: latest.id }
}

const placed = (scrollback: Scrollback, { id, kind, did }: Passage): NextPassage => ({
  id,
  kind,
  did,
  ...placeOf(scrollback),
})

/** Returns the message if another account has written it, the timeline shows it, and it is no duplicate of another. */
async function asNews(scrollback: Scrollback, item: Item, index: number): Promise<Message | undefined> {
  if (item.erased || item.sender === scrollback.did || meaningOf(item, 0).kind !== 'message') return undefined
  const found = await new View(scrollback).find(idOf(item, scrollback.id))
  if (found?.owner !== scrollback) return undefined
  const { erased, source } = found.row
  return !erased && source.position === index && source.offset === undefined ? found : undefined
}
