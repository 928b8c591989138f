import { summarize, type Conversation } from '@catbird/client'
import { useEntries } from '../session/entries.js'
import { mayPin } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'
import { Summary } from './Summary.js'

/** Tells those who may pin which pins new members do not get, and posts each again. */
export function UnsharedPins({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const info = useInfo(chat)
  const { busy, run } = useAction(toast)
  const pinned = useEntries(chat, info.history && mayPin(info, me.did) ? info.pins : [])
  const { value: ids } = useLoaded<string[]>(
    async () => (pinned?.length ? chat.unsharedPins() : []),
    [pinned, info.members],
  )
  return (
    <>
      {pinned
        ?.filter(({ id }) => ids?.includes(id))
        .map(entry => (
          <p key={entry.id} class="unshared-pin">
            <small>
              {rich('New members do not get this pin: {text}', {
                text: (
                  <bdi>
                    <Summary of={summarize(entry)} />
                  </bdi>
                ),
              })}
            </small>
            {/* No share has a message that disappears. */}
            {!entry.expiresAt && !info.timer && (
              <button
                aria-disabled={busy}
                onClick={() => {
                  run(() => chat.postAnew(entry.id))
                }}
              >
                {t('Post as new')}
              </button>
            )}
          </p>
        ))}
    </>
  )
}
