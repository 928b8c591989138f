// Keeps track of the messages that mention the account, until they are seen.
import type { MessageRow } from '../content/fold.js'
import { meaningOf } from '../content/meaning.js'
import type { Scrollback } from './scrollback.js'
import type { Found } from './rows.js'
import { isUnread, type Reading } from './unread.js'

const MAX_KEPT = 20

/** Sets a list, or removes it if it is empty. */
function keep(reading: Reading, list: 'mentions' | 'unseen', ids: string[]): void {
  reading[list] = ids.length > 0 ? [...new Set(ids)].slice(-MAX_KEPT) : undefined
}

export function noteMention(reading: Reading, id: string, list: 'mentions' | 'unseen' = 'mentions'): void {
  keep(reading, list, [...(reading[list] ?? []), id])
}

/** Reports whether the latest version of a message mentions the account. */
export async function mentionsAccount(scrollback: Scrollback, row: MessageRow): Promise<boolean> {
  const source = row.edits?.at(-1) ?? row.source
  const item = await scrollback.holderOf(source)?.contents.read(source)
  return item?.typed === true && !item.erased && meaningOf(item).mentions?.includes(scrollback.did) === true
}

/** Updates the mentions after an edit turned `found` into `edited`. A mention that was already seen is not renewed. */
export async function followEdit(scrollback: Scrollback, found: Found, edited: MessageRow): Promise<void> {
  const { row } = found
  const { reading } = scrollback.rows.progress
  const latest = edited.edits?.at(-1)
  if (row.kind !== 'message' || row.sender === scrollback.did || latest === row.edits?.at(-1)) return
  const list = isUnread(reading, found) ? 'mentions' : 'unseen'
  if (!(await mentionsAccount(scrollback, edited))) {
    for (const name of ['mentions', 'unseen'] as const)
      keep(reading, name, reading[name]?.filter(id => id !== row.id) ?? [])
  } else if (latest?.offset === undefined || list === 'mentions') {
    if (!(await mentionsAccount(scrollback, row))) noteMention(reading, row.id, list)
  }
}

/** Returns the mentions that have yet to be seen, oldest first. */
export async function openMentionsIn({ rows }: Scrollback): Promise<Found<MessageRow>[]> {
  const { reading } = rows.progress
  const { mentions = [], unseen = [] } = reading
  const open: Found<MessageRow>[] = []
  for (const id of new Set([...unseen, ...mentions])) {
    const found = await rows.find(id)
    if (found?.row.kind !== 'message' || found.row.erased) continue
    if (unseen.includes(id) || isUnread(reading, found)) open.push({ ...found, row: found.row })
  }
  return open
    .sort(({ row: a }, { row: b }) => Date.parse(a.source.at) - Date.parse(b.source.at) || a.source.seq - b.source.seq)
    .slice(-MAX_KEPT)
}

/** Records which of the unseen `mentions` are before the read position, so that they still count as unseen. */
export function keepUnseen(reading: Reading, mentions: Found<MessageRow>[]): void {
  const ids = mentions.flatMap(found => (isUnread(reading, found) ? [] : found.row.id))
  keep(reading, 'unseen', ids)
}
