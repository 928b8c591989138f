// How far Catbird.messages() has read in each conversation. A cursor is an index into the stored messages. That list
// grows only at its end, even when a held message is released, and it does not contain imported messages.
import type { Lifetime } from '../base/async.js'
import { idOf, meaningOf } from '../content/meaning.js'
import type { Item } from '../state/snapshot.js'
import { shownInfo } from '../state/standing.js'
import type { Records } from '../store/store.js'
import type { History } from '../messages/history.js'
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
type Show = <T>(history: History, work: () => Promise<T>) => Promise<T>

const isAccepted = ({ state, did }: History) => shownInfo(state.stored, did).accepted

export class Cursors {
  readonly #cursors = new WeakMap<History, Cursor>()
  readonly #countAtOpen = new WeakMap<History, number>()
  readonly #progress = new WeakMap<History, { seq: number; at: number }>()
  /** The predecessors whose next update a successor waits for. */
  readonly #watched = new WeakSet<History>()
  #started?: Promise<void>
  #turn = 0

  constructor(
    private readonly records: Records,
    private readonly lifetime: Lifetime,
    private readonly histories: ReadonlyMap<string, History>,
    private readonly show: Show,
    private readonly exclusive: (work: () => Promise<void>) => Promise<void>,
    private readonly passages: Passages,
  ) {}

  /** Call it after loading the store, and before receiving anything. */
  noteOpen(): void {
    for (const history of this.histories.values())
      this.#countAtOpen.set(history, history.state.stored.info.messageCount)
  }

  /**
   * Returns the next message, and keeps returning it until it is handled. Conversations take turns. The conversations
   * in `busy` are skipped, with their predecessors and successors. With `members`, joins and departures are returned
   * between the messages.
   */
  async next(all: boolean, busy: string[] = [], members = false): Promise<Next | NextPassage | undefined> {
    await (this.#started ??= this.exclusive(() => this.#start()))
    if (members) await this.passages.load()
    for (let history; (history = await this.#choose(busy, members));) {
      const chosen = history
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
    const first = this.histories.get(convoId)
    if (first && index === undefined) {
      const waiting = this.passages.waitingIn(first)
      const later = waiting.slice(waiting.findIndex(passage => passage.id === id) + 1)
      const found = later.find(passage => passage === waiting.find(({ did }) => did === passage.did))
      if (found) return placed(first, found)
    }
    for (const history of first ? [first, ...first.successors()].filter(isAccepted) : []) {
      const start = history === first && index !== undefined ? index + 1 : (await this.#cursorOf(history)).next
      for (let at = start; at < history.state.stored.info.messageCount; at++) {
        const found = await this.#unlessForgotten(history, () => messageAt(history, at, all))
        if (found) return found
      }
    }
    return undefined
  }

  handled({ convoId, index, id }: Handled): Promise<void> {
    if (index === undefined) return this.passages.handled(convoId, id)
    return this.exclusive(async () => {
      const history = this.histories.get(convoId)
      // The conversation may have been forgotten, and may have started again.
      if (!history || index >= history.state.stored.info.messageCount) return
      if (idOf(await history.messages.read(index), convoId) !== id) return
      const cursor = await this.#cursorOf(history)
      cursor.next = Math.max(cursor.next, index + 1)
      cursor.turn = ++this.#turn
      await this.#save(history, cursor)
    })
  }

  #unlessForgotten<T>(history: History, find: () => Promise<T | undefined>): Promise<T | undefined> {
    return this.show(history, find).catch((error: unknown) => {
      if (this.histories.get(history.id) === history) throw error
      return undefined
    })
  }

  /** On first use, moves the cursors past the stored messages, so that a program does not get its whole history. */
  async #start(): Promise<void> {
    if (await this.records.get(STARTED)) return
    for (const history of [...this.histories.values()]) {
      const count = this.#countAtOpen.get(history)
      if (count && !(await this.records.get(cursorKey(history.id))))
        await this.records.set(cursorKey(history.id), count)
    }
    await this.records.set(STARTED, true)
  }

  async #choose(busy: string[], members: boolean): Promise<History | undefined> {
    const due = await this.#waiting(members)
    const taken = busy.flatMap(id => this.histories.get(id) ?? [])
    const skipped = new Set(taken.flatMap(history => [...history.chain(), ...history.successors()]))
    for (const history of due.filter(history => !skipped.has(history))) {
      const oldest = history.chain().findLast(earlier => due.includes(earlier) || this.#patienceWith(earlier) > 0)
      if (oldest && due.includes(oldest)) return oldest
      if (oldest) this.#watch(oldest)
    }
    return undefined
  }

  /**
   * Returns how long to wait for more messages of a predecessor. If it was an invitation, its log is read only after
   * the successor is accepted.
   */
  #patienceWith(history: History): number {
    const { info, locked, seq } = history.state.stored
    const isRead = info.status === 'replaced' && !locked
    if (info.status === 'removed' || (isRead && this.#cursors.get(history)?.next === info.messageCount)) return 0
    const known = this.#progress.get(history)
    const progress = known?.seq === seq ? known : { seq, at: performance.now() }
    this.#progress.set(history, progress)
    return Math.max(0, progress.at + PATIENCE_MS - performance.now())
  }

  /** Makes the reader ask again when the predecessor has changed, or the wait for it is over. */
  #watch(predecessor: History): void {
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
  async #waiting(members: boolean): Promise<History[]> {
    const waiting = new Map<History, number>()
    for (const history of this.histories.values()) {
      const { next, turn } = this.#cursors.get(history) ?? (await this.#cursorOf(history))
      const isDue = next < history.state.stored.info.messageCount || (members && this.passages.isDue(history))
      if (isDue && isAccepted(history)) waiting.set(history, turn)
    }
    return [...waiting].sort((a, b) => a[1] - b[1]).map(([history]) => history)
  }

  async #find(history: History, all: boolean, members: boolean): Promise<Next | NextPassage | undefined> {
    const cursor = await this.#cursorOf(history)
    const end = Math.min(history.rows.progress.position, cursor.next + MAX_SKIPPED)
    for (; cursor.next < end; cursor.next++) {
      const found = await messageAt(history, cursor.next, all)
      if (found) return (members ? await this.#passageBefore(history, cursor, found.item) : undefined) ?? found
    }
    cursor.turn = ++this.#turn
    if (cursor.next - cursor.saved >= MAX_SKIPPED) await this.#save(history, cursor)
    return members && cursor.next >= history.rows.progress.position ? this.#passageBefore(history, cursor) : undefined
  }

  async #passageBefore(history: History, cursor: Cursor, item?: Item): Promise<NextPassage | undefined> {
    const passage = await this.passages.before(history, item)
    if (passage) cursor.turn = ++this.#turn
    return passage && placed(history, passage)
  }

  async #cursorOf(history: History): Promise<Cursor> {
    const saved = this.#cursors.has(history) ? 0 : ((await this.records.get<number>(cursorKey(history.id))) ?? 0)
    const cursor = this.#cursors.get(history) ?? { next: saved, saved, turn: 0 }
    this.#cursors.set(history, cursor)
    return cursor
  }

  #save(history: History, cursor: Cursor): Promise<void> {
    cursor.saved = cursor.next
    return this.records.set(cursorKey(history.id), cursor.next)
  }
}

/** Returns undefined if the stream leaves this message out. */
async function messageAt(history: History, index: number, all: boolean): Promise<Next | undefined> {
  const [item] = await history.messages.page(index, 1)
  if (!item) return undefined
  if (all) return { item, index, ...placeOf(history) }
  const news = await asNews(history, item, index)
  const edit = news?.row.edits?.length ? await new View(history).contentOf(news) : undefined
  return news && { item, index, ...(edit && { edit }), ...placeOf(history) }
}

function placeOf(history: History): Pick<Next, 'convoId' | 'continuesIn'> {
  const latest = history.successors().findLast(isAccepted) ?? history
  return { convoId: history.id, continuesIn: latest.id }
}

const placed = (history: History, { id, kind, did }: Passage): NextPassage => ({ id, kind, did, ...placeOf(history) })

/** Returns the message if another account has written it, the timeline shows it, and it is no duplicate of another. */
async function asNews(history: History, item: Item, index: number): Promise<Message | undefined> {
  if (item.erased || item.sender === history.did || meaningOf(item, 0).kind !== 'message') return undefined
  const found = await new View(history).find(idOf(item, history.id))
  if (found?.owner !== history) return undefined
  const { erased, source } = found.row
  return !erased && source.position === index && source.offset === undefined ? found : undefined
}
