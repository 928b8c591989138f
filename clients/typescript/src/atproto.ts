// The entry point @catbird/client/atproto: opens a client for a user who is signed in to the AT Protocol.
import { toPortrait } from './account/portrait.js'
import { callPds, type AtprotoAgent } from './atproto/agent.js'
import { keepDeviceId } from './atproto/deviceid.js'
import { Documents } from './atproto/documents.js'
import { readPicture, readProfile } from './atproto/profiles.js'
import { identityWith, type RepositoryOptions } from './atproto/repository.js'
import { ServiceAuth } from './atproto/serviceauth.js'
import { CatbirdError } from './base/errors.js'
import { Catbird } from './client/catbird.js'
import { browserName } from './model/browsername.js'
import { checkDid, checkOptions } from './model/input.js'
import type { Options, Picture } from './model/types.js'
import { indexedDBStore } from './store/indexeddb.js'
import type { Store } from './store/store.js'

export type { AtprotoAgent } from './atproto/agent.js'
export { PROFILE_SCOPE, setPublicProfile, type PublicProfileChange } from './atproto/ownprofile.js'
export { findAccount } from './atproto/findaccount.js'
export { oauthScope } from './atproto/serviceauth.js'

/**
 * Outside a browser, `store` is required: use one for each account and server. The defaults are indexedDBStore() with
 * the DID, the stored or a random `deviceId`, browserName(), and repositoryIdentity() with the user's PDS as
 * `handleResolver`.
 */
export interface AgentOptions
  extends
    Partial<Omit<Options, 'service' | 'did' | 'token'>>,
    Pick<RepositoryOptions, 'plcDirectory' | 'handleResolver' | 'allowLocalhost' | 'allowPrivate'> {
  /** The URL of the server or its load balancer. */
  service: string
  /** The server's SERVICE_DID. By default, the client asks the server, and verifies that except on localhost. */
  serviceDid?: string
}

/** Opens the device of the agent's account. Throws SignedOut if the agent is not signed in, or lacks the scope. */
export async function openWithAgent(agent: AtprotoAgent, options: AgentOptions): Promise<Catbird> {
  return Catbird.open(await optionsFor(agent, options))
}

/** Returns the options that openWithAgent would use, for the static methods of `Catbird` and for readPush. */
export async function optionsFor(agent: AtprotoAgent, given: AgentOptions): Promise<Options> {
  const did = signedInDid(agent)
  const { serviceDid, plcDirectory, handleResolver, allowLocalhost, allowPrivate, ...rest } = { ...given }
  const lookups = { plcDirectory, allowLocalhost, allowPrivate, fetch: rest.fetch }
  const documents = new Documents(rest.identity ? lookups : { ...lookups, handleResolver }, agent)
  const options: Options = {
    ...rest,
    did,
    deviceId: rest.deviceId ?? 'unknown',
    deviceName: rest.deviceName ?? browserName(),
    store: rest.store ?? defaultStore(did),
    token: lxm => auth.token(lxm),
    identity:
      rest.identity ??
      identityWith(documents, {
        putRecord: input => callPds(agent, 'com.atproto.repo.putRecord', {}, input),
        deleteRecord: input => callPds(agent, 'com.atproto.repo.deleteRecord', {}, input),
      }),
  }
  const auth: ServiceAuth = new ServiceAuth(agent, checkOptions(options), documents, serviceDid)
  // A new device needs the server anyway, so a wrong set-up is reported at once.
  options.deviceId = rest.deviceId ?? (await keepDeviceId(options, () => auth.audiences()))
  return options
}

/** What setPublicProfile() would replace. */
export interface CurrentProfile {
  /** The name as it is stored, even if person() would not show it. */
  displayName?: string
  hasPicture: boolean
  /** The picture for display, scaled down in a browser. Missing if it cannot be fetched or shown. */
  picture?: Picture
}

/** Reads an account's profile from its PDS, without a cache or a session. Throws if it cannot be read. */
export async function getPublicProfile(
  did: string,
  options: Pick<AgentOptions, 'plcDirectory' | 'allowLocalhost' | 'allowPrivate' | 'fetch'> = {},
): Promise<CurrentProfile> {
  const { plcDirectory, allowLocalhost, allowPrivate = false, fetch } = options
  const documents = new Documents({ plcDirectory, allowLocalhost, allowPrivate, fetch })
  if (!(await documents.pdsOf(checkDid(did))))
    throw new Error(`${did} has no PDS, or one at a private address, which needs allowPrivate`)
  const { displayName, pictureId } = await readProfile(documents, did)
  const data = pictureId && (await readPicture(documents, did, pictureId).catch(() => undefined))
  return { displayName, hasPicture: pictureId !== undefined, picture: data ? await toPortrait(data) : undefined }
}

function signedInDid(agent: unknown): string {
  const { did, fetchHandler } = Object(agent) as Partial<AtprotoAgent>
  if (typeof fetchHandler !== 'function')
    throw new CatbirdError('InvalidRequest', 'agent must be an Agent of @atproto/api or an OAuth session')
  if (!did) throw new CatbirdError('SignedOut', 'the agent is not signed in')
  return did
}

function defaultStore(did: string): Store {
  if ('indexedDB' in globalThis) return indexedDBStore(did)
  throw new CatbirdError(
    'InvalidRequest',
    'outside a browser, pass a store, such as fileStore(directory) in Node or sqliteStore(name, driver) in React Native',
  )
}
