// A repetition of a message is a separate log entry with its own seq, so the device records each one that it sees.
import { sha256, toUtf8 } from '../base/bytes.js'
import type { LogEntry, Sending } from '../model/changes.js'
import type { Item, Mark } from '../state/snapshot.js'
import { put, type Records } from '../store/store.js'
import type { MessagesView } from './messages.js'

const MAX_MARKS = 20

/** `sealedFor` is as in the entry's header. */
type Repetition = Mark & { sealedFor?: string[] }

/** Identifies a message by its id or, in a store of version 1, by the time when it was first sent. */
export const duplicateKey = (sender: string, id: string | number) => `${sender} ${String(id)}`

export const keyOf = ({ sender, id, createdAt }: Omit<Item, 'data'>) =>
  duplicateKey(sender, id ?? Date.parse(createdAt))

// The key is hashed, because it contains a DID, which can be too long for a file name.
const marksKey = async (convoId: string, key: string) => `copies/${convoId}/${(await sha256(toUtf8(key))).slice(0, 32)}`

/** Returns the entries of a message and of its repetitions. */
export async function marksOf(records: Records, convoId: string, item: Item): Promise<Repetition[]> {
  const later = await records.get<Mark[]>(await marksKey(convoId, keyOf(item)))
  return [{ seq: item.seq, createdAt: item.createdAt }, ...(later ?? [])]
}

/** Returns all log entries that a deletion removes from the server. */
export async function erasedEntries(records: Records, messages: MessagesView, deletion: Sending): Promise<LogEntry[]> {
  const { state } = messages
  const entries = [...(deletion.erasesElsewhere ?? [])]
  for (const position of deletion.erases ?? []) {
    const marks = await marksOf(records, state.id, await messages.read(position))
    entries.push(...marks.map(mark => ({ ...mark, convoId: state.id })))
  }
  return entries
}

// A store cannot list its keys, so the key of each record of repetitions is also stored under a running number.
const countKey = (convoId: string) => `copies/${convoId}/count`
const numberKey = (convoId: string, n: number) => `copies/${convoId}/number/${String(n)}`

/** Returns the keys of all records about repetitions, including those that release 0.3 stored without a number. */
export async function repetitionKeysOf(records: Records, messages: MessagesView): Promise<string[]> {
  const { state } = messages
  const keys = [countKey(state.id)]
  const count = (await records.get<number>(countKey(state.id))) ?? 0
  for (let n = 0; n < count; n++) {
    const key = await records.get<string>(numberKey(state.id, n))
    if (key !== undefined) keys.push(key, numberKey(state.id, n))
  }
  for (let position = 0; position < state.current.info.messageCount; position++) {
    const key = await marksKey(state.id, keyOf(await messages.read(position)))
    if (await records.get(key)) keys.push(key)
  }
  return keys
}

/** Records the log entry `mark` as a repetition. `message` is the result of duplicateKey(). */
export async function addRepetition(
  records: Records,
  convoId: string,
  message: string,
  mark: Repetition,
): Promise<void> {
  const key = await marksKey(convoId, message)
  const known = await records.get<Mark[]>(key)
  const count = (await records.get<number>(countKey(convoId))) ?? 0
  const numbered = known ? [] : [put(countKey(convoId), count + 1), put(numberKey(convoId, count), key)]
  const others = (known ?? []).filter(other => other.seq !== mark.seq)
  await records.commit([...numbered, put(key, [...others, mark].slice(-MAX_MARKS))])
}
