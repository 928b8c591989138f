import type { DeviceInfo } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { CreateBackup, useBackupComponents } from '../backup/load.js'
import { Update } from '../install/Update.js'
import { NotificationBanner } from '../notifications/Notifications.js'
import { askAbout, devicesChanged, useDevices, type OwnDevices } from '../session/devices.js'
import { useOffline } from '../session/offline.js'
import { setPreference, usePreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { useEvents, useLoaded } from '../ui/hooks.js'
import { toast } from '../ui/index.js'

/** The banners about the whole device. `OneBar` defines their order. */
export function Banners({ children }: { children?: ComponentChildren }) {
  const { me } = useSession()
  const { account } = useShell()
  const { value: devices } = useDevices()
  const backup = useBackupComponents()
  useLayoutEffect(
    () =>
      me.on('device', ({ did, deviceId }) => {
        if (did === me.did) askAbout(account, [deviceId])
      }),
    [me],
  )
  return (
    <div class="banners" role="status">
      {children}
      {useOffline() && (
        <Banner kind="offline" icon="clock">
          {t('You are offline. Messages are sent when the connection is back.')}
        </Banner>
      )}
      <LostDevices lost={devices?.lost} />
      <Update />
      {backup && <backup.Banners devices={devices} />}
      <Eviction devices={devices} />
      <NotificationBanner />
    </div>
  )
}

/** Asks the user to remove this browser's earlier devices. Until then, senders count their messages as delivered. */
function LostDevices({ lost = [] }: { lost?: DeviceInfo[] }) {
  const { perform } = useShell()
  if (lost.length === 0) return null
  const remove = async () => {
    for (const { deviceId } of lost) if (!(await perform('removeDevice', deviceId, { retire: true }))) return
  }
  return (
    <Banner
      kind="lostDevices"
      icon="warning"
      action={[t('Remove'), () => void remove().catch(toast).finally(devicesChanged)]}
    >
      {t(
        'This browser no longer has the data of your earlier sign-in. Remove that sign-in, so that others can send again what you have missed.',
      )}
    </Banner>
  )
}

/** Asks the browser not to evict the keys and messages when space runs low, and suggests a backup. */
function Eviction({ devices }: { devices?: OwnDevices }) {
  const { me } = useSession()
  const { account, show } = useShell()
  const suggested = usePreference(account, 'backupSuggested')
  const { value: persistent, error } = useLoaded(() => navigator.storage.persist(), [])
  const backup = useBackupComponents()
  useEvents(me, 'conversation', 'change')
  const isRefused = persistent === false || error !== undefined
  if (!backup || !me.conversations().some(({ info }) => info.lastMessage)) return null
  const toFile = isRefused && !suggested && (
    <Banner
      kind="backup"
      icon="warning"
      action={[
        t('Back up'),
        () => {
          show(<CreateBackup />)
        },
      ]}
      onDismiss={() => {
        setPreference(account, 'backupSuggested', 'dismissed')
      }}
    >
      {t('This browser may erase your messages to free space. Keep a backup.')}
    </Banner>
  )
  return <backup.BackupBanner devices={devices?.others}>{toFile}</backup.BackupBanner>
}
