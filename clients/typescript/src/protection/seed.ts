// A seed is what a device without a roster can start one from. Pure. See docs/protocol.md.
import type { DeviceKey } from '../mls/engine.js'
import type { Grant } from './grants.js'
import type { Happening } from './roster.js'

/** An invitation that has ended can be followed by another one, but not while the user may still be reading it. */
const FORGET_AFTER_MS = 60_000

export interface Seed {
  /** `plain` has the members of a conversation that the user has accepted while it was plain. */
  kind: 'invitation' | 'successor' | 'plain'
  grants: Grant[]
  /** Set if the grants name only members. The roles are then those of the first state. */
  withRoles?: boolean
  /** The signer and the place of the welcome that an invitation shows. */
  by?: DeviceKey
  seq?: number
  /** Whether the server said that the account had not accepted yet. */
  pending?: boolean
  accepted?: boolean
  /** Whether it comes from a bookmark, so that a newer one can add to it. */
  provisional?: boolean
  /** When the membership ended before the user accepted, by the device's clock. */
  endedAt?: number
}

/** Reports whether an invitation can take the place of the seed. One that was shown never changes. */
export const isVacant = (seed: Seed | undefined, now: number) =>
  !seed || (seed.endedAt !== undefined && Math.abs(now - seed.endedAt) > FORGET_AFTER_MS)

/** With `strict`, only an explicit answer to a pending invitation with a welcome takes anybody. */
export function accepted(seed: Seed, explicitly: boolean, strict: boolean): Seed {
  const takesAll = !strict || (explicitly && seed.by !== undefined && seed.pending === true)
  return { ...seed, accepted: true, ...(!takesAll && { grants: [], withRoles: undefined }) }
}

/** Returns the start from an accepted seed. `isRejected` says that its signer's key is not in the record. */
export function startFrom({ grants, withRoles, provisional }: Seed, isRejected: boolean): Happening {
  if (isRejected || grants.length === 0) return { kind: 'start', grants: [], provisional: true }
  return { kind: 'start', grants, withRoles, provisional }
}
