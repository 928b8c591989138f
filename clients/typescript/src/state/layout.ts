// How a snapshot is divided into the parts of the store.
import { CatbirdError } from '../base/errors.js'
import type { Engine, Group } from '../mls/engine.js'
import { emptySnapshot, type Outgoing, type Queued, type Snapshot } from './snapshot.js'

/** The fields that can be large. Each is a part of its own, so that other updates do not write it. */
const LARGE = [
  'pending',
  'finished',
  'renames',
  'trusted',
  'holds',
  'usedWelcomes',
  'journal',
  'redo',
  'duplicates',
  'tombstones',
  'erasing',
  'trail',
  'heard',
  'deletions',
  'holes',
  'missing',
  'timers',
  'stamped',
  'importedStamps',
  'formerAdmins',
  'listed',
  'knownMembers',
  'rosterLog',
  'offer',
  'vouched',
  'nextProfile',
  'spareProfile',
  'imported',
  'unlisted',
  'observed',
  'profile',
  'spans',
  'lacking',
  'recipients',
] as const
const IN_INFO = ['members', 'gaps', 'unconfirmed']
const GROUP = 'g.'
const CHANGE = 'c.'
const FAILED = 'f.'
/** The name of the only part of a group whose engine does not split it. */
export const WHOLE_GROUP = '-'

/** Splits a snapshot into the values that Parts stores. Empty lists are left out. */
export function toParts(snapshot: Snapshot, group: Record<string, Uint8Array> = {}): Record<string, unknown> {
  const { members, gaps, unconfirmed, unreachable: _derived, ...shown } = snapshot.info
  // These fields are stored in the profile.
  const { picture: _picture, pins: _pins, announce: _announce, history: _history, ...info } = shown
  const main: Record<string, unknown> = { ...snapshot, info, group: undefined, outbox: snapshot.outbox.map(c => c.key) }
  const parts: Record<string, unknown> = {}
  const set = (name: string, value: unknown) => {
    main[name] = undefined
    if (!Array.isArray(value) || value.length > 0) parts[name] = value
  }
  for (const name of LARGE) set(name, snapshot[name])
  for (const [name, bytes] of Object.entries(group)) parts[GROUP + name] = bytes
  set('members', members)
  set('gaps', gaps)
  set('unconfirmed', unconfirmed)
  for (const change of snapshot.outbox) parts[CHANGE + change.key] = change
  for (const change of snapshot.failed) parts[FAILED + change.key] = change
  main.failed = snapshot.failed.length > 0 ? snapshot.failed.map(change => change.key) : undefined
  return { ...parts, main }
}

/** The inverse of toParts. The MLS state is returned separately, because only the engine can decode it. */
export function fromParts(id: string, parts: Record<string, unknown>) {
  const main = parts.main as Omit<Snapshot, 'outbox' | 'failed'> & { outbox: string[]; failed?: string[] }
  const pick = (...names: string[]) => Object.fromEntries(names.filter(n => n in parts).map(n => [n, parts[n]]))
  const group = Object.entries(parts).flatMap(([name, bytes]) =>
    name.startsWith(GROUP) ? [[name.slice(GROUP.length), bytes as Uint8Array] as const] : [],
  )
  // A migration also needs the parts that only an earlier version has.
  const fields = Object.keys(parts).filter(name => !name.includes('.') && name !== 'main' && !IN_INFO.includes(name))
  const empty = emptySnapshot(id)
  const snapshot: Snapshot = {
    ...empty,
    ...main,
    ...pick(...fields),
    info: { ...empty.info, ...main.info, ...pick(...IN_INFO) },
    outbox: main.outbox.map(key => parts[CHANGE + key] as Queued),
    failed: (main.failed ?? []).map(key => parts[FAILED + key] as Outgoing),
  }
  return { snapshot, group: group.length > 0 ? Object.fromEntries(group) : undefined }
}

export function decodeGroup(engine: Engine, parts: Record<string, Uint8Array>): Group {
  const whole = parts[WHOLE_GROUP]
  const group = whole ? engine.decode(whole) : engine.decodeParts?.(parts)
  if (!group) throw new CatbirdError('StoreFailed', 'another engine has written the MLS state')
  return group
}
