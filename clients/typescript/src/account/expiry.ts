import { Task } from '../base/async.js'
import type { Account } from './account.js'
import type { Context } from './context.js'

const DAY_MS = 86_400_000
const KEEP_RETIRED_MS = 365 * DAY_MS
const INTERVAL_MS = 7 * DAY_MS

/**
 * Returns a task that deletes the account's retired keys after a year, because records are public. It runs when the
 * device is new, and then weekly. After a failure, it tries again at the next start or on the next day.
 */
export function expireRetiredKeys(context: Pick<Context, 'records' | 'report'>, account: Account): Task {
  const { records } = context
  const task: Task = new Task(
    async () => {
      task.wakeWithin(DAY_MS)
      if (Math.abs(Date.now() - ((await records.get<number>('keysExpiredAt')) ?? 0)) < INTERVAL_MS) return
      const done = await account.deleteRetired(new Date(Date.now() - KEEP_RETIRED_MS)).then(
        () => true,
        () => false,
      )
      if (done) await records.set('keysExpiredAt', Date.now())
    },
    error => {
      context.report(error)
    },
  )
  return task
}
