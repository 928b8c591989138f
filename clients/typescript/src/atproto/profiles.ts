// Reads the record app.bsky.actor.profile and its picture from the account's own PDS.
import { MAX_PORTRAIT_BYTES, type PublicProfile } from '../model/person.js'
import type { Documents } from './documents.js'
import { XrpcError, xrpcPath } from './xrpc.js'

const fieldsOf = (value: unknown) => Object(value) as Record<string, unknown>

/** The profile is empty if there is no record, or if the client must not contact the PDS. */
export async function readProfile(documents: Documents, did: string): Promise<PublicProfile> {
  const pds = await documents.pdsOf(did, 'name')
  return pds ? profileAt(documents, pds, did) : {}
}

async function profileAt(documents: Documents, pds: string, did: string): Promise<PublicProfile> {
  const path = xrpcPath('com.atproto.repo.getRecord', { repo: did, collection: 'app.bsky.actor.profile', rkey: 'self' })
  try {
    const { displayName, avatar } = fieldsOf((await documents.getForeign(new URL(path, pds), 'name')).value)
    return { ...(typeof displayName === 'string' && { displayName }), pictureId: cidOf(avatar) }
  } catch (error) {
    if (error instanceof XrpcError && error.status < 500 && error.error === 'RecordNotFound') return {}
    throw error
  }
}

/**
 * Reads a profile only if the account is on the user's own PDS, which already has the user's IP address. It skips a
 * did:web, whose document is on a host that the other account has chosen.
 */
export async function readNeighborProfile(documents: Documents, did: string, own: string): Promise<PublicProfile> {
  const pds = did.startsWith('did:plc:') ? await documents.pdsOf(did, 'name') : undefined
  const trusted = pds && (own.startsWith('did:') ? await documents.pdsOf(own, 'name') : own)
  return pds && trusted && new URL(pds).href === new URL(trusted).href ? profileAt(documents, pds, did) : {}
}

export async function readPicture(documents: Documents, did: string, cid: string): Promise<Uint8Array | undefined> {
  const pds = await documents.pdsOf(did, 'name')
  const path = xrpcPath('com.atproto.sync.getBlob', { did, cid })
  return pds ? documents.getForeignBytes(new URL(path, pds), MAX_PORTRAIT_BYTES) : undefined
}

/** Early records have `cid` instead of `ref`, and no size. */
function cidOf(blob: unknown): string | undefined {
  const { ref, cid = fieldsOf(ref).$link, size } = fieldsOf(blob)
  const isTooLarge = typeof size === 'number' && size > MAX_PORTRAIT_BYTES
  return typeof cid === 'string' && /^\w{1,128}$/.test(cid) && !isTooLarge ? cid : undefined
}
