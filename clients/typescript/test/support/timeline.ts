import assert from 'node:assert/strict'
import type { Conversation, MessageEntry, Timeline, TimelineEntry } from '@catbird/client'

const PATIENCE = Number(process.env.PATIENCE ?? 60_000)

/** Returns a short form of an entry, such as `hello (edited) 👍2` or `[joined]`. */
export function describeEntry(entry: TimelineEntry): string {
  if (entry.kind !== 'message') return `[${entry.kind}]`
  const { text, edited, deleted, unsupported, status, reactions } = entry
  const flags = Object.entries({ edited, deleted, unsupported, [status]: status !== 'sent' }).filter(([, set]) => set)
  const marks = reactions.map(({ emoji, senders }) => emoji + String(senders.length))
  return [text, ...flags.map(([name]) => `(${name})`), ...marks].join(' ').trim()
}

export const messagesIn = ({ entries }: Timeline): MessageEntry[] => entries.filter(entry => entry.kind === 'message')

/** Waits until `condition` holds. It is checked immediately and after each change that the timeline reports. */
export function when(timeline: Timeline, condition: () => unknown): Promise<void> {
  const timeout = new Error()
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      timeout.message = `timed out at ${JSON.stringify(timeline.entries.map(describeEntry))}`
      reject(timeout)
    }, PATIENCE).unref()
    const check = () => {
      if (!condition()) return
      off()
      clearTimeout(timer)
      resolve()
    }
    const off = timeline.subscribe(check)
    check()
  })
}

export const shows = (timeline: Timeline, ...expected: string[]) =>
  when(timeline, () => JSON.stringify(timeline.entries.map(describeEntry)) === JSON.stringify(expected))

/** Like shows, for a new timeline and its messages only. */
export async function showsMessages(chat: Conversation, ...expected: string[]): Promise<Timeline> {
  const timeline = await chat.timeline()
  await when(timeline, () => JSON.stringify(messagesIn(timeline).map(describeEntry)) === JSON.stringify(expected))
  return timeline
}

/** Returns the keys of the records whose bytes contain the text. */
export const recordsWith = ({ values }: { values: Map<string, Uint8Array> }, text: string) =>
  [...values].filter(([, bytes]) => Buffer.from(bytes).includes(text)).map(([key]) => key)

/** Waits until the timeline has these messages, each with its lifetime in seconds, and these settings. */
export async function showsTimed(chat: Conversation, ...expected: string[]): Promise<void> {
  const timeline = await chat.timeline()
  const shown = () =>
    timeline.entries.flatMap(entry => {
      if (entry.kind === 'timer') return [`[${String(entry.seconds)}]`]
      if (entry.kind !== 'message') return []
      const { text, at, expiresAt } = entry
      return [expiresAt ? `${text} ${String((Date.parse(expiresAt) - Date.parse(at)) / 1000)}` : text]
    })
  await when(timeline, () => shown().join() === expected.join()).catch(() => {
    assert.deepEqual(shown(), expected)
  })
  timeline.close()
}
