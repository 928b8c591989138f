// Checks what the app wants to say, and encodes it.
import { fromUtf8, toUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { checkContent, trim } from '../model/input.js'
import { MAX_EXPIRES_IN } from '../model/limits.js'
import type { Sending, Setting } from '../model/changes.js'
import type { Attachment, Custom, NewFile } from '../model/types.js'
import { checkAppearance, withAppearances } from './appearance.js'
import { MAX_FILES, toPart, uploadIdOf } from './attachment.js'
import { checkCustom, customPart } from './custom.js'
import { traitsOf } from './kinds.js'
import { MAX_EMOJI_LENGTH, meaningOf } from './meaning.js'
import { checkMentions, withMentions } from './mentions.js'
import {
  asForwarded,
  Disposition,
  encodeContent,
  encodeReceipt,
  newContent,
  textPart,
  withOrder,
  withSetting,
  withTargetAuthor,
  type Content,
  type Part,
} from './mimi.js'

const EACH_BY_ITSELF = 2

/** A message for post(). It needs text or a file. */
export interface Draft<File = Blob | NewFile | Attachment> {
  text?: string
  /** The id of the message that it answers. */
  replyTo?: string
  /** Up to 32 files, or results of upload() in the same conversation. */
  files?: File[]
  /** The seconds until the message disappears, by the server's clock, and at most `info.timer`. */
  expiresIn?: number
  /** Marks it as a copy of another message, as forward() does. */
  forwarded?: boolean
  /** Content of the app's own type. It needs `text`, which is shown where the type is unknown. */
  custom?: Custom
  /** Up to 20 DIDs, which the server learns. The text needs the `@handle` of each, also after an edit. */
  mentions?: string[]
}

export interface Author {
  did: string
  convoId: string
}

/** The fields of a `send` intent. */
export interface Composed {
  data: Uint8Array
  typed: Sending
}

const invalid = (message: string) => new CatbirdError('InvalidRequest', message)

export function checkMessageId(value: unknown): string {
  const id = typeof value === 'string' && value.length < 1000 ? trim(value).toLowerCase() : ''
  if (/^[\da-f]{64}$/.test(id)) return id
  throw invalid('a message id has 64 hexadecimal digits: pass the id of an entry or a message')
}

export function checkText(value: unknown): string {
  if (typeof value !== 'string') throw invalid('text must be a string')
  checkContent(value)
  return value
}

/**
 * Returns a reaction as its readers will decode it, even if it has half a surrogate pair.
 * Only spaces are trimmed, because the invisible characters that end some flags belong to them.
 */
export function checkEmoji(value: unknown): string {
  const emoji = typeof value === 'string' ? value.trim() : ''
  if (emoji !== '' && emoji.length <= MAX_EMOJI_LENGTH) return fromUtf8(toUtf8(emoji)).normalize()
  throw invalid(`a reaction is a string of 1 to ${String(MAX_EMOJI_LENGTH)} characters, such as an emoji`)
}

export function checkDraft(value: unknown, convoId: string): Draft<NewFile | Attachment> {
  if (typeof value === 'string') return { text: checkText(value) }
  if (typeof value !== 'object' || value === null) throw invalid('a message is a string or an object such as { text }')
  const { text, replyTo, files, expiresIn, forwarded, custom, mentions } = value as Record<string, unknown>
  const isSet = (field: unknown) => field !== undefined && field !== null
  return {
    text: checkText(text ?? ''),
    files: checkFiles(files ?? [], convoId),
    ...(isSet(replyTo) && { replyTo: checkMessageId(replyTo) }),
    ...(isSet(expiresIn) && { expiresIn: checkExpiresIn(expiresIn) }),
    ...(forwarded === true && { forwarded }),
    ...(isSet(custom) && { custom: checkCustom(custom) }),
    ...(isSet(mentions) && { mentions: checkMentions(mentions) }),
  }
}

function checkExpiresIn(value: unknown): number {
  if (typeof value === 'number' && value > 0 && value <= MAX_EXPIRES_IN) return Math.ceil(value)
  throw invalid(`expiresIn must be 1 to ${String(MAX_EXPIRES_IN)} seconds`)
}

export function checkTimer(value: unknown): number {
  if (typeof value === 'number' && value >= 0 && value <= MAX_EXPIRES_IN) return Math.ceil(value)
  throw invalid(`the timer must be 1 to ${String(MAX_EXPIRES_IN)} seconds, or 0 to turn it off`)
}

/** A message can disappear sooner than the timer says, but not later. A timer of 0 is off. */
export const limitedBy = (timer = 0, expiresIn?: number) =>
  timer > 0 ? Math.min(timer, expiresIn ?? timer) : expiresIn

function checkFiles(value: unknown, convoId: string): (NewFile | Attachment)[] {
  if (!Array.isArray(value) || value.length > MAX_FILES)
    throw invalid(`files must be a list of at most ${String(MAX_FILES)} files`)
  return value.map((file: unknown) => {
    if (file instanceof Blob || file instanceof Uint8Array) return { data: file }
    if ('data' in (Object(file) as object)) return file as NewFile
    const { url, key } = Object(file) as Partial<Attachment>
    if (typeof url === 'string' && key instanceof Uint8Array && uploadIdOf(file as Attachment, convoId) !== undefined)
      return { ...(file as Attachment), ...checkAppearance(file as Attachment) }
    throw invalid(
      'each file must be a Blob, an object such as { data, name }, or a result of upload() in this conversation',
    )
  })
}

export function compose(author: Author, fields: Partial<Content> & { part: Part }, typed: Sending = {}): Composed {
  const { expiresIn } = typed
  const expires = expiresIn === undefined ? undefined : { relative: true, seconds: expiresIn }
  const data = checkContent(encodeContent(newContent(author.did, author.convoId, { ...fields, expires })))
  const { isSilent } = traitsOf(meaningOf({ data, typed: true, createdAt: '' }))
  return { data, typed: isSilent ? { silent: true, ...typed } : typed }
}

/** With `edit`, it replaces that message. `repliesTo` is the author of `replyTo`. */
export function composeMessage(
  author: Author,
  draft: Draft<Attachment> & { repliesTo?: string },
  edit?: { replaces: string; order: number; sent?: number },
): Composed {
  const { text = '', files = [], replyTo, expiresIn, custom, mentions = [] } = draft
  if (custom && text.trim() === '') throw invalid('custom content needs a text, for apps that do not know its type')
  const body = custom ? customPart(custom, textPart(text)) : textPart(text)
  const parts = [...(text === '' ? [] : [body]), ...files.map(file => toPart(file))]
  const [first] = parts
  if (!first) throw invalid('a message needs text or a file')
  const part: Part =
    parts.length === 1
      ? first
      : { disposition: Disposition.render, language: '', kind: 'multipart', semantics: EACH_BY_ITSELF, parts }
  // An edit does not bind the files again, because they last as long as the first version.
  const attachments = [...new Set(files.flatMap(file => uploadIdOf(file, author.convoId) ?? []))]
  const typed = !edit && {
    ...(attachments.length > 0 && { attachments }),
    ...(mentions.length > 0 && { notify: mentions }),
  }
  const stated = edit ? withOrder(edit.order, edit.sent) : draft.forwarded ? asForwarded() : undefined
  const fields = {
    replaces: edit?.replaces,
    extensions: withMentions(mentions, withAppearances(files, withTargetAuthor(draft.repliesTo, stated))),
  }
  return compose(author, { ...fields, part, inReplyTo: replyTo }, { ...typed, expiresIn })
}

/** With `inReplyTo`, it takes back a reaction to that message. */
export function composeDeletion(
  author: Author,
  fields: Pick<Partial<Content>, 'inReplyTo' | 'salt' | 'extensions'> & { replaces: string },
  entries?: Pick<Sending, 'erases' | 'erasesElsewhere' | 'purges'>,
): Composed {
  const part = emptyPart(fields.inReplyTo === undefined ? Disposition.render : Disposition.reaction)
  return compose(author, { ...fields, part }, { ...entries, deletes: fields.replaces })
}

/** To a client that does not know timers, it is a receipt for no message. */
export function composeTimer(author: Author, { order, seconds }: Setting): Composed {
  const fields = { part: encodeReceipt([]), extensions: withSetting(order, seconds) }
  return compose(author, fields, { timer: { order, seconds } })
}

export const emptyPart = (disposition: number): Part => ({ disposition, language: '', kind: 'empty' })
