import type { DeviceInfo } from '@catbird/client'
import { ownHistoryRequest } from '@catbird/client/archive'
import { listBackups, type BackupStatus } from '@catbird/client/backup'
import type { ComponentChildren, VNode } from 'preact'
import { useMemo } from 'preact/hooks'
import type { OwnDevices } from '../session/devices.js'
import { setPreference, usePreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { sentences, t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { useEvents, useLoaded } from '../ui/hooks.js'
import { EnterCode, NewCode } from './Code.js'
import { useBackupOnLeaving } from './leaving.js'
import { Manage } from './Manage.js'
import { OtherDevices } from './OtherDevices.js'
import { describeLeftOut, describeProblem, useStatus } from './status.js'
import { ReceiveHistory } from './Transfer.js'

/** Returns the account's backups, unless this device has a backup or its user has declined one. */
function useUndecided(status?: BackupStatus | 'off') {
  const { me } = useSession()
  const isOpen = usePreference(useShell().account, 'backupOffered') !== 'done' && status === 'off'
  const load = async () => (isOpen && me.online ? listBackups(me, { cached: true }) : undefined)
  const { value } = useLoaded(load, [me, me.online, isOpen])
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

/** The banners about other devices, about getting the earlier messages, and about a backup that has stopped. */
export function Banners({ devices }: { devices?: OwnDevices }) {
  const status = useStatus()
  useBackupOnLeaving(typeof status === 'object')
  return (
    <>
      <OtherDevices devices={devices} />
      <EarlierMessages hasBackup={!!useUndecided(status)?.backups.length} hasOlderDevice={!!devices?.older.length} />
      <Stopped status={status} />
    </>
  )
}

/** Suggests the ways to get the earlier messages: restoring a backup, and starting or resuming a transfer. */
function EarlierMessages({ hasBackup, hasOlderDevice }: { hasBackup: boolean; hasOlderDevice: boolean }) {
  const { me } = useSession()
  const { account, show } = useShell()
  const [backup, history] = [usePreference(account, 'backupOffered'), usePreference(account, 'historyOffered')]
  const { value: unfinished } = useLoaded(async () => (await ownHistoryRequest(me))?.confirmed, [me, history])
  const mayRestore = hasBackup && !backup
  const mayTransfer = history !== 'dismissed' && (!!unfinished || (!history && hasOlderDevice))
  const way = (label: string, dialog: VNode): [string, () => void] => [
    label,
    () => {
      show(dialog)
    },
  ]
  const [action, instead] = [
    ...(mayRestore ? [way(t('Enter code'), <EnterCode />)] : []),
    ...(mayTransfer ? [way(t('Get history'), <ReceiveHistory />)] : []),
  ]
  if (!action) return null
  const dismiss = () => {
    if (mayRestore) setPreference(account, 'backupOffered', 'dismissed')
    if (mayTransfer) setPreference(account, 'historyOffered', 'dismissed')
  }
  const kind = mayRestore ? 'restore' : 'history'
  return (
    <Banner kind={kind} icon="download" action={action} instead={instead} onDismiss={dismiss}>
      {t('You can bring your earlier messages to this device.')}
    </Banner>
  )
}

function Stopped({ status }: { status?: BackupStatus | 'off' }) {
  const session = useSession()
  const { show } = useShell()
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

/**
 * Suggests a backup unless one of the other `devices` has one. If the server accepts no backups, it shows `children`
 * instead.
 */
export function BackupBanner({ devices, children }: { devices?: DeviceInfo[]; children: ComponentChildren }) {
  const list = useUndecided(useStatus())
  if (!list || !devices) return null
  if (list.backups.some(backup => devices.some(({ deviceId }) => deviceId === backup.deviceId))) return null
  return list.quota === 0 ? <>{children}</> : <Risk />
}

/** Warns that chats can be lost. A dismissed warning returns at the next start; only “No backup” ends it. */
function Risk() {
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
      {t(
        'If you lose your device and have no backup, you can lose the history of {count, plural, one {# chat} other {# chats}}.',
        { count },
      )}
    </Banner>
  )
}
