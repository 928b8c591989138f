// Imports the backups that a recovery code opens.
import { secretOf } from '../archive/code.js'
import { exclusive } from '../archive/notes.js'
import type { HistoryOptions } from '../archive/types.js'
import { CatbirdError, ignore } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import type { ArchivedConversation } from '../model/internal.js'
import type { Archived } from '../timeline/types.js'
import { create, hasConflict, newOwn, opens, replacing } from './manage.js'
import { CLOSING, oldestFirst, openedBy, type Part } from './manifest.js'
import { BACKUP, readOwn, saveOwn, type Revision } from './own.js'
import { partSource, readPart } from './part.js'
import type { RestoreSummary } from './types.js'

type Read = (part: Part, use: Parameters<typeof readPart>[3]) => Promise<boolean>

/** Imports the backups that the code opens, or throws WrongRecoveryCode. The code then opens this device's too. */
export async function restoreBackups(me: Catbird, code: string, options: HistoryOptions = {}): Promise<RestoreSummary> {
  secretOf(code)
  const { signal, onProgress } = options
  async function run() {
    const backups = await openedBy(me, code)
    // The device's own backup is often the newest, but has nothing new, so the summary describes another if possible.
    const ownId = (await readOwn(me))?.id
    const newest = (backups.findLast(({ id }) => id !== ownId) ?? backups.at(-1))?.manifest
    if (!newest) throw new CatbirdError('WrongRecoveryCode', 'this recovery code opens none of your backups')
    // The inbox is loaded first, because the account's conversations would otherwise be imported as ended ones.
    await me.gateway.call('loadInbox')
    const total = backups.flatMap(({ manifest }) => manifest.parts).reduce((sum, part) => sum + part.messages, 0)
    const summary = { backups: backups.length, messages: 0, missing: 0, createdAt: newest.createdAt }
    const onStored = (count: number) => {
      summary.messages += count
      onProgress?.({ phase: 'importing', done: summary.messages, total: Math.max(total, summary.messages) })
    }
    const absorbed: Revision[] = []
    for (const { id, revision, secret, manifest } of backups) {
      const before = summary.missing
      const source = partSource(me, signal)
      const read: Read = (part, use) => readPart(source, secret, part, use, signal)
      for (const parts of byConversation(manifest.parts))
        summary.missing += await importConversation(me, read, parts, onStored)
      if (summary.missing === before) absorbed.push({ id, revision })
    }
    const earlier = await takeOver(me, code, absorbed)
    return { ...summary, ...(newest.partial && { partial: true as const }), ...(earlier && { earlier }) }
  }
  return exclusive(me, BACKUP, run, signal)
}

/** Returns the parts of each conversation. */
function byConversation(parts: Part[]): Part[][] {
  const all = new Map<string, Part[]>()
  for (const part of oldestFirst(parts)) all.set(part.convoId, [...(all.get(part.convoId) ?? []), part])
  return [...all.values()]
}

/** Returns the number of missing parts. */
async function importConversation(
  me: Catbird,
  read: Read,
  parts: Part[],
  onStored: (count: number) => void,
): Promise<number> {
  let closing: ArchivedConversation | undefined
  let missing = 0
  // The closing part is read first because it has the newest name. Its gaps and `covers` are stored last, because they
  // hold only once the other parts are imported.
  async function store(conversation: ArchivedConversation, messages: Archived[], part: Part) {
    const { name, lastCovered = [] } = part
    if (name === CLOSING) closing = { ...conversation, covers: (conversation.covers ?? []).concat(lastCovered) }
    const described = { ...(closing ?? conversation), covers: [], gaps: undefined }
    await me.gateway.call('importMessages', described, messages)
    onStored(messages.length)
  }
  for (const part of parts)
    if (!(await read(part, (conversation, messages) => store(conversation, messages, part)))) missing++
  if (closing && missing === 0) await me.gateway.call('importMessages', closing, [])
  return missing
}

/** Puts this device's backup under the code. Returns the id of its earlier backup, if that has another code. */
async function takeOver(me: Catbird, code: string, imported: Revision[]): Promise<string | undefined> {
  const earlier = await readOwn(me)
  if (!earlier) {
    const own = await create(me, code).catch(ignore('UploadsDisabled'))
    if (own) await saveOwn(me, replacing(own, imported))
    return undefined
  }
  // The code changes without a request, so that a refusal cannot leave the device writing under a leaked code.
  const isUsable = opens(code, earlier) && !hasConflict(earlier)
  await saveOwn(me, replacing(isUsable ? earlier : newOwn(code), imported))
  return isUsable || hasConflict(earlier) ? undefined : earlier.id
}
