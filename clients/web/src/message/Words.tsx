import { findMentions } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useSession } from '../session/session.js'
import { toSpans, type Span } from '../text/links.js'
import { findStyles, type Styled } from '../text/styles.js'
import { Marked } from '../ui/Marked.js'

interface Props {
  text: string
  /** The accounts whose handles are shown as mentions. Looking up a stranger would show it the user's address. */
  mentions?: string[]
  /** The search whose words are marked. */
  query?: string
}

type Piece = Span & { did?: string }

/** A text with its links, mentions and styles. */
export function Words({ text, mentions = [], query }: Props) {
  const { me, personOf, shortNameOf } = useSession()
  const people = mentions.map(personOf)
  // Each link and mention counts as one letter, so the marks inside it mean nothing.
  const pieces = new Map<number, Piece>()
  let masked = ''
  const mask = (piece: Piece) => {
    pieces.set(masked.length, piece)
    masked += 'x'
  }
  const addText = (part: string) => {
    for (const span of toSpans(part))
      if (span.href) mask(span)
      else masked += span.text
  }
  let end = 0
  for (const found of findMentions(text, people)) {
    addText(text.slice(end, found.start))
    mask({ did: found.did, text: text.slice(found.start, (end = found.end)) })
  }
  addText(text.slice(end))

  const marked = (part: string) => part && <Marked text={part} query={query} />
  const showPiece = ({ text: typed, href, did }: Piece) =>
    did ? (
      <bdi class={did === me.did ? 'mention of-me' : 'mention'} title={typed}>
        @{shortNameOf(did)}
      </bdi>
    ) : (
      <a href={href} dir="ltr" target="_blank" rel="noopener noreferrer">
        {marked(typed)}
      </a>
    )
  function show({ start, end, style: Style, parts }: Styled): ComponentChildren {
    if (Style) return <Style>{parts?.map(show)}</Style>
    const shown: ComponentChildren[] = []
    for (let at = start; at < end; at++) {
      const piece = pieces.get(at)
      if (!piece) continue
      shown.push(marked(masked.slice(start, at)), showPiece(piece))
      start = at + 1
    }
    return [...shown, marked(masked.slice(start, end))]
  }
  return <>{findStyles(masked).map(show)}</>
}
