// Writes the account's name and picture into app.bsky.actor.profile, which other apps share.
import { CatbirdError } from '../base/errors.js'
import { checkDid, checkPicture, checkProfile } from '../model/input.js'
import { MAX_PORTRAIT_BYTES, toDisplayName } from '../model/person.js'
import type { Picture } from '../model/types.js'
import { callPds, type AtprotoAgent } from './agent.js'
import { XrpcError } from './xrpc.js'

const COLLECTION = 'app.bsky.actor.profile'
const MAX_ATTEMPTS = 3

/** The OAuth scopes that setPublicProfile() needs. */
export const PROFILE_SCOPE = `repo:${COLLECTION} blob:image/jpeg`

/** Fields that are left out stay unchanged. An empty name or a picture of `null` removes that field. */
export interface PublicProfileChange {
  displayName?: string
  /** A result of prepareProfilePicture(), of up to 1,000,000 bytes. */
  picture?: Picture | null
}

const isError = (error: unknown, name: string) => error instanceof XrpcError && error.error === name

/** Sets the name and picture that everybody sees, also on Bluesky. Throws SignedOut without PROFILE_SCOPE. */
export async function setPublicProfile(agent: AtprotoAgent, change: PublicProfileChange): Promise<void> {
  const { name } = checkProfile({ name: change.displayName })
  const picture = change.picture && checkPicture(change.picture, MAX_PORTRAIT_BYTES)
  const displayName = toDisplayName(name)
  if (name?.trim() && !displayName)
    throw new CatbirdError('InvalidRequest', 'a name must be visible, and look like neither a handle nor "You"')
  try {
    const avatar = picture
      ? (await callPds(agent, 'com.atproto.repo.uploadBlob', {}, picture.data, picture.type)).blob
      : undefined
    await merge(agent, { ...(name !== undefined && { displayName }), ...(picture !== undefined && { avatar }) })
  } catch (cause) {
    const isRefused = cause instanceof XrpcError && (cause.status === 401 || cause.status === 403)
    throw isRefused ? new CatbirdError('SignedOut', `sign in with the scopes ${PROFILE_SCOPE}`, { cause }) : cause
  }
}

async function merge(agent: AtprotoAgent, fields: object, attempt = 1): Promise<void> {
  const key = { repo: checkDid(agent.did), collection: COLLECTION, rkey: 'self' }
  const old = await callPds(agent, 'com.atproto.repo.getRecord', key).catch((error: unknown) => {
    if (!isError(error, 'RecordNotFound')) throw error
    return { cid: null, value: {} }
  })
  if (old.cid === undefined || typeof old.value !== 'object' || !old.value)
    throw new Error('the PDS has returned an incomplete profile, which a change would overwrite')
  try {
    const record = { ...old.value, $type: COLLECTION, ...fields }
    await callPds(agent, 'com.atproto.repo.putRecord', {}, { ...key, record, swapRecord: old.cid })
  } catch (error) {
    if (!isError(error, 'InvalidSwap') || attempt === MAX_ATTEMPTS) throw error
    await merge(agent, fields, attempt + 1)
  }
}
