import type { Context } from '../account/context.js'
import type { Request } from '../api/api.js'
import { CatbirdError, type ErrorData } from '../base/errors.js'
import { hasExpired, idOf, meaningOf } from '../content/meaning.js'
import type { DeviceKey, Group } from '../mls/engine.js'
import type { Loss } from '../mls/header.js'
import type { Change, ConversationInfo, Gap, Sending, StoredMessage, Summary } from '../model/types.js'
import type { Standing } from '../protection/extension.js'
import { decodeProfile, type EncodedProfile } from '../protection/profile.js'
import type { Claim, Proven } from '../protection/proof.js'
import { Parts } from '../store/parts.js'
import { addGap } from './gaps.js'
import { deriveInfo, listedIn } from './info.js'

/** `forRejoined` is set if the server has the message, but a device that has rejoined after a restore could not read it. */
type Resend = { kind: 'resend'; id: string; position: number; forRejoined?: boolean }

/** A change in the outbox. `key` is random; for a message, it is the id in its header. */
export type Queued = ((Change & { allowMissing?: boolean }) | Resend) & {
  key: string
  /** Set if the change is repeated because the server has lost it. It holds the original's createdAt. */
  lostAt?: string
  /** Set if entries since this time have expired unread. A copy of the store may have sent the message among them. */
  mayRepeatSince?: number
  /** For a removal, whether the server was asked to end the membership without a commit. */
  eviction?: 'started' | 'done'
  /** For a message, when it was written, by the server's clock. */
  queuedAt?: number
}

/** A message that the server does not have. `error` is set once it has failed. */
export type Outgoing = Extract<Queued, { kind: 'send' }> & { error?: ErrorData }

/** A request that the server may or may not have stored. */
export interface Pending {
  /** The request, unless it is sendMessage, which is built from `message` to store the ciphertext only once. */
  request: Request | { method: 'send'; epoch: number; idempotencyKey: string; sending?: Sending }
  /** The MLS message, by which the device recognizes its own entry in the log. */
  message: Uint8Array
  /** For a commit, the encoded group after it. */
  next?: Uint8Array
  /** The key of the change that the request carries. */
  completes?: string
  /** Whether the commit gives this device a new leaf key. */
  rotates?: boolean
  /** Whether the commit reports the loss that was due. */
  announces?: boolean
  /** Whether entries have expired since the request was prepared, so that it may be among them. */
  mayHaveExpired?: boolean
  /** The tombstones of this account's messages since the request was prepared. It may be among them. */
  tombstones?: Mark[]
  /** The profile with which the commit protects the conversation. */
  profile?: EncodedProfile
}

/** Identifies an entry of the log, even after a restore, when the server uses its seq again. */
export type Mark = { seq: number; createdAt: string }

/** A message in the store. */
export interface Item extends StoredMessage {
  /** From the message's header. Missing in stores of version 1. */
  id?: string
  /** Set if this device has sent the message, with an id by which receivers recognize a repetition. */
  repeatable?: boolean
  /** Set if the message was held, so that it is stored after later ones. */
  late?: boolean
  /** Set if `data` is MIMI content whose report tag and sender were checked. */
  typed?: true
  /** Set if the sender of a typed message was an admin when this device read it. */
  byAdmin?: true
  /** For a typed message that this device has sent, the id of its change. */
  changeId?: string
  /** For a typed message that this device has sent, what a repetition needs. */
  sending?: Sending
  /** For a typed message that arrived as a repetition, the createdAt of the original in milliseconds. */
  firstSent?: number
  /** Why `data` is empty. */
  erased?: 'deleted' | 'expired' | 'cleared'
  /** The id by which other messages refer to this one. It is stored only where `data` may be gone. */
  messageId?: string
}

/** The messages of a device that cannot be verified yet. They have the numbers from `first` to before `next`. */
export type Hold = { id: string; sender: DeviceKey; first: number; next: number; since: number }

/** A loss that this device has noticed. It had read the lost entries from the time `after` on. */
export interface Noticed extends Loss {
  after: number
  notice: 'needless' | 'due' | 'sent'
  /** The position of the first lost message. */
  position?: number
  /** The createdAt of the last entry that has reported the loss, or with which this device has repeated a message. */
  handledAt?: string
  /** Set if it combines the losses of several restores. The device may have missed the end of each. */
  several?: boolean
}

/** Everything about a conversation except its messages. Each update is atomic. */
export interface Snapshot {
  info: ConversationInfo
  group?: Group
  /** The last processed entry of the log. */
  seq: number
  /**
   * The last entry that the device has read. It is before `seq` if the entries in between had expired.
   * A store of version 1 knows only its last message, which is `loose` if commits have followed it.
   */
  anchor?: Mark & { loose?: boolean }
  /** The commit that started the group's epoch. */
  epochStart?: Mark
  /** The number of entries of this epoch that expired unread. */
  skipped: number
  /** What the device must do before it sends in this epoch: start a new epoch, or also replace its MLS state. */
  repair?: 'commit' | 'rejoin'
  /** When the leaf key must be replaced, by the device's clock. */
  rotateAt?: number
  /** Whether `rotateAt` has passed and was moved to a random later time. */
  postponed?: boolean

  outbox: Queued[]
  pending?: Pending
  /** The outcomes of the latest changes. */
  finished: { id: string; error?: ErrorData; messageId?: string }[]
  /** The messages of post() that could not be sent, until the user retries or discards them. */
  failed: Outgoing[]

  /** The leaves that the Identity has accepted. */
  trusted: string[]
  holds: Hold[]
  /** Since when a message has been waiting for a leaf that cannot be verified. */
  blockedSince?: number

  /** A welcome that is not confirmed yet, and the hash of the key package that opened it. */
  welcome?: { seq: number; keyPackage?: string }
  /** The hashes of the latest welcomes that were used. */
  usedWelcomes: string[]
  /** In stores of version 1, the epoch of the last welcome that was used. */
  welcomeEpoch: number

  /** This device's latest changes of the members, with the messageCount at that time. */
  journal: (Mark & { change: Change; position: number })[]
  /** The messageCount at the time when each account entered the group, for those that came after this device. */
  entered: [did: string, position: number][]
  /** The account that the server last named as the creator. It creates the conversation again if the server loses it. */
  creator?: string
  /** The joinedAt of the membership that this device has left. */
  left?: string
  /** The value of `seq` when the server last reported an accepted conversation as a new invitation. */
  acceptedUntil?: number
  /** Whether the account had accepted the conversation before a restore, which may have undone that. */
  lostConsent?: boolean
  /** The changes that the server has lost. They are sent before the outbox. */
  redo: Queued[]
  /** The accounts that were in the group when this device lost it or noticed a restore, each from a position on. */
  readers: [did: string, position: number][]
  /** The senders and ids of stored messages that the server has lost, and that may arrive again. */
  duplicates: string[]
  /** The latest tombstones that the device has read instead of their messages. */
  tombstones?: Mark[]
  /** The positions of deleted messages that the server may still have. */
  erasing?: number[]
  /** The latest loss that this device has noticed. */
  loss?: Noticed

  /** The accounts that the server lists, unless they are `info.members`. Set `info.members` in a patch to change it. */
  listed?: string[]
  /** Whether the server reports the conversation as protected. That proves nothing. */
  guarded?: boolean
  /** Whether the server refuses the log until the account accepts. */
  locked?: boolean
  /** The roles in the welcome of such an invitation. */
  preview?: Omit<Standing, 'members'>
  /** Set once the conversation is protected, and never cleared. */
  proven?: Proven
  /** The changes that `proven` does not include yet. */
  claims: Claim[]
  /** Claims that were passed over because their author could not be checked. They are tried again. */
  parked: Claim[]
  /** The predecessors from which `proven` was taken over. */
  ancestors?: string[]
  /** The public state of the group, while the device has no keys or the epoch has proposals. */
  observed?: Uint8Array
  profile?: EncodedProfile
  /** What other devices have requested, and the account of the last one. */
  asked?: { did: string; bits: number }
}

export type Patch = Partial<Omit<Snapshot, 'info'>> & { info?: Partial<ConversationInfo>; missing?: Missing[] }
export type Missing = Omit<Gap, 'position'>

/** The fields that can be large. Each is a part of its own, so that other updates do not write it. */
const LARGE = [
  'pending',
  'finished',
  'trusted',
  'holds',
  'usedWelcomes',
  'journal',
  'entered',
  'redo',
  'readers',
  'duplicates',
  'tombstones',
  'erasing',
  'listed',
  'proven',
  'claims',
  'parked',
  'observed',
  'profile',
] as const
const GROUP = 'g.'
const CHANGE = 'c.'
const FAILED = 'f.'
const HISTORY_PAGE = 100
const HISTORY_PAGE_BYTES = 16 << 20

export function emptySnapshot(id: string): Snapshot {
  return {
    claims: [],
    parked: [],
    info: {
      id,
      name: '',
      description: '',
      protected: false,
      direct: false,
      members: [],
      admins: [],
      status: 'joining',
      accepted: false,
      messageCount: 0,
      held: 0,
      gaps: [],
      unread: 0,
      activeAt: new Date().toISOString(),
    },
    seq: 0,
    skipped: 0,
    welcomeEpoch: 0,
    outbox: [],
    finished: [],
    failed: [],
    trusted: [],
    holds: [],
    usedWelcomes: [],
    journal: [],
    entered: [],
    redo: [],
    readers: [],
    duplicates: [],
  }
}

/** Splits a snapshot into the values that Parts stores. Empty lists are left out. */
export function toParts(snapshot: Snapshot, group: Record<string, Uint8Array> = {}): Record<string, unknown> {
  const { members, gaps, unconfirmed, picture: _inProfile, ...info } = snapshot.info
  const main: Record<string, unknown> = { ...snapshot, info, group: undefined, outbox: snapshot.outbox.map(c => c.key) }
  const parts: Record<string, unknown> = {}
  const set = (name: string, value: unknown) => {
    main[name] = undefined
    if (!Array.isArray(value) || value.length > 0) parts[name] = value
  }
  for (const name of LARGE) set(name, snapshot[name])
  for (const [name, bytes] of Object.entries(group)) parts[GROUP + name] = bytes
  set('members', members)
  set('gaps', gaps)
  set('unconfirmed', unconfirmed)
  for (const change of snapshot.outbox) parts[CHANGE + change.key] = change
  for (const change of snapshot.failed) parts[FAILED + change.key] = change
  main.failed = snapshot.failed.length > 0 ? snapshot.failed.map(change => change.key) : undefined
  return { ...parts, main }
}

const SOURCES = ['creator', 'guarded', 'preview', 'proven', 'claims', 'profile'] as const

/** Most updates are messages, which change nothing that deriveInfo reads. */
const affectsInfo = (before: Snapshot, next: Snapshot, listed: string[]) =>
  listed !== listedIn(before) ||
  next.group?.peers !== before.group?.peers ||
  next.info.accepted !== before.info.accepted ||
  next.info.directWith !== before.info.directWith ||
  SOURCES.some(name => next[name] !== before[name])

/** The name of the only part of a group whose engine does not split it. */
export const WHOLE_GROUP = '-'

/** Follows what a State writes. */
export interface Watcher {
  /** A message is about to be written. It counts only once a snapshot includes it. */
  written(position: number, message: Item): void
  stored(snapshot: Snapshot): void
  /** Resolves when the stored messages have had their effects, such as erasing others. */
  caughtUp(): Promise<void>
}

/** The stored state of one conversation. */
export class State {
  current: Readonly<Snapshot>
  watcher?: Watcher
  /** Called before a message that this device has sent is erased because it was deleted. */
  onOwnDeleted?: (position: number) => Promise<void>
  readonly #parts: Parts
  /** The fields of `info` that follow from the messages. They are never stored, so that no preview is left behind. */
  #summary: Partial<Summary> = {}
  #storedInfo?: ConversationInfo
  #saved: Promise<unknown> = Promise.resolve()
  #encoded?: { group: Group; parts: Record<string, Uint8Array> }

  constructor(
    private readonly context: Context,
    readonly id: string,
  ) {
    this.current = emptySnapshot(id)
    this.#parts = new Parts(context.records, `conversation/${id}`)
  }

  async load(): Promise<void> {
    const parts = await this.#parts.load()
    if (!parts) return
    const main = parts.main as Omit<Snapshot, 'outbox' | 'failed'> & { outbox: string[]; failed?: string[] }
    const pick = (...names: string[]) => Object.fromEntries(names.filter(n => n in parts).map(n => [n, parts[n]]))
    const groupParts = Object.entries(parts).flatMap(([name, bytes]) =>
      name.startsWith(GROUP) ? [[name.slice(GROUP.length), bytes as Uint8Array] as const] : [],
    )
    this.current = {
      ...this.current,
      ...main,
      ...pick(...LARGE),
      info: { ...this.current.info, ...main.info, ...pick('members', 'gaps', 'unconfirmed') },
      outbox: main.outbox.map(key => parts[CHANGE + key] as Queued),
      failed: (main.failed ?? []).map(key => parts[FAILED + key] as Outgoing),
      group: groupParts.length > 0 ? this.#decode(Object.fromEntries(groupParts)) : undefined,
    }
    const { info, profile } = this.current
    const derived = deriveInfo(this.current, this.current, listedIn(this.current), this.context.signer.did)
    this.current = { ...this.current, info: { ...info, ...derived, ...(profile && decodeProfile(profile)) } }
    this.#storedInfo = this.current.info
  }

  /** Applies the patch in memory immediately, and resolves when it is stored. */
  async update({ missing = [], ...patch }: Patch): Promise<void> {
    const position = this.current.info.messageCount
    const gaps = missing.map(range => ({ ...range, position }))
    const before = this.current
    const { members: listed = listedIn(before), ...given } = patch.info ?? {}
    const next = {
      ...before,
      ...patch,
      info: { ...before.info, ...given, gaps: gaps.reduce(addGap, before.info.gaps) },
    }
    const derived = affectsInfo(before, next, listed)
      ? deriveInfo(next, before, listed, this.context.signer.did)
      : undefined
    const info = { ...next.info, ...derived }
    const unlike = derived ? listed.length !== info.members.length : before.listed !== undefined
    const snapshot = (this.current = { ...next, info, listed: unlike ? listed : undefined })
    await (this.#saved = this.#parts.save(toParts(snapshot, this.#encode())))
    this.#storedInfo = info
    this.watcher?.stored(snapshot)
    if (patch.info || gaps.length > 0 || Object.keys(derived ?? {}).length > 0) this.announce(info)
    for (const gap of gaps.reduce(addGap, [])) this.context.emit({ kind: 'gap', convoId: this.id, gap })
  }

  /** Like update, but skips the write if nothing differs. */
  async updateInfo(info: Partial<ConversationInfo>): Promise<void> {
    const current = { ...this.current.info, members: listedIn(this.current) }
    const differs = ([name, value]: [string, unknown]) =>
      JSON.stringify(value) !== JSON.stringify(current[name as keyof ConversationInfo])
    const changes = Object.entries(info).filter(differs)
    if (changes.length > 0) await this.update({ info: Object.fromEntries(changes) })
  }

  /** Emits the conversation's info to the app, once the server has confirmed that it exists. */
  announce(info = this.current.info): void {
    if (info.members.length > 0) this.context.emit({ kind: 'info', info: { ...info, ...this.#summary } })
  }

  /** Sets the fields of `info` that follow from the messages, and announces them if they have changed. */
  summarize(summary: Partial<Summary>): void {
    if (JSON.stringify(summary) === JSON.stringify(this.#summary)) return
    this.#summary = summary
    if (this.#storedInfo) this.announce(this.#storedInfo)
  }

  /** Resolves when the updates so far are stored. */
  async settled(): Promise<void> {
    await this.#saved
  }

  /**
   * Writes the next message and returns the new messageCount, which the caller must store. If the
   * process crashes in between, the device processes the entry again and overwrites the message.
   */
  async writeMessage(message: Item): Promise<number> {
    const { messageCount } = this.current.info
    this.watcher?.written(messageCount, message)
    await this.context.records.set(`message/${this.id}/${messageCount}`, message)
    return messageCount + 1
  }

  readMessage(position: number): Promise<Item> {
    return this.context.records.require<Item>(`message/${this.id}/${position}`)
  }

  /** Removes the content of a message. It keeps its position. */
  async eraseMessage(position: number, why: NonNullable<Item['erased']>): Promise<void> {
    const message = await this.readMessage(position)
    if (!message.erased && message.repeatable && why === 'deleted') await this.onOwnDeleted?.(position)
    if (!message.erased) await this.context.records.set(`message/${this.id}/${position}`, this.#erased(message, why))
  }

  #erased(message: Item, erased: Item['erased']): Item {
    return { ...message, messageId: idOf(message, this.id), data: new Uint8Array(), erased }
  }

  async history(from: number): Promise<Item[]> {
    const page: Item[] = []
    const end = Math.min(from + HISTORY_PAGE, this.current.info.messageCount)
    for (let i = from, bytes = 0; i < end && bytes < HISTORY_PAGE_BYTES; i++) {
      const message = await this.readMessage(i)
      const expired = message.typed && !message.erased && hasExpired(meaningOf(message), this.now())
      page.push(expired ? this.#erased(message, 'expired') : message)
      bytes += message.data.length
    }
    return page
  }

  /** The time by the server's clock. */
  now(): number {
    return this.context.api.session.now()
  }

  delete(): Promise<void> {
    return this.#parts.delete()
  }

  #encode(): Record<string, Uint8Array> | undefined {
    const { group } = this.current
    if (group !== this.#encoded?.group) {
      const parts = this.context.engine.decodeParts && group?.encodeParts?.()
      this.#encoded = group && { group, parts: parts ?? { [WHOLE_GROUP]: group.encode() } }
    }
    return this.#encoded?.parts
  }

  #decode(parts: Record<string, Uint8Array>): Group {
    const { engine } = this.context
    const whole = parts[WHOLE_GROUP]
    const group = whole ? engine.decode(whole) : engine.decodeParts?.(parts)
    if (!group) throw new CatbirdError('StoreFailed', 'another engine has written the MLS state')
    this.#encoded = { group, parts }
    return group
  }
}
