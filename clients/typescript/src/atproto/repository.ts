import { CatbirdError } from '../base/errors.js'
import type { Identity } from '../model/identity.js'
import {
  COLLECTION,
  DeviceRecords,
  encodeKey,
  retireAll,
  toRecord,
  type DeviceRecord,
  type Keys,
} from './devicerecords.js'
import { Documents, RESOLVABLE_DID } from './documents.js'
import { readNeighborProfile, readPicture, readProfile } from './profiles.js'

export type { DeviceRecord }

export interface RepositoryOptions {
  /** Calls `com.atproto.repo.putRecord` on the user's PDS. Pass on every field, including `swapRecord`. */
  putRecord(input: {
    repo: string
    collection: string
    rkey: string
    record: DeviceRecord
    swapRecord?: string | null
  }): Promise<unknown>
  /** Calls com.atproto.repo.deleteRecord. Without it, the records of removed devices stay in the repository. */
  deleteRecord?(input: { repo: string; collection: string; rkey: string; swapRecord?: string }): Promise<unknown>
  /** Default: https://plc.directory. */
  plcDirectory?: string
  /** Enables handles: a trusted URL for `com.atproto.identity.resolveHandle`, or a function that returns the DID. */
  handleResolver?: string | ((handle: string) => Promise<string | undefined>)
  /** For development: also contacts a PDS on localhost, even over HTTP. Default: false. */
  allowLocalhost?: boolean
  /** Also contacts private addresses, over HTTPS. Other accounts choose them, so set it only for private PDSes. */
  allowPrivate?: boolean
  /** Replaces the global fetch. In Node, it also turns off the check that names do not resolve to private addresses. */
  fetch?: typeof fetch
}

/**
 * Accepts a device if the record blue.catbird.mls.device/<deviceId> in its account's repository
 * has the same key. It trusts the DID directory and the account's PDS, over HTTPS.
 *
 * Only another key, or RecordNotFound from the PDS that hosts the active account, rejects a device.
 * Any other response, such as that for a deactivated account, means that the key cannot be checked now.
 */
export function repositoryIdentity(options: RepositoryOptions): Identity {
  return identityWith(new Documents(options), options)
}

export function identityWith(
  documents: Documents,
  options: Pick<RepositoryOptions, 'putRecord' | 'deleteRecord'>,
): Identity {
  const at = (repo: string, rkey: string) => ({ repo, collection: COLLECTION, rkey })
  // With swapRecord, a write cannot bring back a key that another device has deleted since it was read.
  const put = (did: string, deviceId: string, keys: Keys, swapRecord?: string | null) =>
    options.putRecord({ ...at(did, deviceId), record: toRecord(keys), ...(swapRecord !== undefined && { swapRecord }) })

  return {
    ...(documents.resolvesHandles && {
      resolve: handle => documents.resolve(handle),
      handleOf: did => documents.handleOf(did),
    }),

    profileOf: did => readProfile(documents, did),
    neighborProfileOf: (did, own) => readNeighborProfile(documents, did, own),
    pictureOf: (did, pictureId) => readPicture(documents, did, pictureId),

    async verify({ did, deviceId, signatureKey }, lookup) {
      let isAnswered = false
      lookup.watchHost?.(() => !isAnswered && documents.waitsForSharedHost(did))
      const found = await (await DeviceRecords.of(documents, did))?.get(deviceId)
      isAnswered = true
      const key = encodeKey(signatureKey)
      if (key && found?.current === key) return true
      if (found?.retired.some(retired => retired.key === key)) lookup.markRetired?.()
      return false
    },

    async publish({ did, deviceId, signatureKey }) {
      if (!RESOLVABLE_DID.test(did))
        throw new CatbirdError('InvalidRequest', `nobody can verify ${did}: use a did:plc or did:web in lower case`)
      const read = async () => {
        const records = await DeviceRecords.of(documents, did)
        return records && ((await records.peek(deviceId)) ?? null)
      }
      // If the record cannot be read, the write succeeds only if no record exists.
      const before = await read().catch(() => null)
      const current = encodeKey(signatureKey)
      const retired = before ? retireAll(before).filter(({ key }) => key !== current) : []
      await put(did, deviceId, { current, createdAt: new Date().toISOString(), retired }, before && before.cid)
    },

    async unpublish({ did, deviceId, retire }) {
      const records = retire ? await DeviceRecords.of(documents, did) : undefined
      if (!records) {
        await options.deleteRecord?.(at(did, deviceId))
        return
      }
      const found = await records.get(deviceId)
      if (found?.current) await put(did, deviceId, { ...found, current: '', retired: retireAll(found) }, found.cid)
    },

    async listPublished(did) {
      const ids: string[] = []
      for await (const [deviceId, { current }] of (await DeviceRecords.of(documents, did))?.list() ?? [])
        if (current) ids.push(deviceId)
      return ids
    },

    async deleteRetired({ did, before }) {
      for await (const [deviceId, found] of (await DeviceRecords.of(documents, did))?.list() ?? []) {
        const { cid, current } = found
        const retired = found.retired.filter(key => Date.parse(key.at) >= before.getTime())
        if (retired.length === found.retired.length) continue
        if (current || retired.length > 0 || !options.deleteRecord) await put(did, deviceId, { ...found, retired }, cid)
        else await options.deleteRecord({ ...at(did, deviceId), ...(cid && { swapRecord: cid }) })
      }
    },
  }
}
