import { useContext, useState } from 'preact/hooks'
import { ShellContext } from '../session/shell.js'
import { deviceName } from '../text/format.js'
import { t } from '../text/translate.js'
import { Dialog } from '../ui/Dialog.js'
import { useLoaded } from '../ui/hooks.js'
import { rich } from '../ui/rich.js'

const answers = () => [
  {
    retire: true,
    title: t('Lost or broken'),
    text: t('Also if you no longer use it. Everybody still gets the messages that it has sent.'),
  },
  {
    retire: false,
    title: t('Somebody else can use it'),
    text: t(
      'It was stolen while unlocked, or is not yours. People who have been offline may miss its messages, and its invitation links stop working.',
    ),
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
      {t('Removing locks the device out.')}{' '}
      {page
        ? rich('To keep whoever has it from signing in again, also open <link>your account at {host}</link>.', {
            host: new URL(page).host,
            link: parts => (
              <a href={page} target="_blank" rel="noopener noreferrer">
                {parts}
              </a>
            ),
          })
        : t(
            'To keep whoever has it from signing in again, also open your account on the site where you enter your password.',
          )}{' '}
      {t('There, sign out any device that you do not have, and change your password.')}
    </p>
  )
}

/** Asks whether a device was stolen. Deleting a key makes other people's devices ask questions, so it is not preselected. */
export function RemoveDeviceDialog({ deviceId, isForeign, onRemove, onClose }: Props) {
  const [retire, setRetire] = useState(!isForeign)
  return (
    <Dialog title={t('Remove {device}?', { device: deviceName(deviceId) })} onClose={onClose}>
      <p id="stolen-question">{t('It stops receiving messages. What has happened to it?')}</p>
      <div class="answers" role="radiogroup" aria-labelledby="stolen-question">
        {answers().map(answer => (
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
          {t('Cancel')}
        </button>
        <button
          class="primary danger"
          onClick={() => {
            onClose()
            onRemove(retire)
          }}
        >
          {t('Remove device')}
        </button>
      </div>
    </Dialog>
  )
}
