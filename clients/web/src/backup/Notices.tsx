import type { DeviceInfo } from '@catbird/client'
import { listBackups, type BackupStatus } from '@catbird/client/backup'
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { setPreference, usePreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { sentences, t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { useEvents, useLoaded } from '../ui/hooks.js'
import { EnterCode, NewCode } from './Code.js'
import { useBackupOnLeaving } from './leaving.js'
import { Manage } from './Manage.js'
import { describeLeftOut, describeProblem, useStatus } from './status.js'

/** Returns the account's backups, as long as this device has none and its user has not decided against one. */
function useUndecided(status?: BackupStatus | 'off') {
  const { me } = useSession()
  const isOpen = usePreference(useShell().account, 'backupOffered') !== 'done' && status === 'off'
  const { value } = useLoaded(async () => (isOpen && me.online ? listBackups(me) : undefined), [me, me.online, isOpen])
  return isOpen ? value : undefined
}

/** Counts the chats whose messages would be lost with this device. */
function useAtRisk(): number {
  const { me } = useSession()
  const found = useMemo(() => new Set<string>(), [me])
  useEvents(me, 'conversation', 'change', 'forgotten')
  const chats = me.conversations().filter(({ info }) => info.lastMessage && !info.replacedBy)
  const others = chats.filter(({ id }) => !found.has(id))
  useLoaded(
    async signal => {
      for (const chat of others) if (!signal.aborted && (await chat.needsBackup())) found.add(chat.id)
    },
    [me, others.map(({ id, info }) => [id, info.status, info.lastMessage?.sender === me.did]).join()],
  )
  return chats.length - others.length
}

/** Offers the account's backups to a device without one, and reports that the device's own has stopped. */
export function Urgent() {
  const session = useSession()
  const { account, show } = useShell()
  const status = useStatus()
  const list = useUndecided(status)
  const offered = usePreference(account, 'backupOffered')
  useBackupOnLeaving(typeof status === 'object')
  if (list?.backups.length && !offered)
    return (
      <Banner
        kind="restore"
        icon="download"
        action={[
          t('Enter code'),
          () => {
            show(<EnterCode />)
          },
        ]}
        onDismiss={() => {
          setPreference(account, 'backupOffered', 'dismissed')
        }}
      >
        {t('You have a backup of your messages.')}
      </Banner>
    )
  if (status === 'off' || !status?.error) return null
  return (
    <Banner
      kind="backupFailed"
      icon="warning"
      action={[
        t('Open'),
        () => {
          show(<Manage />)
        },
      ]}
    >
      {sentences(describeLeftOut(status, session) || t('Your backup is not complete.'), describeProblem(status.error))}
    </Banner>
  )
}

/** Offers a backup unless one of the other `devices` has one. If the server accepts none, it shows `children` instead. */
export function Offer({ devices, children }: { devices?: DeviceInfo[]; children: ComponentChildren }) {
  const list = useUndecided(useStatus())
  if (!list || !devices) return null
  if (list.backups.some(backup => devices.some(({ deviceId }) => deviceId === backup.deviceId))) return null
  return list.quota === 0 ? <>{children}</> : <Risk hasOtherDevices={devices.length > 0} />
}

/** Dismissing it is no decision, so it returns with the next start. */
function Risk({ hasOtherDevices }: { hasOtherDevices: boolean }) {
  const { account, show } = useShell()
  const count = useAtRisk()
  if (count === 0) return null
  const setUp = () => {
    show(<NewCode />)
  }
  const decline = () => {
    setPreference(account, 'backupOffered', 'done')
  }
  return (
    <Banner kind="backup" icon="warning" action={[t('Set up'), setUp]} instead={[t('No backup'), decline]}>
      {sentences(
        hasOtherDevices
          ? t('If you lose your devices, you lose the history of {count, plural, one {# chat} other {# chats}}.', {
              count,
            })
          : t('If you lose this device, you lose the history of {count, plural, one {# chat} other {# chats}}.', {
              count,
            }),
        t('A backup prevents that.'),
      )}
    </Banner>
  )
}
