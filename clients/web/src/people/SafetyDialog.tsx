import type { Conversation, MemberDevice } from '@catbird/client'
import { useEffect, useState } from 'preact/hooks'
import { useInfo } from '../session/session.js'
import { codeOf, describe } from '../text/errors.js'
import { idName } from '../text/format.js'
import { t } from '../text/translate.js'
import { Dialog, Icon } from '../ui/index.js'
import { rich } from '../ui/rich.js'
import { Name } from './Name.js'

export function SafetyDialog({ chat, did, onClose }: { chat: Conversation; did: string; onClose: () => void }) {
  const info = useInfo(chat)
  const [result, setResult] = useState<[string, MemberDevice[]]>()
  const [failure, setFailure] = useState<string>()
  useEffect(() => {
    Promise.all([chat.safetyNumber(did), chat.devices(did)]).then(setResult, (error: unknown) => {
      setResult(undefined)
      setFailure(codeOf(error) === 'NotMember' ? t('None of their devices is in this conversation.') : describe(error))
    })
  }, [chat, did, info])
  return (
    <Dialog title={t('Safety number')} onClose={onClose}>
      <p>
        {rich(
          'Compare this number with {name}, in person or in a call. If you both see the same one, nobody is impersonating either of you. It changes when one of you adds or removes a device.',
          {
            name: (
              <b>
                <Name did={did} />
              </b>
            ),
          },
        )}
      </p>
      {result ? (
        <>
          <p class="safety-number">
            {result[0].split(' ').map(group => (
              <span>{group} </span>
            ))}
          </p>
          <ul class="members" aria-label={t('Their devices')}>
            {result[1].map(({ deviceId, verified }) => (
              <li key={deviceId}>
                <Icon name="device" />
                <bdi class="ellipsis">{idName(deviceId)}</bdi>
                {!verified && <small class="member-badge">{t('Not verified yet')}</small>}
              </li>
            ))}
          </ul>
        </>
      ) : (
        <p class="muted" role="status">
          {failure ?? t('Loading…')}
        </p>
      )}
    </Dialog>
  )
}
