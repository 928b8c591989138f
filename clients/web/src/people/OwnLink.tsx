import { chatLink } from '@catbird/client'
import { useState } from 'preact/hooks'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { toast } from '../ui/index.js'

/** An item of a card, with the link that starts a chat with the user. */
export function OwnLink() {
  const link = chatLink(location.origin + location.pathname, useSession().me.did)
  const [shown, setShown] = useState(false)
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(link)
      toast(t('Your link is copied.'))
    } catch {
      setShown(true)
      toast(t('The browser does not let Catbird copy. Select the link, and copy it yourself.'))
    }
  }
  return (
    <li>
      <div>
        <strong>{t('Your chat link')}</strong>
        <small>{t('Anybody who opens it can start a chat with you.')}</small>
        {shown && <small class="own-link">{link}</small>}
      </div>
      <button aria-label={t('Copy your chat link')} onClick={() => void copy()}>
        {t('Copy')}
      </button>
    </li>
  )
}
