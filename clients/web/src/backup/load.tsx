// The code behind backup.ts is downloaded only after a sign-in, so other folders must not import its files directly.
import { useSession, type Session } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { useEvents } from '../ui/hooks.js'
import { PartDialog, usePart } from '../ui/Part.js'

const loadBackup = () => import('./backup.js')

/** Loads the code for the automatic backup and for transfers. The result has that code, or the download's error. */
export function useBackupPart() {
  useEvents(useSession().me, 'online')
  return usePart(loadBackup)
}

/** Returns the components for backups and transfers, once their code has loaded. */
export const useBackupComponents = () => useBackupPart().value

export const CreateBackup = () => (
  <PartDialog load={loadBackup} onClose={useShell().hide}>
    {part => <part.CreateBackup />}
  </PartDialog>
)

export const RestoreBackup = () => (
  <PartDialog load={loadBackup} onClose={useShell().hide}>
    {part => <part.RestoreBackup />}
  </PartDialog>
)

/** Updates the backup before the device is erased. Returns a text about its state, or undefined if it is off. */
export const backUpBeforeSignOut = (session: Session): Promise<string | undefined> =>
  loadBackup().then(
    backup => backup.backUpBeforeSignOut(session),
    () => t('If you have a backup, it could not be updated, so it may lack messages.'),
  )
