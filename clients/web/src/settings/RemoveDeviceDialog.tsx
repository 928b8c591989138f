import { useState } from 'preact/hooks'
import { deviceName } from '../format.js'
import { Dialog } from '../ui/Dialog.js'

const ANSWERS = [
  {
    retire: true,
    title: 'No, I just stopped using it',
    text: 'Everybody still gets the messages that it has sent.',
  },
  {
    retire: false,
    title: 'Yes, it is lost, stolen or not mine',
    text: 'People who have been offline may miss its messages. First end its session at your account’s server, or it can come back.',
  },
]

interface Props {
  deviceId: string
  onRemove: (retire: boolean) => void
  onClose: () => void
}

/** Asks whether a device was stolen. Unless the user says no, it counts as stolen. */
export function RemoveDeviceDialog({ deviceId, onRemove, onClose }: Props) {
  const [retire, setRetire] = useState(false)
  return (
    <Dialog title={`Remove ${deviceName(deviceId)}?`} onClose={onClose}>
      <p id="stolen-question">It stops receiving messages. Could somebody else have this device?</p>
      <div class="answers" role="radiogroup" aria-labelledby="stolen-question">
        {ANSWERS.map(answer => (
          <label key={answer.title} class="check">
            <input
              type="radio"
              name="stolen"
              checked={retire === answer.retire}
              onChange={() => {
                setRetire(answer.retire)
              }}
            />
            <span>
              <strong>{answer.title}</strong>
              <small>{answer.text}</small>
            </span>
          </label>
        ))}
      </div>
      <div class="dialog-actions">
        <button autofocus onClick={onClose}>
          Cancel
        </button>
        <button
          class="primary danger"
          onClick={() => {
            onClose()
            onRemove(retire)
          }}
        >
          Remove device
        </button>
      </div>
    </Dialog>
  )
}
