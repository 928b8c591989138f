import type { Context } from '../account/context.js'
import { backoff, Task } from '../base/async.js'
import { readBinary, type Binary } from '../base/binary.js'
import { BoundedMap } from '../base/boundedmap.js'
import { equal } from '../base/bytes.js'
import { CatbirdError, hasCode, ignore, toError } from '../base/errors.js'
import { damaged } from '../files/exchange.js'
import type { Source } from '../files/pieces.js'
import { nameOf, PIECE_BYTES, type FileRef, type Upload } from '../files/ref.js'
import { digest, getBytes, type Gateway } from '../files/transfer.js'
import type { ConversationInfo, FileUsage } from '../model/types.js'
import type { Snapshot } from '../state/snapshot.js'
import { shownInfo } from '../state/standing.js'
import type { Follower } from '../messages/follower.js'
import type { Scrollback } from '../messages/scrollback.js'

const MAX_PAUSE_MS = 600_000
/** How long a file that the app is downloading is left to the app. */
const CLAIM_MS = 60_000
const MAX_CLAIMS = 1000

const keyOf = (file: FileRef) => `${file.convoId}/${nameOf(file)}`

const hasConsent = (snapshot: Snapshot, self: string) =>
  shownInfo(snapshot, self).accepted || (snapshot.info.status === 'removed' && snapshot.wasAccepted === true)

/** The device's side of kept files. In the background, it fetches the small ones, one at a time. */
export class Keeper {
  readonly #task = new Task(
    () => this.#run(),
    error => {
      this.context.report(error)
    },
  )
  /** The conversations to look at now, and those that have something left for later. */
  readonly #due = new Set<string>()
  readonly #later = new Set<string>()
  readonly #invitations = new Set<string>()
  readonly #claims = new BoundedMap<string, number>(MAX_CLAIMS)
  #fetching?: { key: string; done: Promise<unknown> }
  #retryAt = Infinity
  #failures = 0
  #isFull = false
  #hasReportedTotal = false

  constructor(
    private readonly context: Context,
    private readonly follower: Follower,
    /** The most bytes that the files which it has fetched by itself may take. */
    private readonly total: number,
  ) {}

  start(): void {
    this.context.files.onDue = convoId => {
      this.#wake(convoId)
    }
    for (const convoId of this.follower.scrollbacks.keys()) this.#wake(convoId)
  }

  stop(): void {
    this.#task.stop()
  }

  /** Tries again what has been left for later. */
  retry(): void {
    this.#retryAt = 0
    this.#task.wake()
  }

  noteInfo({ id, accepted, status }: ConversationInfo): void {
    if ((accepted || status === 'removed') && this.#invitations.delete(id)) this.#wake(id)
  }

  /** Stores bytes that the caller has verified. */
  async keep(file: FileRef, bytes: Binary, reserveMs: number): Promise<void> {
    const scrollback = this.follower.scrollbacks.get(file.convoId)
    if (!scrollback) return
    await this.#indexed(scrollback)
    const source: Source = index => readBinary(bytes.slice(index * PIECE_BYTES, (index + 1) * PIECE_BYTES))
    await this.#write(file, source, reserveMs)
  }

  /** With `claim`, the caller downloads the file if it is missing. So it is not fetched twice. */
  async readPiece(file: FileRef, index: number, claim: boolean): Promise<Uint8Array | undefined> {
    if (!this.follower.scrollbacks.has(file.convoId)) return undefined
    const key = keyOf(file)
    if (claim) {
      this.#claims.set(key, performance.now() + CLAIM_MS)
      if (this.#fetching?.key === key) await this.#fetching.done
    }
    return this.context.files.readPiece(file, index)
  }

  /** Removes files that were reserved for a message, unless one has them by now. */
  async unreserve(files: FileRef[]): Promise<void> {
    for (const file of files) {
      const scrollback = this.follower.scrollbacks.get(file.convoId)
      if (scrollback) await this.follower.read(scrollback, () => this.context.files.unreserve(file), 1)
    }
  }

  async usage(convoId?: string): Promise<FileUsage> {
    const scrollbacks = this.#select(convoId)
    for (const scrollback of scrollbacks)
      if (await this.context.files.hasAny(scrollback.id)) await this.#indexed(scrollback)
    return this.context.files.usage(scrollbacks.map(({ id }) => id))
  }

  async free(convoId?: string): Promise<void> {
    for (const scrollback of this.#select(convoId)) {
      // Otherwise files of earlier messages would be fetched right afterwards.
      await this.#indexed(scrollback)
      await this.context.files.free(scrollback.id)
    }
    this.#isFull = this.#hasReportedTotal = false
    this.retry()
  }

  /** Returns a conversation with its predecessors, or all. */
  #select(convoId?: string): Scrollback[] {
    const { scrollbacks } = this.follower
    return convoId === undefined ? [...scrollbacks.values()] : (scrollbacks.get(convoId)?.chain() ?? [])
  }

  #indexed(scrollback: Scrollback): Promise<void> {
    return this.follower.read(scrollback, () => undefined, 1)
  }

  #wake(convoId: string): void {
    this.#due.add(convoId)
    this.#task.wake()
  }

  async #run(): Promise<void> {
    if (performance.now() >= this.#retryAt) {
      for (const convoId of this.#later) this.#due.add(convoId)
      this.#later.clear()
      this.#retryAt = Infinity
    }
    for (const convoId of this.#due) {
      this.#due.delete(convoId)
      const scrollback = this.follower.scrollbacks.get(convoId)
      if (scrollback) await this.#visit(scrollback)
    }
    if (this.#later.size > 0) this.#retryWithin(MAX_PAUSE_MS)
  }

  async #visit(scrollback: Scrollback): Promise<void> {
    const { id, state } = scrollback
    const { files, signer } = this.context
    this.#later.add(id)
    await this.#indexed(scrollback).catch(ignore('ConvoNotFound'))
    for await (const file of files.review(id)) {
      // The server would learn that the invitation was seen, and a stranger could fill the store.
      if (!hasConsent(state.current, signer.did)) this.#invitations.add(id)
      else if (!this.context.online || !(await files.isWanted(file))) continue
      else if (files.isSmall(file) && (await this.#fitsTotal(file))) await this.#fetchUnlessClaimed(file)
      else await files.giveUp(file)
    }
    if (await files.isSettled(id)) this.#later.delete(id)
  }

  /** No file makes room for another, because the server may no longer have it. */
  async #fitsTotal(file: Upload): Promise<boolean> {
    const used = await this.context.files.unaskedBytes([...this.follower.scrollbacks.keys()])
    if (used + file.size <= this.total) return true
    const text = `files that were fetched unasked have reached fetchFilesTotal, ${String(this.total)} bytes`
    if (!this.#hasReportedTotal) this.context.report(new CatbirdError('StoreFull', text), file.convoId)
    this.#hasReportedTotal = true
    return false
  }

  async #fetchUnlessClaimed(file: Upload): Promise<void> {
    const key = keyOf(file)
    const claimed = (this.#claims.get(key) ?? 0) - performance.now()
    if (claimed > 0) this.#retryWithin(claimed)
    if (claimed > 0 || this.#isFull) return
    const done = this.#fetch(file)
    this.#fetching = { key, done: done.catch(() => undefined) }
    await done.finally(() => (this.#fetching = undefined))
  }

  async #fetch(file: Upload): Promise<void> {
    try {
      const bytes = await getBytes(this.#backgroundGateway(), file)
      if (!equal(await digest(bytes), file.sha256)) throw damaged('does not have the hash that its message states')
      await this.#write(file, index => bytes.subarray(index * PIECE_BYTES, (index + 1) * PIECE_BYTES), 0, true)
      this.#failures = 0
    } catch (error) {
      this.context.lifetime.throwIfEnded()
      // The app learns why a file is missing when it asks for it.
      if (toError(error).temporary) this.#retryWithin(backoff(this.#failures++ + 4, MAX_PAUSE_MS))
      else if (!hasCode(error, 'StoreFull')) await this.context.files.giveUp(file)
    }
  }

  #backgroundGateway(): Gateway {
    const api = this.context.api.background()
    return { ...this.context.uploader.gateway, call: api.call.bind(api) }
  }

  /** A full store is reported once. Nothing is fetched until space is freed, or a pause has passed. */
  async #write(file: FileRef, source: Source, reserveMs: number, unasked?: true): Promise<void> {
    if (!this.follower.scrollbacks.has(file.convoId)) return // It was forgotten during the download.
    try {
      await this.context.files.write(file, source, reserveMs, unasked)
    } catch (error) {
      if (hasCode(error, 'StoreFull') && !this.#isFull) {
        this.#isFull = true
        if (reserveMs === 0) this.context.report(error, file.convoId)
        void this.context.lifetime.sleep(MAX_PAUSE_MS).then(() => {
          this.#isFull = false
          this.retry()
        })
      }
      throw error
    }
  }

  #retryWithin(ms: number): void {
    this.#retryAt = Math.min(this.#retryAt, performance.now() + ms)
    this.#task.wakeWithin(this.#retryAt - performance.now() + 1)
  }
}
