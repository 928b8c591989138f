import { isChoice } from '../content/emoji.js'
import { closingIn } from '../content/fold.js'
import { readKind } from '../content/kinds.js'
import { meaningOf, sentAt } from '../content/meaning.js'
import { purgeIn } from '../content/purge.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import type { Follower } from './follower.js'
import type { Scrollback } from './scrollback.js'
import { findDeletable, locate, type Deletable } from './indexer.js'
import { findPurgeable } from './purges.js'

/** The queries of a conversation's task to its index. Each one waits until the index has all stored messages. */
export class Index {
  constructor(
    private readonly follower: Follower,
    readonly scrollback: Scrollback,
  ) {}

  stored(snapshot: Snapshot, gapsChanged: boolean): void {
    if (this.scrollback.stored(snapshot, gapsChanged)) this.follower.wake(this.scrollback)
  }

  /** Resolves when the stored messages have had their effects, such as erasing others. */
  caughtUp(): Promise<void> {
    return this.follower.read(this.scrollback, () => undefined, 1)
  }

  /** Runs `work` on the index of the conversation and its predecessors. */
  read<T>(work: (scrollback: Scrollback) => Promise<T>): Promise<T> {
    return this.follower.read(this.scrollback, () => work(this.scrollback))
  }

  /** Looks for these ids in the conversation and its predecessors. */
  findDeletable(ids: string[]): Promise<(Deletable | undefined)[]> {
    return this.read(async scrollback => {
      const found = await findDeletable(scrollback, ids)
      for (const [i, id] of ids.entries()) if (purgeIn(id)) found[i] = await findPurgeable(scrollback, id)
      return found
    })
  }

  async has(id: string): Promise<boolean> {
    return (await this.#locate(id)) !== undefined
  }

  /** Returns the sender, the conversation and the original time of a message, even if its `item` is erased. */
  async originOf(id: string): Promise<{ sender: string; convoId: string; at: string; item?: Item } | undefined> {
    const { owner, row } = (await this.#locate(id)) ?? {}
    if (!owner || !row || !('sender' in row)) return undefined
    const item = await this.follower.read(this.scrollback, () => owner.contents.read(row.source))
    const at = item?.firstSent === undefined ? row.source.at : new Date(sentAt(item)).toISOString()
    return { sender: row.sender, convoId: owner.id, at, item }
  }

  /**
   * Reports whether the id is that of a vote in a closed poll. Only a message can withdraw such a vote. A device that has
   * not read the vote learns nothing from a notice, and would count another result.
   */
  isClosedVote(id: string): Promise<boolean> {
    return this.read(async scrollback => {
      const vote = (await locate(scrollback, id))?.row
      const { owner, row } = (vote?.kind === 'reference' && (await locate(scrollback, vote.target ?? ''))) || {}
      if (row?.kind !== 'message' || !closingIn(row)) return false
      const first = await owner?.contents.read(row.source)
      const isVote = row.reactions?.some(other => other.id === id && isChoice(other.emoji)) === true
      return isVote && first !== undefined && readKind(meaningOf(first)) !== undefined
    })
  }

  #locate(id: string) {
    return this.follower.read(this.scrollback, () => locate(this.scrollback, id))
  }
}
