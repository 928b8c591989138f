// Updates the backup every hour while the client is online.
import { Task } from '../base/async.js'
import { fromData } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import { hasConflict, update } from './manage.js'
import { onOwnChange, readOwn, type Own } from './own.js'
import type { BackupStatus } from './types.js'

const INTERVAL_MS = 3600_000
/** Timers stand still while a computer sleeps, and other tabs announce no change. It is also the pause after a failure. */
const POLL_MS = 60_000

const isDue = (own: Own) => !hasConflict(own) && Math.abs(Date.now() - (own.attemptedAt ?? 0)) >= INTERVAL_MS

const statusOf = ({ completeAt, error, incomplete = [] }: Own): BackupStatus => ({
  ...(completeAt !== undefined && { completeAt: new Date(completeAt).toISOString() }),
  ...(error && { error: fromData(error) }),
  ...(incomplete.length > 0 && { incomplete }),
})

/** Updates this device's backup hourly, until you call the result. The status is undefined if there is no backup. */
export function watchBackup(me: Catbird, listener?: (status: BackupStatus | undefined) => void): () => void {
  const controller = new AbortController()
  const { signal } = controller
  let reported: string | undefined
  let failedAt = -Infinity

  async function report() {
    const own = await readOwn(me)
    const text = JSON.stringify([own?.id, own?.completeAt, own?.error, own?.incomplete])
    if (text !== reported && !signal.aborted) queueMicrotask(() => listener?.(own && statusOf(own)))
    reported = text
    if (own && isDue(own) && me.online) updates.wake()
    reports.wakeWithin(POLL_MS)
  }
  async function write() {
    if (performance.now() - failedAt < POLL_MS) return
    // The status has a lasting error, and the next attempt follows any other.
    await update(me, isDue, signal).catch(() => (failedAt = performance.now()))
  }
  const [reports, updates] = [new Task(report, () => undefined), new Task(write, () => undefined)]

  const wake = () => {
    reports.wake()
  }
  const stops = [
    onOwnChange(me, wake),
    me.on('online', () => {
      failedAt = -Infinity
      wake()
    }),
    me.on('close', stop),
  ]
  function stop() {
    controller.abort()
    reports.stop()
    updates.stop()
    for (const remove of stops) remove()
  }
  if (me.gateway.lifetime.reason) stop()
  wake()
  return stop
}
