import { useState } from 'preact/hooks'
import { excerpt, isEmojiOnly, plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { around, Marked, matchesIn } from '../ui/Marked.js'
import { Words } from './Words.js'

const FIRST_LINES = 24

interface Props {
  text: string
  mentions?: string[]
  query?: string
  onExpand: () => void
}

/** A long text is shown in steps, because a message can have megabytes. */
export function Text({ text, mentions, query, onExpand }: Props) {
  const [lines, setLines] = useState(FIRST_LINES)
  const shown = excerpt(text, lines)
  const hidden = matchesIn(text, query).find(({ end }) => end > shown.length)
  const expand = () => {
    onExpand()
    setLines(lines * 8)
  }
  return (
    <p class={isEmojiOnly(text) ? 'message-text emoji' : 'message-text'} dir="auto">
      <Words text={shown} mentions={mentions} query={query} />
      {shown.length < text.length && (
        <>
          …{hidden && <Marked text={`\n${plain(around(text, hidden))}`} query={query} />}{' '}
          <button class="text-button" onClick={expand}>
            {t('Show more')}
          </button>
        </>
      )}
    </p>
  )
}
