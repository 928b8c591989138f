// A message names its files by their uploads, and its id is a hash of its content. So a message that waits for an
// upload, or is edited before it is sent, gets a new id, and so do the queued messages that refer to it.
import { toUtf8 } from '../base/bytes.js'
import { fileUrl, uploadIdOf } from '../content/attachment.js'
import { idOf, meaningOf, sharedIdFor, sharedIdOf } from '../content/meaning.js'
import {
  contentId,
  decodeContent,
  draftIdOf,
  encodeContent,
  roomUri,
  withDraftId,
  type Content,
  type Part,
} from '../content/mimi.js'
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

/** Reports whether a message has files that are not uploaded yet. Such a message has never been encrypted. */
export const hasUnsentFiles = ({ typed }: Outgoing) => typed?.attachments?.some(isUnsent) === true

/** Returns the ids under which others have a queued message, if a clone of the store has sent it. */
export function possibleIds({ key, data, typed }: Outgoing, sender: string, convoId: string): string[] {
  const raw = { sender, createdAt: '', id: key, data, typed: typed && (true as const) }
  const id = idOf(raw, convoId)
  return typed ? [id, sharedIdOf(raw, convoId) ?? sharedIdFor(id, sender, convoId)] : [id]
}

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

  /** The patch that stores the renames which this Renamer has added. */
  get patch(): Patch {
    const isSame = this.#renames.length === (this.before.renames?.length ?? 0)
    return isSame ? [] : patchQueue({ renames: this.#renames.slice(-MAX_RENAMES) })
  }

  /** Returns the patch that updates the failed messages, and the outbox from `start` on, except the pending message. */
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
    const deletes = change.typed.deletes && current(change.typed.deletes)
    return this.#replace({ ...change, typed: { ...change.typed, attachments, deletes } }, content)
  }

  /**
   * Gives a message the content of a later version, or of an edit. It also gets that salt, because its own salt and its
   * first id would let a reader guess the earlier text.
   */
  revise(change: Outgoing, data: Uint8Array): Outgoing {
    const { text, mentions } = meaningOf({ data, typed: true, createdAt: '' })
    if (!change.typed) return { ...change, data: toUtf8(text) }
    const typed = { ...change.typed, notify: mentions }
    return this.#replace({ ...change, typed }, { ...decodeContent(data), replaces: undefined })
  }

  #replace(change: Outgoing, content: Content): Outgoing {
    const idIn = (bytes: Uint8Array) => contentId(bytes, this.self, roomUri(this.before.info.id))
    const earlier = idIn(change.data)
    const data = encodeContent(withDraftId(content, draftIdOf(decodeContent(change.data)) ?? earlier))
    const id = idIn(data)
    this.#renames.push([earlier, id])
    return { ...change, data, ...(change.messageId !== undefined && { messageId: id }) }
  }
}
