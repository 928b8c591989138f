// The timer for disappearing messages. The setting with the highest order wins, in whatever order settings arrive.
import { limitedBy } from '../content/compose.js'
import { meaningOf, sentAt } from '../content/meaning.js'
import { MAX_EXPIRES_IN } from '../model/limits.js'
import type { Sending, Setting } from '../model/types.js'
import { patchNoted, type Patch } from './patch.js'
import type { Item, Snapshot } from './snapshot.js'

const MAX_TIMERS = 50
/** An order is a time. One far in the future would keep everybody from changing the timer. */
export const MAX_LEAD_MS = 86_400_000

export interface Timer extends Setting {
  by: string
  /** When the server received it. */
  at: number
  /** Set once the timeline has it. */
  stored?: true
  /** Set if it is only the server's word. The device follows it, but never signs it. */
  unproven?: true
}

export const compareSettings = (a: Setting, b: Setting) => a.order - b.order || a.seconds - b.seconds

export const isValidTimer = ({ order, seconds, at }: Timer) =>
  order > 0 && order <= at + MAX_LEAD_MS && seconds <= MAX_EXPIRES_IN

/** Returns the setting that a stored message makes, if any. */
export function timerIn(item: Omit<Item, 'data'>, { timer, order = 0 }: { timer?: number; order?: number }) {
  const found: Timer = { order, seconds: timer ?? 0, by: item.sender, at: sentAt(item), stored: true }
  return timer !== undefined && isValidTimer(found) ? found : undefined
}

/** Returns the patch that adds settings. Of two records of a setting, it keeps the stored or else the earlier one. */
export function addTimers({ timers = [] }: Snapshot, added: readonly Timer[]): Patch {
  const isNews = (timer: Timer) =>
    !timers.some(known => compareSettings(known, timer) === 0 && (known.stored ?? !timer.stored))
  const news = added.filter(isNews)
  if (news.length === 0) return []
  const kept = timers.filter(known => !news.some(timer => compareSettings(known, timer) === 0))
  return patchNoted({ timers: [...kept, ...news].sort(compareSettings).slice(-MAX_TIMERS) })
}

/** Returns the patch for a message that is being stored, if it sets the timer. */
export function noteTimer(before: Snapshot, item: Item): Patch {
  const timer = timerIn(item, meaningOf(item, 0))
  const noticed = item.fromNotice && timer && before.timers?.find(known => compareSettings(known, timer) === 0)
  return timer ? addTimers(before, [{ ...noticed, ...timer }]) : []
}

/** Gives a message the timer of the time when it was sent, because its sender may not know of timers, or of this one. */
export function withTimer({ timers = [] }: Snapshot, item: Item): Item {
  const seconds = timers.findLast(({ at }) => at <= sentAt(item))?.seconds
  const kind = seconds ? meaningOf(item, 0).kind : undefined
  return kind === 'message' || kind === 'unknown' ? { ...item, keptFor: seconds } : item
}

export const queuedSetting = ({ outbox }: Snapshot): Setting | undefined =>
  outbox.flatMap(change => (change.kind === 'send' && change.typed?.timer) || []).at(-1)

/** Returns the setting for the user's next message. */
export const nextSetting = (snapshot: Snapshot): Setting | undefined =>
  queuedSetting(snapshot) ?? snapshot.timers?.at(-1)

/** Returns `expiresIn` for a new message, which may be from send(), or from before the timer was set. */
export const expiryOnServer = ({ timers }: Snapshot, sending?: Sending) =>
  sending?.silent ? undefined : limitedBy(timers?.at(-1)?.seconds, sending?.expiresIn)
