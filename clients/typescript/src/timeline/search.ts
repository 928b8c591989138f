// The device's side of a search. The stored texts say which messages may match, and only those are read.
import { hasTerms, includesTerms } from '../content/match.js'
import { MAX_READ_TOGETHER } from '../store/store.js'
import type { Scrollback } from '../messages/scrollback.js'
import { isShown, TEXT_ROWS } from '../messages/rows.js'
import type { Text } from '../messages/texts.js'
import type { Scan, ScanStart, ScanStep } from './types.js'
import { View, type Message, type RowsOf } from './view.js'

/** A step locks the index of all conversations. It ends at the first of these limits. */
const STEP_MESSAGES = 256
const STEP_HITS = 32
const STEP_MS = 50

/** Returns the conversations whose timelines together have all messages. */
export function scanStarts(scrollbacks: Iterable<Scrollback>): ScanStart[] {
  const newest = ({ backlog, rows: { progress }, state }: Scrollback) => {
    const { outbox, failed } = state.current
    const isKnown = backlog + outbox.length + failed.length === 0 && progress.imports.next >= progress.imports.end
    return isKnown ? progress.activeAt : Infinity
  }
  return [...scrollbacks]
    .filter(scrollback => scrollback.successors().length === 0)
    .map(scrollback => ({ convoId: scrollback.id, time: Math.max(...scrollback.chain().map(newest)) }))
}

/** Skips the rows whose text lacks a term. After the deadline, it skips none, so that the step can end at a row. */
async function candidates(view: View, { terms, mentions }: Scan, deadline: number): Promise<RowsOf> {
  const edited = await view.editedInOutbox()
  return async function* (owner, list, start, first) {
    const { rows, texts } = owner
    const changed = new Set(edited.filter(found => found.owner === owner && found.list === list).map(one => one.index))
    let record: Text[] | undefined
    for (let index = start; index >= first; index--) {
      if (index < texts.count(list)) {
        if (!record || (index + 1) % TEXT_ROWS === 0) {
          if (performance.now() >= deadline) return yield* rows.walk(list, index, -1)
          record = await texts.read(list, index)
        }
        const text = record[index % TEXT_ROWS]
        if (typeof text === 'string' && !changed.has(index) && !includesTerms(text, terms, mentions)) continue
      }
      const row = await rows.get(list, index)
      if (isShown(row)) yield { list, index, row }
    }
  }
}

export async function scanStep(scrollback: Scrollback, scan: Scan): Promise<ScanStep> {
  const { terms, mentions, before } = scan
  const view = new View(scrollback)
  const deadline = performance.now() + STEP_MS
  const hits: ScanStep['hits'] = []
  const batch: Message[] = []
  const timeOf = ({ row }: Message) => Date.parse(row.source.at)
  const check = async () => {
    const toHits = async (message: Message) =>
      hasTerms(await view.contentOf(message), terms, mentions) ? [{ id: message.row.id, time: timeOf(message) }] : []
    hits.push(...(await Promise.all(batch.splice(0).map(toHits))).flat())
  }
  let count = 0
  for await (const { place, message } of view.newestFirst(await candidates(view, scan, deadline), before)) {
    count++
    if (batch.push(message) < MAX_READ_TOGETHER) continue
    await check()
    if (place && (count >= STEP_MESSAGES || hits.length >= STEP_HITS || performance.now() >= deadline))
      return { hits, rest: { before: place, time: timeOf(message) } }
  }
  await check()
  return { hits }
}
