import { listBackups, type BackupStatus } from '@catbird/client/backup'
import type { ComponentChildren, VNode } from 'preact'
import { useState } from 'preact/hooks'
import { setPreference, usePreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { sentences, t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { useLoaded } from '../ui/hooks.js'
import { EnterCode, NewCode } from './Code.js'
import { Manage } from './Manage.js'
import { describeLeftOut, describeProblem, useBackupOnLeaving, useStatus } from './status.js'

/** Returns the account's backups, as long as this device has none and its user has not answered an offer. */
function useUnanswered(status?: BackupStatus | 'off') {
  const { me } = useSession()
  const isOpen = !usePreference(useShell().account, 'backupOffered') && status === 'off'
  const { value } = useLoaded(async () => (isOpen && me.online ? listBackups(me) : undefined), [me, me.online, isOpen])
  return isOpen ? value : undefined
}

interface Props {
  label: string
  dialog: VNode
  children: ComponentChildren
}

function OneTimeNotice({ label, dialog, children }: Props) {
  const { account, show } = useShell()
  return (
    <Banner
      icon="download"
      action={[
        label,
        () => {
          show(dialog)
        },
      ]}
      onDismiss={() => {
        setPreference(account, 'backupOffered', 'dismissed')
      }}
    >
      {children}
    </Banner>
  )
}

/** Offers the account's backups to a device without one, and reports that the device's own has stopped. */
export function Urgent() {
  const session = useSession()
  const { show } = useShell()
  const status = useStatus()
  const list = useUnanswered(status)
  const [dismissed, setDismissed] = useState(false)
  useBackupOnLeaving()
  if (list?.backups.length)
    return (
      <OneTimeNotice label={t('Enter code')} dialog={<EnterCode />}>
        {t('You have a backup of your messages.')}
      </OneTimeNotice>
    )
  if (status === 'off' || !status?.error || dismissed) return null
  return (
    <Banner
      icon="warning"
      action={[
        t('Open'),
        () => {
          show(<Manage />)
        },
      ]}
      onDismiss={() => {
        setDismissed(true)
      }}
    >
      {sentences(describeLeftOut(status, session) || t('Your backup is not complete.'), describeProblem(status.error))}
    </Banner>
  )
}

/** Offers the account's first backup. If the server accepts none, it shows `children` instead. */
export function Offer({ children }: { children: ComponentChildren }) {
  const list = useUnanswered(useStatus())
  if (!list || list.backups.length > 0) return null
  if (list.quota === 0) return <>{children}</>
  return (
    <OneTimeNotice label={t('Set up')} dialog={<NewCode />}>
      {t('Keep an encrypted backup, in case you lose this device.')}
    </OneTimeNotice>
  )
}
