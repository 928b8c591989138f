import type { Conversation } from '@catbird/client'
import { mindsDelivery } from '../message/Copies.js'
import { noteDismissed, useDismissals } from '../session/dismissed.js'
import { useInfo, useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { countOthers, formatList } from '../text/format.js'
import { t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { rich } from '../ui/rich.js'

const MAX_NAMED = 3
/** Their dismissals must not displace all others. */
const MAX_REPORTED = 50

/** Says who has no device. Groups report each person until that is dismissed in one, and then only in their member lists. */
export function NoDeviceBar({ chat }: { chat: Conversation }) {
  const { me, shortNameOf } = useSession()
  const { account } = useShell()
  const info = useInfo(chat)
  const isDismissed = useDismissals('noDevice')
  const { unreachable = [], direct } = info
  const dids = unreachable.slice(0, MAX_REPORTED).filter(did => direct || !isDismissed(did))
  if (dids.length === 0 || !mindsDelivery(info, me.did)) return null
  const more = dids.length + unreachable.slice(MAX_REPORTED).length - MAX_NAMED
  const names = [...dids.slice(0, MAX_NAMED).map(shortNameOf), ...(more > 0 ? [countOthers(more)] : [])]
  const dismiss = () => {
    noteDismissed(account, 'noDevice', dids)
  }
  const text = (
    <>
      <p>
        {rich(
          '{names} {count, plural, one {has} other {have}} no device in this conversation, and cannot read what you send now. Ask them to open Catbird.',
          { names: <bdi>{formatList(names)}</bdi>, count: names.length },
        )}
      </p>
      {direct && <small>{t('You can send it again once they have signed in.')}</small>}
    </>
  )
  return <Bar kind="noDevice" label={t('No device')} text={text} onDismiss={direct ? undefined : dismiss} />
}
