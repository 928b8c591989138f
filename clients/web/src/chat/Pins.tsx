import { summarize, type Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { Summary } from '../message/Summary.js'
import { useEntries } from '../session/entries.js'
import { showResult } from '../session/jump.js'
import { t } from '../text/translate.js'
import { Icon } from '../ui/index.js'

/** The newest pinned message that the device has, and on request the others. */
export function Pins({ chat }: { chat: Conversation }) {
  const pinned = useEntries(chat, chat.info.pins)?.toReversed() ?? []
  const [showsAll, setShowsAll] = useState(false)
  if (pinned.length === 0) return null
  return (
    <section class="pins" aria-label={t('Pinned messages')}>
      <div>
        {pinned.slice(0, showsAll ? undefined : 1).map(entry => (
          <button
            key={entry.id}
            onClick={() => {
              showResult(chat, entry.id, '')
            }}
          >
            <Icon name="pin" />
            <bdi class="ellipsis">
              <Summary of={summarize(entry)} />
            </bdi>
          </button>
        ))}
      </div>
      {pinned.length > 1 && (
        <button
          aria-label={t('All {count, number} pinned messages', { count: pinned.length })}
          aria-expanded={showsAll}
          onClick={() => {
            setShowsAll(!showsAll)
          }}
        >
          {pinned.length} <Icon name="down" />
        </button>
      )}
    </section>
  )
}
