// Times, sizes and lists in words.
import type { FileKind } from '@catbird/client'
import { listedName } from './devicenames.js'
import { isolate } from './text.js'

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

const DAY_MS = 86_400_000

const weekday = new Intl.DateTimeFormat(undefined, { weekday: 'short' })
const shortDate = new Intl.DateTimeFormat(undefined, { dateStyle: 'short' })
const full = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium' })

/** Returns the time for today, the weekday for the last week, and otherwise the date. */
export function shortTime(time: string): string {
  const at = Date.parse(time)
  const midnight = new Date().setHours(0, 0, 0, 0)
  if (Number.isNaN(at)) return ''
  return (at >= midnight ? clock : at >= midnight - 6 * DAY_MS ? weekday : shortDate).format(at)
}

/** Returns the date, or for today the time. */
export function dayOrTime(time: string): string {
  const at = new Date(time)
  return at.toDateString() === new Date().toDateString() ? `today, ${clock.format(at)}` : full.format(at)
}

export const countOf = (count: number, noun: string) => `${count.toLocaleString()} ${noun}${count === 1 ? '' : 's'}`

const FILE_NOUNS = { image: 'photo', video: 'video', audio: 'recording' }

export const countFiles = (count: number, kind?: FileKind): string => countOf(count, kind ? FILE_NOUNS[kind] : 'file')

/** Keeps the id of a device if an app has chosen it. A random one means nothing to people. */
export const idName = (deviceId: string): string =>
  /^([\da-f-]{24,})?$/.test(deviceId) ? 'Unnamed device' : isolate(deviceId)

/** Names a device of the user's account. */
export const deviceName = (deviceId: string): string => listedName(deviceId, idName)

export const askToJoin = (people: number): string =>
  people === 1 ? '1 person asks to join' : `${people.toLocaleString()} people ask to join`
