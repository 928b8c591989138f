import { backUp, deleteBackup, listBackups, type BackupInfo } from '@catbird/client/backup'
import { setPreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { Problem } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { confirm, Dialog } from '../ui/index.js'
import { BackupList } from './BackupList.js'
import { EnterCode, NewCode } from './Code.js'
import { describeStatus, useStatus } from './status.js'

/** The settings item for backups. It is hidden if the server neither has nor accepts any. */
export function BackupItem() {
  const session = useSession()
  const { me } = session
  const { show } = useShell()
  const status = useStatus()
  const { value: list } = useLoaded(() => listBackups(me), [me, me.online, status === 'off'])
  if (!status || (status === 'off' && !list?.quota && !list?.backups.length)) return null
  const [label, dialog] =
    status === 'off' && !list?.backups.length ? [t('Set up'), <NewCode />] : [t('Open'), <Manage />]
  return (
    <li>
      <div>
        <strong>{t('Automatic backup')}</strong>
        <small>{describeStatus(status, session)}</small>
      </div>
      <button
        aria-label={`${label}: ${t('Automatic backup')}`}
        onClick={() => {
          show(dialog)
        }}
      >
        {label}
      </button>
    </li>
  )
}

/** The account's backups, and what can be done with them. */
export function Manage() {
  const session = useSession()
  const { me } = session
  const { account, show, hide } = useShell()
  const action = useAction()
  const status = useStatus()
  const { value: list, error, reload } = useLoaded(() => listBackups(me), [me, status])
  const hasBackups = !!list?.backups.length
  async function remove({ id, own }: BackupInfo) {
    const text = own
      ? t('This device stops backing up. It keeps its messages.')
      : t('Messages that none of your devices has are lost for good.')
    if (!(await confirm({ title: t('Delete this backup?'), text, action: t('Delete') }))) return
    if (own) setPreference(account, 'backupOffered', 'done')
    await deleteBackup(me, id)
    reload()
    // The deletion may have freed enough space, so retry. If the backup fails again, the status shows the error.
    if (status !== 'off' && status?.error) await backUp(me).catch(() => undefined)
  }
  return (
    <Dialog title={t('Automatic backup')} onClose={hide}>
      <div class="stack">
        <p>{status && describeStatus(status, session)}</p>
        <p class="muted">
          {t(
            'The code that you last entered or made on a device opens its backup. A device updates its backup every hour while Catbird is open. The server deletes a backup a year after its last update.',
          )}
        </p>
        <BackupList
          backups={list?.backups}
          onDelete={backup => {
            action.run(() => remove(backup))
          }}
        />
        <Problem text={action.error || error} />
      </div>
      <div class="dialog-actions">
        {!!list?.quota && (
          <button
            onClick={() => {
              show(<NewCode replaces={hasBackups} />)
            }}
          >
            {hasBackups ? t('New code') : t('Set up')}
          </button>
        )}
        {hasBackups && (
          <button
            onClick={() => {
              show(<EnterCode />)
            }}
          >
            {t('Enter code')}
          </button>
        )}
      </div>
    </Dialog>
  )
}
