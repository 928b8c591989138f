import { Catbird } from '@catbird/client'
import { useContext, useState } from 'preact/hooks'
import { CreateBackup } from '../backup/FileBackup.js'
import { DeviceList } from '../devices/DeviceList.js'
import type { Account } from '../session/account.js'
import type { Perform } from '../session/confirm.js'
import { othersAmong } from '../session/devices.js'
import { ShellContext } from '../session/shell.js'
import { DeleteAccount } from '../settings/DeleteAccount.js'
import { confirmErasing, confirmSignOut } from '../settings/signout.js'
import { noteDevices } from '../text/devicenames.js'
import { codeOf, describe } from '../text/errors.js'
import { Problem } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { Dialog } from '../ui/index.js'
import { Screen } from '../ui/Screen.js'

export const REFUSALS: string[] = ['AccountBanned', 'AccountInactive', 'AccountNotAllowed']

const EXPLANATIONS: Partial<Record<string, [title: string, text?: string]>> = {
  SignedOut: ['Confirm that it is you', 'Sign in to set up this browser.'],
  PdsTooOld: ['Your account’s server is too old'],
  TooManyDevices: ['You have too many devices', 'Remove one that you no longer use, to make room for this one.'],
  DeviceRemoved: [
    'This device was removed',
    'It no longer sends or receives messages, but keeps those that it has. To chat here again, erase it and sign in. If you did not remove it, change your password, and remove any device that is not yours.',
  ],
  AccountBanned: [
    'Your account is banned',
    'The operator of this service has banned it. Contact them if that is a mistake.',
  ],
  AccountNotAllowed: ['This service is private'], // The server's message says whom to ask.
  AccountInactive: [
    'Your account is not active',
    'Its server reports it as deactivated, suspended or deleted. Activate it there, and then try again.',
  ],
  StoreLocked: ['Another tab does not respond', 'Close the other tabs of Catbird, and try again.'],
  StoreTooNew: ['This page is out of date', 'A newer version of Catbird has stored your messages. Reload the page.'],
  StoreFailed: [
    'Messages cannot be stored',
    'The browser has cut off this site from its storage. Try again. If that does not help, restart the browser, and let this site store data.',
  ],
  DiskFull: ['Messages cannot be stored', 'The disk is full. Free some space, and try again.'],
  AppFailed: ['Catbird has stopped'],
  Closed: ['Catbird has stopped', 'You may have signed out in another tab.'],
}

/** An error from another tab has only a code and a message. */
const isDiskFull = (error: unknown) => codeOf(error) === 'StoreFailed' && String(error).includes('QuotaExceededError')

const kindOf = (error: unknown) => (isDiskFull(error) ? 'DiskFull' : (codeOf(error) ?? ''))

export const titleOf = (error: unknown) => EXPLANATIONS[kindOf(error)]?.[0] ?? 'Catbird cannot start'

interface Props {
  error: unknown
  account: Account
  perform: Perform
  /** Erases the device, and sets up a new one. */
  onRestart: () => void
  onSignOut: () => void
  /** Set if the client is open. The explanation is then a dialog above its messages. */
  onClose?: () => void
}

/** Explains why the client is not running or cannot connect, and offers the way out. */
export function Failure({ error, account, perform, onRestart, onSignOut, onClose }: Props) {
  const code = kindOf(error)
  const shell = useContext(ShellContext)
  const action = useAction()
  const backUp =
    shell &&
    (() => {
      shell.show(<CreateBackup />)
    })
  const restart = async () => {
    if (await confirmErasing('Erase', backUp)) onRestart()
  }
  const signOut = async () => {
    const others = async () => othersAmong(noteDevices(await Catbird.listDevices(await account.options())), account)
    const asked =
      code === 'DeviceRemoved'
        ? confirmErasing('Sign out and erase', backUp)
        : confirmSignOut(others(), undefined, backUp)
    if (await asked) onSignOut()
  }
  const signIn = () => {
    action.run(() => account.signInAgain())
  }
  const remedies: Partial<Record<string, [label: string, onClick: () => void]>> = {
    SignedOut: ['Sign in', signIn],
    PdsTooOld: ['Sign in again', signIn],
    DeviceRemoved: ['Erase and start again', () => void restart()],
  }
  const [label, onClick] = remedies[code] ?? [
    'Try again',
    () => {
      location.reload()
    },
  ]
  const content = (
    <>
      <p class="muted">{EXPLANATIONS[code]?.[1] ?? describe(error)}</p>
      {onClose && (
        <div class="dialog-actions">
          <button onClick={backUp}>Back up</button>
          <button class="primary" autofocus onClick={onClose}>
            Read your messages
          </button>
        </div>
      )}
      {code === 'TooManyDevices' && <DeviceChoice account={account} perform={perform} />}
      <Problem text={action.error} />
      <div class="dialog-actions">
        <button class={onClose ? undefined : 'primary'} aria-disabled={action.busy} onClick={onClick}>
          {label}
        </button>
        <button onClick={() => void signOut()}>Sign out</button>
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

/** An account that the service refuses keeps control of its data. */
function OwnData({ perform }: Pick<Props, 'perform'>) {
  const { busy, error, run } = useAction()
  const [deleting, setDeleting] = useState(false)
  return (
    <>
      <p class="muted">If you have used this service before, you can still export or delete what it holds about you.</p>
      <Problem text={error} />
      <div class="dialog-actions">
        <button
          aria-disabled={busy}
          onClick={() => {
            run(() => perform('exportAccount'))
          }}
        >
          Export your data
        </button>
        <button
          onClick={() => {
            setDeleting(true)
          }}
        >
          Delete your data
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
