import { listedName } from './people/devicenames.js'

const DAY_MS = 86_400_000
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' })
const weekday = new Intl.DateTimeFormat(undefined, { weekday: 'short' })
const date = new Intl.DateTimeFormat(undefined, { dateStyle: 'short' })
const full = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium' })

/** Returns the time for today, the weekday for the last week, and otherwise the date. */
export function shortTime(time: string): string {
  const at = Date.parse(time)
  const midnight = new Date().setHours(0, 0, 0, 0)
  if (Number.isNaN(at)) return ''
  return (at >= midnight ? clock : at >= midnight - 6 * DAY_MS ? weekday : date).format(at)
}

/** Returns the date, or for today the time. */
export function dayOrTime(time: string): string {
  const at = new Date(time)
  return at.toDateString() === new Date().toDateString() ? `today, ${clock.format(at)}` : full.format(at)
}

export const countOf = (count: number, noun: string) => `${count.toLocaleString()} ${noun}${count === 1 ? '' : 's'}`

/** Without a name, it shortens a random id, and keeps one that an app has chosen. */
export function deviceName(deviceId: string): string {
  const name = listedName(deviceId)
  if (name) return name
  if (/^[\da-f-]{24,}$/.test(deviceId)) return `Device ${deviceId.slice(0, 8)}`
  return deviceId || 'Default device'
}
