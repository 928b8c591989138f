import { equal, sha256, toBase64, toUtf8 } from './bytes.js'
import type { DeviceKey } from './engine.js'
import { CatbirdError } from './errors.js'
import { readObject } from './http.js'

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
const RESOLVABLE_DID = /^did:(plc|web):([a-z0-9.-]+)$/
const LOOKUP_TIMEOUT_MS = 10_000
const MAX_RESPONSE_LENGTH = 65_536

export type DeviceRecord = { $type: typeof COLLECTION; signatureKey: { $bytes: string }; createdAt: string }

export interface RepositoryOptions {
  /** Calls com.atproto.repo.putRecord on the user's PDS with this JSON input. */
  putRecord(input: { repo: string; collection: string; rkey: string; record: DeviceRecord }): Promise<unknown>
  /** Calls com.atproto.repo.deleteRecord. Without it, the records of removed devices stay in the repository. */
  deleteRecord?(input: { repo: string; collection: string; rkey: string }): Promise<unknown>
  /** Default: https://plc.directory. */
  plcDirectory?: string
  /** Other accounts control which hosts are contacted. On a server, pass a fetch that rejects private addresses. */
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
  const { fetch = globalThis.fetch, plcDirectory = 'https://plc.directory' } = options
  const encodeKey = (key: Uint8Array) => toBase64(key).replaceAll('=', '')

  async function lookUp<T>(url: string | URL): Promise<T | undefined> {
    const response = await fetch(url, {
      redirect: 'error',
      cache: 'no-store',
      signal: AbortSignal.timeout(LOOKUP_TIMEOUT_MS),
    })
    const json = await readObject(response, MAX_RESPONSE_LENGTH)
    if (response.ok && json) return json as T
    if (response.status < 500 && json?.error === 'RecordNotFound') return undefined
    throw new Error(`${url} returned ${response.status} ${JSON.stringify(json?.error ?? '').slice(0, 80)}`)
  }

  async function findPds(did: string): Promise<string | undefined> {
    const [, method, id] = RESOLVABLE_DID.exec(did) ?? []
    if (!method) return undefined
    const document = await lookUp<{ id: string; service?: { id: string; serviceEndpoint: string }[] }>(
      method === 'plc' ? new URL(`/${did}`, plcDirectory) : `https://${id}/.well-known/did.json`,
    )
    if (!document?.id) throw new Error(`the response for ${did} is not a DID document`)
    if (document.id !== did) return undefined
    const pds = document.service?.find(s => s.id === '#atproto_pds' || s.id === `${did}#atproto_pds`)
    if (!pds) throw new Error(`the document of ${did} names no PDS`)
    return pds.serviceEndpoint
  }

  return {
    async verify({ did, deviceId, signatureKey }) {
      const pds = await findPds(did)
      if (!pds?.startsWith('https://')) return false
      const query = new URLSearchParams({ repo: did, collection: COLLECTION, rkey: deviceId })
      const found = await lookUp<{ value?: Partial<DeviceRecord> }>(
        new URL(`/xrpc/com.atproto.repo.getRecord?${query}`, pds),
      )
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
