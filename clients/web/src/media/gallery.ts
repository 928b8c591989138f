// The pictures of a conversation, in order, with the one that the viewer shows.
import type { Attachment, Conversation, MessageEntry, Timeline, TimelineEntry } from '@catbird/client'
import { isPicture } from './downloads.js'

const PAGE = 200
/** The largest window that a timeline can have. */
const MAX_ENTRIES = 10_000

export type Direction = 1 | -1

export interface Slide {
  entry: MessageEntry
  file: Attachment
  /** The place of the file in its message. */
  index: number
}

export const slidesOf = (entry: TimelineEntry): Slide[] =>
  entry.kind === 'message'
    ? entry.files.map((file, index) => ({ entry, file, index })).filter(({ file }) => isPicture(file))
    : []

/** It has a timeline of its own, so that it reaches every picture without moving the conversation on the screen. */
export class Gallery {
  /** Whether the message of the picture was deleted, or has disappeared. */
  isGone = false
  isSearching = false
  #timeline?: Timeline
  #opened?: Promise<void>
  #slides: Slide[] = []
  #isClosed = false

  constructor(
    public current: Slide,
    private readonly onChange: () => void,
  ) {}

  open(chat: Conversation): Promise<void> {
    const options = { around: this.current.entry.id, max: MAX_ENTRIES }
    return (this.#opened = chat.timeline(options).then(timeline => {
      this.#timeline = timeline
      timeline.subscribe(() => {
        this.#update()
      })
      if (this.#isClosed) timeline.close()
      else this.#update()
    }))
  }

  close(): void {
    this.#isClosed = true
    this.#timeline?.close()
  }

  /** Whether there is a picture in that direction, or messages that may have one. */
  mayHave(direction: Direction): boolean {
    return !this.#timeline || this.#neighbor(direction) !== undefined || this.#hasMore(direction)
  }

  async step(direction: Direction): Promise<void> {
    await this.#opened
    if (this.isSearching) return
    try {
      while (!this.#isClosed && !this.#neighbor(direction) && this.#hasMore(direction)) {
        this.isSearching = true
        this.onChange()
        await (direction < 0 ? this.#timeline?.loadOlder(PAGE) : this.#timeline?.loadNewer(PAGE))
        this.#update()
      }
      this.current = this.#neighbor(direction) ?? this.current
    } finally {
      this.isSearching = false
      this.#update()
    }
  }

  #hasMore(direction: Direction): boolean {
    return (direction < 0 ? this.#timeline?.hasOlder : this.#timeline?.hasNewer) ?? false
  }

  #position(): number {
    const { entry, index } = this.current
    return this.#slides.findIndex(slide => slide.entry.key === entry.key && slide.index === index)
  }

  #neighbor(direction: Direction): Slide | undefined {
    const at = this.#position()
    // A long search pushes the current picture out of the window.
    return at < 0 ? this.#slides.at(direction < 0 ? -1 : 0) : this.#slides[at + direction]
  }

  #update(): void {
    this.#slides = this.#timeline?.entries.flatMap(slidesOf) ?? []
    const found = this.#slides[this.#position()]
    this.current = found ?? this.current
    this.isGone = !found && !this.isSearching
    this.onChange()
  }
}
