// Text that enters or leaves through a terminal.
import { once } from 'node:events'
import { stripVTControlCharacters } from 'node:util'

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

/** Removes the colors and the overwritten lines from the output of a program. */
export const plainText = (output: string) =>
  stripVTControlCharacters(output)
    .split('\n')
    .map(line => line.replace(/\r+$/, '').split('\r').at(-1))
    .join('\n')
    .replace(/^\n+/, '')
    .trimEnd()

/** Resolves once the reader of the output has room for more. */
export async function print(line: string): Promise<void> {
  if (!process.stdout.write(`${line}\n`)) await once(process.stdout, 'drain')
}

export function warn(message: string): void {
  process.stderr.write(`catbird: ${indented(message)}\n`)
}

/** Reads a stream to its end. Returns undefined as soon as the stream exceeds `maxBytes`. */
export async function readUpTo(stream: AsyncIterable<Buffer>, maxBytes: number): Promise<Buffer | undefined> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of stream) {
    if ((size += chunk.length) > maxBytes) return undefined
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
