// Checks the arguments of the public API before they are stored. The limits are those of the server.
import { toUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { checkPlatform } from '../base/platform.js'
import { ACTIONS, MAX_DESCRIPTION_LENGTH, MAX_NAME_LENGTH, MAX_PICTURE_BYTES, PICTURE_TYPES } from './limits.js'
import { toLabel } from './person.js'
import type { AccountOptions, Options, Picture, Policy, ProfileChange, RemoveDeviceOptions } from './types.js'

const MAX_DID_LENGTH = 512
const MAX_DEVICE_NAME_LENGTH = 64
const DEFAULT_FETCHED_BYTES = 10 << 20
const DEFAULT_FETCHED_TOTAL = 2 * 2 ** 30
// The server's limit of 10 MiB includes the framing and the signature of MLS.
const MAX_CONTENT_BYTES = (10 << 20) - 256

const invalid = (message: string) => new CatbirdError('InvalidRequest', message)
const quote = (value: unknown) => (typeof value === 'string' ? JSON.stringify(value.slice(0, 80)) : typeof value)

/** Removes the spaces and invisible characters that surround pasted text. */
export const trim = (text: string) => text.replace(/^[\s\p{Cf}]+/u, '').replace(/(?<![\s\p{Cf}])[\s\p{Cf}]+$/u, '')

/**
 * Returns a valid DID, or throws. `fragment` allows a DID with a fragment: other clients can add one as a member, so it
 * must be possible to remove it.
 */
export function checkDid(value: unknown, { fragment = false } = {}): string {
  const did = typeof value === 'string' ? trim(value) : ''
  const match = did.length <= MAX_DID_LENGTH ? /^did:[a-z]+:[\w.:%-]*[\w.-](#[\w.:%-]+)?$/.exec(did) : null
  if (match && (fragment || !match[1])) return did
  const hint = /^@?[a-z0-9-]+(\.[a-z0-9-]+)+$/i.test(did)
    ? '; resolve the handle first, or use an Identity with resolve()'
    : ''
  throw invalid(`${quote(value)} is not a DID such as did:plc:abc123${hint}`)
}

export function checkList(values: Iterable<unknown>): unknown[] {
  if (typeof values === 'string' || !(Symbol.iterator in (Object(values) as object)))
    throw invalid('members must be a list of DIDs or handles')
  return Array.from(values)
}

/** Returns the DIDs without duplicates. Those in `members` do not count towards `max`. */
export function checkDids(values: Iterable<unknown>, max: number, members: string[]): string[] {
  const dids = [...new Set(checkList(values).map(value => checkDid(value)))]
  if (dids.filter(did => !members.includes(did)).length > max)
    throw new CatbirdError('TooManyDids', `at most ${String(max)} accounts can be added at once`)
  return dids
}

export function checkDeviceId(value: unknown): string {
  if (typeof value === 'string' && /^[\w.~-]{1,64}$/.test(trim(value))) return trim(value)
  throw invalid('deviceId must have 1 to 64 URL-safe characters')
}

/** Like checkDeviceId, but also accepts "", the default device of clients that name none. */
export const checkListedDeviceId = (value: unknown) => (value === '' ? value : checkDeviceId(value))

function checkText(field: string, value: unknown, max: number): string {
  if (typeof value === 'string' && value.length <= 2 * max && Array.from(value).length <= max) return value
  throw invalid(`${field} must be a string of at most ${String(max)} characters`)
}

export function checkPicture(picture: unknown, maxBytes = MAX_PICTURE_BYTES): Picture {
  const { type, data } = Object(picture) as Record<string, unknown>
  const normal = typeof type === 'string' ? trim(type).toLowerCase() : ''
  if (!PICTURE_TYPES.includes(normal)) throw invalid(`picture.type must be one of ${PICTURE_TYPES.join(', ')}`)
  const isBinary = ArrayBuffer.isView(data) || data instanceof ArrayBuffer
  if (!isBinary || data.byteLength === 0) throw invalid('picture.data must be a Uint8Array that is not empty')
  if (data.byteLength > maxBytes)
    throw new CatbirdError('MessageTooLarge', `a picture has at most ${String(maxBytes)} bytes: scale it down`)
  return { type: normal, data: checkContent(data) }
}

/** Returns only the fields that are set. */
export function checkProfile(profile: unknown): ProfileChange {
  if (typeof profile !== 'object' || profile === null) throw invalid('the profile must be an object such as { name }')
  const { name, description, picture, announce, history } = profile as Record<string, unknown>
  if (announce !== undefined && typeof announce !== 'boolean') throw invalid('announce must be true or false')
  if (history !== undefined && typeof history !== 'boolean') throw invalid('history must be true or false')
  return {
    ...(history !== undefined && { history }),
    ...(announce !== undefined && { announce }),
    ...(name !== undefined && { name: checkText('name', name, MAX_NAME_LENGTH) }),
    ...(description !== undefined && { description: checkText('description', description, MAX_DESCRIPTION_LENGTH) }),
    ...(picture !== undefined && { picture: picture === null ? null : checkPicture(picture) }),
  }
}

/** A misspelled action is refused, because ignoring it would leave that action open. */
export function checkPolicy(policy: unknown): Partial<Policy> {
  const entries = typeof policy === 'object' && policy !== null ? Object.entries(policy) : [['', '']]
  const set = entries.filter(([, who]) => who !== undefined)
  if (set.every(([action, who]) => ACTIONS.some(known => known === action) && (who === 'members' || who === 'admins')))
    return Object.fromEntries(set) as Partial<Policy>
  throw invalid(`a policy sets ${ACTIONS.join(', ')} to "members" or "admins"`)
}

/** Returns a clone, so that the caller can reuse its buffer. */
export function checkContent(content: unknown): Uint8Array {
  let data: Uint8Array
  if (typeof content === 'string') data = toUtf8(content.slice(0, MAX_CONTENT_BYTES + 1))
  else if (ArrayBuffer.isView(content)) data = new Uint8Array(content.buffer, content.byteOffset, content.byteLength)
  else if (content instanceof ArrayBuffer || isByteList(content)) data = new Uint8Array(content)
  else throw invalid(`a message must be a string or a Uint8Array, not ${quote(content)}`)
  if (data.length > MAX_CONTENT_BYTES)
    throw new CatbirdError('MessageTooLarge', `a message has at most ${String(MAX_CONTENT_BYTES)} bytes`)
  return typeof content === 'string' ? data : data.slice()
}

const isByteList = (value: unknown): value is number[] =>
  Array.isArray(value) && value.every(byte => typeof byte === 'number' && byte === (byte & 0xff))

/** An empty id is refused, because every later message with that id would count as sent. */
export function checkChangeId(value: unknown): string {
  if ((typeof value === 'string' && value !== '') || Number.isFinite(value)) return value as string
  throw invalid('id must be a string that is not empty')
}

export function checkCount(name: string, value: unknown): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value
  throw invalid(`${name} must be an integer that is not negative`)
}

/** Returns a clone, because the app's object may be frozen or have getters. */
export function checkAccountOptions(options: AccountOptions): AccountOptions {
  checkPlatform(options)
  const given: unknown = options.service // JavaScript apps may pass anything, such as a URL object.
  const service = trim(String(given))
  if (!/^https?:/i.test(service) || !URL.canParse(service))
    throw invalid(`service must be a URL such as https://chat.example.com, not ${quote(options.service)}`)
  if (typeof options.token !== 'function') throw invalid('token must be a function')
  return {
    service,
    did: checkDid(options.did),
    identity: options.identity,
    token: lxm => options.token(lxm),
    fetch(input, init) {
      const { fetch = globalThis.fetch } = options
      return fetch(input, init)
    },
  }
}

export function checkOptions(options: Options): Options {
  const { store, identity, storeKey } = options as Partial<Options>
  if (typeof store?.open !== 'function') throw invalid('store must be a Store, such as memoryStore()')
  if (typeof identity?.verify !== 'function')
    throw invalid('identity must be an Identity, such as repositoryIdentity()')
  if (typeof storeKey === 'string' || (storeKey instanceof Uint8Array && ![16, 24, 32].includes(storeKey.length)))
    throw invalid('storeKey must be 32 random bytes or an AES-GCM key')
  const { protection = 'required', pushStore, renewPush } = options
  const isSame = pushStore === store || (store.sharedName !== undefined && pushStore?.sharedName === store.sharedName)
  if (isSame || (pushStore && typeof pushStore.open !== 'function'))
    throw invalid('pushStore must be a Store, and another one than store')
  if (!['undefined', 'function'].includes(typeof renewPush)) throw invalid('renewPush must be a function')
  if (!['off', 'preferred', 'required', 'strict'].includes(protection))
    throw invalid('protection must be "off", "preferred", "required" or "strict"')
  return {
    ...checkAccountOptions(options),
    protection,
    staySignedIn: options.staySignedIn === true,
    acceptSubgroups: options.acceptSubgroups === true,
    readReceipts: options.readReceipts === true,
    fetchFilesUpTo: checkCount('fetchFilesUpTo', options.fetchFilesUpTo ?? DEFAULT_FETCHED_BYTES),
    fetchFilesTotal: checkCount('fetchFilesTotal', options.fetchFilesTotal ?? DEFAULT_FETCHED_TOTAL),
    usesDefaultFetch: !options.fetch,
    deviceId: checkDeviceId(options.deviceId),
    deviceName: toLabel(checkText('deviceName', options.deviceName ?? '', MAX_DEVICE_NAME_LENGTH)) || undefined,
    store,
    storeKey,
    pushStore,
    identity,
    engine: options.engine,
    renewPush,
  }
}

export function checkRetire(options: RemoveDeviceOptions | undefined): boolean {
  const retire: unknown = options?.retire ?? false
  if (typeof retire !== 'boolean') throw invalid('retire must be true or false')
  return retire
}
