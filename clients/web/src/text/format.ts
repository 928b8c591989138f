// Times, sizes and lists in the current language.
import { listedName } from './devicenames.js'
import { isolate } from './text.js'
import { currentLanguage, dateLocale, digitsLocale, t } from './translate.js'

const DAY_MS = 86_400_000
const STYLES = {
  clock: { timeStyle: 'short' },
  moment: { dateStyle: 'long', timeStyle: 'short' },
  weekday: { weekday: 'short' },
  dayOfMonth: { month: 'long', day: 'numeric' },
  dayOfYear: { weekday: 'long', month: 'long', day: 'numeric' },
  short: { dateStyle: 'short' },
  medium: { dateStyle: 'medium' },
  long: { dateStyle: 'long' },
} satisfies Record<string, Intl.DateTimeFormatOptions>

/** A formatter is slow to make, and keeps the time zone in which it was made. */
const formatters = new Map<string, Intl.DateTimeFormat>()
let zone = ''

/** Checks whether the device's time zone has changed, which no event reports. Later times then use the new zone. */
export function checkTimeZone(): void {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions()
  if (timeZone !== zone) formatters.clear()
  zone = timeZone
}

/** Changes whenever the same text or time would be worded differently. */
export const wordingKey = (): string =>
  [currentLanguage(), dateLocale(), digitsLocale(), zone, dayOf(new Date())].join()

export function formatDate(at: string | number, style: keyof typeof STYLES): string {
  const locale = style === 'short' ? digitsLocale() : dateLocale()
  const key = [locale, style].join()
  const formatter = formatters.get(key) ?? new Intl.DateTimeFormat(locale, STYLES[style])
  formatters.set(key, formatter)
  return formatter.format(new Date(at))
}

export const formatTime = (at: string): string => formatDate(at, 'clock')
export const formatMoment = (at: string): string => formatDate(at, 'moment')

/** Identifies the day in the user's time zone. */
export const dayOf = (at: string | Date): string => new Date(at).toDateString()

export function formatDay(at: string): string {
  const now = new Date()
  if (dayOf(at) === dayOf(now)) return t('Today')
  if (dayOf(at) === dayOf(new Date(now.getFullYear(), now.getMonth(), now.getDate() - 1))) return t('Yesterday')
  return formatDate(at, new Date(at).getFullYear() === now.getFullYear() ? 'dayOfYear' : 'long')
}

/** Returns the time for today, the weekday for the last week, and otherwise the date. */
export function shortTime(time: string): string {
  const at = Date.parse(time)
  const midnight = new Date().setHours(0, 0, 0, 0)
  if (Number.isNaN(at)) return ''
  return formatDate(at, at >= midnight ? 'clock' : at >= midnight - 6 * DAY_MS ? 'weekday' : 'short')
}

/** Returns the date, or for today the time. */
export const dayOrTime = (at: string): string =>
  dayOf(at) === dayOf(new Date()) ? t('today, {time}', { time: formatTime(at) }) : formatDate(at, 'medium')

export const listFormat = (options?: Intl.ListFormatOptions) => new Intl.ListFormat(currentLanguage(), options)
export const formatList = (items: string[]): string => listFormat().format(items)

/** The last item of a list that names only some people. */
export const countOthers = (count: number): string => t('{count, plural, one {# other} other {# others}}', { count })
export const countMembers = (count: number): string => t('{count, plural, one {# member} other {# members}}', { count })
export const countUnread = (count: number): string =>
  t('{count, plural, one {# new message} other {# new messages}}', { count })
export const askToJoin = (count: number): string =>
  t('{count, plural, one {# person asks} other {# people ask}} to join', { count })

const withUnit = (value: number, unit: string, options: Intl.NumberFormatOptions) =>
  value.toLocaleString(currentLanguage(), { style: 'unit', unit, ...options })

/** Minutes and seconds, as in 1:05. */
export const formatLength = (seconds: number): string =>
  `${String(Math.floor(seconds / 60))}:${String(Math.floor(seconds % 60)).padStart(2, '0')}`

export function formatSize(bytes: number): string {
  if (bytes < 1000) return withUnit(bytes, 'byte', { unitDisplay: 'long' })
  if (bytes < 999_500) return withUnit(bytes / 1e3, 'kilobyte', { maximumFractionDigits: 0 })
  const tenths = { minimumFractionDigits: 1, maximumFractionDigits: 1 }
  return bytes < 999_950_000 ? withUnit(bytes / 1e6, 'megabyte', tenths) : withUnit(bytes / 1e9, 'gigabyte', tenths)
}

export const formatProgress = (done: number, total: number): string =>
  t('{done} of {total}', { done: formatSize(done), total: formatSize(total) })

const TIMER_UNITS = { week: 604_800, day: 86_400, hour: 3600, minute: 60, second: 1 }

/** Uses the largest unit that fits exactly, as in "90 minutes". */
export function formatTimer(seconds: number): string {
  if (seconds === 0) return t('Off')
  const [unit, size] = Object.entries(TIMER_UNITS).find(([, size]) => seconds % size === 0) ?? ['second', 1]
  return withUnit(seconds / size, unit, { unitDisplay: 'long' })
}

const YEAR_SECONDS = 365 * TIMER_UNITS.day

export const formatRetention = (seconds: number): string =>
  seconds % YEAR_SECONDS === 0
    ? withUnit(seconds / YEAR_SECONDS, 'year', { unitDisplay: 'long' })
    : formatTimer(seconds)

/** Returns a device's id if an app has chosen it. A random id means nothing to people, so it gets a placeholder. */
export const idName = (deviceId: string): string =>
  /^([\da-f-]{24,})?$/.test(deviceId) ? t('Unnamed device') : isolate(deviceId)

/** Names a device of the user's account. */
export const deviceName = (deviceId: string): string => listedName(deviceId, idName)
