import { useContext, useState } from 'preact/hooks'
import { useRequests } from '../join/requests.js'
import { useSession } from '../session/session.js'
import { ShellContext } from '../session/shell.js'
import { deviceName, formatList } from '../text/format.js'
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
      'It was stolen while unlocked, or is not yours. New members and people who have been offline may miss its messages, and its invitation links stop working.',
    ),
  },
]

interface Props {
  deviceId: string
  /** The user has just answered that the device is not theirs. */
  isForeign?: boolean
  onRemove: (retire: boolean) => void
  onClose: () => void
}

/** Links to the account's PDS. Removal revokes the device's key, but its browser may still be signed in there. */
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

/**
 * Names the people who ask to join. Removing a device ends its links and their requests, so this is the last chance to
 * see the names.
 */
function Waiting({ dids }: { dids: string[] }) {
  const { shortNameOf } = useSession()
  return (
    <p>
      {t('These people are waiting to join, and may need a new link: {names}.', {
        names: formatList(dids.map(shortNameOf)),
      })}
    </p>
  )
}

/**
 * Asks whether somebody else can use a device. That answer deletes the device's key, which makes other people's devices
 * ask questions, so it is preselected only for a device that is not the user's.
 */
export function RemoveDeviceDialog({ deviceId, isForeign, onRemove, onClose }: Props) {
  const [retire, setRetire] = useState(!isForeign)
  const waiting = [...new Set(useRequests().incoming.map(({ did }) => did))]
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
      {!retire && !isForeign && (
        <p>
          {t(
            'Afterwards, send your last messages again. Members may be asked to approve you, or people whom you have recently let in.',
          )}
        </p>
      )}
      {!retire && waiting.length > 0 && <Waiting dids={waiting} />}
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
