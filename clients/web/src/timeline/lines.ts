// Turns a timeline's entries into the lines on the screen. Changes of members and devices in a row form one block.
import type { TimelineEntry } from '@catbird/client'

export type PeopleEntry = Extract<TimelineEntry, { kind: 'joined' | 'left' | 'device' }>
export type OtherEntry = Exclude<TimelineEntry, PeopleEntry>

export interface People {
  kind: 'people'
  key: string
  at: string
  entries: PeopleEntry[]
}

export interface Line {
  content: OtherEntry | People
  /** The time that decides under which day it stands. */
  at: string
  /** For how many deleted messages it stands. */
  stubs?: number
}

/** Who did what to whom. Without `by`, the device does not know who, or the accounts did it themselves. */
export interface Statement {
  verb: 'added' | 'addedBefore' | 'removed' | 'left' | 'newDevice'
  by?: string
  dids: string[]
}

const isAboutPeople = (entry: TimelineEntry): entry is PeopleEntry =>
  entry.kind === 'joined' || entry.kind === 'left' || entry.kind === 'device'

/**
 * An app that opens hears of a new device before it reads what was written meanwhile. The entry moves behind that, but
 * not behind a message of that device or a change of its account.
 */
function withDevicesInPlace(entries: readonly TimelineEntry[]): TimelineEntry[] {
  let moving: Extract<TimelineEntry, { kind: 'device' }>[] = []
  const placed: TimelineEntry[] = []
  for (const entry of entries) {
    const arrived = moving.filter(({ at, did, deviceId }) =>
      entry.kind === 'message'
        ? entry.at >= at || (entry.sender === did && entry.deviceId === deviceId)
        : entry.kind === 'left' && entry.did === did,
    )
    moving = moving.filter(device => !arrived.includes(device))
    placed.push(...arrived)
    if (entry.kind === 'device') moving.push(entry)
    else placed.push(entry)
  }
  return [...placed, ...moving]
}

/** Of the deleted messages of somebody who was then removed, only the last one stays, for each kind of deleter. */
function foldStubs(lines: Line[]): Line[] {
  const removed = new Set<string>()
  const kept = new Map<string, Line>()
  const stays = (line: Line) => {
    const { content } = line
    if (content.kind === 'people')
      for (const entry of content.entries) if (entry.kind === 'left' && entry.by !== entry.did) removed.add(entry.did)
    if (content.kind !== 'message' || !content.deleted || !removed.has(content.sender)) return true
    const key = [content.sender, content.deletedByAdmin].join()
    const last = kept.get(key) ?? line
    last.stubs = (last.stubs ?? 0) + 1
    kept.set(key, last)
    return last === line
  }
  return lines.toReversed().filter(stays).reverse()
}

export function linesOf(entries: readonly TimelineEntry[]): Line[] {
  const lines: Line[] = []
  for (const entry of withDevicesInPlace(entries)) {
    const { key, at } = entry
    const last = lines.at(-1)?.content
    if (!isAboutPeople(entry)) lines.push({ content: entry, at })
    else if (last?.kind === 'people') last.entries.push(entry)
    else lines.push({ content: { kind: 'people', key, at, entries: [entry] }, at })
  }
  // Some entries have the time at which the device has noticed them, which can be days after the next message.
  let next: string | undefined
  for (const line of lines.toReversed()) {
    if (line.content.kind !== 'message' && next !== undefined && next < line.at) line.at = next
    next = line.at
  }
  return foldStubs(lines)
}

/** Keeps the order of the changes of members. All new devices come last, unless their owner has gone since. */
export function statementsOf(entries: PeopleEntry[]): Statement[] {
  const statements: Statement[] = []
  const owners = new Set<string>()
  for (const entry of entries) {
    if (entry.kind === 'device') {
      owners.add(entry.did)
      continue
    }
    const { kind, did } = entry
    if (kind === 'left') owners.delete(did)
    const verb = entry.beforeDevice
      ? 'addedBefore'
      : kind === 'joined'
        ? 'added'
        : entry.by === did
          ? 'left'
          : 'removed'
    const by = entry.by === did ? undefined : entry.by
    const last = statements.at(-1)
    if (last?.verb === verb && last.by === by) last.dids.push(did)
    else statements.push({ verb, by, dids: [did] })
  }
  return owners.size > 0 ? [...statements, { verb: 'newDevice', dids: [...owners] }] : statements
}
