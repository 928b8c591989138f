// The part of a conversation that is on the screen: which entries are loaded, where the view is, and what is read.
import type { Conversation, Timeline, TimelineEntry } from '@catbird/client'
import { isAttended, onReturn } from '../platform/attention.js'
import { t } from '../text/translate.js'
import { toast } from '../ui/index.js'
import { Scroller } from './scroller.js'
import { findFirstUnread, unreadIn } from './unread.js'

const PAGE = 50
/** The page never has more entries than this, however long the conversation is. */
const MAX_ENTRIES = 200
const READ_DELAY_MS = 250
/** A message counts as seen once this much of it is visible. A smaller part may show only its sender. */
const LEGIBLE_PIXELS = 60
const HIGHLIGHT_MS = 1800

/** A message, and how many pixels below the top of the view it stood. */
type Place = { id: string; key: string; offset?: number }

export class Viewport {
  timeline?: Timeline
  /** Why the timeline could not be opened. */
  failure?: unknown
  /** The message to which a search has led. */
  found?: { key: string; query: string }
  /** Whether the newest entry is out of view. */
  away = false
  /** The mentions that were out of view when the user last read. */
  #skipped: string[] = []
  #scroller?: Scroller
  #view?: HTMLElement
  #render = (): void => undefined
  /** Where to go after the next render. */
  #arrival?: { key?: string; highlight: boolean; offset?: number }
  #rendered: readonly TimelineEntry[] = []
  #opening = 0
  #readTimer?: number
  #lastCount = 0
  /** When the conversation last came onto the screen. */
  #shownAt = Date.now()
  /** When the user last jumped to the end. Older messages that load later do not move the view away from there. */
  #skippedAt = 0
  /** Whether the view still follows the first unread message. That ends when the user scrolls or reads. */
  #seeksUnread = true
  /**
   * The key of the unread message at which the view stands. It changes if more arrive, or another device reads them.
   */
  #sought?: string
  /** The key of the message below the line “New messages”, once the view no longer follows the unread messages. */
  #line?: string
  /**
   * The key of the first unread message, if it was on the screen when it was marked as read. If more messages from
   * before `#shownAt` arrive, the line stays at this message.
   */
  #backlog?: string
  /**
   * The time of the first unread message. A seq would not do: after a server's restore, older messages can have any.
   */
  #unreadSince?: string

  constructor(private readonly chat: Conversation) {}

  /** The key of the message below the line “New messages”. */
  get firstUnread(): string | undefined {
    return this.#sought ?? this.#line
  }

  /** The id of the first unread mention that is out of view. At the end of the timeline, a new mention is in view. */
  get mention(): string | undefined {
    return this.chat.info.unreadMentions?.find(id => this.away || this.#skipped.includes(id))
  }

  /** Starts to show the conversation in a scrolling element. Returns a function that detaches it. */
  attach(view: HTMLElement, render: () => void): () => void {
    const onMove = () => {
      this.#moved()
    }
    const onVisibility = () => {
      this.#shownAt = Date.now()
      this.#skippedAt = 0
      this.#backlog = undefined
      this.#moved()
    }
    this.#view = view
    this.#render = render
    this.#scroller = new Scroller(view, { onMove, onError: toast })
    document.addEventListener('visibilitychange', onVisibility)
    document.addEventListener('focusin', onMove) // A dialog has closed.
    addEventListener('focus', onMove)
    const stopWaiting = onReturn(onMove)
    void this.#open()
    return () => {
      this.#opening++
      stopWaiting()
      clearTimeout(this.#readTimer)
      document.removeEventListener('visibilitychange', onVisibility)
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
    this.#rendered = this.timeline?.entries ?? []
    this.#unreadSince ??= unreadIn(this.#rendered, this.chat.info)?.[0]?.at
    const row = this.#rowOf(arrival?.key)
    if (arrival && this.timeline) this.#scroller?.show(this.timeline, row, arrival.offset)
    else this.#scroller?.restore()
    if (row && arrival?.highlight) highlight(row)
    this.#seekUnread()
  }

  toNewest(): void {
    this.#skippedAt = Date.now()
    this.#stay()
    if (!this.timeline || this.timeline.hasNewer) void this.#open()
    else this.#scroller?.pin()
  }

  /** Scrolls to a message. With `query`, it marks the words of that search in the message. */
  async jumpTo(id: string, query?: string): Promise<void> {
    const entry = await this.chat.entry(id)
    if (entry) this.#stay()
    if (entry && query) this.found = { key: entry.key, query }
    if (!entry) toast(t('This message is not on this device.'))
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

  /** Stops the view at the first unread message, so that new entries do not scroll an unseen message out of view. */
  #seekUnread(): void {
    const { timeline } = this
    const { info } = this.chat
    const scroller = this.#scroller
    if (!timeline || !scroller) return
    if (this.#sought === undefined) this.#seeksUnread = scroller.pinned && (this.#seeksUnread || info.unread === 0)
    const unread = this.#seeksUnread && unreadIn(timeline.entries, info)
    if (!unread || (unread[0] && Date.parse(unread[0].at) < this.#skippedAt)) return
    if (unread.length < info.unread && timeline.hasOlder) {
      this.#reopen()
      return
    }
    const continues = unread[0] && Date.parse(unread[0].at) < this.#shownAt
    const first = timeline.entries.find(({ key }) => continues && key === this.#backlog) ?? unread[0]
    const row = this.#rowOf(first?.key)
    if (first?.key === this.#sought) {
      if (row && scroller.pinned) scroller.reveal(row)
      return
    }
    const isLive = first && row && !document.hidden && Date.parse(first.at) >= this.#shownAt
    if (isLive && this.#sought === undefined && scroller.visibleRows().includes(row)) return
    this.#sought = first?.key
    this.#arrival = { key: first?.key, highlight: false }
    this.#render()
  }

  /** Opens a new timeline around `target`, which lies outside the loaded entries. */
  #reopen(target: Place | 'unread' = 'unread'): void {
    this.#stay()
    this.#scroller?.detach()
    this.timeline?.close()
    this.timeline = undefined
    void this.#open(target)
  }

  /** Returns what the user is reading, if a large batch of new entries has pushed that out of the timeline. */
  #lostPlace({ entries }: Timeline): Place | undefined {
    if ((!this.away && !this.#backlog) || entries.length < MAX_ENTRIES) return undefined
    const row = this.#scroller?.visibleRows().find(row => row.matches('article'))
    const entry = this.#rendered.find(({ key }) => key === row?.dataset.key)
    if (!row || entry?.kind !== 'message' || entries.some(({ key }) => key === entry.key)) return undefined
    return { id: entry.id, key: entry.key, offset: row.offsetTop - (this.#view?.scrollTop ?? 0) }
  }

  /** Fixes the line “New messages” in place. Unless `seeksUnread` is set, the view stops following unread messages. */
  #stay(seeksUnread = false): void {
    this.#line = this.firstUnread
    this.#sought = this.#backlog = undefined
    this.#seeksUnread = seeksUnread
  }

  async #open(target?: Place | 'unread'): Promise<void> {
    const opening = ++this.#opening
    try {
      const first = target === 'unread' ? await findFirstUnread(this.chat) : undefined
      const around = target === 'unread' ? first : target
      const limit = Math.min(PAGE + (around ? 0 : this.chat.info.unread), MAX_ENTRIES)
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
        const place = this.#lostPlace(timeline)
        if (place) this.#reopen(place)
        this.#render()
      })
      if (target === 'unread') [this.#line, this.#unreadSince] = [first?.key, first?.at]
      const offset = typeof target === 'object' ? target.offset : undefined
      this.#arrival = { key: around?.key, offset, highlight: typeof target === 'object' && offset === undefined }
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
    const { unread, unreadMentions } = this.chat.info
    // Each new message restarts the delay, because nobody reads messages while they arrive in quick succession.
    if (unread > this.#lastCount) {
      clearTimeout(this.#readTimer)
      this.#readTimer = undefined
    }
    this.#lastCount = unread
    if (unread === 0 && !unreadMentions) return
    this.#readTimer ??= window.setTimeout(() => {
      this.#readTimer = undefined
      this.#markRead().catch(() => undefined) // If marking fails, the client retries when it reconnects.
    }, READ_DELAY_MS)
  }

  async #markRead(): Promise<void> {
    const { chat, timeline } = this
    const isSeen = isAttended() && this.#view?.clientHeight && !document.querySelector(':modal')
    if (!timeline || !isSeen || !chat.info.accepted) return
    const seenMentions = this.#reviewMentions()
    const seq = chat.info.unread > 0 ? this.#readPosition(timeline) : 0
    if (seq !== 0 || seenMentions.length > 0) await chat.markRead(seq, { seenMentions })
  }

  /** Returns the mentions that are on the screen, and notes the others. */
  #reviewMentions(): string[] {
    const { unreadMentions = [] } = this.chat.info
    const seen = unreadMentions.filter(id => {
      const row = this.#rowOf(this.#rendered.find(entry => entry.kind === 'message' && entry.id === id)?.key)
      return row && this.#scroller?.shows(row, LEGIBLE_PIXELS)
    })
    const before = this.mention
    this.#skipped = unreadMentions.filter(id => !seen.includes(id))
    if (this.mention !== before) this.#render()
    return seen
  }

  /** Returns the seq up to which the user has read: 0 for nothing, and undefined for everything. */
  #readPosition(timeline: Timeline): number | undefined {
    const { chat } = this
    const unread = unreadIn(timeline.entries, chat.info)
    if (!this.away && !this.#rowOf(unread?.at(-1)?.key)) return 0 // The next render tries again.
    const visible = new Set(this.#scroller?.visibleRows(LEGIBLE_PIXELS).map(row => row.dataset.key))
    const sought = this.#sought
    // At the end of the timeline, keep following the unread messages, because more missed messages may arrive.
    this.#stay(this.#seeksUnread && !this.away)
    if (visible.has(sought)) this.#backlog = sought
    const since = this.#unreadSince
    const messages =
      unread ?? timeline.entries.filter(entry => entry.kind === 'message').filter(({ at }) => since && at >= since)
    const seen = this.away ? messages.slice(0, messages.findLastIndex(({ key }) => visible.has(key)) + 1) : messages
    // Without a seq, the client would also mark what it has stored and the page has yet to show.
    const seqs = seen.flatMap(({ convoId, seq }) => (convoId === chat.id ? (seq ?? []) : []))
    return seqs.length > 0 || this.away ? Math.max(0, ...seqs) : undefined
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
