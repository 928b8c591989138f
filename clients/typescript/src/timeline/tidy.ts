// Sends what follows from earlier decisions, from whichever device notices it. No caller waits for these changes.
import { randomId } from '../base/bytes.js'
import type { Scrollback } from '../messages/scrollback.js'
import { pinsIn } from '../messages/pins.js'
import type { Change } from '../model/changes.js'
import { hidesSetting } from '../protection/profile.js'
import { shownInfo } from '../state/standing.js'
import { withdrawOverruled } from './actions.js'
import { View } from './view.js'

/** What each conversation had when its profile was last checked. */
const checked = new WeakMap<Scrollback, string>()

/** Returns a text that changes whenever the profile may need tidying. Only admins tidy it, so that few devices try. */
function profileState({ state: { current }, rows, did }: Scrollback): string | undefined {
  const { accepted, admins, direct, pins, profileMissing, unconfirmed } = shownInfo(current, did)
  const { profile } = current
  const mayChange = accepted && (direct || admins.includes(did)) && !profileMissing && !unconfirmed
  if (!mayChange || !profile || (!pins && !hidesSetting(profile))) return undefined
  return JSON.stringify([profile.hash, rows.progress.erasures])
}

export function mayBeUntidy(scrollback: Scrollback): boolean {
  if (scrollback.state.current.info.status !== 'active') return false
  const state = profileState(scrollback)
  return scrollback.rows.progress.contested !== undefined || (state !== undefined && state !== checked.get(scrollback))
}

/**
 * Queues the deletions of the account's reactions that a later choice on another device has overruled. Also queues a
 * change of the profile if that has a pin whose message is gone or whose author it does not name, or if its hash does
 * not show the group's setting.
 */
export async function tidy(scrollback: Scrollback, queue: (change: Change) => Promise<unknown>): Promise<void> {
  const { progress } = scrollback.rows
  const view = new View(scrollback)
  for (const id of progress.contested ?? []) {
    const message = await view.find(id)
    for (const deletion of message ? await withdrawOverruled(scrollback, view, message) : [])
      await queue({ kind: 'send', id: randomId(), ...deletion })
  }
  if (progress.contested) scrollback.noteProgress()
  progress.contested = undefined

  const [state, { profile, outbox }] = [profileState(scrollback), scrollback.state.current]
  if (!profile || state === undefined || state === checked.get(scrollback)) return
  checked.set(scrollback, state)
  const isUntidy = hidesSetting(profile) || (await pinsIn(scrollback)).some(pin => pin.isGone || pin.author)
  if (isUntidy && !outbox.some(change => change.kind === 'configure' && change.profile?.tidies))
    await queue({ kind: 'configure', id: randomId(), profile: { tidies: true } })
}
