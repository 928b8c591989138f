import { summarize, type Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { loadDetails } from '../details/load.js'
import { Summary } from '../message/Summary.js'
import { useEntries, useMissingPins } from '../session/entries.js'
import { showResult } from '../session/jump.js'
import { mayPin } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { Icon } from '../ui/index.js'
import { usePart } from '../ui/Part.js'

/** Shows the newest pinned message on this device, and the other pins on request. It reports missing pins. */
export function Pins({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const entries = useEntries(chat, chat.info.pins)
  const pinned = entries?.toReversed() ?? []
  const missing = useMissingPins(chat, entries)
  const { value: part } = usePart(loadDetails)
  const [showsAll, setShowsAll] = useState(false)
  if (pinned.length + missing === 0) return null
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
        {missing > 0 && (
          <p class="pins-missing">
            {t('{count, plural, one {# pinned message is} other {# pinned messages are}} not on this device.', {
              count: missing,
            })}
          </p>
        )}
        {(showsAll || pinned.length === 1) && part && mayPin(chat.info, me.did) && <part.UnsharedPins chat={chat} />}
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
