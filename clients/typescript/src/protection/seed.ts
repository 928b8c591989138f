// A seed is the data from which a device starts a conversation's roster. Pure. See docs/protocol.md.
import type { DeviceKey } from '../mls/engine.js'
import type { Grant } from './grants.js'
import type { Happening } from './roster.js'

/** How long an ended invitation stays before a new one can replace it, because the user may still be reading it. */
const FORGET_AFTER_MS = 60_000

export interface Seed {
  /** `plain` has the members of a conversation that the user has accepted while it was plain. */
  kind: 'invitation' | 'successor' | 'plain'
  grants: Grant[]
  /** Set if the grants name only members. The roles are then those of the first state. */
  withRoles?: boolean
  /** The signer and the seq of the welcome that an invitation shows. */
  by?: DeviceKey
  seq?: number
  /** Whether the server said that the account had not accepted yet. */
  pending?: boolean
  accepted?: boolean
  /** Whether the seed comes from a bookmark, so that a newer bookmark can add to it. */
  provisional?: boolean
  /** When the membership ended before the user accepted, by the device's clock. */
  endedAt?: number
}

/** Reports whether a new invitation can replace the seed. An invitation that the app is showing never changes. */
export const isVacant = (seed: Seed | undefined, now: number) =>
  !seed || (seed.endedAt !== undefined && Math.abs(now - seed.endedAt) > FORGET_AFTER_MS)

/**
 * Accepts a seed. With `strict`, the seed keeps its grants only if the user has explicitly accepted a pending
 * invitation that has a welcome.
 */
export function accepted(seed: Seed, explicitly: boolean, strict: boolean): Seed {
  const takesAll = !strict || (explicitly && seed.by !== undefined && seed.pending === true)
  return { ...seed, accepted: true, ...(!takesAll && { grants: [], withRoles: undefined }) }
}

/** Returns the event that starts a roster from an accepted seed. With `isRejected`, the inviter's key is invalid. */
export function startFrom({ grants, withRoles, provisional }: Seed, isRejected: boolean): Happening {
  if (isRejected || grants.length === 0) return { kind: 'start', grants: [], provisional: true }
  return { kind: 'start', grants, withRoles, provisional }
}
