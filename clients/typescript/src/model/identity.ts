import { Documents, RESOLVABLE_DID } from '../atproto/documents.js'
import { XrpcError, xrpcPath } from '../atproto/xrpc.js'
import { equal, sha256, toBase64, toUtf8 } from '../base/bytes.js'
import type { DeviceKey } from '../mls/engine.js'
import { CatbirdError } from '../base/errors.js'

/**
 * Decides which devices belong to an account. The client never encrypts a message to a rejected
 * device: it first removes the device from the group. It also drops the device's messages.
 */
export interface Identity {
  /**
   * Reports whether the key belongs to the device. The client asks again daily, and when the
   * account's devices change. Throw if the key cannot be checked now: the client holds the device's messages
   * and tries again. A call that takes more than 30 seconds counts as failed.
   */
  verify(device: DeviceKey, store: IdentityStore): Promise<boolean>
  /** Publishes the key of this device before its first use, and again whenever verify rejects that key. */
  publish?(device: DeviceKey): Promise<void>
  /** Withdraws the key of a device that was removed or could not register. */
  unpublish?(device: Omit<DeviceKey, 'signatureKey'>): Promise<void>
  /** Returns the DID of a handle in lower case, if each points to the other. Throw if that cannot be checked now. */
  resolve?(handle: string): Promise<string | undefined>
  /** Returns the handle of a DID, if each points to the other. Throw if that cannot be checked now. */
  handleOf?(did: string): Promise<string | undefined>
}

/** A part of the device's store that is reserved for the Identity. */
export interface IdentityStore {
  get(key: string): Promise<Uint8Array | undefined>
  set(key: string, value: Uint8Array): Promise<void>
}

/** For development only: accepts the first key of each device, so the server can add fake devices. */
export function trustOnFirstUse(): Identity {
  console.warn('Catbird: trust on first use is for development only. The server can impersonate any account.')
  let last: Promise<unknown> = Promise.resolve() // Concurrent calls must not both see a first use.
  return {
    verify({ did, deviceId, signatureKey }, store) {
      const result = last.then(async () => {
        const name = await sha256(toUtf8(`${did}#${deviceId}`))
        const known = await store.get(name)
        if (!known) await store.set(name, signatureKey)
        return !known || equal(known, signatureKey)
      })
      last = result.catch(() => {})
      return result
    },
  }
}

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
