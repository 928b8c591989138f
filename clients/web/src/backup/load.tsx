// What backup.ts exports is downloaded only after a sign-in, so no other folder may import its files.
import { useSession, type Session } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { useEvents } from '../ui/hooks.js'
import { PartDialog, usePart } from '../ui/Part.js'

const loadBackup = () => import('./backup.js')

/** Returns the app's part of the automatic backup and of transfers, or why it is missing. */
export function useBackupPart() {
  useEvents(useSession().me, 'online')
  return usePart(loadBackup)
}

/** Returns that part, once it has arrived. */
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

/** Updates the backup before the device is erased, and returns what the user must know about it, unless it is off. */
export const backUpBeforeSignOut = (session: Session): Promise<string | undefined> =>
  loadBackup().then(
    backup => backup.backUpBeforeSignOut(session),
    () => t('If you have a backup, it could not be updated, so it may lack messages.'),
  )
