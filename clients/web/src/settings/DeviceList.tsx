import type { DeviceInfo } from '@catbird/client'
import { dayOrTime, deviceName } from '../format.js'
import { useAction } from '../hooks.js'
import { Problem } from '../ui/Form.js'
import { confirm, Icon } from '../ui/index.js'

interface Props {
  devices?: DeviceInfo[]
  problem?: string
  /** The id of this device. */
  own?: string
  remove: (deviceId: string) => Promise<void>
}

export function DeviceList({ devices, problem, own, remove }: Props) {
  const action = useAction()
  async function ask(deviceId: string) {
    const text =
      'It stops receiving messages. If it was lost or stolen, also end its session at your account’s server, or it can come back.'
    if (await confirm({ title: `Remove ${deviceName(deviceId)}?`, text, action: 'Remove device' }))
      await remove(deviceId)
  }
  return (
    <>
      <ul class="card" aria-label="Devices">
        {!devices && <li class="muted">{problem ? 'Not available' : 'Loading…'}</li>}
        {devices?.map(({ deviceId, registeredAt, lastSeenAt }) => (
          <li key={deviceId}>
            <Icon name="device" />
            <div>
              <strong>{deviceName(deviceId)}</strong>
              {registeredAt && <small>Added {dayOrTime(registeredAt)}</small>}
              {lastSeenAt && deviceId !== own && <small>Last seen {dayOrTime(lastSeenAt)}</small>}
            </div>
            {deviceId === own ? (
              <span class="this-device">This device</span>
            ) : (
              <button
                class="danger"
                aria-label={`Remove ${deviceName(deviceId)}`}
                onClick={() => {
                  action.run(() => ask(deviceId))
                }}
              >
                Remove
              </button>
            )}
          </li>
        ))}
      </ul>
      <Problem text={action.error || problem} />
    </>
  )
}
