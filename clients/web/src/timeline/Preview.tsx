import type { Conversation, InvitationPreview, UnverifiedMessage } from '@catbird/client'
import { useLayoutEffect, useState } from 'preact/hooks'
import { useDevices } from '../session/devices.js'
import { useSession } from '../session/session.js'
import { describe } from '../text/errors.js'
import { formatMoment, shortTime } from '../text/format.js'
import { plain } from '../text/text.js'
import { sentences, t } from '../text/translate.js'
import { useEvents } from '../ui/hooks.js'
import { Icon } from '../ui/index.js'
import { rich } from '../ui/rich.js'

/** Only a device that is older than this one can have keys that this one lacks. */
function Unreadable() {
  const older = useDevices().value?.older ?? []
  return (
    <>
      {sentences(
        t('This device cannot show their messages.'),
        older.length > 0
          ? t(
              'If you signed in here after they wrote, read them on another device, or accept and ask them to send the messages again.',
            )
          : t('If you signed in here after they wrote, accept and ask them to send the messages again.'),
      )}
    </>
  )
}

/** Follows the preview while the page is visible. */
function usePreview(chat: Conversation) {
  const [state, setState] = useState<{ preview?: InvitationPreview; error?: string }>({})
  useLayoutEffect(() => {
    let controller: AbortController | undefined
    const follow = async (signal: AbortSignal) => {
      for await (const preview of chat.preview({ signal })) setState({ preview })
    }
    const restart = () => {
      controller?.abort()
      setState({}) // Nothing would remove a message that disappears in the meantime.
      if (document.hidden) return
      controller = new AbortController()
      follow(controller.signal).catch((error: unknown) => {
        setState({ error: describe(error) })
      })
    }
    restart()
    document.addEventListener('visibilitychange', restart)
    return () => {
      controller?.abort()
      document.removeEventListener('visibilitychange', restart)
    }
  }, [chat])
  return state
}

/** The first messages of a direct invitation. They are plain text: no link, no file and no menu. */
export function Preview({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  useEvents(me, 'online')
  const { preview, error } = usePreview(chat)
  if (!preview)
    return (
      <p class="timeline-note">
        {error ?? (me.online ? t('Looking for messages…') : t('Go online to read their messages.'))}
      </p>
    )
  if (preview.messages.length === 0)
    return <p class="timeline-note">{preview.more ? <Unreadable /> : t('There is no message to show yet.')}</p>
  return (
    <section class="unverified" aria-label={t('Not yet verified')}>
      <p class="timeline-note">
        <Icon name="warning" />{' '}
        {rich(
          '<b>Not yet verified.</b> Catbird checks who wrote this when you accept. They cannot see that you read it.',
        )}
      </p>
      {preview.messages.map(message => (
        <Unverified key={message.id} {...message} />
      ))}
      {preview.more && <p class="timeline-note">{t('Accept to read more.')}</p>}
    </section>
  )
}

function Unverified({ at, text, files, edited }: UnverifiedMessage) {
  return (
    <div class="bubble">
      {files > 0 && (
        <p class="message-text absent">
          <Icon name="attach" />{' '}
          {t('{count, plural, one {# file} other {# files}}, available after you accept', { count: files })}
        </p>
      )}
      <div class="bubble-text">
        {text && <p class="message-text">{plain(text)}</p>}
        <small class="meta">
          {edited && `${t('edited')} · `}
          {t('not verified')} ·
          <time dateTime={at} title={formatMoment(at)}>
            {shortTime(at)}
          </time>
        </small>
      </div>
    </div>
  )
}
