import { BLOB_TIMEOUT_MS, requestJson, xrpcPath } from './xrpc.js'

/** An `Agent` or AtpAgent of `@atproto/api`, or an OAuthSession of `@atproto/oauth-client`. */
export interface AtprotoAgent {
  readonly did?: string | undefined
  /** Sends an authenticated request to a path at the user's PDS. */
  fetchHandler(path: string, init: RequestInit): Promise<Response>
}

/** Returns an Agent's session, which never adds the header atproto-proxy that sends requests to another service. */
export const sessionOf = (agent: AtprotoAgent): AtprotoAgent =>
  (agent as { sessionManager?: AtprotoAgent }).sessionManager ?? agent

/** Calls a query at the user's PDS, or with `input` a procedure. With `type`, the input is bytes of that type. */
export function callPds(
  agent: AtprotoAgent,
  method: string,
  params: Record<string, string>,
  input?: object,
  type = 'application/json',
) {
  const body = input instanceof Uint8Array ? new Uint8Array(input) : JSON.stringify(input)
  const init = input ? { method: 'POST', headers: { 'content-type': type }, body } : { method: 'GET' }
  const send = (signal: AbortSignal) => sessionOf(agent).fetchHandler(xrpcPath(method, params), { ...init, signal })
  const timeoutMs = input instanceof Uint8Array ? BLOB_TIMEOUT_MS : undefined
  return requestJson(method, send, { mayBeEmpty: input !== undefined, timeoutMs })
}
