// What a device keeps of a forgotten conversation. It names no conversation and no account.
import { sha256, toUtf8 } from '../base/bytes.js'
import { NO_LOG } from '../protection/rosterlog.js'
import type { Records } from '../store/store.js'
import { hasSuccessor } from './chain.js'
import { emptySnapshot, type Snapshot } from './snapshot.js'
import { isNeverPlain, rosterIn } from './standing.js'

/** If the account is added again, the device must read nothing twice, and use no welcome twice. */
export interface Remnant extends Pick<Snapshot, 'seq' | 'anchor' | 'usedWelcomes' | 'welcomeEpoch' | 'left'> {
  wasProtected: boolean
  /** The server goes on listing a replaced conversation. */
  wasReplaced: boolean
  hadRemovals?: boolean
}

const keyOf = async (id: string) => `forgotten/${(await sha256(toUtf8(id))).slice(0, 32)}`

export async function readRemnant(records: Records, id: string): Promise<Remnant | undefined> {
  return records.get<Remnant>(await keyOf(id))
}

export async function writeRemnant(records: Records, snapshot: Snapshot, self: string): Promise<void> {
  const { info, rosterLog, seq, anchor, usedWelcomes, welcomeEpoch, left } = snapshot
  const remnant: Remnant = {
    seq,
    anchor,
    usedWelcomes,
    welcomeEpoch,
    left,
    wasProtected: isNeverPlain(snapshot),
    wasReplaced: hasSuccessor(snapshot),
    hadRemovals: rosterLog?.lacksRemovals ?? rosterIn(snapshot, self).removed.length > 0,
  }
  await records.set(await keyOf(info.id), remnant)
}

export function revive(id: string, { wasProtected, wasReplaced, hadRemovals, ...kept }: Remnant): Snapshot {
  // A successor may have left members out.
  const lacksRemovals = wasReplaced || hadRemovals === true || undefined
  const roster = wasProtected && { rosterLog: { ...NO_LOG, lacksRemovals } }
  return { ...emptySnapshot(id), ...kept, wasAccepted: false, ...roster }
}
