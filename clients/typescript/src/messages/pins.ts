import { pinLifetimes } from '../protection/extras.js'
import { extrasOf } from '../protection/profile.js'
import { shownProfile } from '../state/profiles.js'
import type { Scrollback } from './scrollback.js'
import { locate } from './indexer.js'

/** What a device knows of a pinned message. For one that it lacks, the profile has the expiry. */
export interface Pin {
  id: string
  isLacked: boolean
  /** Whether the message was deleted or has certainly expired. */
  isGone: boolean
  expiresAt?: number
}

export async function pinsIn(scrollback: Scrollback, ids = scrollback.state.current.info.pins ?? []): Promise<Pin[]> {
  const { state, did } = scrollback
  const lifetimes = pinLifetimes(extrasOf(shownProfile(state.current, did)))
  const pins: Pin[] = []
  for (const id of ids) {
    const found = (await locate(scrollback, id))?.row
    const row = found?.kind === 'message' ? found : undefined
    const { expiresAt = lifetimes.get(id), erased } = row ?? {}
    pins.push({ id, isLacked: !row, isGone: erased !== undefined || (expiresAt ?? Infinity) <= state.now(), expiresAt })
  }
  return pins
}
