import { Catbird, CatbirdError } from '@catbird/client'
import { useContext, useState } from 'preact/hooks'
import { backUpBeforeSignOut, CreateBackup } from '../backup/load.js'
import { DeviceList } from '../devices/DeviceList.js'
import { whomToAsk } from '../join/status.js'
import type { Account } from '../session/account.js'
import type { Perform } from '../session/confirm.js'
import { othersAmong } from '../session/devices.js'
import { SessionContext } from '../session/session.js'
import { ShellContext } from '../session/shell.js'
import { DeleteAccount } from '../settings/DeleteAccount.js'
import { confirmErasing, confirmSignOut } from '../settings/signout.js'
import { noteDevices } from '../text/devicenames.js'
import { codeOf, describeForHost } from '../text/errors.js'
import { sentences, t } from '../text/translate.js'
import { Problem } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { Dialog } from '../ui/index.js'
import { Screen } from '../ui/Screen.js'

export const REFUSALS: string[] = ['AccountBanned', 'AccountInactive', 'AccountNotAllowed']

const explanations = (error: unknown): Partial<Record<string, [title: string, text?: string]>> => ({
  SignedOut: [t('Confirm that it is you'), t('Sign in to set up this browser.')],
  PdsTooOld: [t('Your account’s server is too old')],
  TooManyDevices: [t('You have too many devices'), t('Remove one that you no longer use, to make room for this one.')],
  DeviceRemoved: [
    t('This device was removed'),
    t(
      'It no longer sends or receives messages, but keeps those that it has. To chat here again, erase it and sign in. If you did not remove it, change your password, and remove any device that is not yours.',
    ),
  ],
  AccountDeleted: [
    t('Your chat account was deleted'),
    t(
      'This device still has its messages. Do you want to erase them? Until you do, anybody who uses this browser can read them.',
    ),
  ],
  AccountBanned: [
    t('Your account is banned'),
    t('The operator of this service has banned it. Contact them if that is a mistake.'),
  ],
  AccountNotAllowed: [
    t('This service is private'),
    sentences(t('You need an invitation link, or permission.'), whomToAsk(error instanceof CatbirdError ? error : {})),
  ],
  AccountInactive: [
    t('Your account is not active'),
    t('Its server reports it as deactivated, suspended or deleted. Activate it there, and then try again.'),
  ],
  StoreLocked: [t('Another tab does not respond'), t('Close the other tabs of Catbird, and try again.')],
  StoreTooNew: [
    t('This page is out of date'),
    t('A newer version of Catbird has stored your messages. Reload the page.'),
  ],
  StoreFailed: [
    t('Messages cannot be stored'),
    t(
      'The browser has cut off this site from its storage. Try again. If that does not help, restart the browser, and let this site store data.',
    ),
  ],
  DiskFull: [t('Messages cannot be stored'), t('The disk is full. Free some space, and try again.')],
  AppFailed: [t('Catbird has stopped')],
  Closed: [t('Catbird has stopped'), t('You may have signed out in another tab.')],
})

/** An error from another tab has only a code and a message. */
const isDiskFull = (error: unknown) => codeOf(error) === 'StoreFailed' && String(error).includes('QuotaExceededError')

const kindOf = (error: unknown) => (isDiskFull(error) ? 'DiskFull' : (codeOf(error) ?? ''))

export const titleOf = (error: unknown) => explanations(error)[kindOf(error)]?.[0] ?? t('Catbird cannot start')

interface Props {
  error: unknown
  account: Account
  perform: Perform
  /** Erases the device, and sets up a new one. */
  onRestart: () => void
  onSignOut: () => void
  /** Erases the device of a deleted account. */
  onErase: () => void
  /** Set if the client is open. The explanation is then a dialog above its messages. */
  onClose?: () => void
}

/** Explains why the client is not running or cannot connect, and shows the way out. */
export function Failure({ error, account, perform, onRestart, onSignOut, onErase, onClose }: Props) {
  const code = kindOf(error)
  const shell = useContext(ShellContext)
  const action = useAction()
  const backUp =
    shell &&
    (() => {
      shell.show(<CreateBackup />)
    })
  const session = useContext(SessionContext)
  // The server has deleted the backups with the account.
  const aboutBackup = async () => (session && code !== 'AccountDeleted' ? backUpBeforeSignOut(session) : undefined)
  const erases = (erase: () => void) => () => {
    action.run(async () => {
      if (await confirmErasing(t('Erase'), backUp, await aboutBackup())) erase()
    })
  }
  const signOut = async () => {
    const others = async () => othersAmong(noteDevices(await Catbird.listDevices(await account.options())), account)
    const about = await aboutBackup()
    const asked =
      code === 'DeviceRemoved'
        ? confirmErasing(t('Sign out and erase'), backUp, about)
        : confirmSignOut(others(), undefined, backUp, about)
    if (await asked) onSignOut()
  }
  const signIn = () => {
    action.run(() => account.signInAgain())
  }
  const remedies: Partial<Record<string, [label: string, onClick: () => void]>> = {
    SignedOut: [t('Sign in'), signIn],
    PdsTooOld: [t('Sign in again'), signIn],
    DeviceRemoved: [t('Erase and start again'), erases(onRestart)],
    AccountDeleted: [t('Erase the messages'), erases(onErase)],
  }
  const [label, onClick] = remedies[code] ?? [
    t('Try again'),
    () => {
      location.reload()
    },
  ]
  const content = (
    <>
      <p class="muted">{explanations(error)[code]?.[1] ?? describeForHost(error)}</p>
      {onClose && (
        <div class="dialog-actions">
          <button onClick={backUp}>{t('Back up')}</button>
          <button class="primary" autofocus onClick={onClose}>
            {t('Read your messages')}
          </button>
        </div>
      )}
      {code === 'TooManyDevices' && <DeviceChoice account={account} perform={perform} />}
      <Problem text={action.error} />
      <div class="dialog-actions">
        <button class={onClose ? undefined : 'primary'} aria-disabled={action.busy} onClick={onClick}>
          {label}
        </button>
        {code !== 'AccountDeleted' && (
          <button
            aria-disabled={action.busy}
            onClick={() => {
              action.run(signOut)
            }}
          >
            {t('Sign out')}
          </button>
        )}
      </div>
      {REFUSALS.includes(code) && <OwnData perform={perform} />}
    </>
  )
  if (!onClose) return <Screen title={titleOf(error)}>{content}</Screen>
  return (
    <Dialog title={titleOf(error)} onClose={onClose}>
      {content}
    </Dialog>
  )
}

/** Lets an account that the service refuses export or delete its data. */
function OwnData({ perform }: Pick<Props, 'perform'>) {
  const { busy, error, run } = useAction()
  const [deleting, setDeleting] = useState(false)
  return (
    <>
      <p class="muted">
        {t('If you have used this service before, you can still export or delete what it holds about you.')}
      </p>
      <Problem text={error} />
      <div class="dialog-actions">
        <button
          aria-disabled={busy}
          onClick={() => {
            run(() => perform('exportAccount'))
          }}
        >
          {t('Export your data')}
        </button>
        <button
          onClick={() => {
            setDeleting(true)
          }}
        >
          {t('Delete your data')}
        </button>
      </div>
      {deleting && (
        <DeleteAccount
          onDelete={() => perform('deleteAccount')}
          onClose={() => {
            setDeleting(false)
          }}
        />
      )}
    </>
  )
}

function DeviceChoice({ account, perform }: Pick<Props, 'account' | 'perform'>) {
  const devices = useLoaded(async () => noteDevices(await Catbird.listDevices(await account.options())), [account])
  return (
    <DeviceList
      devices={devices.value}
      problem={devices.error}
      remove={(id, how) => perform('removeDevice', id, how)}
    />
  )
}
