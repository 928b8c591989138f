// Moves bytes to and from the server's store for files. It runs in the device, or in the calling tab.
import { isWorthRepeating, type Api } from '../api/api.js'
import type { Input, Output } from '../api/http.js'
import { backoff, unlessAborted, within, type Lifetime } from '../base/async.js'
import { randomId, toHex } from '../base/bytes.js'
import { CatbirdError, hasCode, ignore, toError } from '../base/errors.js'
import type { Options } from '../model/types.js'
import { damaged, get, put, StatusError, type Exchange } from './exchange.js'

const MAX_ATTEMPTS = 8
const MAX_PAUSE_MS = 5000
// How long an upload may keep failing while the server responds. It must end, because later messages wait for it.
const UPLOAD_PATIENCE_MS = 600_000
// How long a canceled upload waits for the release of its quota, which then continues in the background.
const RELEASE_TIMEOUT_MS = 1000
// Below this size, sending a file again is no slower than asking whether it has arrived.
const SMALL_BYTES = 256 << 10
/** A file is encrypted in one piece, and WebCrypto accepts less than 2 GiB. */
export const MAX_BYTES = 2 ** 31 - 1024

/** What a transfer needs from its client. */
export interface Gateway {
  call: {
    (method: 'createUpload', input: Input<'createUpload'>): Promise<Output<'createUpload'>>
    (method: 'getDownload', input: Input<'getDownload'>): Promise<Output<'getDownload'>>
    (method: 'deleteUpload', input: Input<'deleteUpload'>): Promise<unknown>
  }
  options: Pick<Options, 'service' | 'fetch'>
  /** Ends when the client closes. */
  lifetime: Lifetime
}

export interface TransferOptions {
  /** Cancels the transfer, which then rejects with the signal's reason. */
  signal?: AbortSignal
  /** Receives the bytes transferred so far. `done` never falls, and reaches `total` only at the end. */
  onProgress?: (done: number, total: number) => void
}

export interface PutOptions extends TransferOptions {
  /** The conversation of the upload. Without one, the upload is private. */
  convoId?: string
  /** The backup that a private upload is for. */
  backupId?: string
  /** The ids of the backups that this backup will replace. */
  replaces?: string[]
  sha256?: Uint8Array
  /** Finds an earlier upload of the same bytes. */
  idempotencyKey?: string
  /** Whether to keep retrying for as long as the server is unreachable. */
  patient?: boolean
  /** Set for a part of a file, which is not divided again. */
  isPart?: boolean
}

/** @internal */
export const networkOf = ({ service, fetch, usesDefaultFetch }: Options): Gateway['options'] => ({
  service,
  fetch: usesDefaultFetch ? undefined : fetch,
})

export const gatewayTo = (api: Pick<Api, 'call'>, options: Options, lifetime: Lifetime): Gateway => ({
  call: api.call.bind(api),
  options: networkOf(options),
  lifetime,
})

export const digest = async (bytes: Uint8Array<ArrayBuffer>) =>
  new Uint8Array(await crypto.subtle.digest('SHA-256', bytes))

/** Stores the bytes, and returns the id of the upload. After an interruption, it sends them in parts. A failure frees the quota. */
export function putBytes(gateway: Gateway, content: Uint8Array, options: PutOptions = {}): Promise<string> {
  const bytes = content as Uint8Array<ArrayBuffer>
  const { convoId, backupId, replaces, idempotencyKey = randomId(), patient = false } = options
  const mayBeStored = options.idempotencyKey !== undefined && bytes.length > SMALL_BYTES
  return transfer(gateway, bytes.length, options, async ({ signal, attempt, pause, report }) => {
    const sha256 = toHex(options.sha256 ?? (await digest(bytes)))
    const input = { convoId, backupId, replaces, size: bytes.length, sha256, idempotencyKey }
    let reserved: Promise<{ id: string } | undefined> | undefined
    let failingSince: number | undefined
    let mayDivide = !options.isPart
    async function ask<T>(call: () => Promise<T>): Promise<T> {
      for (let failures = 0; ; failures++) {
        try {
          return await unlessAborted(signal, call)
        } catch (error) {
          if (!patient || signal.aborted || !isWorthRepeating(toError(error))) throw error
          failingSince = undefined
          await pause(failures)
        }
      }
    }
    try {
      for (let failures = 0; ; failures++) {
        const { id, url, headers, partSize } = await ask(() => {
          const created = gateway.call('createUpload', input)
          const earlier = reserved
          reserved = created.catch(() => earlier)
          return created
        })
        // If only the response was lost, the bytes need not be sent again.
        const find = () => gateway.call('getDownload', { convoId, id }).catch(ignore('UploadNotFound'))
        if ((failures > 0 || mayBeStored) && (await ask(find))) return id
        if (partSize && mayDivide) {
          const join = (parts: string[]) => ask(() => gateway.call('createUpload', { ...input, parts }))
          if (await putParts(gateway, bytes, { id, partSize, join }, { signal, patient, onProgress: report })) return id
          mayDivide = false
          continue // The URL may have expired.
        }
        const fields = new Headers(headers.map(({ name, value }): [string, string] => [name, value]))
        const send = async (exchange: Exchange) => {
          checkStored(await put(exchange, fields, bytes))
        }
        const error = await attempt(url, send)
        if (!error) return id
        if (!patient && failures + 1 >= MAX_ATTEMPTS) throw error
        if (performance.now() - (failingSince ??= performance.now()) > UPLOAD_PATIENCE_MS)
          throw new CatbirdError('UploadFailed', error.message, { cause: error })
        await pause(failures)
      }
    } catch (error) {
      await release(gateway, convoId, reserved)
      throw error
    }
  })
}

interface Division {
  id: string
  partSize: number
  join: (parts: string[]) => Promise<Output<'createUpload'>>
}

/**
 * Sends each part as a private upload, which a restarted device finds again, and has the server join them. It returns
 * false if the file must be sent whole, as when the quota has no room for the parts.
 */
async function putParts(
  gateway: Gateway,
  bytes: Uint8Array,
  { id, partSize, join }: Division,
  options: PutOptions,
): Promise<boolean> {
  const parts: string[] = []
  let isJoined = false
  try {
    for (let start = 0; start < bytes.length; start += partSize) {
      const onProgress = (done: number) => options.onProgress?.(Math.min(start + done, bytes.length - 1), bytes.length)
      const part = { ...options, onProgress, idempotencyKey: `${id}-${String(start)}`, isPart: true }
      parts.push(await putBytes(gateway, bytes.subarray(start, start + partSize), part))
    }
    isJoined = (await join(parts)).joined === true
    if (isJoined) options.onProgress?.(bytes.length, bytes.length)
  } catch (error) {
    if (!hasCode(error, 'QuotaExceeded', 'UploadNotFound')) throw error
  } finally {
    if (!isJoined) await Promise.all(parts.map(part => release(gateway, undefined, Promise.resolve({ id: part }))))
  }
  return isJoined
}

/** Throws if the server would refuse an upload of this size, without needing its bytes. */
export async function checkRoom(gateway: Gateway, convoId: string, size: number, signal?: AbortSignal): Promise<void> {
  const input = { convoId, size, sha256: '0'.repeat(64), idempotencyKey: randomId() }
  await unlessAborted(signal, async () => {
    const { id } = await gateway.call('createUpload', input)
    await gateway.call('deleteUpload', { convoId, id })
  })
}

/** Fetches an upload of `size` bytes. After an interruption, it continues where it has stopped. */
export function getBytes(
  gateway: Gateway,
  { convoId, id, size, sha256 }: { convoId?: string; id: string; size: number; sha256?: Uint8Array },
  options: TransferOptions = {},
): Promise<Uint8Array<ArrayBuffer>> {
  const input = { convoId, id, sha256: sha256 && toHex(sha256) }
  return transfer(gateway, size, options, async ({ signal, attempt, pause }) => {
    let bytes: Uint8Array<ArrayBuffer> | undefined
    let received = 0
    for (let failures = 0; ; failures++) {
      const found = await unlessAborted(signal, () => gateway.call('getDownload', input))
      // The size comes from another member, so nothing is allocated until the server has confirmed it.
      if (found.size !== size) throw damaged('does not have the size that its message states')
      if (size > MAX_BYTES) throw new CatbirdError('UploadTooLarge', 'the file is too large for this client')
      const target = (bytes ??= new Uint8Array(size))
      const before = received
      const fill = (exchange: Exchange) => {
        const onProgress = (done: number) => {
          received = Math.max(received, Math.min(done, size - 1))
          exchange.onProgress(done)
        }
        return get({ ...exchange, onProgress }, target, before)
      }
      const error = await attempt(found.url, fill)
      if (!error) return target
      if (failures + 1 >= MAX_ATTEMPTS) throw error
      await pause(failures)
      if (received - before > size / 100) failures = 0
    }
  })
}

interface Transfer {
  signal: AbortSignal
  /** Runs one request. It returns a temporary error, and throws any other. */
  attempt: (url: string, request: (exchange: Exchange) => Promise<void>) => Promise<CatbirdError | undefined>
  pause: (failures: number) => Promise<void>
  report: (done: number) => void
}

/** Runs a transfer with a signal that also aborts when the client closes. */
async function transfer<T>(
  { lifetime, options: { service, fetch } }: Gateway,
  total: number,
  options: TransferOptions,
  work: (transfer: Transfer) => Promise<T>,
): Promise<T> {
  options.signal?.throwIfAborted()
  const controller = new AbortController()
  const { signal } = controller
  const abort = () => {
    controller.abort(options.signal?.aborted ? options.signal.reason : lifetime.reason)
  }
  let reported = -1
  const report = (done: number) => {
    if (done <= reported || signal.aborted) return
    reported = done
    queueMicrotask(() => options.onProgress?.(done, total)) // An exception of the app must not look like a network error.
  }
  const onProgress = (done: number) => {
    if (done < total) report(done)
  }
  const attempt: Transfer['attempt'] = async (url, request) => {
    try {
      report(0)
      await request({ url: new URL(url, service), fetch, signal, onProgress })
      report(total)
      return undefined
    } catch (cause) {
      signal.throwIfAborted()
      const error = toError(cause, 'NetworkError', true)
      if (!error.temporary) throw error
      return error
    }
  }
  const pause = (failures: number) => unlessAborted(signal, () => lifetime.sleep(backoff(failures, MAX_PAUSE_MS)))
  options.signal?.addEventListener('abort', abort)
  try {
    return await lifetime.during(() => work({ signal, attempt, pause, report }), abort)
  } finally {
    options.signal?.removeEventListener('abort', abort)
  }
}

function checkStored(status: number): void {
  if (status === 413) throw new CatbirdError('UploadTooLarge', 'a proxy refuses a file of this size')
  // 412 means that an earlier attempt has arrived.
  if (status !== 412 && (status < 200 || status > 299)) throw new StatusError(status)
}

/** Deletes an upload to free its quota. Failures are ignored: the server deletes an abandoned upload after a day. */
function release(
  gateway: Gateway,
  convoId: string | undefined,
  reserved?: Promise<{ id: string } | undefined>,
): Promise<unknown> {
  const deleted = Promise.resolve(reserved).then(
    upload => upload && gateway.call('deleteUpload', { convoId, id: upload.id }),
  )
  return within(RELEASE_TIMEOUT_MS, deleted).catch(() => undefined)
}
