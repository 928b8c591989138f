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
/** The bar reports at most this many people, so that their stored dismissals do not displace all other dismissals. */
const MAX_REPORTED = 50

/**
 * Names the members who have no device. Once the user dismisses a person in one group, all groups show that person's
 * state only in their member lists.
 */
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
          '{names} {count, plural, one {has} other {have}} no device in this conversation, and cannot read your messages for now. Ask them to open Catbird.',
          { names: <bdi>{formatList(names)}</bdi>, count: names.length },
        )}
      </p>
      {direct && <small>{t('You can send your messages again if they sign in on a new device.')}</small>}
    </>
  )
  return <Bar kind="noDevice" label={t('No device')} text={text} onDismiss={direct ? undefined : dismiss} />
}
