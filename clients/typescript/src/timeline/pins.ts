import type { Context } from '../account/context.js'
import { deletersOf } from '../catchup/deleted.js'
import type { Follower } from '../messages/follower.js'
import type { History } from '../messages/history.js'
import { pinsIn } from '../messages/pins.js'

/** The server's last answer about the pinned messages that a device lacks. */
const noticed = new WeakMap<History, { asked: string; deleted: string[] }>()

/**
 * Returns the pins whose messages still exist. The author of a message that the device lacks is unknown, so anybody's
 * deletion counts here. That is why such a deletion never changes the profile.
 */
export async function activePins(context: Context, follower: Follower, history: History): Promise<string[]> {
  const pins = await follower.read(history, async () => {
    const live = []
    for (const pin of await pinsIn(history)) {
      const { row } = (pin.isLacked && (await history.rows.find(pin.id))) || {}
      const isDeleted = row?.kind === 'awaited' && row.references.some(({ kind }) => kind === 'deletion')
      if (!pin.isGone && !isDeleted && !history.isOverdue(pin)) live.push(pin)
    }
    return live
  })
  const lacked = pins.flatMap(({ id, isLacked }) => (isLacked ? id : []))
  const { info, epochStart, lateDeletionAt } = history.state.current
  const asked = [...lacked, epochStart?.seq, lateDeletionAt].join()
  if (lacked.length > 0 && info.accepted && noticed.get(history)?.asked !== asked) {
    const deleters = await deletersOf(context, history.id, lacked).catch(() => undefined) // The next call asks again.
    if (deleters) noticed.set(history, { asked, deleted: lacked.filter(id => deleters.get(id)?.length) })
  }
  return pins.flatMap(({ id, isLacked }) => (isLacked && noticed.get(history)?.deleted.includes(id) ? [] : id))
}
