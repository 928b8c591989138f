// A message names its files by their uploads, and its id is a hash of its content. So a message that waits for an
// upload gets a new id, and so do the queued messages that refer to it.
import { fileUrl, uploadIdOf } from '../content/attachment.js'
import { contentId, decodeContent, encodeContent, roomUri, type Part } from '../content/mimi.js'
import { isUnsent } from '../files/ref.js'
import { patchQueue, type Patch } from './patch.js'
import type { Outgoing, Queued, Snapshot } from './snapshot.js'

const MAX_RENAMES = 256

/** The earlier and the later id of a message, or URL of a file. */
export type Rename = readonly [from: string, to: string]

export const currentName = ({ renames = [] }: Pick<Snapshot, 'renames'>, name: string) =>
  renames.reduce((current, [from, to]) => (current === from ? to : current), name)

export const firstName = ({ renames = [] }: Pick<Snapshot, 'renames'>, name: string) =>
  renames.reduceRight((current, [from, to]) => (current === to ? from : current), name)

/** Such a message has never been encrypted. */
export const hasUnsentFiles = ({ typed }: Outgoing) => typed?.attachments?.some(isUnsent) === true

/** Brings the unsent messages of a conversation up to date with new names. */
export class Renamer {
  readonly #renames: Rename[]

  constructor(
    private readonly before: Snapshot,
    private readonly self: string,
    added: Rename[] = [],
  ) {
    this.#renames = [...(before.renames ?? []), ...added.filter(([from, to]) => from !== to)]
  }

  /** The patch for the names that it has given. */
  get patch(): Patch {
    const isSame = this.#renames.length === (this.before.renames?.length ?? 0)
    return isSame ? [] : patchQueue({ renames: this.#renames.slice(-MAX_RENAMES) })
  }

  /** Returns the patch for the failed messages, and for the outbox from `start` on. An encrypted message must stay. */
  updateAll(outbox = this.before.outbox, start = 0): Patch {
    const { failed, pending } = this.before
    const lists = {
      failed: failed.map(change => this.update(change)),
      outbox: outbox.map((change, i) =>
        i < start || change.key === pending?.completes ? change : this.update(change),
      ),
    }
    return [patchQueue(lists), this.patch]
  }

  /** Returns the same change if it uses no earlier name. */
  update(change: Outgoing): Outgoing
  update(change: Queued): Queued
  update(change: Queued): Queued {
    if (change.kind !== 'send' || !change.typed || this.#renames.length === 0) return change
    const convoId = this.before.info.id
    const renamed = new Set<string>()
    const current = (name: string) => {
      const now = currentName({ renames: this.#renames }, name)
      if (now !== name) renamed.add(name)
      return now
    }
    const inPart = (part: Part): Part => {
      if (part.kind === 'multipart') return { ...part, parts: part.parts.map(inPart) }
      return part.kind === 'external' ? { ...part, url: current(part.url) } : part
    }
    const { replaces, inReplyTo, part, ...rest } = decodeContent(change.data)
    const names = { replaces: replaces && current(replaces), inReplyTo: inReplyTo && current(inReplyTo) }
    const content = { ...rest, ...names, part: inPart(part) }
    if (renamed.size === 0) return change
    const attachments = change.typed.attachments?.flatMap(
      id => uploadIdOf({ url: current(fileUrl(convoId, id)) }, convoId) ?? [],
    )
    return this.replace({ ...change, typed: { ...change.typed, attachments } }, encodeContent(content))
  }

  /** Gives a message other content. */
  replace(change: Outgoing, data: Uint8Array): Outgoing {
    const idOf = (content: Uint8Array) => contentId(content, this.self, roomUri(this.before.info.id))
    const id = idOf(data)
    this.#renames.push([idOf(change.data), id])
    return { ...change, data, ...(change.messageId !== undefined && { messageId: id }) }
  }
}
