import { isMeant } from '../content/fold.js'
import { authorMark } from '../content/mimi.js'
import { pinAuthors, pinLifetimes } from '../protection/extras.js'
import { extrasOf } from '../protection/profile.js'
import { shownProfile } from '../state/profiles.js'
import type { Scrollback } from './scrollback.js'
import { displace, locate } from './indexer.js'

/** What a device knows of a pinned message. For one that it lacks, the profile has the expiry. */
export interface Pin {
  id: string
  isLacked: boolean
  /** Whether the message was deleted or has certainly expired. */
  isGone: boolean
  expiresAt?: number
  /** The authorMark() that the profile lacks. A stand-in has one only while this user is pinning it. */
  author?: string
}

export async function pinsIn(scrollback: Scrollback, ids = scrollback.state.current.info.pins ?? []): Promise<Pin[]> {
  const { state, did } = scrollback
  const extras = extrasOf(shownProfile(state.current, did))
  const [lifetimes, authors] = [pinLifetimes(extras), pinAuthors(extras)]
  const pins: Pin[] = []
  for (const id of ids) {
    const found = (await locate(scrollback, id))?.row
    const row = found?.kind === 'message' ? found : undefined
    const { expiresAt = lifetimes.get(id), erased } = row ?? {}
    const isGone = erased !== undefined || (expiresAt ?? Infinity) <= state.now()
    const isKnown = row && !authors.has(id) && !(row.standIn && state.current.info.pins?.includes(id))
    pins.push({ id, isLacked: !row, isGone, expiresAt, author: isKnown ? authorMark(row.sender) : undefined })
  }
  return pins
}

/** Hides each stand-in whose id a pin gives to another author. */
export async function checkPinned(scrollback: Scrollback): Promise<void> {
  const { state, did, rows } = scrollback
  const profile = state.current.info.pins && shownProfile(state.current, did)
  if (!profile || profile.hash === rows.progress.pinsChecked) return
  for (const [id, author] of pinAuthors(extrasOf(profile))) {
    const found = await locate(scrollback, id)
    if (found?.row.kind === 'message' && !isMeant(found.row, author)) await displace(found.owner, found, id)
  }
  rows.progress.pinsChecked = profile.hash
  scrollback.noteProgress()
}
