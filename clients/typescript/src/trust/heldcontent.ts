import type { Context } from '../account/context.js'
import { idOf, meaningOf } from '../content/meaning.js'
import type { Item } from '../state/snapshot.js'

/** `subject` is the id of the message, or that of the one which it edits. */
type Summary = { subject: string; sender: string; hold: string; expiresAt: number }

export type Held = { key: string; hold: string; item: Item }

/** Erases held messages that are deleted or disappear. The timeline does that only for stored ones. */
export class HeldContent {
  /** By the key of the record. It is loaded when it is first needed. */
  #summaries?: Map<string, Summary>

  constructor(
    private readonly context: Context,
    private readonly convoId: string,
    private readonly all: () => AsyncIterable<Held>,
  ) {}

  add({ key, hold, item }: Held): void {
    if (!this.#summaries || item.erased) return
    const { kind, target = '', expiresAt } = meaningOf(item, 0)
    if (kind === 'deletion') return // The timeline needs it.
    const subject = kind === 'edit' ? target : idOf(item, this.convoId)
    this.#summaries.set(key, {
      subject,
      sender: item.sender,
      hold,
      expiresAt: expiresAt ? Date.parse(expiresAt) : Infinity,
    })
  }

  remove(key: string): void {
    this.#summaries?.delete(key)
  }

  /** Applies the message if it is a deletion. If it is held itself, in `hold`, it has no say over other devices. */
  async applyDeletion(item: Item, hold?: string): Promise<void> {
    const { kind, target } = meaningOf(item, 0)
    if (kind !== 'deletion') return
    for (const [key, held] of await this.#load()) {
      const allowed = hold === undefined ? item.byAdmin === true || item.sender === held.sender : hold === held.hold
      if (allowed && held.subject === target) await this.#erase(key, 'deleted')
    }
  }

  /** Erases what has disappeared, and returns the milliseconds until the next message does. */
  async expire(): Promise<number> {
    const now = this.context.api.session.clock.earliest()
    let next = Infinity
    for (const [key, { expiresAt }] of await this.#load()) {
      if (expiresAt <= now) await this.#erase(key, 'expired')
      else next = Math.min(next, expiresAt)
    }
    return next - now
  }

  async #erase(key: string, erased: Item['erased']): Promise<void> {
    const { records } = this.context
    const item = await records.require<Item>(key)
    await records.set(key, { ...item, messageId: idOf(item, this.convoId), data: new Uint8Array(), erased })
    this.remove(key)
  }

  async #load(): Promise<Map<string, Summary>> {
    if (this.#summaries) return this.#summaries
    const summaries = (this.#summaries = new Map<string, Summary>())
    for await (const held of this.all()) this.add(held)
    return summaries
  }
}
