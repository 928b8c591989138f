// Brings this device's backup up to date. It starts from the server's manifest, so it also repairs what a restore
// of the server has undone.
import { encode } from '@msgpack/msgpack'
import { optional, toConversation, toCovered } from '../archive/records.js'
import { sha256 } from '../base/bytes.js'
import { CatbirdError, hasCode, ignore } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import type { Block } from '../messages/blocks.js'
import { without } from '../messages/ranges.js'
import type { ArchivedConversation, ConversationInfo, Covered } from '../model/types.js'
import type { Archived, Outline } from '../timeline/types.js'
import { CLOSING, fetchBackup, openManifest, sealManifest, type Contents, type Part } from './manifest.js'
import { saveOwn, type Own } from './own.js'
import { writePart } from './part.js'
import { bytesIn, NoRoom, type Room } from './room.js'

/** The manifest is stored this often during a run, so that progress is kept if the app is open only briefly. */
const CHECKPOINT_MS = 3000
/** A backup without changes is stored again after this time, so that it does not expire. */
const RENEWAL_MS = 7 * 24 * 3600_000

type Source = Outline & { info: ConversationInfo }
type Label = Pick<Part, 'convoId' | 'name' | 'version'>

const keyOf = ({ convoId, name }: Pick<Part, 'convoId' | 'name'>) => `${convoId} ${name}`
const idsOf = ({ uploads }: Part) => uploads.map(([id]) => id)

export class Writer {
  readonly #parts = new Map<string, Part>()
  /** The uploads that the server has. */
  #uploads = new Set<string>()
  /** The conversations with parts that do not fit into the quota. */
  readonly #crowdedOut = new Set<string>()
  #isStored = false
  /** Whether the stored manifest is marked as partial. */
  #isPartial = true
  #storedAt = performance.now()

  /** The writer modifies `own`: it increments `own.revision` and sets `own.incomplete`. */
  constructor(
    private readonly me: Catbird,
    private readonly own: Own,
    private readonly room: Room,
    private readonly signal?: AbortSignal,
  ) {}

  async run(): Promise<void> {
    const sources = await this.#outlines()
    await this.#load(sources)
    try {
      for (const source of sources) await this.#fit(source).catch(ignore('ConvoNotFound'))
    } catch (error) {
      // Storing the manifest keeps the parts written so far, frees obsolete parts, and renews the backup.
      if (hasCode(error, 'QuotaExceeded', 'UploadTooLarge')) await this.#store()
      throw error
    }
    const partial = this.#crowdedOut.size > 0
    this.#isStored &&= partial === this.#isPartial
    await this.#store(partial)
    const withLarge = [...this.#parts.values()].filter(part => part.tooLarge).map(part => part.convoId)
    this.own.incomplete = [...new Set([...this.#crowdedOut, ...withLarge])]
    if (this.#crowdedOut.size > 0) throw new NoRoom()
  }

  /** Writes as much of a conversation as there is room for. */
  async #fit(source: Source): Promise<void> {
    for (;;) {
      try {
        await this.#writeConversation(source)
        return
      } catch (error) {
        if (!(error instanceof NoRoom)) throw error
      }
      // Storing the manifest frees the earlier versions of its parts, which may make enough room.
      if (this.#isStored && !this.#displace(source.info.id)) break
      await this.#store()
    }
    this.#crowdedOut.add(source.info.id)
  }

  #displace(convoId: string): boolean {
    const displaced = this.room.displaced([...this.#parts.values()], convoId)
    for (const part of displaced) {
      this.#parts.delete(keyOf(part))
      this.#crowdedOut.add(part.convoId)
      this.#isStored = false
    }
    return displaced.length > 0
  }

  /** Returns the conversations that have something to keep, the most recently active first. */
  async #outlines(): Promise<Source[]> {
    const sources: Source[] = []
    for (const { info } of this.me.conversations()) {
      this.signal?.throwIfAborted()
      const outline = await this.me.link.call('outline', { convoId: info.id }).catch(ignore('ConvoNotFound'))
      if (outline && (outline.blocks.length > 0 || (outline.closing.profile && info.accepted)))
        sources.push({ ...outline, info })
    }
    return sources.sort((a, b) => b.activeAt - a.activeAt)
  }

  /** Takes over the parts of the stored manifest, except those that the device has cleared or forgotten. */
  async #load(sources: Source[]): Promise<void> {
    const view = await fetchBackup(this.me, this.own.id)
    if (view && view.revision > this.own.revision)
      throw new CatbirdError('BackupConflict', 'a clone of this device has written its backup')
    const { parts = [], createdAt = '', partial = true } = (await openManifest(this.me, this.own.secret, view)) ?? {}
    this.#isPartial = partial
    const wanted = new Set(
      sources.flatMap(({ info, blocks }) =>
        [...blocks.flatMap(({ name, replaces = [] }) => [name, ...replaces]), CLOSING].map(name =>
          keyOf({ convoId: info.id, name }),
        ),
      ),
    )
    for (const part of parts) if (wanted.has(keyOf(part))) this.#parts.set(keyOf(part), part)
    this.#uploads = new Set(view?.uploads)
    this.room.used = view?.size ?? 0
    const isIntact = this.#parts.size === parts.length && parts.every(part => this.#isOnServer(part))
    this.#isStored = isIntact && Math.abs(Date.now() - Date.parse(createdAt)) < RENEWAL_MS
  }

  /** Writes the closing part last, because that part states that the others are complete. */
  async #writeConversation({ info, blocks, closing }: Source): Promise<void> {
    const conversation = toConversation({ ...info, gaps: undefined, covers: [] })
    let { covers = [] } = closing
    for (const block of blocks.toReversed()) {
      const label = { convoId: info.id, name: block.name, version: block.version }
      const { leftOut } = await this.#ensure(label, () => this.#writeBlock(conversation, block), block.replaces)
      if (leftOut) covers = without(covers, leftOut)
    }
    const last = toConversation({ ...conversation, ...closing, covers: covers.slice(0, -1) })
    const label = { convoId: info.id, name: CLOSING, version: (await sha256(encode(last))).slice(0, 32) }
    const part = await this.#ensure(label, () => writePart(this.me, this.own, this.room, last, [[]], this.signal))
    const lastCovered = optional(covers.at(-1), toCovered)
    this.#isStored &&= JSON.stringify(part.lastCovered) === JSON.stringify(lastCovered)
    part.lastCovered = lastCovered
  }

  async #writeBlock(conversation: ArchivedConversation, block: Block) {
    const { me, room } = this
    let [bytes, tooLarge] = [0, 0]
    let leftOut: Covered | undefined
    function leaveOut({ fromSeq, toSeq }: Covered) {
      leftOut = {
        fromSeq: Math.min(fromSeq, leftOut?.fromSeq ?? Infinity),
        toSeq: Math.max(toSeq, leftOut?.toSeq ?? 0),
      }
    }
    function isKept({ seq, data }: Archived) {
      if (room.isTooLarge(data.length, bytes)) {
        tooLarge++
        leaveOut({ fromSeq: seq, toSeq: seq })
        return false
      }
      bytes += data.length
      return true
    }
    async function* pages() {
      let cursor: string | undefined
      do {
        const page = await me.link.call('exportBlock', { convoId: conversation.id, block, cursor })
        cursor = page.cursor
        if (page.leftOut) leaveOut(page.leftOut)
        yield page.messages.filter(isKept)
      } while (cursor !== undefined)
    }
    const written = await writePart(me, this.own, room, conversation, pages(), this.signal)
    return { ...written, leftOut, ...(tooLarge > 0 && { tooLarge }) }
  }

  /**
   * Returns the part with this label, and writes it unless the server has it. The parts named in `replaces` are dropped
   * only after the write.
   */
  async #ensure(label: Label, write: () => Promise<Omit<Part, keyof Label>>, replaces: string[] = []): Promise<Part> {
    const known = this.#parts.get(keyOf(label))
    if (known?.version === label.version && this.#isOnServer(known)) return known
    const part = { ...label, ...(await write()) }
    this.#parts.set(keyOf(part), part)
    for (const name of replaces) this.#parts.delete(keyOf({ ...label, name }))
    for (const id of idsOf(part)) this.#uploads.add(id)
    this.room.used += bytesIn([part])
    this.#isStored = false
    if (performance.now() - this.#storedAt >= CHECKPOINT_MS) await this.#store()
    return part
  }

  #isOnServer(part: Part): boolean {
    return idsOf(part).every(id => this.#uploads.has(id))
  }

  async #store(partial = true): Promise<void> {
    if (this.#isStored) return
    const { me, own } = this
    const parts = [...this.#parts.values()]
    // A lost part stays in the manifest until it is written again, so that a reader knows that it is missing.
    const uploads = parts.flatMap(idsOf).filter(id => this.#uploads.has(id))
    own.revision++
    await saveOwn(me, own)
    await storeManifest(me, own, { parts, partial }, uploads)
    this.#isPartial = partial
    this.room.used = bytesIn(parts.filter(part => this.#isOnServer(part)))
    this.#isStored = true
    this.#storedAt = performance.now()
  }
}

export async function storeManifest(me: Catbird, own: Own, contents: Contents, uploads: string[] = []): Promise<void> {
  const manifest = { $bytes: await sealManifest(me, own.secret, contents) }
  await me.link.call('putBackup', {
    backupId: own.id,
    deviceId: me.deviceId,
    revision: own.revision,
    manifest,
    uploadIds: uploads.join(' '),
  })
}
