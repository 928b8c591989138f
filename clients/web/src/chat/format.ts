// Times, sizes and lists in words.
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' })
const moment = new Intl.DateTimeFormat(undefined, { dateStyle: 'long', timeStyle: 'short' })
const dayOfYear = new Intl.DateTimeFormat(undefined, { weekday: 'long', month: 'long', day: 'numeric' })
const date = new Intl.DateTimeFormat(undefined, { dateStyle: 'long' })
const list = new Intl.ListFormat('en')

export const formatTime = (at: string): string => clock.format(new Date(at))
export const formatMoment = (at: string): string => moment.format(new Date(at))
export const formatList = (items: string[]): string => list.format(items)
export const count = (n: number, noun: string): string => `${n.toLocaleString()} ${noun}${n === 1 ? '' : 's'}`

/** Identifies the day in the user's time zone. */
export const dayOf = (at: string | Date): string => new Date(at).toDateString()

export function formatDay(at: string): string {
  const now = new Date()
  if (dayOf(at) === dayOf(now)) return 'Today'
  if (dayOf(at) === dayOf(new Date(now.getFullYear(), now.getMonth(), now.getDate() - 1))) return 'Yesterday'
  const day = new Date(at)
  return (day.getFullYear() === now.getFullYear() ? dayOfYear : date).format(day)
}

export function formatSize(bytes: number): string {
  if (bytes < 1000) return count(bytes, 'byte')
  if (bytes < 999_500) return `${(bytes / 1e3).toFixed()} kB`
  return bytes < 999_950_000 ? `${(bytes / 1e6).toFixed(1)} MB` : `${(bytes / 1e9).toFixed(1)} GB`
}

const TIMER_UNITS = { week: 604_800, day: 86_400, hour: 3600, minute: 60, second: 1 }

/** Uses the largest unit that fits exactly, as in "90 minutes". */
export function formatTimer(seconds: number): string {
  if (seconds === 0) return 'Off'
  const [unit, size] = Object.entries(TIMER_UNITS).find(([, size]) => seconds % size === 0) ?? ['second', 1]
  return `${String(seconds / size)} ${unit}${seconds === size ? '' : 's'}`
}
