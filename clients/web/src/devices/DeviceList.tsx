import type { DeviceInfo, RemoveDeviceOptions } from '@catbird/client'
import { useState } from 'preact/hooks'
import { dayOrTime, deviceName } from '../text/format.js'
import { Problem } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Icon } from '../ui/index.js'
import { RemoveDeviceDialog } from './RemoveDeviceDialog.js'

interface Props {
  devices?: DeviceInfo[]
  problem?: string
  /** The id of this device. */
  own?: string
  remove: (deviceId: string, how: RemoveDeviceOptions) => Promise<unknown>
}

export function DeviceList({ devices, problem, own, remove }: Props) {
  const action = useAction()
  const [chosen, choose] = useState<string>()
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
                aria-disabled={action.busy}
                aria-label={`Remove ${deviceName(deviceId)}`}
                onClick={() => {
                  if (!action.busy) choose(deviceId)
                }}
              >
                Remove
              </button>
            )}
          </li>
        ))}
      </ul>
      <Problem text={action.error || problem} />
      {chosen !== undefined && (
        <RemoveDeviceDialog
          deviceId={chosen}
          onRemove={retire => {
            action.run(() => remove(chosen, { retire }))
          }}
          onClose={() => {
            choose(undefined)
          }}
        />
      )}
    </>
  )
}
