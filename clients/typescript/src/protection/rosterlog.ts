// Keeps the events of a roster for as long as an answer can still change their effect. Pure.
import { equal } from '../base/bytes.js'
import type { DeviceKey } from '../mls/engine.js'
import { minus } from './extension.js'
import { member, membersIn } from './grants.js'
import {
  apply,
  hasStarted,
  NO_ROSTER,
  unconfirmedIn,
  type Happening,
  type Roster,
  type RosterEvent,
  type Signed,
} from './roster.js'
import { isWriter } from './writers.js'

const MAX_EVENTS = 200

export interface RosterLog {
  /** The roster before `events`. */
  base: Roster
  /** The events from the first one that waits for a lookup. Until the roster starts, all since the latest rejoin. */
  events: RosterEvent[]
  /** The time of the next event. */
  now: number
  /** The time of the latest rejoin. */
  rejoinedAt?: number
  /** Set if forget() has deleted removals. An old bookmark would undo them, so none counts. */
  lacksRemovals?: true
}

export const NO_LOG: RosterLog = { base: NO_ROSTER, events: [], now: 1 }

const rosters = new WeakMap<RosterLog, Roster>()

/** Returns the roster after all events, always as the same object. A signer without an answer grants nothing. */
export function rosterOf(log: RosterLog = NO_LOG, self: string): Roster {
  const roster = rosters.get(log) ?? log.events.reduce((before, event) => apply(before, event, self), log.base)
  rosters.set(log, roster)
  return roster
}

const awaited = (event: RosterEvent): DeviceKey | undefined => {
  const { by, verified } = event as Signed
  return verified === undefined ? by : undefined
}

const isSame = (a: DeviceKey | undefined, b: DeviceKey) =>
  a?.did === b.did && a.deviceId === b.deviceId && equal(a.signatureKey, b.signatureKey)

/** Returns the keys whose lookups can change the roster. */
export function awaitedKeys({ events } = NO_LOG): DeviceKey[] {
  const keys = events.flatMap(event => awaited(event) ?? [])
  return keys.filter((key, i) => keys.findIndex(other => isSame(other, key)) === i)
}

export function record(log: RosterLog = NO_LOG, happening: Happening, self: string): RosterLog {
  const event = { ...happening, at: log.now }
  const next = { ...log, now: log.now + 1, ...(event.kind === 'rejoin' && { rejoinedAt: event.at }) }
  const before = rosterOf(log, self)
  const starts = (event.kind === 'start' || event.kind === 'bookmark') && !hasStarted(before) && !hasStarted(log.base)
  // A start describes the state in which the device has joined, so the commits since then count after it.
  if (starts) return trim({ ...next, events: [event, ...log.events] }, self)
  const after = apply(before, event, self)
  if (!hasStarted(after) && (event.kind === 'rejoin' || after.state.length === 0))
    return { ...next, base: after, events: [] }
  return trim({ ...next, events: [...log.events, event] }, self, after)
}

/** Applies the answer of a lookup at the places of the events that the key has signed. */
export function answer(log: RosterLog, key: DeviceKey, verified: boolean, self: string): RosterLog {
  const events = log.events.map(event => (isSame(awaited(event), key) ? { ...event, verified } : event))
  return trim({ ...log, events }, self)
}

function trim(log: RosterLog, self: string, roster = rosterOf(log, self)): RosterLog {
  let { base } = log
  const events = [...log.events]
  for (let event; (event = events[0]); events.shift()) {
    const awaitsStart = !hasStarted(roster) && !hasStarted(base) && event.kind !== 'rejoin'
    if ((awaitsStart || (awaited(event) && matters(event, roster, self))) && events.length <= MAX_EVENTS) break
    base = events.length === 1 ? roster : apply(base, event, self)
  }
  const trimmed = { ...log, base, events }
  rosters.set(trimmed, roster)
  return trimmed
}

/** A signer that is never found must not keep the lookups going once the user has decided. */
function matters(event: RosterEvent, roster: Roster, self: string): boolean {
  if (event.kind !== 'commit' || event.lost.includes(member(self)) || unconfirmedIn(roster).length > 0) return true
  // The messages of an account that has come and gone still need the answer.
  const decided = [...roster.granted, ...roster.removed.flatMap(old => (old.byUser === undefined ? [] : [old.grant]))]
  return membersIn(minus(event.welcomed ?? event.gained, decided)).some(did => !isWriter(roster, did, event.at))
}
