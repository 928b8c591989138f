// Which profile a device shows, and whether that is the one of its group.
import { awaitedKeys } from '../protection/rosterlog.js'
import { charterOf } from '../protection/extension.js'
import { historyIn, NO_PROFILE, showsHistory, type EncodedProfile } from '../protection/profile.js'
import type { Snapshot } from './snapshot.js'
import { isNeverPlain, rosterIn } from './standing.js'

/** Returns the profile to show. A spare one stands in until the members have passed theirs on. */
export function shownProfile(snapshot: Snapshot, self: string): EncodedProfile | undefined {
  const { profile, spareProfile, group, guarded, creator } = snapshot
  if (profile || !spareProfile) return profile
  if (!group) return guarded || creator === undefined || isNeverPlain(snapshot) ? spareProfile : undefined
  const hash = charterOf(group, self)?.profileHash
  return hash === undefined ? undefined : hash === '' ? NO_PROFILE : spareProfile
}

/** Returns the last known hash of the profile, unless there is none or somebody has set it without the role. */
export function profileHashIn(snapshot: Snapshot, self: string): string | undefined {
  const hash = charterOf(snapshot.group, self)?.profileHash ?? snapshot.lastProfileHash
  const isRefused = rosterIn(snapshot, self).refusedProfile === hash && awaitedKeys(snapshot.rosterLog).length === 0
  return hash === '' || isRefused ? undefined : hash
}

/** Returns that hash if the device lacks the profile. */
export function lackedHashIn(snapshot: Snapshot, self: string): string | undefined {
  const hash = profileHashIn(snapshot, self)
  return hash === shownProfile(snapshot, self)?.hash ? undefined : hash
}

/** Returns `info.history`. A hash does not turn the setting on while the role of its author is being checked. */
export function historySetting(snapshot: Snapshot, self: string): true | undefined {
  const shown = historyIn(shownProfile(snapshot, self))
  if (!lacksProfile(snapshot, self)) return shown
  const mayBeOn = shown ?? awaitedKeys(snapshot.rosterLog).length === 0
  return (mayBeOn && showsHistory(lackedHashIn(snapshot, self) ?? '')) || undefined
}

/** Reports whether the group has a profile that this device lacks, and would erase with one of its own. */
export function lacksProfile(snapshot: Snapshot, self: string): boolean {
  return charterOf(snapshot.group, self) !== undefined && lackedHashIn(snapshot, self) !== undefined
}
