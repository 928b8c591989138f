// Turns what other people wrote into something that is safe to show.

/** A piece of a message. It is a link if it has an `href`. */
export interface Span {
  text: string
  href?: string
}

const URL_PATTERN = /\bhttps?:\/\/[^\s\p{C}<>"“”«»、。，）]+/giu
const MAX_URL_LENGTH = 2048
const OPENERS: Record<string, string | undefined> = { ')': '(', ']': '[', '}': '{' }
const CHARACTERS_PER_LINE = 60

/** Removes the controls that reverse text, with which `gpj.exe` can read as `exe.jpg`. Right-to-left scripts stay. */
export const plain = (text: string): string => text.replace(/[\u202a-\u202e\u2066-\u2069]/g, '')

/** Drops the punctuation of the surrounding sentence, but keeps brackets that the URL has opened. */
function trimUrl(url: string): string {
  for (;;) {
    const last = url.slice(-1)
    const opener = OPENERS[last]
    const isOutside = opener ? url.split(opener).length < url.split(last).length : /[.,;:!?'’*…]/.test(last)
    if (!isOutside) return url
    url = url.slice(0, -1)
  }
}

function toLink(text: string): Span | undefined {
  if (!URL.canParse(text)) return undefined
  const { href, origin, username, password } = new URL(text)
  if (username || password) return undefined // https://bank.example@evil.example
  // A host with look-alike letters is shown in the form that the browser will use.
  return { href, text: text.toLowerCase().startsWith(origin) ? text : href }
}

/** Splits a text into http and https links, and the text between them. */
export function toSpans(message: string): Span[] {
  const text = plain(message)
  const spans: Span[] = []
  let end = 0
  for (const { 0: match, index } of text.matchAll(URL_PATTERN)) {
    if (match.length > MAX_URL_LENGTH) continue
    const typed = trimUrl(match)
    const link = toLink(typed)
    if (!link) continue
    spans.push({ text: text.slice(end, index) }, link)
    end = index + typed.length
  }
  return [...spans, { text: text.slice(end) }].filter(span => span.text !== '')
}

/** Returns the start of a text that fills about this many lines. It does not end inside a link or a character. */
export function excerpt(text: string, lines: number): string {
  const limit = lines * CHARACTERS_PER_LINE
  const start = text.slice(0, limit).split('\n', lines).join('\n')
  if (start.length === text.length || start.length < limit) return start
  const link = start.search(/https?:\/\/\S{0,2048}$/i)
  return link > 0 ? start.slice(0, link) : start.replace(/[\ud800-\udbff]$/, '')
}

/** Whether a message consists of a few emoji, which are shown larger. */
export const isEmojiOnly = (text: string): boolean =>
  text.length <= 16 &&
  /^(?:\p{Extended_Pictographic}|\p{Emoji_Modifier}|\p{Regional_Indicator}|\u200d|\ufe0f)+$/u.test(text)
