// The part of a conversation that is on the screen: which entries are loaded, where the view is, and what is read.
import type { Conversation, MessageEntry, Timeline, TimelineEntry } from '@catbird/client'
import { isAttended, onReturn } from '../attention.js'
import { toast } from '../ui/index.js'
import { Scroller } from './scroller.js'

const PAGE = 50
/** The page never has more entries than this, however long the conversation is. */
const MAX_ENTRIES = 200
const READ_DELAY_MS = 250
const HIGHLIGHT_MS = 1800

const isFromOthers = (entry: TimelineEntry): entry is MessageEntry => entry.kind === 'message' && !entry.own

export class Viewport {
  timeline?: Timeline
  /** Why the timeline could not be opened. */
  failure?: unknown
  /** The key of the first message that was unread when the conversation was opened. */
  firstUnread?: string
  /** The message to which a search has led. */
  found?: { key: string; query: string }
  /** Whether the newest entry is out of view. */
  away = false
  #scroller?: Scroller
  #view?: HTMLElement
  #render = (): void => undefined
  /** Where to go after the next render. */
  #arrival?: { key?: string; highlight: boolean }
  #opening = 0
  #readTimer?: number

  constructor(private readonly chat: Conversation) {}

  /** Starts to show the conversation in a scrolling element. It returns a function that stops. */
  attach(view: HTMLElement, render: () => void): () => void {
    const onMove = () => {
      this.#moved()
    }
    this.#view = view
    this.#render = render
    this.#scroller = new Scroller(view, { onMove, onError: toast })
    document.addEventListener('visibilitychange', onMove)
    document.addEventListener('focusin', onMove) // A dialog has closed.
    addEventListener('focus', onMove)
    const stopWaiting = onReturn(onMove)
    void this.#open(undefined, this.chat.info.unread)
    return () => {
      this.#opening++
      stopWaiting()
      clearTimeout(this.#readTimer)
      document.removeEventListener('visibilitychange', onMove)
      document.removeEventListener('focusin', onMove)
      removeEventListener('focus', onMove)
      this.#scroller?.close()
      this.timeline?.close()
    }
  }

  /** Call it after each render. */
  rendered(): void {
    const arrival = this.#arrival
    this.#arrival = undefined
    if (!arrival || !this.timeline) {
      this.#scroller?.restore()
      return
    }
    const row = this.#rowOf(arrival.key)
    this.#scroller?.show(this.timeline, row)
    if (row && arrival.highlight) highlight(row)
  }

  toNewest(): void {
    if (!this.timeline || this.timeline.hasNewer) void this.#open()
    else this.#scroller?.pin()
  }

  /** With `query`, it marks the words of that search in the message. */
  async jumpTo(id: string, query?: string): Promise<void> {
    const entry = await this.chat.entry(id)
    if (entry && query) this.found = { key: entry.key, query }
    if (!entry) toast('This message is not on this device.')
    else if (!this.#rowOf(entry.key)) await this.#open(entry)
    else {
      this.#arrival = { key: entry.key, highlight: true }
      this.#render()
    }
  }

  unmark(): void {
    this.found = undefined
    this.#render()
  }

  release(): void {
    this.#scroller?.release()
  }

  /** Moves the focus to the next or previous entry. It starts at the lowest visible one. */
  step(direction: 1 | -1): void {
    const rows = [...(this.#view?.querySelectorAll<HTMLElement>('[data-key]') ?? [])]
    const at = rows.findIndex(row => row.contains(document.activeElement))
    const next = at < 0 ? this.#scroller?.visibleRows().at(-1) : rows[at + direction]
    next?.focus({ preventScroll: true })
    next?.scrollIntoView({ block: 'nearest' })
    this.#scroller?.capture()
  }

  async #open(around?: MessageEntry, unread = 0): Promise<void> {
    const opening = ++this.#opening
    try {
      const limit = Math.min(PAGE + unread, MAX_ENTRIES)
      const timeline = await this.chat.timeline({ limit, max: MAX_ENTRIES, around: around?.id })
      if (opening !== this.#opening) {
        timeline.close()
        return
      }
      this.timeline?.close()
      this.#scroller?.detach()
      this.timeline = timeline
      timeline.subscribe(() => {
        this.#scroller?.capture()
        this.#render()
      })
      const firstUnread = unread > 0 ? timeline.entries.filter(isFromOthers).at(-unread)?.key : undefined
      this.firstUnread ??= firstUnread
      this.#arrival = { key: around?.key ?? firstUnread, highlight: around !== undefined }
      this.failure = undefined
    } catch (error) {
      this.failure = error
    }
    this.#render()
  }

  #rowOf(key?: string): HTMLElement | undefined {
    return (key && this.#view?.querySelector<HTMLElement>(`[data-key="${CSS.escape(key)}"]`)) || undefined
  }

  #moved(): void {
    const away = this.#scroller?.pinned === false
    if (away !== this.away) {
      this.away = away
      this.#render()
    }
    if (this.chat.info.unread === 0) return
    this.#readTimer ??= window.setTimeout(() => {
      this.#readTimer = undefined
      this.#markRead().catch(() => undefined) // The client repeats it when it reconnects.
    }, READ_DELAY_MS)
  }

  async #markRead(): Promise<void> {
    const { chat, timeline } = this
    const isSeen = isAttended() && this.#view?.clientHeight && !document.querySelector(':modal')
    if (!timeline || timeline.hasNewer || !isSeen || !chat.info.accepted || chat.info.unread === 0) return
    if (!this.away) return chat.markRead()
    const visible = new Set(this.#scroller?.visibleRows().map(row => row.dataset.key))
    const unread = timeline.entries.filter(isFromOthers).slice(-chat.info.unread)
    const last = unread.findLast(entry => visible.has(entry.key))
    if (last?.seq !== undefined && last.convoId === chat.id) await chat.markRead(last.seq)
  }
}

function highlight(row: HTMLElement): void {
  row.focus({ preventScroll: true })
  row.querySelector('mark')?.scrollIntoView({ block: 'nearest' })
  const backgroundColor = getComputedStyle(row).outlineColor
  row.animate(
    { backgroundColor: [`color-mix(in srgb, ${backgroundColor} 22%, transparent)`, 'transparent'] },
    HIGHLIGHT_MS,
  )
}
