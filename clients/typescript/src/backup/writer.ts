// Brings this device's backup up to date. It starts from the server's manifest, so it also repairs what a restore
// of the server has undone.
import { encode } from '@msgpack/msgpack'
import { uploadParts } from '../archive/parts.js'
import { optional, toConversation, toCovered } from '../archive/records.js'
import { sha256 } from '../base/bytes.js'
import { CatbirdError, hasCode, ignore } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import type { Block } from '../messages/blocks.js'
import { without } from '../messages/ranges.js'
import type { ArchivedConversation, Covered } from '../model/internal.js'
import type { ConversationInfo } from '../model/types.js'
import type { Archived, Outline } from '../timeline/types.js'
import { CLOSING, fetchBackup, openManifest, sealManifest, type Contents, type Part } from './manifest.js'
import { saveOwn, type Own } from './own.js'
import { inOutdatedPacks, MAX_PACKED_BYTES, Pack, PACK_BYTES } from './pack.js'
import { writePart } from './part.js'
import { bytesIn, NoRoom, type Room } from './room.js'

/** The manifest is stored this often during a run, so that progress is kept if the app is open only briefly. */
const CHECKPOINT_MS = 3000
/** A backup without changes is stored again after this time, so that it does not expire. */
const RENEWAL_MS = 7 * 24 * 3600_000

type Source = Outline & { info: ConversationInfo }
type Label = Pick<Part, 'convoId' | 'name' | 'version'>
type Written = Omit<Part, keyof Label> & { archive?: Uint8Array }

const keyOf = ({ convoId, name }: Pick<Part, 'convoId' | 'name'>) => `${convoId} ${name}`
const idsOf = ({ uploads }: Part) => uploads.map(([id]) => id)

export class Writer {
  readonly #parts = new Map<string, Part>()
  /** The uploads that the server has. */
  #uploads = new Set<string>()
  readonly #pack = new Pack(bytes =>
    uploadParts(this.me, [], bytes, this.signal, { backupId: this.own.id, replaces: this.room.replaces }),
  )
  /** The unchanged parts that must be written again because of their pack. */
  #toRepack = new Set<Part>()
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
      await this.#pack.flush()
    } catch (error) {
      this.#pack.clear()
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
      const outline = await this.me.gateway.call('outline', { convoId: info.id }).catch(ignore('ConvoNotFound'))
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
    const versions = new Map(
      sources.flatMap(({ info, blocks }) =>
        blocks.map(block => [keyOf({ ...block, convoId: info.id }), block.version]),
      ),
    )
    this.#toRepack = new Set(inOutdatedPacks(parts.filter(part => versions.get(keyOf(part)) === part.version)))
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
      // A backup that is nearly full gets no packs, because only whole uploads can make room.
      const packBelow = block === blocks.at(-1) && this.room.fits(2 * PACK_BYTES) ? MAX_PACKED_BYTES : 0
      const write = () => this.#writeBlock(conversation, block, packBelow)
      const { leftOut } = await this.#ensure(label, write, block.replaces)
      if (leftOut) covers = without(covers, leftOut)
    }
    const last = toConversation({ ...conversation, ...closing, covers: covers.slice(0, -1) })
    const label = { convoId: info.id, name: CLOSING, version: (await sha256(encode(last))).slice(0, 32) }
    const part = await this.#ensure(label, async () => {
      await this.#pack.flush()
      return writePart(this.me, this.own, this.room, last, [[]], { signal: this.signal })
    })
    const lastCovered = optional(covers.at(-1), toCovered)
    this.#pack.after(() => {
      this.#isStored &&= JSON.stringify(part.lastCovered) === JSON.stringify(lastCovered)
      part.lastCovered = lastCovered
    })
  }

  async #writeBlock(conversation: ArchivedConversation, block: Block, packBelow: number) {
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
        const page = await me.gateway.call('exportBlock', { convoId: conversation.id, block, cursor })
        cursor = page.cursor
        if (page.leftOut) leaveOut(page.leftOut)
        yield page.messages.filter(isKept)
      } while (cursor !== undefined)
    }
    const written = await writePart(me, this.own, room, conversation, pages(), { signal: this.signal, packBelow })
    return { ...written, leftOut, ...(tooLarge > 0 && { tooLarge }) }
  }

  /**
   * Returns the part with this label, and writes it unless the server has it. The parts named in `replaces` are dropped
   * only after the write.
   */
  async #ensure(label: Label, write: () => Promise<Written>, replaces: string[] = []): Promise<Part> {
    const known = this.#parts.get(keyOf(label))
    if (known?.version === label.version && this.#isOnServer(known) && !this.#toRepack.has(known)) return known
    const { archive, ...part } = { ...label, ...(await write()) }
    const keep = (place: Partial<Part>) => {
      this.#parts.set(keyOf(part), Object.assign(part, place))
      for (const name of replaces) this.#parts.delete(keyOf({ ...label, name }))
      for (const id of idsOf(part)) this.#uploads.add(id)
    }
    if (archive) this.#pack.add(archive, keep)
    else keep({})
    this.room.used += archive?.length ?? bytesIn([part])
    this.#isStored = false
    if (this.#pack.size >= PACK_BYTES) await this.#pack.flush()
    if (performance.now() - this.#storedAt >= CHECKPOINT_MS) await this.#store()
    return part
  }

  #isOnServer(part: Part): boolean {
    return idsOf(part).every(id => this.#uploads.has(id))
  }

  async #store(partial = true): Promise<void> {
    if (this.#isStored) return
    await this.#pack.flush()
    const { me, own } = this
    const parts = [...this.#parts.values()]
    // A lost part stays in the manifest until it is written again, so that a reader knows that it is missing.
    const uploads = [...new Set(parts.flatMap(idsOf))].filter(id => this.#uploads.has(id))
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
  await me.gateway.call('putBackup', {
    backupId: own.id,
    deviceId: me.deviceId,
    revision: own.revision,
    manifest,
    uploadIds: uploads.join(' '),
  })
}
