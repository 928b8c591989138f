import type { Conversation } from '@catbird/client'
import { useLayoutEffect, useState } from 'preact/hooks'
import { useSession } from '../session/session.js'
import { titleOf } from '../session/titles.js'
import { t } from '../text/translate.js'
import { Dialog } from '../ui/index.js'

/** Names the groups whose links have ended with a device that the user has just removed. */
export function EndedLinks() {
  const session = useSession()
  const [groups, setGroups] = useState<Conversation[]>()
  useLayoutEffect(() => session.me.on('linksEnded', setGroups), [session.me])
  if (!groups) return null
  const close = () => {
    setGroups(undefined)
  }
  return (
    <Dialog title={t('Invitation links have ended')} onClose={close}>
      <div class="stack">
        <p>
          {t(
            'The links that were made on the removed device no longer work. Share a new link from each group’s details. People who were waiting must ask again.',
          )}
        </p>
        <ul class="card" aria-label={t('Groups')}>
          {groups.map(({ id, info }) => (
            <li key={id}>
              <bdi>{titleOf(info, session)}</bdi>
            </li>
          ))}
        </ul>
      </div>
      <div class="dialog-actions">
        <button class="primary" autofocus onClick={close}>
          {t('OK')}
        </button>
      </div>
    </Dialog>
  )
}
