// The app's side of a search. It merges the conversations by time, and scans only as far as the app reads.
import { ignore } from '../base/errors.js'
import { hasTerms, mentionsByTerm, termsOf } from '../content/match.js'
import type { Backend } from '../device/operations.js'
import type { Person } from '../model/person.js'
import type { MessageEntry, Place, ScanStep } from '../timeline/types.js'

/** After this time, a search yields so that the page can handle input. A store in memory never yields by itself. */
const TURN_MS = 16

export interface SearchOptions {
  /** Ends the search. */
  signal?: AbortSignal
  /** A word of one of these people's names also finds their `@handle`. */
  people?: readonly Person[]
  /** What the app calls files. A word of a key also finds the files whose names start with its value. */
  labels?: Record<string, string>
}

/** How far one conversation has been searched. It holds no text, which could be deleted before the app reads on. */
interface Cursor {
  convoId: string
  hits: ScanStep['hits']
  /** The part that is left to scan. No message in it is later than `time`. */
  rest?: { before?: Place; time: number }
}

const timeOf = ({ hits, rest }: Cursor) => hits[0]?.time ?? rest?.time ?? -Infinity

/** Yields the matching messages of one timeline or of all, each with the conversation of that timeline. @internal */
export async function* search(
  call: Backend['call'],
  query: string,
  { signal, people = [], labels = {} }: SearchOptions,
  only?: string,
): AsyncGenerator<{ convoId: string; entry: MessageEntry }, void> {
  const terms = termsOf(query)
  if (terms.length === 0) return
  const mentions = mentionsByTerm(terms, people, labels)
  const starts = only === undefined ? await call('scanStarts') : [{ convoId: only, time: Infinity }]
  const cursors = new Set(starts.map(({ convoId, time }): Cursor => ({ convoId, hits: [], rest: { time } })))
  const forgotten = ignore('ConvoNotFound')
  let turnEnds = performance.now() + TURN_MS
  while (cursors.size > 0 && !signal?.aborted) {
    const cursor = [...cursors].reduce((newest, other) => (timeOf(other) > timeOf(newest) ? other : newest))
    const { convoId, hits, rest } = cursor
    const hit = hits.shift()
    if (hit) {
      const entry = await call('entry', convoId, hit.id).catch(forgotten)
      if (entry && hasTerms(entry, terms, mentions) && !signal?.aborted) yield { convoId, entry }
    } else if (rest) {
      const step = await call('scan', { convoId, terms, mentions, before: rest.before }).catch(forgotten)
      cursor.hits = step?.hits ?? []
      cursor.rest = step?.rest
    } else cursors.delete(cursor)
    if (performance.now() < turnEnds) continue
    await new Promise(resolve => setTimeout(resolve))
    turnEnds = performance.now() + TURN_MS
  }
}
