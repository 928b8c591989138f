// What backup.ts exports is downloaded only after a sign-in, so no other folder may import its files.
import { useSession } from '../session/session.js'
import { useEvents, useLoaded } from '../ui/hooks.js'

const loadBackup = () => import('./backup.js')

/** Returns the app's part of the automatic backup, once it has arrived. */
export function useBackupComponents() {
  const { me } = useSession()
  useEvents(me, 'online')
  return useLoaded(loadBackup, [me.online]).value
}
