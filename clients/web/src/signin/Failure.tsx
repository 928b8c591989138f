import { Catbird, type RemoveDeviceOptions } from '@catbird/client'
import { useState } from 'preact/hooks'
import type { Account } from '../account.js'
import { othersAmong } from '../devices.js'
import { codeOf, describe } from '../errors.js'
import { useAction, useLoaded } from '../hooks.js'
import { noteDevices } from '../people/devicenames.js'
import { saveFile } from '../save.js'
import { DeleteAccount } from '../settings/DeleteAccount.js'
import { DeviceList } from '../settings/DeviceList.js'
import { Problem } from '../ui/Form.js'
import { Screen } from './Screen.js'
import { confirmSignOut } from './signout.js'

export const REFUSALS: string[] = ['AccountBanned', 'AccountInactive', 'AccountNotAllowed']

const EXPLANATIONS: Partial<Record<string, [title: string, text?: string]>> = {
  SignedOut: ['Your session has expired', 'Sign in again to continue. Your messages are still on this device.'],
  TooManyDevices: ['You have too many devices', 'Remove one that you no longer use, to make room for this one.'],
  DeviceRemoved: [
    'This device was removed',
    'It no longer receives messages. You can erase it, with any unsent messages, and start again as a new device. If you did not remove it, change the password of your account.',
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

interface Props {
  error: unknown
  account: Account
  onRetry: () => void
  /** Erases the device, and keeps the session. */
  onRestart: () => void
  onSignOut: () => void
  onDelete: () => Promise<void>
}

/** Explains why the client is not running, and offers the way out. */
export function Failure({ error, account, onRetry, onRestart, onSignOut, onDelete }: Props) {
  const code = isDiskFull(error) ? 'DiskFull' : codeOf(error)
  const [title, text = describe(error)] = EXPLANATIONS[code ?? ''] ?? ['Catbird cannot start']
  const action = useAction()
  const remedies: Partial<Record<string, [label: string, onClick: () => void]>> = {
    SignedOut: [
      'Sign in again',
      () => {
        action.run(account.signInAgain)
      },
    ],
    DeviceRemoved: ['Erase and start again', onRestart],
  }
  const [label, onClick] = remedies[code ?? ''] ?? [
    'Try again',
    () => {
      location.reload()
    },
  ]
  const signOut = async () => {
    const others = account.options().then(async options => {
      const devices = noteDevices(await Catbird.listDevices(options))
      return othersAmong(devices, account)
    })
    if (await confirmSignOut(others)) onSignOut()
  }
  return (
    <Screen title={title}>
      <p class="muted">{text}</p>
      {code === 'TooManyDevices' && <DeviceChoice account={account} onRemoved={onRetry} />}
      <Problem text={action.error} />
      <div class="dialog-actions">
        <button class="primary" aria-disabled={action.busy} onClick={onClick}>
          {label}
        </button>
        <button onClick={() => void signOut()}>Sign out</button>
      </div>
      {REFUSALS.includes(code ?? '') && <OwnData account={account} onDelete={onDelete} />}
    </Screen>
  )
}

/** An account that the service refuses keeps control of its data. */
function OwnData({ account, onDelete }: Pick<Props, 'account' | 'onDelete'>) {
  const { busy, error, run } = useAction()
  const [deleting, setDeleting] = useState(false)
  const download = async () => {
    saveFile(await Catbird.exportAccount(await account.options()), 'catbird-account', 'jsonl')
  }
  return (
    <>
      <p class="muted">If you have used this service before, you can still export or delete what it holds about you.</p>
      <Problem text={error} />
      <div class="dialog-actions">
        <button
          aria-disabled={busy}
          onClick={() => {
            run(download)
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
          onDelete={onDelete}
          onClose={() => {
            setDeleting(false)
          }}
        />
      )}
    </>
  )
}

function DeviceChoice({ account, onRemoved }: { account: Account; onRemoved: () => void }) {
  const devices = useLoaded(async () => noteDevices(await Catbird.listDevices(await account.options())), [account])
  async function remove(deviceId: string, how: RemoveDeviceOptions) {
    await Catbird.removeDevice(await account.options(), deviceId, how)
    onRemoved()
  }
  return <DeviceList devices={devices.value} problem={devices.error} remove={remove} />
}
