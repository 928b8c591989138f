// The banners that ask whether another device is the user's, and that show its request for the history.
import { watchHistoryRequests, type HistoryRequest } from '@catbird/client/archive'
import { useEffect, useState } from 'preact/hooks'
import { RemoveDeviceDialog } from '../devices/RemoveDeviceDialog.js'
import { devicesChanged, recognizeDevice, useUnanswered, type OwnDevices } from '../session/devices.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { dayOrTime, deviceName } from '../text/format.js'
import { t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'
import { SendHistory } from './Transfer.js'

export function OtherDevices({ devices }: { devices?: OwnDevices }) {
  const { me } = useSession()
  const { account, show, hide, perform } = useShell()
  const [requests, setRequests] = useState<HistoryRequest[]>([])
  const [answered, setAnswered] = useState<string>()
  useEffect(() => watchHistoryRequests(me, setRequests, console.warn), [me])
  useEffect(() => {
    if (requests.length > 0) devicesChanged() // The request may come from a device that is not listed yet.
  }, [requests])
  const unanswered = useUnanswered(devices?.all)
  const waiting = requests
    .filter(({ id, status }) => status !== 'sent' && id !== answered)
    .filter(request => devices?.others.some(({ deviceId }) => deviceId === request.deviceId))
    .sort((a, b) => b.createdAt.localeCompare(a.createdAt))
  const requestOf = (device: { deviceId: string }) => waiting.find(({ deviceId }) => deviceId === device.deviceId)
  const answer = (request?: HistoryRequest) => {
    if (!request) return
    const askAgain = () => {
      setAnswered(id => (id === request.id ? undefined : id))
    }
    setAnswered(request.id)
    show(<SendHistory request={request} onUnfinished={askAgain} />)
  }

  // A new device that asks for the history needs no second banner, because "Yes" leads to its request.
  const question = () => {
    const device = unanswered.find(requestOf) ?? unanswered[0]
    if (!device) return null
    const { deviceId, registeredAt = new Date().toISOString() } = device
    const yes = () => {
      recognizeDevice(account, deviceId)
      answer(requestOf(device))
    }
    const no = () => {
      const remove = (retire: boolean) => void perform('removeDevice', deviceId, { retire }).catch(toast)
      const isForeign = !devices?.older.includes(device)
      show(<RemoveDeviceDialog isForeign={isForeign} deviceId={deviceId} onRemove={remove} onClose={hide} />)
    }
    const subject = requestOf(device)?.id
    return (
      <Banner
        kind="otherDevice"
        key={deviceId}
        subject={subject}
        icon="warning"
        action={[t('Yes'), yes]}
        instead={[t('No'), no]}
      >
        {rich('{device} signed in ({date}). Is it yours, and do you still have it?', {
          device: <strong>{deviceName(deviceId)}</strong>,
          date: <time>{dayOrTime(registeredAt)}</time>,
        })}
      </Banner>
    )
  }
  const fromKnown = waiting.filter(request => !unanswered.some(one => one.deviceId === request.deviceId))
  return (
    <>
      {question()}
      {fromKnown.map(request => (
        <Banner
          kind="historyRequest"
          key={request.id}
          icon="device"
          action={[
            t('Answer'),
            () => {
              answer(request)
            },
          ]}
        >
          {rich('{device} asks for your message history.', { device: <strong>{deviceName(request.deviceId)}</strong> })}
        </Banner>
      ))}
    </>
  )
}
