import type { Snapshot } from '../state/snapshot.js'

/** `did` is missing if the device has not seen the commit that has set the name. */
export type Renaming = { name: string; did?: string }

/**
 * Returns how a group was renamed between two snapshots, or else by a commit since its name was `known`. Learning its
 * first name is no renaming.
 */
export function renamingBetween(before: Snapshot, after: Snapshot, known = before.info.name): Renaming | undefined {
  const { info, profile, profileSetBy } = after
  const { name } = info
  if (name === known || !profile || !before.info.accepted || info.directWith !== undefined) return undefined
  if (profileSetBy?.hash === profile.hash) return { name, did: profileSetBy.did }
  return before.profile && name !== before.info.name ? { name } : undefined
}
