import type { Context } from '../account/context.js'
import { deletersOf } from '../catchup/deleted.js'
import type { Follower } from '../messages/follower.js'
import type { Scrollback } from '../messages/scrollback.js'
import { pinsIn } from '../messages/pins.js'

/** The server's last answer about the pinned messages that a device lacks. */
const noticed = new WeakMap<Scrollback, { asked: string; deleted: string[] }>()

/**
 * Returns the pins whose messages still exist. The author of a message that the device lacks is unknown, so anybody's
 * deletion counts here. That is why such a deletion never changes the profile.
 */
export async function activePins(context: Context, follower: Follower, scrollback: Scrollback): Promise<string[]> {
  const pins = await follower.read(scrollback, async () => {
    const live = []
    for (const pin of await pinsIn(scrollback)) {
      const { row } = (pin.isLacked && (await scrollback.rows.find(pin.id))) || {}
      const isDeleted = row?.kind === 'awaited' && row.references.some(({ kind }) => kind === 'deletion')
      if (!pin.isGone && !isDeleted && !scrollback.isOverdue(pin)) live.push(pin)
    }
    return live
  })
  const lacked = pins.flatMap(({ id, isLacked }) => (isLacked ? id : []))
  const { info, epochStart, lateDeletionAt } = scrollback.state.current
  const asked = [...lacked, epochStart?.seq, lateDeletionAt].join()
  if (lacked.length > 0 && info.accepted && noticed.get(scrollback)?.asked !== asked) {
    // After a failure, the next call asks again.
    const deleters = await deletersOf(context, scrollback.id, lacked).catch(() => undefined)
    if (deleters) noticed.set(scrollback, { asked, deleted: lacked.filter(id => deleters.get(id)?.length) })
  }
  return pins.flatMap(({ id, isLacked }) => (isLacked && noticed.get(scrollback)?.deleted.includes(id) ? [] : id))
}
