import type { FileKind, MessageContent, MessageSummary } from '../model/types.js'
import { kindOf } from './kinds.js'

/** The characters of text that a summary has at most. */
export const SUMMARY_LENGTH = 500

/** An SVG file is a document, which apps do not show as a picture. */
const mediaOf = (type: string) => /^(image(?!\/svg)|video|audio)\//i.exec(type)?.[1]?.toLowerCase()

/** Returns the kind that all of the files share, if any, according to the types that their sender states. */
function fileKindOf(files: { type: string }[]): FileKind | undefined {
  const kind = files[0] && mediaOf(files[0].type)
  return files.every(({ type }) => mediaOf(type) === kind) ? (kind as FileKind | undefined) : undefined
}

/** Cuts a text between characters. The result is a new string, which does not keep the whole text in memory. */
const startOf = (text: string) =>
  Array.from(text.slice(0, 2 * SUMMARY_LENGTH))
    .slice(0, SUMMARY_LENGTH)
    .join('')

/** Returns what a list of conversations, a quote or a notification needs of a message. */
export function summarize(content: MessageContent): MessageSummary {
  const { text, files, mentions } = content
  const fileKind = fileKindOf(files)
  return {
    text: text.length > SUMMARY_LENGTH ? startOf(text) : text,
    files: files.length,
    ...(fileKind && { fileKind }),
    ...(mentions && { mentions }),
    ...kindOf(content)?.kind.summarize(content),
  }
}
