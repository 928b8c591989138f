// Accounts are added in batches, and one account can make its whole batch fail.
import { hasCode, type CatbirdError } from '../base/errors.js'

/** The most accounts that one commit adds. */
export const MAX_ADDED = 50
/** The errors that a single account can cause for a whole batch. The server does not say which account it is. */
const OF_ONE_ACCOUNT = ['InvitationLimit', 'KeyPackageLimit', 'KeyPackageNotFound', 'NotAuthorized']

export const inBatches = (dids: string[], size = MAX_ADDED): string[][] =>
  Array.from({ length: Math.ceil(dids.length / size) }, (_, i) => dids.slice(i * size, (i + 1) * size))

/**
 * Returns the accounts that have made a batch fail, and the smaller batches to try instead. Returns undefined if the
 * error concerns no single account.
 */
export function splitBatch(batch: string[], error: CatbirdError) {
  const named = batch.filter(did => error.dids?.includes(did))
  if (named.length === 0 && !hasCode(error, ...OF_ONE_ACCOUNT)) return undefined
  const culprits = named.length > 0 || batch.length > 1 ? named : batch
  const rest = batch.filter(did => !culprits.includes(did))
  return { culprits, batches: inBatches(rest, culprits.length > 0 ? batch.length : Math.ceil(rest.length / 2)) }
}
