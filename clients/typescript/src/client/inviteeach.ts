import { CatbirdError } from '../base/errors.js'
import { inBatches, MAX_ADDED, splitBatch } from '../model/batches.js'
import { checkCount } from '../model/input.js'

/**
 * Calls `invite`, such as `batch => chat.add(...batch)`, with 50 DIDs at a time, and repeats a failed call without the
 * accounts that made it fail. Returns their errors. Throws if an error concerns no single account.
 */
export async function inviteEach(
  dids: string[],
  invite: (dids: string[]) => Promise<unknown>,
  batchSize = MAX_ADDED,
): Promise<Map<string, CatbirdError>> {
  if (checkCount('batchSize', batchSize) === 0) throw new CatbirdError('InvalidRequest', 'batchSize must not be 0')
  const failures = new Map<string, CatbirdError>()
  const attempt = async (batch: string[]): Promise<void> => {
    try {
      await invite(batch)
    } catch (error) {
      const split = error instanceof CatbirdError && splitBatch(batch, error)
      if (!split) throw error
      for (const did of split.culprits) failures.set(did, error)
      for (const smaller of split.batches) await attempt(smaller)
    }
  }
  for (const batch of inBatches([...new Set(dids)], batchSize)) await attempt(batch)
  return failures
}
