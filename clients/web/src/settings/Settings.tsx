import type { VNode } from 'preact'
import { backUpBeforeSignOut, CreateBackup, RestoreBackup, useBackupPart } from '../backup/load.js'
import { DeviceList } from '../devices/DeviceList.js'
import { FileSpace, ServerSpace } from '../media/FileSpace.js'
import { NotificationSettings } from '../notifications/Notifications.js'
import { OwnLink } from '../people/OwnLink.js'
import { Face, Who } from '../people/Person.js'
import type { OwnProfileStore } from '../session/account.js'
import { loadDevices, useDevices } from '../session/devices.js'
import { useRemoval } from '../session/offline.js'
import { setPreference, usePreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { Problem } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Icon } from '../ui/index.js'
import { PartDialog, PartProblem } from '../ui/Part.js'
import { Blocked } from './Blocked.js'
import { DeleteAccount } from './DeleteAccount.js'
import { LanguageChoice } from './LanguageChoice.js'
import { confirmErasing, confirmSignOut } from './signout.js'

/**
 * The page for devices, history, privacy and the account. A removed device shows only what works without the server.
 */
export function Settings({ onBack }: { onBack: () => void }) {
  const { me } = useSession()
  const { account, show, hide, perform } = useShell()
  const { value: devices, error } = useDevices()
  const { value: backup, error: backupError } = useBackupPart()
  const { profile } = account
  const isActive = !useRemoval()
  const editProfile = (load: OwnProfileStore['get']) => () => {
    show(
      <PartDialog load={() => import('./OwnProfile.js')} onClose={hide}>
        {({ OwnProfile }) => <OwnProfile load={load} />}
      </PartDialog>,
    )
  }
  const opens = (dialog: VNode) => () => {
    show(dialog)
  }
  return (
    <div class="settings">
      <header class="bar">
        <button class="icon-button narrow-only" aria-label={t('Back')} onClick={onBack}>
          <Icon name="back" />
        </button>
        <h2>{t('Settings')}</h2>
      </header>
      <div class="settings-body">
        <div class="settings-account">
          <Face did={me.did} />
          <div>
            <strong>
              <Who did={me.did} stacked />
            </strong>
          </div>
        </div>
        {isActive && profile && (
          <ul class="card">
            <Item
              label={t('Change')}
              title={t('Your name and picture')}
              text={t('Both are public.')}
              onClick={editProfile(profile.get)}
            />
          </ul>
        )}
        {isActive && (
          <>
            <h3>{t('Share')}</h3>
            <ul class="card">
              <OwnLink />
            </ul>
            <NotificationSettings />
            <h3>{t('Devices')}</h3>
            <DeviceList
              devices={devices?.all}
              problem={error}
              own={me.deviceId}
              remove={(id, how) => perform('removeDevice', id, how)}
            />
          </>
        )}
        <h3>{t('Message history')}</h3>
        <ul class="card">
          {isActive && backup && <backup.BackupItem />}
          {isActive && backupError && (
            <li>
              <div>
                <strong>{t('Automatic backup')}</strong>
                <PartProblem text={backupError} />
              </div>
            </li>
          )}
          {isActive && backup && devices && devices.others.length > 0 && (
            <Item
              label={t('Transfer')}
              title={t('Get history from another device')}
              onClick={opens(<backup.ReceiveHistory />)}
              text={t('A new device starts without earlier messages.')}
            />
          )}
          <Item
            label={t('Back up')}
            title={t('Back up to a file')}
            onClick={opens(<CreateBackup />)}
            text={t('The file is encrypted with a recovery code.')}
          />
          <Item
            label={t('Restore')}
            title={t('Restore from a file')}
            onClick={opens(<RestoreBackup />)}
            text={t('Adds its messages to those on this device.')}
          />
        </ul>
        <h3>{t('Storage')}</h3>
        <ul class="card">
          <li>
            <FileSpace of={me} />
          </li>
          {isActive && <ServerSpace />}
        </ul>
        {isActive && (
          <>
            <h3>{t('Privacy')}</h3>
            <ul class="card">
              <ReadReceipts />
              <AskForGroups />
              <Item
                label={t('Manage')}
                title={t('Blocked accounts')}
                text={t('They cannot invite you.')}
                onClick={opens(<Blocked />)}
              />
            </ul>
          </>
        )}
        <h3>{t('Language')}</h3>
        <LanguageChoice />

        <h3>{t('Help')}</h3>
        <ul class="card">
          <li>
            <div>
              <strong>{t('Using the app')}</strong>
              <small>{t('Devices, messages, files and notifications.')}</small>
            </div>
            <a class="button" href="help.html" target="_blank" aria-label={t('Read: Using the app')}>
              {t('Read')}
            </a>
          </li>
        </ul>
        <h3>{t('Account')}</h3>
        <AccountItems />
      </div>
    </div>
  )
}

interface ItemProps {
  title: string
  text: string
  label: string
  danger?: boolean
  busy?: boolean
  onClick: () => void
}

function Item({ title, text, label, danger, busy, onClick }: ItemProps) {
  return (
    <li>
      <div>
        <strong>{title}</strong>
        <small>{text}</small>
      </div>
      <button
        class={danger ? 'danger' : undefined}
        aria-label={`${label}: ${title}`}
        aria-disabled={busy}
        onClick={onClick}
      >
        {label}
      </button>
    </li>
  )
}

function AskForGroups() {
  const { account } = useShell()
  const on = usePreference(account, 'askForGroups') === 'on'
  return (
    <li>
      <label for="ask-for-groups">
        <strong>{t('Ask before I am added to a group')}</strong>
        <small>{t('Otherwise this device joins at once if you already share a group with all its members.')}</small>
      </label>
      <input
        id="ask-for-groups"
        type="checkbox"
        role="switch"
        checked={on}
        onChange={() => {
          setPreference(account, 'askForGroups', on ? 'off' : 'on')
        }}
      />
    </li>
  )
}

function ReadReceipts() {
  const { account } = useShell()
  const on = usePreference(account, 'readReceipts') === 'on'
  return (
    <li>
      <label for="read-receipts">
        <strong>{t('Send read receipts')}</strong>
        <small>{t('Others see which messages you have read on this device.')}</small>
      </label>
      <input
        id="read-receipts"
        type="checkbox"
        role="switch"
        checked={on}
        onChange={() => {
          setPreference(account, 'readReceipts', on ? 'off' : 'on')
        }}
      />
    </li>
  )
}

function AccountItems() {
  const session = useSession()
  const { me } = session
  const { account, show, hide, signOut, perform } = useShell()
  const { busy, error, run } = useAction()
  const signingOut = useAction()
  const removal = useRemoval()
  const askToSignOut = async () => {
    const others = async () => (await loadDevices(me, account)).others
    const backUp = () => {
      show(<CreateBackup />)
    }
    // The server has deleted the backups with the account.
    const aboutBackup = removal === 'AccountDeleted' ? undefined : await backUpBeforeSignOut(session)
    const asked = removal
      ? confirmErasing(t('Sign out and erase'), backUp, aboutBackup)
      : confirmSignOut(others(), me, backUp, aboutBackup)
    if (await asked) signOut()
  }
  return (
    <>
      <ul class="card">
        {!removal && (
          <Item
            label={t('Export')}
            title={t('Export your data')}
            text={t('Your data on the server, without bans or reports about you.')}
            busy={busy}
            onClick={() => {
              run(() => perform('exportAccount'))
            }}
          />
        )}
        <Item
          label={t('Sign out')}
          title={t('Leave this browser')}
          text={t('Removes this device, and erases its messages and keys.')}
          busy={signingOut.busy}
          onClick={() => {
            signingOut.run(askToSignOut)
          }}
        />
        {!removal && (
          <Item
            label={t('Delete')}
            title={t('Delete your chat account')}
            text={t('Erases you from this service.')}
            danger
            onClick={() => {
              show(<DeleteAccount onDelete={() => perform('deleteAccount')} onClose={hide} />)
            }}
          />
        )}
      </ul>
      <Problem text={error} />
    </>
  )
}
