// What the dishonest server stores. Each device can have its own branch of a conversation's log.
import { inRealTime } from '../simulation/clock.js'
import type { Start } from './judge.js'

let lastTime = 0

/** Returns the real time in milliseconds, and never the same one twice. */
export const tick = () => (lastTime = Math.max(lastTime + 1, inRealTime(Date.now)))
export const timestamp = () => new Date(tick()).toISOString()

/** A welcome or a bookmark that an honest device has signed. */
export type Voucher = { did: string; members: Start }

export interface Entry {
  messageType: 'app' | 'commit'
  /** For a commit, the epoch that it starts. */
  epoch: number
  sender: string
  createdAt: string
  message: Uint8Array
  groupInfo?: Uint8Array
  welcome?: { message: Uint8Array; devices: string[]; voucher?: Voucher }
  /** The accounts that the server lists from this entry on. */
  members: string[]
}

export class Branch {
  constructor(readonly entries: Entry[] = []) {}

  get members(): string[] {
    return this.entries.at(-1)?.members ?? []
  }

  get epoch(): number {
    return this.entries.at(-1)?.epoch ?? 0
  }

  get groupInfo(): Uint8Array | undefined {
    return this.entries.findLast(entry => entry.groupInfo)?.groupInfo
  }

  /** Changes the members without a commit. */
  list(members: string[]): void {
    const last = this.entries.pop()
    if (last) this.entries.push({ ...last, members })
  }

  /** Returns the entry's seq. */
  append(entry: Omit<Entry, 'createdAt'>): number {
    return this.entries.push({ ...entry, createdAt: timestamp() })
  }
}

export type Bookmark = { bookmark: string; roster: string; voucher?: Voucher }

export class Convo {
  readonly createdAt = timestamp()
  readonly trunk = new Branch()
  /** The branches of the devices that do not see the trunk, by their names. */
  readonly forks = new Map<string, Branch>()
  readonly accepted = new Set<string>()
  /** All that were ever stored, of all accounts. */
  readonly bookmarks: Bookmark[] = []

  constructor(
    readonly id: string,
    readonly creator: string,
  ) {
    this.accepted.add(creator)
  }

  branchOf(device: string): Branch {
    return this.forks.get(device) ?? this.trunk
  }
}
