import { contentId, roomUri } from '../content/mimi.js'
import { keyOf } from '../messages/duplicates.js'
import type { MessagesView } from '../messages/messages.js'
import type { Item } from '../state/snapshot.js'
import type { Holds } from '../trust/holds.js'
import { MAX_COMPARED } from './rewind.js'

/** The hash for a stand-in or an erased untyped message. It matches any content, so later ones with that id are dropped. */
const ANY = ''

/**
 * The content hashes, by duplicateKey(), of the held messages and of the stored messages from `position` on. No message
 * before `position` is newer than `olderThan`.
 */
type Known = { hashes: Map<string, string[]>; count: number; position: number; olderThan: number }

/**
 * Recognizes a message that its sender has repeated, however often and for whatever reason.
 *
 * It reads the stored messages backwards when the first repetition arrives, and only as far as the original.
 */
export class Repetitions {
  #known?: Known

  constructor(
    private readonly messages: MessagesView,
    private readonly holds: Holds,
  ) {}

  /** Must be called for each message that is stored or held. */
  add(message: Item): void {
    if (this.#known && this.#note(this.#known, message) > 3 * MAX_COMPARED) this.#known = undefined
  }

  /**
   * Reports whether the device has a message with one of the keys that was sent at `since` or later. If `content` is
   * given, it must match too, because a sender chooses its keys freely.
   */
  async has(keys: string[], since: number, content?: Pick<Item, 'sender' | 'data'>): Promise<boolean> {
    const known = (this.#known ??= await this.#start())
    const wanted = content && this.#hashOf(content)
    const isSame = (hash: string) => wanted === undefined || hash === wanted || hash === ANY
    const isFound = () => keys.some(key => known.hashes.get(key)?.some(isSame))
    const oldest = Math.max(0, this.messages.state.current.info.messageCount - MAX_COMPARED)
    while (!isFound() && known.position > oldest && known.olderThan >= since) {
      const message = await this.messages.read(known.position - 1)
      known.position--
      this.#note(known, message)
      if (!message.late) known.olderThan = Date.parse(message.createdAt)
    }
    return isFound()
  }

  #hashOf({ sender, data }: Pick<Item, 'sender' | 'data'>): string {
    return contentId(data, sender, roomUri(this.messages.state.id))
  }

  /** Returns the number of known messages. */
  #note(known: Known, message: Item): number {
    const { erased, messageId, standIn, typed } = message
    const hash = standIn ? ANY : erased ? ((typed && messageId) ?? ANY) : this.#hashOf(message)
    const key = keyOf(message)
    known.hashes.set(key, [...(known.hashes.get(key) ?? []), hash])
    return ++known.count
  }

  async #start(): Promise<Known> {
    const position = this.messages.state.current.info.messageCount
    const known: Known = { hashes: new Map(), count: 0, position, olderThan: Infinity }
    for await (const held of this.holds.messages()) this.#note(known, held)
    return known
  }
}
