import { findMatches, type Match } from '@catbird/client'

/** How much of a text is shown before its first match, and in all. */
const [BEFORE, LENGTH] = [24, 200]

export const matchesIn = (text: string, query?: string): Match[] => (query ? findMatches(text, query) : [])

/** A text in which the words of a search are marked. */
export function Marked({ text, query }: { text: string; query?: string }) {
  const matches = matchesIn(text, query)
  return (
    <>
      {matches.map(({ start, end }, i) => (
        <>
          {text.slice(matches[i - 1]?.end, start)}
          <mark>{text.slice(start, end)}</mark>
        </>
      ))}
      {text.slice(matches.at(-1)?.end)}
    </>
  )
}

/** Returns one line of a text, from just before a match. It is a copy, which does not keep the text in memory. */
export function around(text: string, match?: Match): string {
  const from = Math.max(0, (match?.start ?? 0) - BEFORE)
  const to = Math.max(from + LENGTH, match?.end ?? 0)
  const part = Array.from(text.slice(from, to).replace(/\p{Cs}/gu, '')).join('')
  return (from > 0 ? '…' : '') + part.replace(/\s+/g, ' ') + (to < text.length ? '…' : '')
}
