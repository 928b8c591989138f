import type { BackupInfo } from '@catbird/client/backup'
import { useDevices } from '../session/devices.js'
import { useSession } from '../session/session.js'
import { dayOrTime, deviceName, formatSize } from '../text/format.js'
import { t } from '../text/translate.js'

interface Props {
  backups?: BackupInfo[]
  onDelete?: (backup: BackupInfo) => void
}

export function BackupList({ backups, onDelete }: Props) {
  const { me } = useSession()
  const { value: devices, error } = useDevices()
  const isOther = ({ deviceId }: BackupInfo) => devices?.others.some(other => other.deviceId === deviceId) === true
  const isInUse = ({ deviceId }: BackupInfo) =>
    deviceId !== me.deviceId && devices?.all.some(device => device.deviceId === deviceId) !== false
  function titleOf(backup: BackupInfo) {
    if (backup.deviceId === me.deviceId) return backup.own ? t('This device') : t('This device, earlier')
    return isOther(backup) ? deviceName(backup.deviceId) : devices ? t('An earlier device') : t('Another device')
  }
  const shown = (devices ?? error) ? backups : undefined
  return (
    <ul class="card" aria-label={t('Backups')}>
      {!shown?.length && <li class="muted">{shown ? t('You have no backup.') : t('Loading…')}</li>}
      {shown?.map(backup => (
        <li key={backup.id}>
          <div>
            <strong>{titleOf(backup)}</strong>
            <small>
              {t('Saved {date} · {size}', { date: dayOrTime(backup.updatedAt), size: formatSize(backup.size) })}
            </small>
            {onDelete && isInUse(backup) && (
              <small>{t('To delete it, use that device, or remove the device first.')}</small>
            )}
          </div>
          {onDelete && !isInUse(backup) && (
            <button
              class="danger"
              aria-label={t('Delete the backup: {name}', { name: titleOf(backup) })}
              onClick={() => {
                onDelete(backup)
              }}
            >
              {t('Delete')}
            </button>
          )}
        </li>
      ))}
    </ul>
  )
}
