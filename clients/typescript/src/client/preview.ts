import { Deferred, within } from '../base/async.js'
import { toError } from '../base/errors.js'
import { hasExpired } from '../content/meaning.js'
import type { InvitationPreview, Previewed } from '../model/preview.js'

/** The server sends an invitee no events about messages. */
const POLL_MS = 3000
/** The server can also delete a message without a new entry in the log. */
const REREAD_MS = 60_000

export interface PreviewSource {
  /** Returns undefined if the log still ends at `knownSeq`. */
  read(knownSeq?: number): Promise<Previewed | undefined>
  isOpen(): boolean
  /** Its functions are called when the conversation changes. */
  readers: Set<() => void>
}

/** Yields each state of a preview. A request never delays the removal of text that must no longer be shown. */
export async function* followPreview(
  source: PreviewSource,
  signal?: AbortSignal,
): AsyncGenerator<InvitationPreview, void> {
  const poller = new Poller(source)
  const wake = () => {
    poller.changed.resolve()
  }
  source.readers.add(wake)
  signal?.addEventListener('abort', wake)
  try {
    let shown: string | undefined
    while (!signal?.aborted && source.isOpen()) {
      poller.poll()
      const { preview, validFor } = poller.current()
      if (JSON.stringify(preview) !== shown && preview) {
        shown = JSON.stringify(preview)
        yield preview
      } else {
        await within(validFor, poller.changed.promise, () => undefined)
        poller.changed = new Deferred()
      }
    }
    if (!signal?.aborted) yield { messages: [], more: false }
  } finally {
    source.readers.delete(wake)
    signal?.removeEventListener('abort', wake)
  }
}

class Poller {
  changed = new Deferred()
  #latest?: Previewed & { readAt: number }
  #dueAt = 0
  #failure?: Error

  constructor(private readonly source: PreviewSource) {}

  /** Starts a request if one is due, and throws if the last one has failed for good. */
  poll(): void {
    if (this.#failure) throw this.#failure
    if (performance.now() < this.#dueAt) return
    this.#dueAt = Infinity
    void this.#read().finally(() => {
      this.#dueAt = performance.now() + POLL_MS
      this.changed.resolve()
    })
  }

  /** Returns the messages that have not disappeared, and the milliseconds until the next look. */
  current(): { preview?: InvitationPreview; validFor: number } {
    const untilDue = Math.min(POLL_MS, this.#dueAt - performance.now())
    if (!this.#latest) return { validFor: untilDue }
    const { more, readAt } = this.#latest
    // performance.now() stands still while a computer sleeps.
    const now = this.#latest.now + Math.max(0, Date.now() - readAt)
    const messages = (this.#latest.messages = this.#latest.messages.filter(message => !hasExpired(message, now)))
    const left = messages.map(({ expiresAt }) => (expiresAt ? Date.parse(expiresAt) - now : Infinity))
    return { preview: { messages, more }, validFor: Math.min(untilDue, ...left) }
  }

  async #read(): Promise<void> {
    const isRecent = this.#latest && Math.abs(Date.now() - this.#latest.readAt) < REREAD_MS
    try {
      const read = await this.source.read(isRecent ? this.#latest?.lastSeq : undefined)
      if (read) this.#latest = { ...read, readAt: Date.now() }
    } catch (cause) {
      const error = toError(cause)
      if (!error.temporary) this.#failure = error
    }
  }
}
