import type { DeviceInfo } from '@catbird/client'
import { ownHistoryRequest, watchHistoryRequests, type HistoryRequest } from '@catbird/client/archive'
import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { CreateBackup } from '../backup/FileBackup.js'
import { useBackupComponents } from '../backup/load.js'
import { NewDevice } from '../devices/NewDevice.js'
import { Update } from '../install/Update.js'
import { NotificationOffer } from '../notifications/Notifications.js'
import { navigate, SETTINGS } from '../platform/route.js'
import { devicesChanged, useDevices, type OwnDevices } from '../session/devices.js'
import { useOffline } from '../session/offline.js'
import { setPreference, usePreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { deviceName } from '../text/format.js'
import { t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { useEvents, useLoaded } from '../ui/hooks.js'
import { toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'

/** The banners about the whole device. `OneBar` has their order. */
export function Notices({ children }: { children?: ComponentChildren }) {
  const { value: devices } = useDevices()
  const backup = useBackupComponents()
  return (
    <div class="notices" role="status">
      {children}
      {useOffline() && (
        <Banner kind="offline" icon="clock">
          {t('You are offline. Messages are sent when the connection is back.')}
        </Banner>
      )}
      <HistoryRequests others={devices?.others} />
      <NewDevice devices={devices?.all} />
      <LostDevices lost={devices?.lost} />
      <Update />
      {backup && <backup.Urgent />}
      <HistoryOffer devices={devices} />
      <OldDevice devices={devices} />
      <Eviction devices={devices} />
      <NotificationOffer />
    </div>
  )
}

function HistoryRequests({ others = [] }: { others?: DeviceInfo[] }) {
  const { me } = useSession()
  const { show } = useShell()
  const [requests, setRequests] = useState<HistoryRequest[]>([])
  useEffect(() => watchHistoryRequests(me, setRequests, console.warn), [me])
  useEffect(() => {
    if (requests.length > 0) devicesChanged() // The requester may be new.
  }, [requests])
  const backup = useBackupComponents()
  if (!backup) return null
  return (
    <>
      {requests
        .filter(({ status }) => status !== 'sent')
        .filter(request => others.some(({ deviceId }) => deviceId === request.deviceId))
        .sort((a, b) => b.createdAt.localeCompare(a.createdAt))
        .map(request => (
          <Banner
            kind="historyRequest"
            key={request.id}
            icon="device"
            action={[
              t('Answer'),
              () => {
                show(<backup.SendHistory request={request} />)
              },
            ]}
          >
            {rich('{device} asks for your message history.', {
              device: <strong>{deviceName(request.deviceId)}</strong>,
            })}
          </Banner>
        ))}
    </>
  )
}

/** Offers a transfer to a device that is not the account's first, and to one whose transfer was interrupted. */
function HistoryOffer({ devices }: { devices?: OwnDevices }) {
  const { me } = useSession()
  const { account, show } = useShell()
  const offered = usePreference(account, 'historyOffered')
  const { value: unfinished } = useLoaded(async () => (await ownHistoryRequest(me))?.confirmed, [me, offered])
  const isOffered = !offered && devices !== undefined && devices.older.length > 0
  const offer = unfinished
    ? t('The transfer of your history is not finished.')
    : isOffered && t('You can copy your earlier messages from a device that has them.')
  const backup = useBackupComponents()
  if (!backup || !offer || offered === 'dismissed') return null
  return (
    <Banner
      kind="history"
      icon="download"
      action={[
        t('Get history'),
        () => {
          show(<backup.ReceiveHistory />)
        },
      ]}
      onDismiss={() => {
        setPreference(account, 'historyOffered', 'dismissed')
      }}
    >
      {offer}
    </Banner>
  )
}

/** Whoever restores a backup has often lost a device, which stays signed in until it is removed. */
function OldDevice({ devices }: { devices?: OwnDevices }) {
  const { account } = useShell()
  if (usePreference(account, 'historyOffered') !== 'restored' || !devices?.older.length) return null
  const dismiss = () => {
    setPreference(account, 'historyOffered', 'dismissed')
  }
  const open = () => {
    dismiss()
    navigate(SETTINGS)
  }
  return (
    <Banner kind="oldDevice" icon="device" action={[t('Devices'), open]} onDismiss={dismiss}>
      {t('Your other device is still signed in. If it is lost, remove it.')}
    </Banner>
  )
}

/** Until an earlier device of this browser is removed, senders take their messages for delivered. */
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
  return <backup.Offer devices={devices?.others}>{toFile}</backup.Offer>
}
