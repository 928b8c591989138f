// Finds the web links in a message.
import { LinkifyIt, REBuilder } from 'linkify-it'
import { plain } from './text.js'

/** A piece of a message. It is a link if it has an `href`. */
export interface Span {
  text: string
  href?: string
}

const MAX_URL_LENGTH = 2048
const SCHEME = /^https?:\/\//i
/** A link without a scheme or `www.` must match this. Other text more likely lacks a space after a full stop. */
const BARE_DOMAIN = /^[\w.-]+\.[a-z]+([:/?#]|$)/
/** Country domains that are far more often file extensions. */
const FILE_NAME = /^[\w.-]+\.(md|py|sh|rs|ps|so|cc|mk|ml|tf|gp)$/

/** Characters that end a link, although the library treats them as letters. */
const BOUNDARIES = [
  /[\p{C}\p{Extended_Pictographic}`]/gu,
  // The end of a bold link, where no space follows.
  /\*(?=\*?[^\0-\x7f])/gu,
  // Some scripts have no spaces between words.
  /[^\0-\x7f](?=https?:\/\/|www\.)/giu,
  /[\p{sc=Han}\p{sc=Hira}\p{sc=Kana}\p{sc=Hang}\p{sc=Thai}](?<=(\/\/|www\.)[a-z\d.-]{1,200}\.[a-z]{2,20}.)/gu,
  // Japanese and Korean attach particles to an address. Wiki titles, tags and searches are exempt: they mix scripts.
  /[\p{sc=Hira}\p{sc=Hang}](?<=(\/\/|www\.)[!-~]{1,500}[a-zA-Z\d].)(?<!(\/(wiki|w|tags?|hashtag|search)\/|[?&](q|query)=)[!-%'-~]{1,200}.)/gu,
]

/**
 * An address between two style marks. Any other mark at the end belongs to the address, because ids often end in `_`.
 */
const STYLED =
  /(?<![^\s(\x80-\u{10ffff}])([*_~]{0,2}([_~])\*{0,2})((?:https?:\/\/|www\.)\S{1,500}?)(\*{0,2}\2[*_~]{0,2})(?=[.,!?:;)]{0,3}(?:\s|$)|[、。，！？])/giu
const blank = (text: string) => ' '.repeat(text.length)

class Patterns extends REBuilder {
  /** Titles in encyclopedias have this punctuation inside their words. */
  override get_path_extra(): RegExp {
    return new RegExp(`[–’·・׳״](?=${this.get_pseudo_letter().source})|(?<=\\w)'(?=[_-]\\w)|`)
  }
}

const linkify = new LinkifyIt({ fuzzyLink: true, urlAuth: true, rebuilder: new Patterns() }).add('www.', {
  // The library knows only the common top-level domains.
  validate: (text, at, self) => Math.max(0, self.testSchemaAt(`//${text.slice(at)}`, 'http:', 0) - '//'.length),
})

function toLink(typed: string, schema: string): Span | undefined {
  const isWeb =
    schema === '' ? BARE_DOMAIN.test(typed) && !FILE_NAME.test(typed) : schema === 'www.' || SCHEME.test(typed)
  const url = SCHEME.test(typed) ? typed : `https://${typed}`
  if (!isWeb || typed.length > MAX_URL_LENGTH || !URL.canParse(url)) return undefined
  const { href, origin, username, password } = new URL(url)
  if (username || password) return undefined // https://bank.example@evil.example
  // A host with look-alike letters is shown in the form that the browser will use.
  return { href, text: url.toLowerCase().startsWith(origin) ? typed : href }
}

/** Splits a text into web links, and the text between them. */
export function toSpans(message: string): Span[] {
  const text = plain(message)
  const bare = text.replace(
    STYLED,
    (_, start: string, _mark, url: string, end: string) => blank(start) + url + blank(end),
  )
  const spaced = BOUNDARIES.reduce((all, pattern) => all.replace(pattern, blank), bare)
  const spans: Span[] = []
  let end = 0
  for (const { raw, schema, index } of linkify.match(spaced) ?? []) {
    const typed = raw.replace(/[:*]{1,3}$/, '')
    const link = toLink(typed, schema)
    if (!link) continue
    spans.push({ text: text.slice(end, index) }, link)
    end = index + typed.length
  }
  return [...spans, { text: text.slice(end) }].filter(span => span.text !== '')
}
