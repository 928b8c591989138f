import { toBase64 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { Identity } from '../model/identity.js'
import { Documents, RESOLVABLE_DID } from './documents.js'
import { XrpcError, xrpcPath } from './xrpc.js'

const COLLECTION = 'blue.catbird.mls.device'

export type DeviceRecord = { $type: typeof COLLECTION; signatureKey: { $bytes: string }; createdAt: string }

export interface RepositoryOptions {
  /** Calls com.atproto.repo.putRecord on the user's PDS with this JSON input. */
  putRecord(input: { repo: string; collection: string; rkey: string; record: DeviceRecord }): Promise<unknown>
  /** Calls com.atproto.repo.deleteRecord. Without it, the records of removed devices stay in the repository. */
  deleteRecord?(input: { repo: string; collection: string; rkey: string }): Promise<unknown>
  /** Default: https://plc.directory. */
  plcDirectory?: string
  /** Enables handles: the URL of a service with com.atproto.identity.resolveHandle, or a function that returns the DID. */
  handleResolver?: string | ((handle: string) => Promise<string | undefined>)
  /** For development: also contacts a PDS on localhost, even over HTTP. Default: false. */
  allowLocalhost?: boolean
  /** Whether other accounts may name a private address, over HTTPS. Default: true, but false in openWithAgent. */
  allowPrivate?: boolean
  /** Replaces the global fetch, and in Node the check that names do not resolve to private addresses. */
  fetch?: typeof fetch
}

/**
 * Accepts a device if the record blue.catbird.mls.device/<deviceId> in its account's repository
 * has the same key. It trusts the DID directory and the account's PDS, over HTTPS.
 *
 * Only the PDS's RecordNotFound or another key rejects a device. Any other response, such as that
 * for a deactivated account, means that the key cannot be checked now.
 */
export function repositoryIdentity(options: RepositoryOptions): Identity {
  const documents = new Documents(options)
  const encodeKey = (key: Uint8Array) => toBase64(key).replaceAll('=', '')

  return {
    ...(options.handleResolver !== undefined && {
      resolve: handle => documents.resolve(handle),
      handleOf: did => documents.handleOf(did),
    }),

    async verify({ did, deviceId, signatureKey }) {
      const pds = await documents.pdsOf(did)
      if (!pds) return false
      const path = xrpcPath('com.atproto.repo.getRecord', { repo: did, collection: COLLECTION, rkey: deviceId })
      const found: { value?: Partial<DeviceRecord> } | undefined = await documents
        .getForeign(new URL(path, pds))
        .catch((error: unknown) => {
          if (error instanceof XrpcError && error.status < 500 && error.error === 'RecordNotFound') return undefined
          throw error
        })
      if (found && !found.value) throw new Error(`the response of ${pds} is not a record`)
      const key = found?.value?.signatureKey?.$bytes
      return key === encodeKey(signatureKey) || key === toBase64(signatureKey)
    },

    async publish({ did, deviceId, signatureKey }) {
      if (!RESOLVABLE_DID.test(did))
        throw new CatbirdError('InvalidRequest', `nobody can verify ${did}: use a did:plc or did:web in lower case`)
      const record: DeviceRecord = {
        $type: COLLECTION,
        signatureKey: { $bytes: encodeKey(signatureKey) },
        createdAt: new Date().toISOString(),
      }
      await options.putRecord({ repo: did, collection: COLLECTION, rkey: deviceId, record })
    },

    async unpublish({ did, deviceId }) {
      await options.deleteRecord?.({ repo: did, collection: COLLECTION, rkey: deviceId })
    },
  }
}
