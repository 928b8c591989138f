import { useContext, useState } from 'preact/hooks'
import { ShellContext } from '../session/shell.js'
import { deviceName } from '../text/format.js'
import { Dialog } from '../ui/Dialog.js'
import { useLoaded } from '../ui/hooks.js'

const ANSWERS = [
  {
    retire: true,
    title: 'Lost or broken',
    text: 'Also if you no longer use it. Everybody still gets the messages that it has sent.',
  },
  {
    retire: false,
    title: 'Somebody else can use it',
    text: 'It was stolen while unlocked, or is not yours. People who have been offline may miss its messages, and its invitation links stop working.',
  },
]

interface Props {
  deviceId: string
  /** The user has just said that it is not theirs. */
  isForeign?: boolean
  onRemove: (retire: boolean) => void
  onClose: () => void
}

/** The removal ends the device's key, but its browser may still be signed in at the account's own server. */
function LockOut() {
  const account = useContext(ShellContext)?.account
  const { value: page } = useLoaded(async () => account?.securityPage?.(), [])
  return (
    <p>
      Removing locks the device out. To keep whoever has it from signing in again, also open{' '}
      {page ? (
        <a href={page} target="_blank" rel="noopener noreferrer">
          your account at {new URL(page).host}
        </a>
      ) : (
        'your account on the site where you enter your password'
      )}
      . There, sign out any device that you do not have, and change your password.
    </p>
  )
}

/** Asks whether a device was stolen. Deleting a key makes other people's devices ask questions, so it is not preselected. */
export function RemoveDeviceDialog({ deviceId, isForeign, onRemove, onClose }: Props) {
  const [retire, setRetire] = useState(!isForeign)
  return (
    <Dialog title={`Remove ${deviceName(deviceId)}?`} onClose={onClose}>
      <p id="stolen-question">It stops receiving messages. What has happened to it?</p>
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
      <LockOut />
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
