// Says what a stored message is: something to show, or a reference to other messages.
import { sha256 } from '@noble/hashes/sha2.js'
import { fromUtf8, toHex, toUtf8 } from '../base/bytes.js'
import type { Typed } from '../model/types.js'
import { appearanceOf } from './appearance.js'
import { fromPart } from './attachment.js'
import { customIn } from './custom.js'
import { mentionsOf } from './mentions.js'
import {
  contentId,
  contentOf,
  Disposition,
  draftIdOf,
  externalParts,
  isForwarded,
  orderOf,
  receiptIn,
  roomUri,
  targetAuthorOf,
  targetSentOf,
  textOf,
  timerOf,
  undoneOf,
  type Content,
} from './mimi.js'

/** The length of the longest reaction, in UTF-16 code units. */
export const MAX_EMOJI_LENGTH = 64
/** The latest time that Date can represent. */
const MAX_TIME = 8.64e15

export interface Meaning extends Typed {
  text: string
  /** For an edit, a timer, a reaction or its deletion, its place among the others, if its sender has stated one. */
  order?: number
  /** For an edit, when its message was sent, if its sender has stated that. */
  targetSent?: number
  /** For a reply or a reaction, the authorMark() of its message's author, if its sender has stated that. */
  targetAuthor?: string
  /** For the deletion of a reaction, the message that had it. */
  reactedTo?: string
  /** For the deletion of a reaction, the result of markOf() for its emoji. */
  undoes?: number
}

/** The fields of a stored message from which its id and its meaning follow. */
export interface Raw {
  sender: string
  createdAt: string
  data: Uint8Array
  id?: string
  typed?: true
  /** For a repetition, the createdAt of the original in milliseconds. */
  firstSent?: number
  /** The conversation's timer when it was sent, in seconds. */
  keptFor?: number
  /** The id of an erased message, which no longer follows from its data. */
  messageId?: string
  /** Set if `data` is an edit, which takes the place of a first version that a share or a copy has left out. */
  standIn?: true
}

/** Returns the id by which other messages refer to this one. */
export function idOf({ sender, createdAt, data, id, typed, messageId, standIn }: Raw, convoId: string): string {
  if (messageId !== undefined) return messageId
  const target = standIn && meaningOf({ createdAt, data, typed }).target
  if (target) return target
  if (typed) return contentId(data, sender, roomUri(convoId))
  return `01${toHex(sha256(toUtf8([sender, convoId, id ?? createdAt].join('\0'))).subarray(0, 31))}`
}

/**
 * Returns the id that a typed message shares with all others from the same draft, if its content has changed in the
 * outbox. A store that is restored from a backup can send the draft again, with other uploads.
 */
export function sharedIdOf(
  { sender, data, typed, standIn }: Omit<Raw, 'createdAt'>,
  convoId: string,
): string | undefined {
  try {
    const draftId = typed && !standIn ? draftIdOf(contentOf(data)) : undefined
    return draftId === undefined ? undefined : sharedIdFor(draftId, sender, convoId)
  } catch {
    return undefined
  }
}

/** The id includes the sender, so that nobody can claim the id of somebody else's message. */
export const sharedIdFor = (draftId: string, sender: string, convoId: string) =>
  idOf({ sender, createdAt: '', data: new Uint8Array(), id: draftId }, convoId)

export const sentAt = ({ createdAt, firstSent }: Pick<Raw, 'createdAt' | 'firstSent'>) =>
  Math.min(Date.parse(createdAt), firstSent ?? Infinity)

/** It never throws: malformed content is `unknown`. It decodes at most `maxBytes` of a message of send(). */
export function meaningOf(raw: Omit<Raw, 'sender'>, maxBytes = Infinity): Meaning {
  const { data, typed } = raw
  if (!typed) return { kind: 'message', text: fromUtf8(data.subarray(0, maxBytes)), files: [], ...expiryOf(raw) }
  try {
    const content = contentOf(data)
    const meaning = classify(content)
    const stated = { ...targetAuthorOf(content), ...expiryOf(raw, content) }
    // The edit is stored too, and has the text.
    if (raw.standIn) return { kind: 'message', text: '', files: meaning.files, replyTo: content.inReplyTo, ...stated }
    return { ...meaning, ...stated }
  } catch {
    return { kind: 'unknown', text: '', files: [], ...expiryOf(raw) }
  }
}

function classify(content: Content): Meaning {
  const { part, replaces, inReplyTo } = content
  const nothing = { text: '', files: [] }
  if (replaces !== undefined && part.kind === 'empty') {
    const withdrawal = inReplyTo !== undefined && {
      reactedTo: inReplyTo,
      order: orderOf(content),
      undoes: undoneOf(content),
    }
    return { ...nothing, kind: 'deletion', target: replaces, ...withdrawal }
  }
  const read = receiptIn(part)
  const timer = timerOf(content)
  if (read && timer !== undefined) return { ...nothing, kind: 'timer', timer, order: orderOf(content) }
  if (read) return { ...nothing, kind: 'receipt', read }
  const text = textOf(part)
  if (part.disposition === Disposition.reaction && replaces === undefined && inReplyTo !== undefined)
    return { kind: 'reaction', target: inReplyTo, text, files: [], order: orderOf(content) }
  const files = externalParts(part).map((external, i) => ({ ...fromPart(external), ...appearanceOf(content, i) }))
  const custom = customIn(part)
  const shown = { text, files, ...(custom && { custom }), ...mentionsOf(content) }
  if (replaces !== undefined)
    return { kind: 'edit', target: replaces, ...shown, order: orderOf(content), targetSent: targetSentOf(content) }
  const kind = text === '' && files.length === 0 ? 'unknown' : 'message'
  const forwarded = isForwarded(content) && { forwarded: true as const }
  return { kind, ...shown, ...(inReplyTo !== undefined && { replyTo: inReplyTo }), ...forwarded }
}

function expiryOf(raw: Omit<Raw, 'sender'>, { expires }: Partial<Content> = {}): Pick<Typed, 'expiresAt'> {
  const stated = expires ? (expires.relative ? sentAt(raw) : 0) + expires.seconds * 1000 : Infinity
  const time = Math.min(stated, raw.keptFor ? sentAt(raw) + raw.keptFor * 1000 : Infinity)
  return time <= MAX_TIME ? { expiresAt: new Date(time).toISOString() } : {}
}

export const hasExpired = ({ expiresAt }: Pick<Typed, 'expiresAt'>, now: number) =>
  expiresAt !== undefined && Date.parse(expiresAt) <= now
