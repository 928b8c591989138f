import { CatbirdError, hasCode } from '../base/errors.js'
import { checkCount } from '../model/input.js'

const BATCH = 50
/** The errors that a single account can cause for a whole batch. The server does not say which account it is. */
const OF_ONE_ACCOUNT = ['InvitationLimit', 'KeyPackageLimit', 'KeyPackageNotFound', 'NotAuthorized']

/**
 * Calls `invite` with up to `batchSize` DIDs at a time, and repeats a failed call without the accounts that made it
 * fail. Returns the error of each account that was left out. Throws if an error concerns no single account.
 */
export async function inviteEach(
  dids: string[],
  invite: (dids: string[]) => Promise<unknown>,
  batchSize = BATCH,
): Promise<Map<string, CatbirdError>> {
  if (checkCount('batchSize', batchSize) === 0) throw new CatbirdError('InvalidRequest', 'batchSize must not be 0')
  const failures = new Map<string, CatbirdError>()
  const attempt = async (batch: string[]): Promise<void> => {
    try {
      if (batch.length > 0) await invite(batch)
    } catch (error) {
      if (!(error instanceof CatbirdError)) throw error
      const named = batch.filter(did => error.dids?.includes(did))
      if (named.length === 0 && !hasCode(error, ...OF_ONE_ACCOUNT)) throw error
      const culprits = named.length > 0 || batch.length > 1 ? named : batch
      for (const did of culprits) failures.set(did, error)
      const rest = batch.filter(did => !culprits.includes(did))
      const half = culprits.length > 0 ? 0 : Math.ceil(rest.length / 2)
      await attempt(rest.slice(0, half))
      await attempt(rest.slice(half))
    }
  }
  const unique = [...new Set(dids)]
  for (let i = 0; i < unique.length; i += batchSize) await attempt(unique.slice(i, i + batchSize))
  return failures
}
