// Reads and changes the device records of a repository. docs/protocol.md describes them.
import { toBase64 } from '../base/bytes.js'
import type { Documents } from './documents.js'
import { XrpcError, xrpcPath } from './xrpc.js'

export const COLLECTION = 'blue.catbird.mls.device'
/** A record with this many keys of the longest kind still fits into a response. */
const MAX_RETIRED_KEYS = 100
const PAGE = { records: 50, bytes: 2 << 20 }
const MAX_PAGES = 200
const RECORD_KEY = /^(?!\.\.?$)[\w.:~-]{1,512}$/

export type DeviceRecord = {
  $type: typeof COLLECTION
  /** Empty if the device has only retired keys. */
  signatureKey: { $bytes: string }
  createdAt: string
  retiredKeys?: { signatureKey: { $bytes: string }; retiredAt: string }[]
}

/** The content of a record, with keys in base64 without padding. `current` is empty if there is none. */
export interface Keys {
  current: string
  createdAt: string
  retired: { key: string; at: string }[]
}

export interface Found extends Keys {
  /** The version of the record, for swapRecord. */
  cid?: string
}

type Json = Record<string, unknown>

const fieldsOf = (value: unknown) => Object(value) as Json
const textOf = (value: unknown) => (typeof value === 'string' ? value : '')
const keyIn = (value: unknown) => textOf(fieldsOf(fieldsOf(value).signatureKey).$bytes).replace(/={1,2}$/, '')

export const encodeKey = (key: Uint8Array) => toBase64(key).replaceAll('=', '')

/** Reports whether the PDS lacks the method. A minimal PDS may return RecordNotFound for any path. */
const isUnknownMethod = ({ status, error }: XrpcError) =>
  error === 'RecordNotFound' || ([404, 501].includes(status) && !error.startsWith('Repo'))

function parse({ value, cid }: Json): Found {
  const { createdAt, retiredKeys } = fieldsOf(value)
  const retired = (Array.isArray(retiredKeys) ? (retiredKeys as unknown[]) : [])
    .map(entry => ({ key: keyIn(entry), at: textOf(fieldsOf(entry).retiredAt) }))
    .filter(({ key, at }) => key && !Number.isNaN(Date.parse(at)))
  return { current: keyIn(value), createdAt: textOf(createdAt), retired, ...(typeof cid === 'string' && { cid }) }
}

export function toRecord({ current, createdAt, retired }: Keys): DeviceRecord {
  const retiredKeys = retired
    .slice(-MAX_RETIRED_KEYS)
    .map(({ key, at }) => ({ signatureKey: { $bytes: key }, retiredAt: at }))
  return {
    $type: COLLECTION,
    signatureKey: { $bytes: current },
    createdAt: createdAt || new Date().toISOString(),
    ...(retiredKeys.length > 0 && { retiredKeys }),
  }
}

/** Returns the retired keys, followed by the current one. */
export const retireAll = ({ current, retired }: Keys): Keys['retired'] =>
  current ? [...retired, { key: current, at: new Date().toISOString() }] : retired

/** The device records of one account at its PDS. */
export class DeviceRecords {
  private constructor(
    private readonly documents: Documents,
    private readonly did: string,
    private readonly pds: string,
  ) {}

  /** Returns undefined if the client must not contact the account's PDS. */
  static async of(documents: Documents, did: string): Promise<DeviceRecords | undefined> {
    const pds = await documents.pdsOf(did)
    return pds ? new DeviceRecords(documents, did, pds) : undefined
  }

  /**
   * Returns undefined only if the record does not exist. A PDS that does not host the active account may pass the
   * request to an AppView, whose RecordNotFound proves nothing.
   */
  async get(deviceId: string): Promise<Found | undefined> {
    // A PDS refuses an invalid record key with an error, which would make the account look unreachable.
    if (!RECORD_KEY.test(deviceId)) return undefined
    const found = await this.peek(deviceId)
    if (found) return found
    if (!(await this.#hostsAccount())) throw new Error(`${this.did} is not active at ${this.pds}`)
    return this.peek(deviceId) // The account may have become active since the first answer.
  }

  /** Like get(), but accepts RecordNotFound without checking that the PDS hosts the account. */
  async peek(deviceId: string): Promise<Found | undefined> {
    try {
      const found = await this.#query('repo.getRecord', { repo: this.did, collection: COLLECTION, rkey: deviceId })
      if (!found.value) throw new Error(`the response of ${this.pds} is not a record`)
      return parse(found)
    } catch (error) {
      if (error instanceof XrpcError && error.status < 500 && error.error === 'RecordNotFound') return undefined
      throw error
    }
  }

  /** Yields each record with its deviceId. */
  async *list(): AsyncGenerator<[string, Found], void> {
    const params = { repo: this.did, collection: COLLECTION, limit: String(PAGE.records) }
    for (let pages = 0, cursor = ''; pages < MAX_PAGES; pages++) {
      const page = await this.#query('repo.listRecords', { ...params, ...(cursor && { cursor }) }, PAGE.bytes)
      if (!Array.isArray(page.records)) throw new Error(`the response of ${this.pds} is not a list of records`)
      for (const record of page.records.map(fieldsOf)) yield [textOf(record.uri).replace(/.*\//, ''), parse(record)]
      cursor = textOf(page.cursor)
      if (!cursor || page.records.length === 0) return
    }
  }

  async #hostsAccount(): Promise<boolean> {
    try {
      return (await this.#query('sync.getRepoStatus', { did: this.did })).active === true
    } catch (error) {
      // A PDS without this method has no inactive accounts, and must still be able to withdraw a key.
      if (error instanceof XrpcError && isUnknownMethod(error)) return true
      throw error
    }
  }

  #query(method: string, params: Record<string, string>, maxBytes?: number): Promise<Json> {
    return this.documents.getForeign(new URL(xrpcPath(`com.atproto.${method}`, params), this.pds), 'key', maxBytes)
  }
}
