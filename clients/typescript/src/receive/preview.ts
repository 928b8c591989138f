// Reads the first messages of a direct invitation with a clone of its keys. It stores nothing, and asks only the server,
// so the conversation is read as usual once the user accepts. See docs/protocol.md.
import type { WorkerContext } from '../account/context.js'
import type { Entry } from '../api/api.js'
import { equal } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import { inOrder } from '../content/order.js'
import { hasExpired, idOf, meaningOf } from '../content/meaning.js'
import type { Group } from '../mls/engine.js'
import { messageIdOf, parseHeader } from '../mls/header.js'
import type { Previewed, UnverifiedMessage } from '../model/preview.js'
import { strangersIn } from '../protection/pair.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import { compareSettings, timerIn, withTimer } from '../messages/timers.js'
import { isAuthentic } from '../state/typed.js'
import { heldKeysOf } from '../trust/holds.js'

const MAX_ENTRIES = 100
const MAX_MESSAGES = 20
const MAX_TEXT_LENGTH = 2000
const NO_ACCESS = ['NotAccepted', 'NotMember', 'ConvoNotFound', 'WelcomeNotFound']

interface Read {
  items: Item[]
  more: boolean
  lastSeq: number
}

const NOTHING: Read = { items: [], more: false, lastSeq: 0 }

/** Returns undefined if the log still ends at `knownSeq`. */
export async function readPreview(
  context: WorkerContext,
  snapshot: Snapshot,
  knownSeq?: number,
): Promise<Previewed | undefined> {
  const { id, accepted, direct, status } = snapshot.info
  const isOpen = direct && !accepted && status !== 'removed' && status !== 'replaced'
  if (isOpen && knownSeq !== undefined && (await lastSeqOf(context, snapshot, knownSeq)) === knownSeq) return undefined
  const read = !isOpen ? NOTHING : await (snapshot.locked ? readLog(context, snapshot) : readHeld(context, snapshot))
  const now = context.api.session.clock.estimate()
  const messages = fold(withTimers(read.items, snapshot), id, now)
  const more = read.more || messages.length > MAX_MESSAGES
  return { messages: messages.slice(0, MAX_MESSAGES), more, lastSeq: read.lastSeq, now }
}

function pageAfter({ api }: WorkerContext, convoId: string, sinceSeq: number, limit: number) {
  const input = { convoId, sinceSeq, limit, preview: true, markRead: false }
  return api.call('getMessages', input, 1).catch(ignore(...NO_ACCESS))
}

async function lastSeqOf(context: WorkerContext, { info, locked, seq }: Snapshot, knownSeq: number): Promise<number> {
  return locked ? ((await pageAfter(context, info.id, knownSeq, 1))?.lastSeq ?? 0) : seq
}

/** Reads the held messages. In a plain conversation, the device has already joined, and holds unverified messages. */
async function readHeld({ records }: WorkerContext, snapshot: Snapshot): Promise<Read> {
  const holds = snapshot.holds.filter(hold => hold.sender.did === snapshot.info.directWith)
  const keys = heldKeysOf({ ...snapshot, holds })
  const items: Item[] = []
  for (const key of keys.slice(0, MAX_ENTRIES)) {
    const item = await records.get<Item>(key)
    if (item && !item.erased) items.push(item)
  }
  return { items: items.sort((a, b) => a.seq - b.seq), more: keys.length > MAX_ENTRIES, lastSeq: snapshot.seq }
}

async function readLog(context: WorkerContext, snapshot: Snapshot): Promise<Read> {
  const { id, directWith } = snapshot.info
  const start = await openWelcome(context, snapshot)
  const page = start && (await pageAfter(context, id, start.seq, MAX_ENTRIES))
  if (!start || !page) return { ...NOTHING, more: true }
  const items: Item[] = []
  let { group } = start
  for (const entry of page.messages.slice(0, MAX_ENTRIES)) {
    const result = await group.process(bytesOf(entry.ciphertext)).catch(() => undefined)
    if (!result) continue
    if (result.kind === 'removed' || strangersIn(result.group, directWith, context.signer.did).length > 0) break
    group = result.group
    if (result.kind !== 'application' || result.sender.did !== directWith) continue
    const item = await toItem(entry, id, { sender: directWith, deviceId: result.sender.deviceId, data: result.data })
    if (item) items.push(item)
  }
  return { items, more: page.cursor !== undefined, lastSeq: page.lastSeq }
}

/** Opens the welcome that the invitation shows, without using it up. Accepting will use the same welcome. */
async function openWelcome(
  context: WorkerContext,
  snapshot: Snapshot,
): Promise<{ group: Group; seq: number } | undefined> {
  const { api, keyPackages, signer } = context
  const { id: convoId, directWith } = snapshot.info
  const { by, seq } = snapshot.offer ?? {}
  if (!by || by.did !== directWith || seq === undefined) return undefined
  const input = { convoId, deviceId: signer.deviceId, afterSeq: seq - 1 }
  const found = await api.call('getWelcome', input, 1).catch(ignore(...NO_ACCESS))
  const joined = found && (await keyPackages.open(found.welcome).catch(() => undefined))
  if (joined?.group.id !== convoId || !joined.signer || !equal(joined.signer.signatureKey, by.signatureKey))
    return undefined
  return { group: joined.group, seq }
}

/** Returns undefined for a message that the device would drop after accepting. */
async function toItem(entry: Entry, convoId: string, content: Pick<Item, 'sender' | 'deviceId' | 'data'>) {
  const message = bytesOf(entry.ciphertext)
  const header = parseHeader(message)
  if (header?.sealedFor) return undefined
  const { seq, createdAt } = entry
  const item: Item = {
    ...content,
    seq,
    createdAt,
    id: await messageIdOf(message, header),
    firstSent: header?.firstSent,
  }
  if (!header?.reportTag) return item
  return isAuthentic(item, header.reportTag, entry.sender, convoId) ? { ...item, typed: true as const } : undefined
}

function withTimers(items: Item[], snapshot: Snapshot): Item[] {
  const set = items.flatMap(item => timerIn(item, meaningOf(item, 0)) ?? [])
  const timers = [...(snapshot.timers ?? []), ...set].sort(compareSettings)
  return items.map(item => withTimer({ ...snapshot, timers }, item))
}

/** Applies edits, deletions and expiry. All items are from one account, so each may change any other. */
function fold(items: Item[], convoId: string, now: number): UnverifiedMessage[] {
  const all = items
    .map(item => ({
      ...meaningOf(item, 4 * MAX_TEXT_LENGTH),
      id: idOf(item, convoId),
      at: item.createdAt,
      seq: item.seq,
    }))
    .filter((message, i, list) => list.findIndex(other => other.id === message.id) === i && !hasExpired(message, now))
  const about = (id: string, kind: string) => all.filter(other => other.kind === kind && other.target === id)
  return all
    .filter(({ kind, id }) => kind === 'message' && about(id, 'deletion').length === 0)
    .map(({ id, at, text, files, expiresAt }) => {
      const edits = about(id, 'edit').map(edit => ({
        ...edit,
        signed: edit.order === undefined ? undefined : { order: edit.order, id: edit.id },
      }))
      const edit = inOrder(edits).at(-1)
      const [first] = [expiresAt ?? [], edit?.expiresAt ?? []].flat().sort((a, b) => Date.parse(a) - Date.parse(b))
      const shown = { id, at, text: startOf(edit?.text ?? text), files: files.length, edited: edit !== undefined }
      return { ...shown, ...(first && { expiresAt: first }) }
    })
}

const startOf = (text: string) =>
  text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH).replace(/[\ud800-\udbff]$/, '')}…` : text
