// Keeps what the user is reading in place while entries come and go. Safari has no scroll anchoring of its own.
import type { Timeline } from '@catbird/client'

/** More entries are loaded when the view is this many pixels from an end. */
const LOAD_MARGIN = 900
/** Up to this many pixels above the end count as the end. */
const END_MARGIN = 24

export interface ScrollerEvents {
  /** The view has moved, or its content has changed. */
  onMove(): void
  onError(error: unknown): void
}

/** Controls a scrolling element whose only child is the list of entries. Each entry has a `data-key`. */
export class Scroller {
  /** Whether the view follows new entries. */
  pinned = true
  #timeline?: Timeline
  #anchors: { row: HTMLElement; offset: number }[] = []
  #top = 0
  #loading = false
  /** Whether the newest entry has been rendered. The timeline can be ahead of that. */
  #complete = true
  readonly #observer = new ResizeObserver(() => {
    this.restore()
  })
  readonly #onScroll = () => {
    this.capture()
    this.#moved()
  }

  constructor(
    private readonly view: HTMLElement,
    private readonly events: ScrollerEvents,
  ) {
    view.addEventListener('scroll', this.#onScroll, { passive: true })
    for (const element of [view, ...view.children]) this.#observer.observe(element)
  }

  close(): void {
    this.detach()
    this.#observer.disconnect()
    this.view.removeEventListener('scroll', this.#onScroll)
  }

  /** Stops loading, until the next call of show(). */
  detach(): void {
    this.#timeline = undefined
  }

  /** Starts with a timeline that has just been rendered, at `row` or else at the end. */
  show(timeline: Timeline, row?: HTMLElement, offset?: number): void {
    this.#timeline = timeline
    this.#complete = !timeline.hasNewer
    if (row) this.reveal(row, offset)
    else this.pin()
  }

  pin(): void {
    this.pinned = true
    this.#top = this.view.scrollTop
    this.restore()
  }

  reveal(row: HTMLElement, offset = this.view.clientHeight / 4): void {
    this.pinned = false
    this.view.scrollTop = row.offsetTop - offset
    this.#onScroll()
  }

  /** Lets a visible entry grow downwards, even at the end. */
  release(): void {
    this.pinned = false
    this.#anchors = []
  }

  /** Notes the position. Call it before the entries change. */
  capture(): void {
    const { scrollTop } = this.view
    const movedUp = scrollTop < this.#top
    this.pinned = this.#complete && (this.#below < END_MARGIN || (this.pinned && !movedUp))
    this.#top = scrollTop
    this.#anchors = this.visibleRows().map(row => ({ row, offset: bottomOf(row) - scrollTop }))
  }

  /** Returns to the noted position. Call it after the entries have changed. */
  restore(): void {
    const { view } = this
    // The user may have scrolled since, because the browser reports that only with the next frame.
    const drift = view.scrollTop - Math.min(this.#top, view.scrollHeight - view.clientHeight)
    const anchor = this.#anchors.find(({ row }) => row.isConnected)
    const shift = anchor ? bottomOf(anchor.row) - anchor.offset - this.#top : 0
    if (drift < -1) this.pinned = false
    if (this.pinned) view.scrollTop = view.scrollHeight
    else if (Math.abs(shift) >= 1) view.scrollTop = this.#top + shift + drift // Setting scrollTop stops a fling.
    this.#top = view.scrollTop
    this.#complete = !this.#timeline?.hasNewer
    this.#onScroll()
  }

  /** Returns the visible rows. It leaves out the last row if fewer than `least` of its pixels are visible. */
  visibleRows(least = 0): HTMLElement[] {
    const { scrollTop, clientHeight } = this.view
    return [...this.view.querySelectorAll<HTMLElement>('[data-key]')].filter(
      row => bottomOf(row) > scrollTop && Math.min(row.offsetTop + least, bottomOf(row) - 2) < scrollTop + clientHeight,
    )
  }

  /** Reports whether at least `least` pixels of a row show, or all of it. */
  shows(row: HTMLElement, least: number): boolean {
    const { scrollTop, clientHeight } = this.view
    const shown = Math.min(bottomOf(row), scrollTop + clientHeight) - Math.max(row.offsetTop, scrollTop)
    return shown >= Math.min(least, row.offsetHeight - 2, clientHeight - 2)
  }

  get #below(): number {
    return this.view.scrollHeight - this.view.scrollTop - this.view.clientHeight
  }

  #moved(): void {
    this.events.onMove()
    const timeline = this.#timeline
    if (!timeline || this.#loading || this.view.clientHeight === 0) return
    if (timeline.hasOlder && this.view.scrollTop < LOAD_MARGIN) void this.#load(() => timeline.loadOlder())
    else if (timeline.hasNewer && this.#below < LOAD_MARGIN) void this.#load(() => timeline.loadNewer())
  }

  async #load(load: () => Promise<void>): Promise<void> {
    const before = this.#timeline?.entries
    this.#loading = true
    try {
      await load()
      await new Promise(requestAnimationFrame) // The new entries have been rendered by then.
    } catch (error) {
      if (this.#timeline) this.events.onError(error)
    }
    this.#loading = false
    if (this.#timeline && this.#timeline.entries !== before) this.#moved()
  }
}

/** The top of a row moves when older entries make it the continuation of a group. Its bottom does not. */
const bottomOf = (row: HTMLElement) => row.offsetTop + row.offsetHeight
