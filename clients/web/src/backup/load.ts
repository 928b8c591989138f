// What backup.ts exports is downloaded only after a sign-in, so no other folder may import its files.
import { useSession, type Session } from '../session/session.js'
import { t } from '../text/translate.js'
import { useEvents, useLoaded } from '../ui/hooks.js'

const loadBackup = () => import('./backup.js')

/** Returns the app's part of the automatic backup and of transfers, once it has arrived. */
export function useBackupComponents() {
  const { me } = useSession()
  useEvents(me, 'online')
  return useLoaded(loadBackup, [me.online]).value
}

/** Updates the backup before the device is erased, and returns what the user must know about it, unless it is off. */
export const backUpBeforeSignOut = (session: Session): Promise<string | undefined> =>
  loadBackup().then(
    backup => backup.backUpBeforeSignOut(session),
    () => t('If you have a backup, it could not be updated, so it may lack messages.'),
  )
