import { CatbirdError, toError } from '../base/errors.js'
import { Documents } from './documents.js'
import type { RepositoryOptions } from './repository.js'
import { isHandle, parseAccount } from './syntax.js'

/**
 * Returns the DID of an account and the URL of its PDS, where a program can then sign in. Pass a `handleResolver` that
 * you trust: a dishonest one could name its own PDS, and so receive the password.
 */
export async function findAccount(
  account: string,
  options: Omit<RepositoryOptions, 'putRecord' | 'deleteRecord'>,
): Promise<{ did: string; pds: string }> {
  const documents = new Documents(options)
  const parsed = parseAccount(account)
  if (!parsed || ('handle' in parsed && !isHandle(parsed.handle)))
    throw new CatbirdError('InvalidRequest', `"${account}" is not a full handle such as alice.bsky.social, or a DID`)
  const unavailable = (cause: unknown) => {
    const message = `cannot look up ${account}: ${toError(cause).message}`
    throw new CatbirdError('IdentityUnavailable', message, { cause, temporary: true })
  }
  const did = 'did' in parsed ? parsed.did : await documents.resolve(parsed.handle).catch(unavailable)
  if (!did) throw new CatbirdError('HandleNotFound', `no account has the handle ${account}`)
  const pds = await documents.pdsOf(did).catch(unavailable)
  if (!pds) throw new CatbirdError('InvalidRequest', `${account} has no PDS at a public address with HTTPS`)
  return { did, pds }
}
