// Text that enters or leaves through a terminal.
import { once } from 'node:events'

/** Control characters, and those that reorder or break a line. */
const UNSAFE = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu

const escape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Returns a text as one line that a terminal shows literally. */
export const oneLine = (text: string) => text.replace(UNSAFE, escape)

/** Like oneLine, but keeps tabs and line breaks. Later lines are indented, so that they cannot imitate a message. */
export const indented = (text: string) =>
  text
    .split(/\r?\n/)
    .map(line => line.split('\t').map(oneLine).join('\t'))
    .join('\n    ')

export const toJson = (value: unknown) => oneLine(JSON.stringify(value))

/** Colors, cursor movements and window titles. No match reaches past the next escape, so the time is linear. */
// eslint-disable-next-line no-control-regex -- It matches escape sequences.
const SEQUENCE = /\x1b(\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b\n]*(\x07|\x1b\\)|\(B)/g

/** Removes the colors from a text, and gives it one kind of line break. */
export const plainText = (text: string) =>
  text
    .replace(SEQUENCE, '')
    .replace(/\r\r?\n|\r/g, '\n')
    .replace(/^\n+/, '')
    .trimEnd()

/** Removes what a progress bar has overwritten. In a text without line feeds, carriage returns end the lines. */
export function withoutOverwritten(output: string): string {
  const lines = output.split('\n')
  return lines.length > 1 ? lines.map(line => line.split('\r').findLast(plainText) ?? '').join('\n') : output
}

/** Resolves once the reader of the output has room for more. */
export async function print(line: string): Promise<void> {
  if (!process.stdout.write(`${line}\n`)) await once(process.stdout, 'drain')
}

export function warn(message: string): void {
  process.stderr.write(`catbird: ${indented(message)}\n`)
}
