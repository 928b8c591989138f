import type { Request } from './api.js'
import type { Context } from './context.js'
import type { Group } from './engine.js'
import { CatbirdError, type ErrorData } from './errors.js'
import type { Change, ConversationInfo, StoredMessage } from './types.js'

/** A request that the server may or may not have stored. */
export interface Pending {
  request: Request
  /** The MLS message, by which the device recognizes its own entry in the log. */
  message: Uint8Array
  /** For a commit, the encoded group after it. */
  next?: Uint8Array
  /** Whether the request carries the first change of the outbox. */
  completesChange: boolean
}

/** Everything about a conversation except its messages. It is one value, so each update is atomic. */
export interface Snapshot {
  info: ConversationInfo
  group?: Group
  /** The last processed entry of the log. */
  seq: number
  outbox: Change[]
  pending?: Pending
  /** The outcomes of the latest changes. */
  finished: { id: string; error?: ErrorData }[]
  /** The leaves that the Identity has accepted. */
  trusted: string[]
  /** A welcome that is not confirmed yet, and the hash of the key package that opened it. */
  welcome?: { epoch: number; keyPackage?: string }
  /** The epoch of the last welcome that was used. */
  welcomeEpoch: number
}

export type Patch = Partial<Omit<Snapshot, 'info'>> & { info?: Partial<ConversationInfo> }

const HISTORY_PAGE = 100

/** The stored state of one conversation. */
export class State {
  current: Readonly<Snapshot>

  constructor(
    private readonly context: Context,
    readonly id: string,
  ) {
    const info: ConversationInfo = { id, name: '', members: [], status: 'joining', accepted: false, messageCount: 0 }
    this.current = { info, seq: 0, welcomeEpoch: 0, outbox: [], finished: [], trusted: [] }
  }

  async load(): Promise<void> {
    const stored = await this.context.records.get<Omit<Snapshot, 'group'> & { group?: Uint8Array }>(
      `conversation/${this.id}`,
    )
    if (stored) this.current = { ...stored, group: stored.group && this.context.engine.decode(stored.group) }
  }

  /** Applies the patch in memory immediately, and resolves when it is stored. */
  async update(patch: Patch): Promise<void> {
    const info = { ...this.current.info, ...patch.info }
    this.current = { ...this.current, ...patch, info }
    await this.context.records.set(`conversation/${this.id}`, { ...this.current, group: this.current.group?.encode() })
    if (patch.info) this.announce(info)
  }

  /** Like update, but skips the write if nothing differs. */
  async updateInfo(info: Partial<ConversationInfo>): Promise<void> {
    if (JSON.stringify({ ...this.current.info, ...info }) !== JSON.stringify(this.current.info))
      await this.update({ info })
  }

  /** Emits the conversation's info to the app, once the server has confirmed that it exists. */
  announce(info = this.current.info): void {
    if (info.members.length > 0) this.context.emit({ kind: 'info', info })
  }

  /**
   * Writes the next message and returns the new messageCount, which the caller must store. If the
   * process crashes in between, the device processes the entry again and overwrites the message.
   */
  async writeMessage(message: StoredMessage): Promise<number> {
    const { messageCount } = this.current.info
    await this.context.records.set(`message/${this.id}/${messageCount}`, message)
    return messageCount + 1
  }

  async history(from: number): Promise<StoredMessage[]> {
    const page: StoredMessage[] = []
    for (let i = from; i < Math.min(from + HISTORY_PAGE, this.current.info.messageCount); i++) {
      const message = await this.context.records.get<StoredMessage>(`message/${this.id}/${i}`)
      if (!message) throw new CatbirdError('StoreFailed', `message ${i} of conversation ${this.id} is missing`)
      page.push(message)
    }
    return page
  }

  delete(): Promise<void> {
    return this.context.records.delete(`conversation/${this.id}`)
  }
}
