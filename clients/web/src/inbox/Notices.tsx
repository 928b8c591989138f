import type { DeviceInfo } from '@catbird/client'
import { ownHistoryRequest, watchHistoryRequests, type HistoryRequest } from '@catbird/client/archive'
import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import { devicesChanged, forgetDevice, useDevices, type OwnDevices } from '../devices.js'
import { deviceName } from '../format.js'
import { CreateBackup } from '../history/Backup.js'
import { ReceiveHistory, SendHistory } from '../history/Transfer.js'
import { useEvents, useLoaded } from '../hooks.js'
import { Update } from '../install/Update.js'
import { NotificationOffer } from '../notifications/Notifications.js'
import { preference, setPreference, usePreference } from '../preferences.js'
import { navigate, SETTINGS } from '../route.js'
import { useSession } from '../session.js'
import { useShell } from '../shell.js'
import { toast } from '../ui/index.js'
import { Notice } from './Notice.js'

/** A reconnect that is faster than this needs no notice. */
const OFFLINE_AFTER_MS = 2000
const MAX_NEW_DEVICES = 10

/** What concerns the whole device, above both panes. */
export function Notices() {
  const { value: devices } = useDevices()
  return (
    <div class="notices" role="status">
      <Offline />
      <NewDevices devices={devices?.all} />
      <HistoryRequests others={devices?.others} />
      <HistoryOffer devices={devices} />
      <LostDevices lost={devices?.lost} />
      <Eviction />
      <NotificationOffer />
      <Update />
    </div>
  )
}

function Offline() {
  const { me } = useSession()
  const [shown, setShown] = useState(false)
  const [networked, setNetworked] = useState(true) // A local server also works without a network.
  useEvents(me, 'online')
  useEffect(() => {
    const controller = new AbortController()
    for (const event of ['online', 'offline'])
      addEventListener(
        event,
        () => {
          setNetworked(navigator.onLine)
        },
        { signal: controller.signal },
      )
    return () => {
      controller.abort()
    }
  }, [])
  const offline = !me.online || !networked
  useEffect(() => {
    const timer = setTimeout(
      () => {
        setShown(offline)
      },
      offline ? OFFLINE_AFTER_MS : 0,
    )
    return () => {
      clearTimeout(timer)
    }
  }, [offline])
  return shown ? <Notice icon="clock">You are offline. Messages are sent when the connection is back.</Notice> : null
}

/** The client reports a device only once, so the notice is stored until the user has seen it or the device is gone. */
function NewDevices({ devices = [] }: { devices?: DeviceInfo[] }) {
  const { me } = useSession()
  const { account } = useShell()
  const parse = (stored: string) => stored.split('\n').filter(Boolean)
  const reported = parse(usePreference(account, 'newDevices'))
  const names = devices
    .filter(({ deviceId }) => reported.includes(deviceId) || reported.includes(deviceName(deviceId)))
    .map(({ deviceId }) => deviceName(deviceId))
  useLayoutEffect(
    () =>
      me.on('device', ({ did, deviceId }) => {
        if (did !== me.did) return
        const all = new Set([...parse(preference(account, 'newDevices')), deviceId])
        setPreference(account, 'newDevices', [...all].slice(-MAX_NEW_DEVICES).join('\n'))
      }),
    [me],
  )
  if (names.length === 0) return null
  const dismiss = () => {
    setPreference(account, 'newDevices', '')
  }
  const review = () => {
    dismiss()
    navigate(SETTINGS)
  }
  return (
    <Notice icon="warning" action={['Review', review]} onDismiss={dismiss}>
      New on your account: <strong>{names.join(', ')}</strong>. Is it yours?
    </Notice>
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
  return (
    <>
      {requests
        .filter(({ status }) => status !== 'sent')
        .filter(request => others.some(({ deviceId }) => deviceId === request.deviceId))
        .map(request => (
          <Notice
            key={request.id}
            icon="device"
            action={[
              'Answer',
              () => {
                show(<SendHistory request={request} />)
              },
            ]}
          >
            <strong>{deviceName(request.deviceId)}</strong> asks for your message history.
          </Notice>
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
  const [source] = [...(devices?.older ?? [])].sort((a, b) => (b.lastSeenAt ?? '').localeCompare(a.lastSeenAt ?? ''))
  // It is a question, because a device that has lost its data stays listed.
  const offer = unfinished
    ? 'The transfer of your history is not finished.'
    : !offered && source && `Still have ${deviceName(source.deviceId)}? It can send your history.`
  if (!offer || offered === 'dismissed') return null
  return (
    <Notice
      icon="download"
      action={[
        'Get history',
        () => {
          show(<ReceiveHistory />)
        },
      ]}
      onDismiss={() => {
        setPreference(account, 'historyOffered', 'dismissed')
      }}
    >
      {offer}
    </Notice>
  )
}

/** Until an earlier device of this browser is removed, senders take their messages for delivered. */
function LostDevices({ lost = [] }: { lost?: DeviceInfo[] }) {
  const { me } = useSession()
  const { account } = useShell()
  if (lost.length === 0) return null
  const remove = async () => {
    for (const { deviceId } of lost) {
      await me.removeDevice(deviceId, { retire: true })
      forgetDevice(account, deviceId)
    }
  }
  return (
    <Notice icon="warning" action={['Remove', () => void remove().catch(toast).finally(devicesChanged)]}>
      This browser no longer has the data of{' '}
      <strong>{lost.map(({ deviceId }) => deviceName(deviceId)).join(', ')}</strong>, which your account still lists. A
      backup can bring your messages back.
    </Notice>
  )
}

/** Asks the browser not to evict the keys and messages when space runs low, and suggests a backup if it refuses. */
function Eviction() {
  const { me } = useSession()
  const { account, show } = useShell()
  const suggested = usePreference(account, 'backupSuggested')
  const { value: persistent, error } = useLoaded(() => navigator.storage.persist(), [])
  useEvents(me, 'conversation', 'change')
  const isRefused = persistent === false || error !== undefined
  if (!isRefused || suggested || !me.conversations().some(({ info }) => info.lastMessage)) return null
  return (
    <Notice
      icon="warning"
      action={[
        'Back up',
        () => {
          show(<CreateBackup />)
        },
      ]}
      onDismiss={() => {
        setPreference(account, 'backupSuggested', 'dismissed')
      }}
    >
      This browser may erase your messages to free space. Keep a backup.
    </Notice>
  )
}
