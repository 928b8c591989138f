// Sends what follows from earlier decisions, from whichever device notices it. No caller waits for these changes.
import { randomId } from '../base/bytes.js'
import type { History } from '../messages/history.js'
import { pinsIn } from '../messages/pins.js'
import type { Change } from '../model/changes.js'
import { hidesSetting } from '../protection/profile.js'
import { shownInfo } from '../state/standing.js'
import { withdrawOverruled } from './actions.js'
import { View } from './view.js'

/** What each conversation had when its profile was last checked. */
const checked = new WeakMap<History, string>()

/** Returns a text that changes whenever the profile may need tidying. Only admins tidy it, so that few devices try. */
function profileState({ state: { current }, rows, did }: History): string | undefined {
  const { accepted, admins, direct, pins, profileMissing, unconfirmed } = shownInfo(current, did)
  const { profile } = current
  const mayChange = accepted && (direct || admins.includes(did)) && !profileMissing && !unconfirmed
  if (!mayChange || !profile || (!pins && !hidesSetting(profile))) return undefined
  return JSON.stringify([profile.hash, rows.progress.erasures])
}

export function mayBeUntidy(history: History): boolean {
  if (history.state.current.info.status !== 'active') return false
  const state = profileState(history)
  return history.rows.progress.contested !== undefined || (state !== undefined && state !== checked.get(history))
}

/**
 * Queues the deletions of the account's reactions that a later choice on another device has overruled. Also queues a
 * change of the profile if that has a pin whose message is gone, or if its hash does not show the group's setting.
 */
export async function tidy(history: History, queue: (change: Change) => Promise<unknown>): Promise<void> {
  const { progress } = history.rows
  const view = new View(history)
  for (const id of progress.contested ?? []) {
    const message = await view.find(id)
    for (const deletion of message ? await withdrawOverruled(history, view, message) : [])
      await queue({ kind: 'send', id: randomId(), ...deletion })
  }
  if (progress.contested) history.noteProgress()
  progress.contested = undefined

  const [state, { profile, outbox }] = [profileState(history), history.state.current]
  if (!profile || state === undefined || state === checked.get(history)) return
  checked.set(history, state)
  const isUntidy = hidesSetting(profile) || (await pinsIn(history)).some(pin => pin.isGone)
  if (isUntidy && !outbox.some(change => change.kind === 'configure' && change.profile?.tidies))
    await queue({ kind: 'configure', id: randomId(), profile: { tidies: true } })
}
