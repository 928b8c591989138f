// A visit on a phone is short, and may be the device's last. So its messages are backed up when the user leaves.
import { CatbirdError } from '@catbird/client'
import { backUp } from '@catbird/client/backup'
import { useEffect } from 'preact/hooks'
import { preference, setPreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'

/** Changes within this time after the user leaves still belong to the visit, such as a message that was being sent. */
const AFTERMATH_MS = 30_000

/**
 * Updates the backup when the user leaves. The browser can end a hidden page at any time, so the update stays due until
 * it has finished, even across visits.
 */
export function useBackupOnLeaving(isOn: boolean): void {
  const { me } = useSession()
  const { account } = useShell()
  useEffect(() => {
    if (!isOn) return undefined
    let hasNews = true // Messages may have arrived while this code was loading.
    let isRunning = false
    let leftAt = -Infinity
    async function update() {
      const due = preference(account, 'backupDue')
      if (!due || isRunning || !me.online) return
      isRunning = true
      // A permanent error also ends the update. The backup's status shows that error.
      const hasEnded = await backUp(me).then(
        () => true,
        (error: unknown) => error instanceof CatbirdError && !error.temporary && error.code !== 'Closed',
      )
      isRunning = false
      if (preference(account, 'backupDue') !== due) await update()
      else if (hasEnded) setPreference(account, 'backupDue', '')
    }
    function afterVisit() {
      if (hasNews) setPreference(account, 'backupDue', crypto.randomUUID())
      hasNews = false
      void update()
    }
    function onVisibility() {
      if (!document.hidden) return
      leftAt = Date.now()
      afterVisit()
    }
    const stops = [
      me.on('online', () => void update()),
      me.on('timeline', () => {
        hasNews = true
        if (document.hidden && Date.now() - leftAt < AFTERMATH_MS) afterVisit()
      }),
    ]
    document.addEventListener('visibilitychange', onVisibility)
    void update()
    return () => {
      for (const stop of stops) stop()
      document.removeEventListener('visibilitychange', onVisibility)
    }
  }, [me, isOn])
}
