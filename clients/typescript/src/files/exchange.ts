// Single requests to the signed URL of a file.
import { readBody } from '../api/http.js'
import { unlessAborted } from '../base/async.js'
import { fromUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'

const SILENCE_TIMEOUT_MS = 60_000
// Where progress cannot be observed, an upload gets the time that a slow connection needs.
const UPLOAD_BYTES_PER_MS = 4
const CHUNK_BYTES = 64 << 10
/** The bodies with which a bucket and the server's own store report a missing file. */
const MISSING = /NoSuchKey|the file does not exist/

export interface Exchange {
  url: URL
  fetch: typeof fetch | undefined
  signal: AbortSignal
  /** Receives the number of bytes of the file that have been transferred. */
  onProgress: (done: number) => void
}

export class StatusError extends CatbirdError {
  constructor(readonly status: number) {
    super('NetworkError', `the store for files has answered with HTTP status ${String(status)}`, { temporary: true })
  }
}

/** A proxy or a captive portal can answer in place of the store, with any status. */
const notFromStore = () => new Error('the response is not from the store for files')

const textOf = async (response: Response) => fromUtf8(await readBody(response, CHUNK_BYTES))

export const damaged = (reason: string) => new CatbirdError('FileDamaged', `the file ${reason}`)

/** Runs one request. It ends when it makes no progress, even if the app's `fetch` ignores its signal. */
async function watch<T>(outer: Exchange, patience: number, work: (exchange: Exchange) => Promise<T>): Promise<T> {
  const controller = new AbortController()
  const { signal } = controller
  const giveUp = () => {
    controller.abort(new Error('the store for files does not respond'))
  }
  let timer = setTimeout(giveUp, patience)
  const onProgress = (done: number) => {
    if (signal.aborted) return
    clearTimeout(timer)
    timer = setTimeout(giveUp, patience)
    outer.onProgress(done)
  }
  try {
    return await unlessAborted(outer.signal, () => unlessAborted(signal, () => work({ ...outer, signal, onProgress })))
  } finally {
    clearTimeout(timer)
    controller.abort()
  }
}

/** Sends the bytes, and returns the status of the response. A store confirms them without a body. */
export function put(exchange: Exchange, headers: Headers, bytes: Uint8Array<ArrayBuffer>): Promise<number> {
  // In browsers and React Native, only XMLHttpRequest reports the progress of an upload.
  if (!exchange.fetch && typeof XMLHttpRequest === 'function')
    return watch(exchange, SILENCE_TIMEOUT_MS, inner => putWithXhr(inner, headers, bytes))
  // S3 needs the length, which browsers do not allow for a stream.
  const length = { 'content-length': String(bytes.length) }
  const probe = new Request(exchange.url, { headers: length })
  const streamed = 'body' in probe && probe.headers.has('content-length') // React Native's requests have no streams.
  const patience = SILENCE_TIMEOUT_MS + (streamed ? 0 : bytes.length / UPLOAD_BYTES_PER_MS)
  return watch(exchange, patience, async ({ url, fetch = globalThis.fetch, signal, onProgress }) => {
    const content = streamed
      ? { headers: { ...Object.fromEntries(headers), ...length }, body: streamOf(bytes, onProgress), duplex: 'half' }
      : { headers, body: bytes }
    // Unless both are set, fetch keeps a copy of the body for a redirect or a login prompt.
    const response = await fetch(url, { method: 'PUT', signal, redirect: 'error', window: null, ...content })
    if (!response.ok) await response.body?.cancel()
    else if (await textOf(response)) throw notFromStore()
    return response.status
  })
}

function streamOf(bytes: Uint8Array, onProgress: (done: number) => void): ReadableStream<Uint8Array> {
  let offset = 0
  const pull = (stream: ReadableStreamDefaultController<Uint8Array>) => {
    onProgress(Math.min(offset, bytes.length))
    if (offset >= bytes.length) stream.close()
    else stream.enqueue(bytes.subarray(offset, (offset += CHUNK_BYTES)))
  }
  return new ReadableStream({ pull }, { highWaterMark: 0 })
}

function putWithXhr({ url, signal, onProgress }: Exchange, headers: Headers, bytes: Uint8Array<ArrayBuffer>) {
  return new Promise<number>((resolve, reject) => {
    const request = new XMLHttpRequest()
    request.open('PUT', url)
    for (const [name, value] of headers) request.setRequestHeader(name, value)
    request.upload.onprogress = ({ loaded }) => {
      onProgress(loaded)
    }
    request.onloadend = () => {
      if (request.status >= 200 && request.status <= 299 && request.responseText) reject(notFromStore())
      else if (request.status) resolve(request.status)
      else reject(new Error(`${url.origin} is unreachable, or its CORS rules refuse the upload`))
    }
    signal.addEventListener('abort', () => {
      request.abort()
    })
    request.send(bytes)
  })
}

/** Fills `bytes`, whose first `offset` bytes have arrived earlier. It never reads more than fits. */
export function get(exchange: Exchange, bytes: Uint8Array, offset: number): Promise<void> {
  return watch(exchange, SILENCE_TIMEOUT_MS, async ({ url, fetch = globalThis.fetch, signal, onProgress }) => {
    const headers: HeadersInit = offset > 0 ? { range: `bytes=${String(offset)}-` } : {}
    const response = await fetch(url, { headers, signal, cache: 'no-store' })
    if (response.status === 404 && MISSING.test(await textOf(response)))
      throw new CatbirdError('UploadNotFound', 'the store for files does not have the file')
    if (!response.ok) throw new StatusError(response.status)
    if (response.headers.get('content-type')?.includes('octet-stream') === false) throw notFromStore()
    let done = response.status === 206 ? offset : 0
    const reader = (response.body ?? (await response.blob()).stream()).getReader()
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      signal.throwIfAborted()
      if (done + chunk.value.length > bytes.length) throw damaged('is larger than announced')
      bytes.set(chunk.value, done)
      onProgress((done += chunk.value.length))
    }
    if (done === bytes.length) return
    // Without a length, a broken connection can look like the end of the body.
    throw response.headers.has('content-length') ? damaged('is incomplete') : new Error('the download was interrupted')
  })
}
