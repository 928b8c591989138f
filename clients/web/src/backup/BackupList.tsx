import type { BackupInfo } from '@catbird/client/backup'
import { useDevices } from '../session/devices.js'
import { useSession } from '../session/session.js'
import { dayOrTime, deviceName, formatSize } from '../text/format.js'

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
    if (backup.deviceId === me.deviceId) return backup.own ? 'This device' : 'This device, earlier'
    return isOther(backup) ? deviceName(backup.deviceId) : devices ? 'An earlier device' : 'Another device'
  }
  const shown = (devices ?? error) ? backups : undefined
  return (
    <ul class="card" aria-label="Backups">
      {!shown?.length && <li class="muted">{shown ? 'You have no backup.' : 'Loading…'}</li>}
      {shown?.map(backup => (
        <li key={backup.id}>
          <div>
            <strong>{titleOf(backup)}</strong>
            <small>
              Saved {dayOrTime(backup.updatedAt)} · {formatSize(backup.size)}
            </small>
            {onDelete && isInUse(backup) && <small>To delete it, use that device, or remove the device first.</small>}
          </div>
          {onDelete && !isInUse(backup) && (
            <button
              class="danger"
              aria-label={`Delete the backup: ${titleOf(backup)}`}
              onClick={() => {
                onDelete(backup)
              }}
            >
              Delete
            </button>
          )}
        </li>
      ))}
    </ul>
  )
}
