import type { FileKind } from '../model/types.js'

/** An SVG file is a document, which apps do not show as a picture. */
const kindOf = (type: string) => /^(image(?!\/svg)|video|audio)\//i.exec(type)?.[1]?.toLowerCase()

/** Returns what all of the files are, by the types that their sender states. */
export function fileKindOf(files: { type: string }[]): FileKind | undefined {
  const kind = files[0] && kindOf(files[0].type)
  return files.every(({ type }) => kindOf(type) === kind) ? (kind as FileKind | undefined) : undefined
}
