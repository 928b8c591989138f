import type { DeviceInfo, RemoveDeviceOptions } from '@catbird/client'
import { useState } from 'preact/hooks'
import { dayOrTime, deviceName } from '../text/format.js'
import { t } from '../text/translate.js'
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
      <ul class="card" aria-label={t('Devices')}>
        {!devices && <li class="muted">{problem ? t('Not available') : t('Loading…')}</li>}
        {devices?.map(({ deviceId, registeredAt, lastSeenAt }) => (
          <li key={deviceId}>
            <Icon name="device" />
            <div>
              <strong>{deviceName(deviceId)}</strong>
              {registeredAt && <small>{t('Added {date}', { date: dayOrTime(registeredAt) })}</small>}
              {lastSeenAt && deviceId !== own && (
                <small>{t('Last seen {date}', { date: dayOrTime(lastSeenAt) })}</small>
              )}
            </div>
            {deviceId === own ? (
              <span class="this-device">{t('This device')}</span>
            ) : (
              <button
                class="danger"
                aria-disabled={action.busy}
                aria-label={t('Remove {device}', { device: deviceName(deviceId) })}
                onClick={() => {
                  if (!action.busy) choose(deviceId)
                }}
              >
                {t('Remove')}
              </button>
            )}
          </li>
        ))}
      </ul>
      <Problem text={action.error || problem} unasked={!action.error} />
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
