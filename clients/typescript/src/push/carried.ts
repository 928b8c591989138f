// Decides whether the entries that a push carries can be used without a request to the server.
import type { Entry } from '../api/api.js'
import { Clock, type Reading } from '../api/clock.js'
import type { Reading as Read } from '../messages/unread.js'
import type { Snapshot } from '../state/snapshot.js'
import { isEstablished } from '../state/standing.js'
import { headKey } from '../store/heads.js'
import type { Records } from '../store/store.js'
import { keptReading } from './keptsession.js'
import type { Push, PushLog } from './payload.js'
import type { PushStore } from './pushstore.js'

/** After this time, the message may have been deleted or read, or the device removed. */
const FRESH_MS = 60_000
const LAST_DELETION = 'lastDeletion'

/** Returns the server's time if the push is fresh. The device's own clock only measures the time since a session. */
export async function timeIfFresh(
  { at }: Pick<Push, 'at'>,
  records: Records,
  pushStore?: PushStore,
): Promise<number | undefined> {
  if (at === undefined) return undefined
  const [ofApp, ofPushes] = await Promise.all([records.get<Reading>('clock'), pushStore && keptReading(pushStore)])
  const clock = new Clock()
  clock.restore(ofPushes && ofPushes.server > (ofApp?.server ?? 0) ? ofPushes : ofApp)
  const now = clock.estimate()
  return Math.abs(now - at) < FRESH_MS ? Math.max(now, at) : undefined
}

/** Records a push about a deletion or an edit, which may have overtaken the push that carries the old text. */
export async function noteDeletion({ at = 0 }: Push, pushStore?: PushStore): Promise<void> {
  if (at > ((await pushStore?.get<number>(LAST_DELETION)) ?? 0)) await pushStore?.set(LAST_DELETION, at)
}

/** Reports whether the device has newer information than the push: its message may have been deleted or read. */
export async function isOvertaken(
  { at = 0, convoId, seq }: Pick<Push, 'at' | 'convoId' | 'seq'>,
  records: Records,
  pushStore?: PushStore,
): Promise<boolean> {
  const [deletedAt = 0, timeline] = await Promise.all([
    pushStore?.get<number>(LAST_DELETION),
    records.get<{ progress?: { reading?: Read } }>(headKey(convoId, 'timeline')),
  ])
  return at < deletedAt || seq <= (timeline?.progress?.reading?.seq ?? 0)
}

/** Reports whether the stored state matches the push, so that the device need not request the conversation. */
export const isCurrentFor = (log: PushLog, snapshot: Snapshot, self: string): boolean =>
  isEstablished(snapshot, self) && log.protected === snapshot.guarded && log.timerAt === snapshot.timersAt

export const entriesOf = ({ entries }: PushLog): Entry[] =>
  entries.map(({ commit, ciphertext, ...entry }) => ({
    ...entry,
    messageType: commit ? 'commit' : 'app',
    ciphertext: { $bytes: ciphertext },
  }))
