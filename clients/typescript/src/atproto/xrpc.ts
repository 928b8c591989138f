import { readBody, readObject } from '../api/http.js'

const TIMEOUT_MS = 10_000
export const BLOB_TIMEOUT_MS = 25_000
const MAX_RESPONSE_BYTES = 65_536
const REDIRECTS = [301, 302, 303, 307, 308]

/** A response that is not a result. Session reads `status` and `error` to detect a sign-out. */
export class XrpcError extends Error {
  readonly error: string

  constructor(
    source: string,
    readonly status: number,
    { error, message }: Record<string, unknown> = {},
  ) {
    const details = [error, message].filter(text => typeof text === 'string').join(': ')
    super(`${source} returned ${String(status)} ${JSON.stringify(details.slice(0, 200))}`)
    this.error = typeof error === 'string' ? error : ''
  }
}

/** Sends a request with limits on time and size, and returns the JSON object of a successful response. */
export async function requestJson(
  source: string,
  send: (signal: AbortSignal) => Promise<Response>,
  { mayBeEmpty = false, maxBytes = MAX_RESPONSE_BYTES, timeoutMs = TIMEOUT_MS } = {},
): Promise<Record<string, unknown>> {
  const response = await send(AbortSignal.timeout(timeoutMs))
  const json = await readObject(response, maxBytes)
  if (response.ok && (json ?? mayBeEmpty)) return json ?? {}
  throw new XrpcError(source, response.status, json)
}

/** Fetches a JSON object. It follows no redirect, which could lead to a private address. */
export const getJson = (url: string | URL, fetch = globalThis.fetch, maxBytes?: number) =>
  requestJson(String(url), signal => fetch(url, { redirect: 'error', cache: 'no-store', signal }), { maxBytes })

/** Like getJson, for a blob. A PDS may redirect to its bucket, so this follows one redirect that `check` accepts. */
export async function getBytes(
  url: URL,
  fetch: typeof globalThis.fetch,
  maxBytes: number,
  check: (target: URL) => Promise<void>,
): Promise<Uint8Array> {
  const signal = AbortSignal.timeout(BLOB_TIMEOUT_MS)
  const get = (from: URL, redirect: RequestInit['redirect']) => fetch(from, { redirect, cache: 'no-store', signal })
  let response = await get(url, 'manual')
  const location = REDIRECTS.includes(response.status) && response.headers.get('location')
  if (location) {
    await response.body?.cancel()
    const target = new URL(location, url)
    await check(target)
    response = await get(target, 'error')
  } else if (response.type === 'opaqueredirect') {
    // A browser names the target only afterwards. It cannot check the addresses of a PDS either.
    response = await get(url, 'follow')
    await check(new URL(response.url))
  }
  const body = await readBody(response, maxBytes)
  if (!response.ok) throw new XrpcError(String(url), response.status)
  return body
}

export function xrpcPath(method: string, params: Record<string, string>): string {
  const query = new URLSearchParams(params).toString()
  return `/xrpc/${method}${query && `?${query}`}`
}
