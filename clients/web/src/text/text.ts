// Turns what other people wrote into something that is safe to show.

const MAX_WORD_LENGTH = 2048
const RIGHT_TO_LEFT = /[\u0590-\u08ff\u200f\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u
const CHARACTERS_PER_LINE = 60

/** Removes the controls that reverse text, with which `gpj.exe` can read as `exe.jpg`. Right-to-left scripts stay. */
export const plain = (text: string): string => text.replace(/[\u202a-\u202e\u2066-\u2069]/g, '')

/** Does for a part of a string what `<bdi>` does for an element: it cannot change the order of the words around it. */
export const isolate = (text: string): string => (RIGHT_TO_LEFT.test(text) ? `\u2068${plain(text)}\u2069` : plain(text))

/** Returns the start of a text that fills about this many lines. It does not end inside a link or a character. */
export function excerpt(text: string, lines: number): string {
  const limit = lines * CHARACTERS_PER_LINE
  const start = text.slice(0, limit).split('\n', lines).join('\n')
  if (start.length === text.length || start.length < limit) return start
  const word = start.slice(-MAX_WORD_LENGTH).split(/\s/).at(-1) ?? ''
  const link = word.search(/https?:\/\/|[\w-]{1,63}\.[\w-]/i)
  const end = start.length - word.length + link
  return link >= 0 && end > 0 ? start.slice(0, end) : start.replace(/[\ud800-\udbff]$/, '')
}

/** Whether a message consists of a few emoji, which are shown larger. */
export const isEmojiOnly = (text: string): boolean =>
  text.length <= 16 &&
  /^(?:\p{Extended_Pictographic}|\p{Emoji_Modifier}|\p{Regional_Indicator}|\u200d|\ufe0f)+$/u.test(text)
