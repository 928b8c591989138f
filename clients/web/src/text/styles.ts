// Finds *bold*, _italic_, ~struck~ and `code`. Each pattern stops at its next mark, so the time is linear.

/** A range of a text. With a `style`, its `parts` lie between the marks. */
export interface Styled {
  start: number
  end: number
  style?: 'strong' | 'em' | 's' | 'code'
  parts?: Styled[]
}

const STYLES: Record<string, Styled['style']> = { '*': 'strong', _: 'em', '~': 's', '`': 'code' }
/** A mark after other signs belongs to a formula, a path or a face. */
const BEFORE = String.raw`(?<=^|[\s\p{Ps}\p{Pi}\p{Pf}"'*_~¿¡–—、。：！？\p{Extended_Pictographic}]|\ufe0f)`
const between = (mark: string, most: number) =>
  String.raw`(?<![${mark}])[${mark}]{1,${String(most)}}(?=\S)[^${mark}\n]+(?<=\S)[${mark}]{1,${String(most)}}(?![\p{L}\p{N}${mark}])`
const CODE = new RegExp(BEFORE + between('`', 3), 'gu')
const ANY = new RegExp(
  `${BEFORE}(?:${[between('`', 3), between('*', 2), between('_', 1), between('~', 2)].join('|')})`,
  'gu',
)

function split(text: string, offset: number): Styled[] {
  const parts: Styled[] = []
  let start = offset
  for (const { 0: found, index } of text.matchAll(ANY)) {
    const mark = found.charAt(0)
    const inner = found.replaceAll(mark, '')
    const width = found.indexOf(inner)
    if (found.length !== inner.length + 2 * width || !/[\p{L}\p{N}]/u.test(inner)) continue
    const at = offset + index
    parts.push({ start, end: at })
    start = at + found.length
    parts.push({ start: at, end: start, style: STYLES[mark], parts: split(inner, at + width) })
  }
  return [...parts, { start, end: offset + text.length }].filter(part => part.start < part.end)
}

/** To keep the marks inside a link or a mention, replace it with as many letters first. */
export const findStyles = (text: string): Styled[] =>
  split(
    text.replace(CODE, code => code.replace(/[^`]/g, 'x')),
    0,
  )

/** Returns a text without its marks, for the places that cannot show styles. What is struck must not read as valid. */
export function unstyled(text: string, parts = findStyles(text)): string {
  return parts
    .map(part => (part.parts && part.style !== 's' ? unstyled(text, part.parts) : text.slice(part.start, part.end)))
    .join('')
}
