// The timer for disappearing messages. The setting with the highest order wins, in whatever order settings arrive.
import { CatbirdError } from '../base/errors.js'
import { composeTimer, limitedBy } from '../content/compose.js'
import { meaningOf, sentAt } from '../content/meaning.js'
import { MAX_EXPIRES_IN } from '../model/limits.js'
import type { Sending, Setting } from '../model/changes.js'
import { member } from '../protection/grants.js'
import { replacementState } from '../state/chain.js'
import type { Timer } from '../state/messagefields.js'
import { patchMessages, type Patch } from '../state/patch.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import { basisOf, isNeverPlain } from '../state/standing.js'

const MAX_TIMERS = 50
/** A setting's order is a time, which may be this far ahead. One far in the future would block all later changes. */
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

/** Returns the patch that adds settings. A known setting is replaced only by a version that is in the timeline. */
export function addTimers({ timers = [] }: Snapshot, added: readonly Timer[]): Patch {
  const isNews = (timer: Timer) =>
    !timers.some(known => compareSettings(known, timer) === 0 && (known.stored ?? !timer.stored))
  const news = added.filter(isNews)
  if (news.length === 0) return []
  const kept = timers.filter(known => !news.some(timer => compareSettings(known, timer) === 0))
  return patchMessages({ timers: [...kept, ...news].sort(compareSettings).slice(-MAX_TIMERS) })
}

/** Returns the settings that a predecessor passes on, unless a restore has undone the replacement. */
export function inheritedTimers(before: Snapshot, after: Snapshot): readonly Timer[] {
  const replacement = replacementState(before, after)
  return replacement === 'pending' || replacement === 'bound' ? (before.timers ?? []) : []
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
 * Returns the timer that was in force when a message was sent. The receiver applies it, because the sender may not
 * support timers, or may not have seen this one. The server supplies the time, and could backdate it. So an earlier
 * timer never gives the message a shorter life than the timer that the timeline shows before the message.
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

/** Returns a message that adds a timer from a notice to the timeline, unless that timer or a later one is there. */
export function entryOf({ timers = [], info, seq }: Snapshot, timer = timers.at(-1)): Item | undefined {
  if (!timer || timers.some(other => other.stored && compareSettings(other, timer) >= 0)) return undefined
  const { data } = composeTimer({ did: timer.by, convoId: info.id }, timer)
  const createdAt = new Date(timer.at).toISOString()
  return { sender: timer.by, deviceId: '', createdAt, data, seq, typed: true, late: true, fromNotice: true }
}

/** Returns the timer entry to store before `item`, so that no message expires by a timer that the timeline lacks. */
export function entryBefore(before: Snapshot, item: Item): Item | undefined {
  const timer = before.timers?.at(-1)?.stored ? undefined : timerFor(before, item)
  return timer && entryOf(before, timer)
}

/** Returns the `expiresIn` for the server. It applies the timer to messages from send() and to earlier queued ones. */
export const expiryOnServer = ({ timers }: Snapshot, sending?: Sending) =>
  sending?.silent ? undefined : limitedBy(timers?.at(-1)?.seconds, sending?.expiresIn)
