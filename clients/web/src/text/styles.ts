// Finds *bold*, _italic_, ~struck~ and `code`. Each pattern stops at its next mark, so the time is linear.
import { toSpans } from './links.js'

/** A range of a text. With a `style`, its `parts` lie between the marks. */
export interface Styled {
  start: number
  end: number
  style?: 'strong' | 'em' | 's' | 'code'
  parts?: Styled[]
}

const STYLES: Record<string, Styled['style']> = { '*': 'strong', _: 'em', '~': 's', '`': 'code' }
/** The scripts that have no spaces between words, or that attach particles to them. */
const UNSPACED = String.raw`[\p{scx=Han}\p{scx=Hira}\p{scx=Kana}\p{sc=Hang}\p{sc=Thai}\p{sc=Laoo}\p{sc=Khmr}\p{sc=Mymr}]`
/** What may precede an opening mark. After other characters, a mark belongs to a formula, a path or an emoticon. */
const BOUNDARY = String.raw`(?<=^|[\s\p{Ps}\p{Pi}\p{Pf}"'*_~¿¡–—…‥、。，；：！？）\p{Extended_Pictographic}]|\ufe0f|\.{3})`
/**
 * Next to an unspaced script, only `*` and the backtick open a style. There, `_` joins the words of a file name, and
 * `~` marks a range or a tone of voice.
 */
const BEFORE = String.raw`(?:${BOUNDARY}|(?=[*\x60])(?:(?<=${UNSPACED})|(?<=[\p{L}\p{N}])(?=[*\x60]{1,3}${UNSPACED})))`
const between = (mark: string, most: number) =>
  String.raw`(?<![${mark}])[${mark}]{1,${String(most)}}(?=\S)[^${mark}\n]+(?<=\S)[${mark}]{1,${String(most)}}(?:(?![\p{L}\p{N}${mark}])|(?=${UNSPACED}))`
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

/** Finds the styled ranges. To ignore the marks inside a link or a mention, first replace it with as many letters. */
export const findStyles = (text: string): Styled[] =>
  split(
    text.replace(CODE, code => code.replace(/[^`]/g, 'x')),
    0,
  )

/**
 * Returns a text without its style marks, for places that cannot show styles. Struck text stays marked, so that it does
 * not read as valid.
 */
export function unstyled(message: string): string {
  const spans = toSpans(message)
  const text = spans.map(span => span.text).join('')
  const join = (parts: Styled[]): string =>
    parts.map(part => (part.parts && part.style !== 's' ? join(part.parts) : text.slice(part.start, part.end))).join('')
  return join(findStyles(spans.map(span => (span.href ? 'x'.repeat(span.text.length) : span.text)).join('')))
}
