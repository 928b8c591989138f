// Reveals one message, with all its versions, to the operator of the service.
import type { Context } from '../account/context.js'
import { toBase64, toUtf8 } from '../base/bytes.js'
import { CatbirdError, hasCode, ignore } from '../base/errors.js'
import { emojiKey } from '../content/emoji.js'
import { marksOf } from '../messages/duplicates.js'
import type { Mark } from '../state/snapshot.js'
import { notFound } from './actions.js'
import type { Scrollback } from '../messages/scrollback.js'
import { locate } from '../messages/indexer.js'
import type { Reacted } from './types.js'
import { View } from './view.js'

const MAX_REASON = 2000
/** The limits of one report. */
const MAX_VERSIONS = 100
const MAX_BYTES = 10 << 20
/** A text of this length fits into one report, whatever its characters. */
const MAX_TEXT = 1 << 20

interface Version {
  convoId: string
  /** The log entries that may prove this version. After a restore, only a repetition may be left. */
  marks: Mark[]
  content: Uint8Array
  untyped: boolean
}

interface Evidence {
  /** The conversation in which the user reports. The versions may be in its predecessors. */
  convoId: string
  sender: string
  /** Newest first. */
  versions: Version[]
}

export function checkReason(reason: unknown = ''): string {
  const text = typeof reason === 'string' ? reason.replaceAll('\0', '').trim() : undefined
  if (text === undefined || text.length > 2 * MAX_REASON || Array.from(text).length > MAX_REASON)
    throw new CatbirdError('InvalidRequest', `reason must be a string of at most ${String(MAX_REASON)} characters`)
  return text
}

export function checkShownText(text: unknown = ''): string {
  if (typeof text !== 'string') throw new CatbirdError('InvalidRequest', 'text must be a string')
  return text.slice(0, MAX_TEXT)
}

/** Returns the versions of a message that the device has. If it has erased them all, `shownText` takes their place. */
export async function evidenceOf(
  context: Context,
  scrollback: Scrollback,
  id: string,
  shownText: string,
): Promise<Evidence> {
  const found = await locate(scrollback, id)
  if (found?.row.kind !== 'message' && found?.row.kind !== 'reference') {
    if (await new View(scrollback).find(id)) throw new CatbirdError('InvalidReport', 'the message has not been sent')
    throw notFound(id)
  }
  const { owner, row } = found
  const versions: Version[] = []
  for (const source of row.erased ? [] : [row.source, ...(row.kind === 'message' ? (row.edits ?? []) : [])]) {
    const holder = owner.holderOf(source)
    const item = await holder?.contents.read(source)
    if (!holder || !item || item.erased) continue
    const marks = await marksOf(context.records, holder.id, item)
    versions.unshift({ convoId: holder.id, marks, content: item.data, untyped: !item.typed })
  }
  if (versions.length === 0) {
    const marks = [{ seq: row.source.seq, createdAt: row.source.at }]
    versions.push({ convoId: owner.id, marks, content: toUtf8(shownText), untyped: true })
  }
  return { convoId: scrollback.id, sender: row.sender, versions }
}

/** A reaction that was taken back is reported without proof. */
export async function evidenceOfReaction(
  context: Context,
  scrollback: Scrollback,
  id: string,
  { sender, emoji }: Reacted,
): Promise<Evidence> {
  const row = (await locate(scrollback, id))?.row
  if (row?.kind !== 'message') throw notFound(id)
  const found = row.reactions?.find(other => other.sender === sender && emojiKey(other.emoji ?? '') === emojiKey(emoji))
  if (found) return evidenceOf(context, scrollback, found.id, emoji)
  const version = { convoId: scrollback.id, marks: [], content: toUtf8(emoji), untyped: true }
  return { convoId: scrollback.id, sender, versions: [version] }
}

/** Versions that are too large for one report become several reports. */
export async function submitReport(context: Context, evidence: Evidence, reason: string): Promise<void> {
  const { api } = context
  const { sender } = evidence
  for (const batch of batchesOf(evidence.versions)) {
    const inputs = []
    for (const version of batch) inputs.push(await inputOf(context, version))
    const [newest, ...earlier] = inputs
    if (!newest) continue
    const report = { ...newest, earlier, sender, reason }
    await api.call('reportMessage', report).catch((error: unknown) => {
      if (!hasCode(error, 'NotMember', 'ConvoNotFound', 'NotAccepted')) throw error
      // The server has no such conversation for this account, as after a restore or with imported history.
      return api.call('reportMessage', { ...report, convoId: evidence.convoId, seq: 0 })
    })
  }
}

function* batchesOf(versions: Version[]): Generator<Version[]> {
  let [batch, bytes] = [[] as Version[], 0]
  for (const version of versions) {
    if (batch.length === MAX_VERSIONS || bytes + version.content.length > MAX_BYTES) {
      yield batch
      ;[batch, bytes] = [[], 0]
    }
    batch.push(version)
    bytes += version.content.length
  }
  yield batch
}

async function inputOf(context: Context, { convoId, marks, content, untyped }: Version) {
  const seq = (await firstInLog(context, convoId, marks))?.seq ?? 0
  return { convoId, seq, content: { $bytes: toBase64(content) }, untyped }
}

/** Returns the first mark that the log still has, or else the last one. After a restore, a seq can be reused. */
async function firstInLog({ api }: Context, convoId: string, marks: Mark[]): Promise<Mark | undefined> {
  for (const mark of marks.slice(0, -1)) {
    const query = { convoId, sinceSeq: mark.seq - 1, limit: 1, markRead: false, deleted: true }
    const page = await api.call('getMessages', query).catch(ignore('NotMember', 'ConvoNotFound'))
    const entry = page?.messages[0]
    if (entry?.seq === mark.seq && entry.createdAt === mark.createdAt) return mark
  }
  return marks.at(-1)
}
