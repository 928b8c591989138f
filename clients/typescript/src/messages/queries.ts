import { sentAt } from '../content/meaning.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import { findCopyable } from './copyoffer.js'
import type { Follower } from './follower.js'
import type { History } from './history.js'
import { findDeletable, locate, type Deletable } from './indexer.js'
import { ownNamed } from './lacked.js'
import type { Location } from './messages.js'

/** What the task of a conversation asks its index. Each answer waits until the index has all stored messages. */
export class Index {
  constructor(
    private readonly follower: Follower,
    readonly history: History,
  ) {}

  stored(snapshot: Snapshot, gapsChanged: boolean): void {
    if (this.history.stored(snapshot, gapsChanged)) this.follower.wake(this.history)
  }

  /** Resolves when the stored messages have had their effects, such as erasing others. */
  caughtUp(): Promise<void> {
    return this.#own(() => undefined)
  }

  /** Finds those of the account's messages that may be sent again, oldest first. */
  findOwn(ids: string[]): Promise<Location[]> {
    return this.#own(async () => (await ownNamed(this.history, ids)).map(row => row.source))
  }

  findCopyable(id: string): ReturnType<typeof findCopyable> {
    return this.follower.read(this.history, () => findCopyable(this.history, id))
  }

  readImported(location: Location): Promise<Item | undefined> {
    return this.#own(() => this.history.contents.read(location))
  }

  /** Removes the `missedBy` of an imported message, and returns its id. */
  noteDelivered(location: Location): Promise<string | undefined> {
    return this.#own(() => this.history.contents.noteDelivered(location))
  }

  /** Looks for these ids in the conversation and its predecessors. */
  findDeletable(ids: string[]): Promise<(Deletable | undefined)[]> {
    return this.follower.read(this.history, () => findDeletable(this.history, ids))
  }

  async has(id: string): Promise<boolean> {
    return (await this.#locate(id)) !== undefined
  }

  /** Returns who has sent a message, where and when for the first time, also if it is erased. */
  async originOf(id: string): Promise<{ sender: string; convoId: string; at: string } | undefined> {
    const { owner, row } = (await this.#locate(id)) ?? {}
    if (!owner || !row || !('sender' in row)) return undefined
    const item = await this.follower.read(this.history, () => owner.contents.read(row.source))
    const at = item?.firstSent === undefined ? row.source.at : new Date(sentAt(item)).toISOString()
    return { sender: row.sender, convoId: owner.id, at }
  }

  #locate(id: string) {
    return this.follower.read(this.history, () => locate(this.history, id))
  }

  #own<T>(work: () => T | Promise<T>): Promise<T> {
    return this.follower.read(this.history, work, 1)
  }
}
