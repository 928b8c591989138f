// Starts, updates, lists and deletes backups.
import type { BackupView } from '../api/methods.gen.js'
import { secretOf } from '../archive/code.js'
import { exclusive } from '../archive/notes.js'
import { abortable } from '../base/async.js'
import { equal, randomId } from '../base/bytes.js'
import { CatbirdError, fromData, hasCode, toData, toError } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import { fetchBackup, fetchBackups, openedBy, secretFor } from './manifest.js'
import { BACKUP, readOwn, saveOwn, type Own, type Revision } from './own.js'
import { Room } from './room.js'
import type { BackupList } from './types.js'
import { storeManifest, Writer } from './writer.js'

/** With `cached`, a call in the first ten seconds after a connect needs no request, but can miss the latest change. */
export async function listBackups(me: Catbird, { cached = false }: { cached?: boolean } = {}): Promise<BackupList> {
  const { backups, quota } = await (cached ? me.gateway.call('getBackups', {}) : fetchBackups(me))
  const own = await readOwn(me)
  return {
    backups: backups.map(({ backupId: id, deviceId, updatedAt, expiresAt, size }) => {
      return { id, deviceId, own: id === own?.id, updatedAt, expiresAt, size }
    }),
    quota,
  }
}

/**
 * Starts an empty backup, which backUp() and watchBackup() fill. Once complete, it replaces the device's earlier one.
 * To check that the user has written the code down, pass the displayed code as `shown`: `code` must then equal it, or
 * open one of the account's backups. Throws UploadsDisabled if the server accepts no backups.
 */
export async function startBackup(me: Catbird, code: string, { shown = code }: { shown?: string } = {}): Promise<void> {
  if (!equal(secretOf(code), secretOf(shown)) && (await openedBy(me, code)).length === 0)
    throw new CatbirdError('WrongRecoveryCode', 'this is not the recovery code that is shown')
  await exclusive(me, BACKUP, async () => {
    const earlier = await readOwn(me)
    const own = await create(me, code)
    if (earlier) {
      const { backups } = await fetchBackups(me)
      const isOwn = (id: string) => backups.some(view => view.backupId === id && view.deviceId === me.deviceId)
      own.replaces = (earlier.replaces ?? []).filter(({ id }) => opens(code, earlier) || isOwn(id))
      if (!hasConflict(earlier)) own.replaces.push({ id: earlier.id, revision: earlier.revision })
    }
    await saveOwn(me, own)
  })
}

export const opens = (code: string, { id, secret }: Own) => equal(secretFor(code, id), secret)

export function newOwn(code: string): Own {
  const id = randomId()
  return { id, revision: 1, secret: secretFor(code, id) }
}

/** Stores an empty backup, so that the caller learns at once if the server refuses backups. */
export async function create(me: Catbird, code: string): Promise<Own> {
  const own = newOwn(code)
  await storeManifest(me, own, { parts: [], partial: true })
  return own
}

/** Deletes the backup `id` once this device's is complete and no other device writes to `id`. Ask the user first. */
export function replaceBackup(me: Catbird, id: string): Promise<void> {
  return exclusive(me, BACKUP, async () => {
    const [own, view] = [await readOwn(me), await fetchBackup(me, id)]
    if (!own) throw new CatbirdError('InvalidRequest', 'this device has no backup that could replace another')
    if (view) await saveOwn(me, replacing(own, [{ id, revision: view.revision }]))
  })
}

/** Returns `own` with `more` added to the backups that it replaces, and marked as due for an update. */
export function replacing(own: Own, more: Revision[]): Own {
  const byId = new Map([...(own.replaces ?? []), ...more].map(backup => [backup.id, backup]))
  byId.delete(own.id)
  return { ...own, attemptedAt: undefined, replaces: [...byId.values()] }
}

/** After a conflict, the backup belongs to another clone of the store. */
export const hasConflict = (own: Own) => own.error?.code === 'BackupConflict'

/**
 * Updates this device's backup now, or returns false if it has none. BackupConflict means that a duplicate of this
 * store has written to it: restore the backup, or start a new one.
 */
export const backUp = (me: Catbird, { signal }: { signal?: AbortSignal } = {}): Promise<boolean> =>
  abortable(
    update(me, () => true, signal),
    signal,
  )

/** Updates the backup if it is due. `isDue` runs under the lock, because another tab may have just done the update. */
export function update(me: Catbird, isDue: (own: Own) => boolean, signal?: AbortSignal): Promise<boolean> {
  async function run() {
    const own = await readOwn(me)
    if (!own || !isDue(own)) return false
    if (own.error && hasConflict(own)) throw fromData(own.error)
    try {
      await me.catchUp()
      await write(me, own, signal)
    } catch (error) {
      // The next attempt writes a missing upload again.
      if (!signal?.aborted && !toError(error).temporary && !hasCode(error, 'UploadNotFound'))
        await saveOwn(me, { ...own, attemptedAt: Date.now(), error: toData(error) })
      throw error
    }
    await saveOwn(me, { ...own, attemptedAt: Date.now(), completeAt: Date.now(), error: undefined })
    return true
  }
  return exclusive(me, BACKUP, run, signal)
}

/** Updates the backup, and then deletes those that it replaces. */
async function write(me: Catbird, own: Own, signal?: AbortSignal): Promise<void> {
  // The devices are listed before the backups, so that `backups` has the last revision of every removed device.
  const writers = own.replaces?.length ? (await me.devices()).filter(deviceId => deviceId !== me.deviceId) : []
  const { backups, quota } = await fetchBackups(me)
  const matches = (view: BackupView, { id, revision }: Revision) => view.backupId === id && view.revision <= revision
  own.replaces = own.replaces?.filter(old => backups.some(view => matches(view, old)))
  const replaced = backups.filter(
    view => own.replaces?.some(old => matches(view, old)) && !writers.includes(view.deviceId),
  )
  const others = backups.filter(view => view.backupId !== own.id && !replaced.includes(view))
  const room = new Room(
    quota,
    others,
    replaced.map(view => view.backupId),
  )
  await new Writer(me, own, room, signal).run()
  // If this backup is incomplete, the backups of other devices stay, because they may have the missing messages.
  for (const { backupId, deviceId } of replaced)
    if (deviceId === me.deviceId || !own.incomplete?.length) await me.gateway.call('deleteBackup', { backupId })
}

/**
 * Deletes a backup. If it is this device's own, the device stops backing up. Another device writes its backup again, so
 * remove that device first, as `staySignedIn` requires.
 */
export function deleteBackup(me: Catbird, id: string): Promise<void> {
  return exclusive(me, BACKUP, async () => {
    await me.gateway.call('deleteBackup', { backupId: id })
    if ((await readOwn(me))?.id === id) await saveOwn(me, undefined)
  })
}
