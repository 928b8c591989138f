import type { CatbirdError } from '@catbird/client'
import { backUp, watchBackup, type BackupStatus } from '@catbird/client/backup'
import { useEffect, useState } from 'preact/hooks'
import { useSession, type Session } from '../session/session.js'
import { shortTitleOf } from '../session/titles.js'
import { describe, isServerFull } from '../text/errors.js'
import { dayOrTime, formatList } from '../text/format.js'
import { isolate } from '../text/text.js'
import { sentences, t } from '../text/translate.js'

/** How long a sign-out waits for the backup. */
const PATIENCE_MS = 30_000
const OFFLINE_PATIENCE_MS = 2000
const STATUS_PATIENCE_MS = 3000
const NAMED_CHATS = 5

/** Keeps the backup up to date while the component is shown. Returns undefined until the status is known. */
export function useStatus(): BackupStatus | 'off' | undefined {
  const { me } = useSession()
  const [status, setStatus] = useState<BackupStatus | 'off'>()
  useEffect(
    () =>
      watchBackup(me, status => {
        setStatus(status ?? 'off')
      }),
    [me],
  )
  return status
}

/** Updates the backup. Returns a text about its state for the user, or undefined if the backup is off. */
export async function backUpBeforeSignOut(session: Session): Promise<string | undefined> {
  const { me } = session
  const signal = AbortSignal.timeout(me.online ? PATIENCE_MS : OFFLINE_PATIENCE_MS)
  const isUpdated = await backUp(me, { signal }).catch(() => false)
  const status = await new Promise<BackupStatus | undefined>(resolve => {
    const stop = watchBackup(me, status => {
      stop()
      resolve(status)
    })
    setTimeout(resolve, STATUS_PATIENCE_MS, {}) // A closed client reports nothing.
  })
  if (!status) return undefined
  if (!isUpdated) return sentences(t('Your backup could not be updated, so it may lack messages.'), describeAge(status))
  const done = t('Your backup is up to date, except for files and disappearing messages. You need its recovery code.')
  return sentences(done, describeLeftOut(status, session))
}

const describeAge = ({ completeAt }: BackupStatus) =>
  completeAt ? t('Last complete: {date}.', { date: dayOrTime(completeAt) }) : t('Not complete yet.')

export function describeStatus(status: BackupStatus | 'off', session: Session): string {
  if (status === 'off') return t('Off on this device.')
  const { error } = status
  return sentences(describeAge(status), error && describeProblem(error), describeLeftOut(status, session))
}

/** Names the conversations that are incomplete in the backup, if there are any. */
export function describeLeftOut({ incomplete = [] }: BackupStatus, session: Session): string {
  const chats = session.me.conversations().filter(({ id }) => incomplete.includes(id))
  if (chats.length === 0) return ''
  if (chats.length > NAMED_CHATS)
    return t('Some messages of {count, plural, one {# chat} other {# chats}} do not fit into the backup.', {
      count: chats.length,
    })
  const names = formatList(chats.map(({ info }) => isolate(shortTitleOf(info, session))))
  return t('Some messages do not fit into the backup. They are in: {names}.', { names })
}

export function describeProblem(error: CatbirdError): string {
  if (isServerFull(error)) return t('The server has no room.')
  if (error.code === 'QuotaExceeded') return t('Your space for backups is full.')
  if (error.code === 'UploadsDisabled') return t('This server no longer accepts backups.')
  if (error.code === 'BackupConflict') return t('Something else has changed it. Enter your recovery code to continue.')
  return describe(error)
}
