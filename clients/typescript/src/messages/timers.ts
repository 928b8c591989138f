// The timer for disappearing messages. The setting with the highest order wins, in whatever order settings arrive.
import { CatbirdError } from '../base/errors.js'
import { composeTimer, limitedBy } from '../content/compose.js'
import { meaningOf, sentAt } from '../content/meaning.js'
import { MAX_EXPIRES_IN } from '../model/limits.js'
import type { Sending, Setting } from '../model/types.js'
import { member } from '../protection/grants.js'
import { linkState } from '../state/chain.js'
import type { Timer } from '../state/messagefields.js'
import { patchMessages, type Patch } from '../state/patch.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import { basisOf, isNeverPlain } from '../state/standing.js'

const MAX_TIMERS = 50
/** An order is a time. One far in the future would keep everybody from changing the timer. */
export const MAX_LEAD_MS = 86_400_000

export const timerRefused = () => new CatbirdError('NotAuthorized', 'only an admin can set the timer of this group')

export const compareSettings = (a: Setting, b: Setting) => a.order - b.order || a.seconds - b.seconds

export const isValidTimer = ({ order, seconds, at }: Timer) =>
  order > 0 && order <= at + MAX_LEAD_MS && seconds <= MAX_EXPIRES_IN

/** Returns the setting that a stored message makes, if any. */
export function timerIn(item: Omit<Item, 'data'>, { timer, order = 0 }: { timer?: number; order?: number }) {
  const found: Timer = { order, seconds: timer ?? 0, by: item.sender, at: sentAt(item), stored: true, seq: item.seq }
  return timer !== undefined && !item.unauthorized && isValidTimer(found) ? found : undefined
}

/** Returns the patch that adds settings. Of two records of a setting, it keeps the stored or else the earlier one. */
export function addTimers({ timers = [] }: Snapshot, added: readonly Timer[]): Patch {
  const isNews = (timer: Timer) =>
    !timers.some(known => compareSettings(known, timer) === 0 && (known.stored ?? !timer.stored))
  const news = added.filter(isNews)
  if (news.length === 0) return []
  const kept = timers.filter(known => !news.some(timer => compareSettings(known, timer) === 0))
  return patchMessages({ timers: [...kept, ...news].sort(compareSettings).slice(-MAX_TIMERS) })
}

/** Returns the settings that a predecessor passes on. Once a restore has undone the link, each has its own timer. */
export function inheritedTimers(before: Snapshot, after: Snapshot): readonly Timer[] {
  const link = linkState(before, after)
  return link === 'pending' || link === 'bound' ? (before.timers ?? []) : []
}

/** Returns the patch for a message that is being stored, if it sets the timer. */
export function noteTimer(before: Snapshot, item: Item, self: string): Patch {
  const timer = timerIn(item, meaningOf(item, 0))
  if (!timer) return []
  const noticed = item.fromNotice && before.timers?.find(known => compareSettings(known, timer) === 0)
  const isStranger = isNeverPlain(before) && !basisOf(before, self).includes(member(item.sender))
  return addTimers(before, [{ ...(noticed ?? (isStranger && { unproven: true })), ...timer }])
}

/**
 * Returns the timer of the time when a message was sent, because its sender may not know of timers, or of this one.
 * That time is the server's word, so it never gives the message less than the timer that the timeline shows before it.
 */
function timerFor({ timers = [] }: Snapshot, item: Item): Timer | undefined {
  const byTime = timers.findLast(({ at }) => at <= sentAt(item))
  const kind = byTime?.seconds ? meaningOf(item, 0).kind : undefined
  if (!byTime || (kind !== 'message' && kind !== 'unknown')) return undefined
  const precedes = ({ stored, seq = Infinity }: Timer) => stored && (!item.late || seq < item.seq)
  const shown = item.firstSent === undefined ? timers.findLast(precedes) : undefined
  if (!shown || compareSettings(byTime, shown) >= 0) return byTime
  if (shown.seconds === 0) return undefined
  return shown.seconds > byTime.seconds ? shown : byTime
}

export function withTimer(before: Snapshot, item: Item): Item {
  const timer = timerFor(before, item)
  return timer ? { ...item, keptFor: timer.seconds } : item
}

/** Returns the message that puts a timer from a notice into the timeline, unless it or a later one is there. */
export function entryOf({ timers = [], info, seq }: Snapshot, timer = timers.at(-1)): Item | undefined {
  if (!timer || timers.some(other => other.stored && compareSettings(other, timer) >= 0)) return undefined
  const { data } = composeTimer({ did: timer.by, convoId: info.id }, timer)
  const createdAt = new Date(timer.at).toISOString()
  return { sender: timer.by, deviceId: '', createdAt, data, seq, typed: true, late: true, fromNotice: true }
}

/** No message disappears by a timer that the timeline does not show. */
export function entryBefore(before: Snapshot, item: Item): Item | undefined {
  const timer = before.timers?.at(-1)?.stored ? undefined : timerFor(before, item)
  return timer && entryOf(before, timer)
}

/** Returns `expiresIn` for a new message, which may be from send(), or from before the timer was set. */
export const expiryOnServer = ({ timers }: Snapshot, sending?: Sending) =>
  sending?.silent ? undefined : limitedBy(timers?.at(-1)?.seconds, sending?.expiresIn)
