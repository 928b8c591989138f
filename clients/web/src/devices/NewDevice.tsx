import type { DeviceInfo } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import type { Account } from '../session/account.js'
import { preference, setPreference, usePreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { deviceName } from '../text/format.js'
import { t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'
import { RemoveDeviceDialog } from './RemoveDeviceDialog.js'

const MAX_NEW_DEVICES = 10

const reported = (account: Account) => preference(account, 'newDevices').split('\n').filter(Boolean)

/** Release 0.3 has stored the start of a random id. */
const isEntryOf = (deviceId: string, entry: string) => [deviceId, `Device ${deviceId.slice(0, 8)}`].includes(entry)

/** Ends the question about a device that the user has recognized. */
export function recognizeDevice(account: Account, deviceId: string): void {
  const others = reported(account).filter(entry => !isEntryOf(deviceId, entry))
  setPreference(account, 'newDevices', others.join('\n'))
}

/** The client reports a device only once, so the question is stored until it is answered or the device is gone. */
export function NewDevice({ devices = [] }: { devices?: DeviceInfo[] }) {
  const { me } = useSession()
  const { account, show, hide, perform } = useShell()
  usePreference(account, 'newDevices')
  useLayoutEffect(
    () =>
      me.on('device', ({ did, deviceId }) => {
        if (did !== me.did) return
        const all = new Set([...reported(account), deviceId])
        setPreference(account, 'newDevices', [...all].slice(-MAX_NEW_DEVICES).join('\n'))
      }),
    [me],
  )
  const [device] = reported(account).flatMap(entry => devices.filter(({ deviceId }) => isEntryOf(deviceId, entry)))
  if (!device) return null
  const { deviceId } = device
  const yes = () => {
    recognizeDevice(account, deviceId)
  }
  const no = () => {
    const remove = (retire: boolean) => void perform('removeDevice', deviceId, { retire }).catch(toast)
    show(<RemoveDeviceDialog isForeign deviceId={deviceId} onRemove={remove} onClose={hide} />)
  }
  return (
    <Banner kind="newDevice" key={deviceId} icon="warning" action={[t('Yes'), yes]} instead={[t('No'), no]}>
      {rich('New on your account: {device}. Is it yours?', { device: <strong>{deviceName(deviceId)}</strong> })}
    </Banner>
  )
}
