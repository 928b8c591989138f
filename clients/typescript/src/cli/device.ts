// Opens the device in the current directory, and signs it in and out.
import { resolveTxt } from 'node:dns/promises'
import { existsSync, rmSync } from 'node:fs'
import { CatbirdError, type Catbird } from '@catbird/client'
import { findAccount, openWithAgent, type AtprotoAgent } from '@catbird/client/atproto'
import { fileStore } from '@catbird/client/node'
import { HOOKS, readSettings, replaceFile, SETTINGS, SPOOL, STORE, type Settings } from './home.js'

const TIMEOUT_MS = 15_000

export interface LoginOptions {
  service: string
  serviceDid?: string
  pds?: string
  plc?: string
  allowPrivate?: boolean
}

const noSession = () => Promise.reject(new CatbirdError('SignedOut', 'the device is signed out: run catbird login'))

/** Only `catbird login` passes `fetchHandler`, because it needs a PDS session to publish the device's key. */
export function openDevice(
  { did, ...settings }: Settings,
  fetchHandler: AtprotoAgent['fetchHandler'] = noSession,
): Promise<Catbird> {
  return openWithAgent(
    { did, fetchHandler },
    {
      ...settings,
      allowLocalhost: settings.allowPrivate,
      store: fileStore(STORE),
      deviceName: 'catbird command',
      staySignedIn: true,
      fetchFilesUpTo: 0,
    },
  )
}

/** Signs in. If the directory already has a device of the account, it is reused. */
export async function logIn(account: string, options: LoginOptions, password: () => Promise<string>): Promise<void> {
  const { serviceDid, plc: plcDirectory, allowPrivate } = options
  const address = options.service.trim()
  const service = URL.parse(address.includes('://') ? address : `https://${address}`)?.origin
  if (!service?.startsWith('http')) throw new Error('--service needs a URL, such as https://chat.example.org')
  const lookups = { plcDirectory, allowPrivate, allowLocalhost: allowPrivate }
  const { did, pds } = await findAccount(account, { ...lookups, handleResolver: options.pds ?? lookUpHandle })
  const earlier = existsSync(SETTINGS) ? readSettings() : undefined
  if (earlier && (earlier.did !== did || earlier.service !== service))
    throw new Error(
      `${earlier.did} is signed in here, at ${earlier.service}: run catbird logout, or use another --home`,
    )

  const settings = { did, service, serviceDid, handleResolver: options.pds ?? pds, plcDirectory, allowPrivate }
  const authorization = `Bearer ${await startSession(pds, did, await password())}`
  const explain = (error: unknown) => {
    if (!(error instanceof CatbirdError)) throw error
    const hint = address.includes('://') ? '' : '. For a server without HTTPS, write http:// before its address'
    if (error.code === 'NetworkError')
      throw new Error(`cannot reach the server at ${service} (${reasonOf(error)})${hint}`)
    if (!error.message.endsWith('pass serviceDid')) throw error
    throw new Error(
      `${service} does not identify itself as a Catbird server. --service needs the address of the server, not of its app. If that is the server, pass its DID with --service-did`,
    )
  }
  const me = await openDevice(settings, (path, init) => {
    const headers = new Headers(init.headers)
    headers.set('authorization', authorization)
    return fetch(new URL(path, pds), { ...init, headers })
  }).catch(explain)
  try {
    replaceFile(SETTINGS, JSON.stringify(settings))
    await me.catchUp().catch(explain)
  } finally {
    await me.close()
  }
}

/** Returns the innermost cause, because fetch() itself says only that it has failed. */
function reasonOf(error: unknown): string {
  const { cause, reason, message, code } = error as Error & { reason?: string; code?: string }
  return cause ? reasonOf(cause) : (reason ?? (message || String(code)))
}

export async function logOut(force: boolean): Promise<void> {
  const me = await openDevice(readSettings())
  const obstacle = force ? undefined : await obstacleToLogout(me)
  if (obstacle) {
    await me.close()
    throw new Error(`${obstacle}. To log out anyway, add --force`)
  }
  await me.signOut()
  for (const name of [STORE, HOOKS, SPOOL, SETTINGS]) rmSync(name, { recursive: true, force: true })
}

async function obstacleToLogout(me: Catbird): Promise<string | undefined> {
  const failure = await me.loadInbox().catch((error: unknown) => error)
  if (me.deviceRemoved) return undefined
  const problem = me.signedOut ? 'no longer accepts this device' : 'does not respond'
  if (failure instanceof CatbirdError && failure.temporary)
    return `the server ${problem}, so the account would keep this device in its list`
  const unsent = await me.countUnsent()
  return unsent > 0 ? `${String(unsent)} messages are in the outbox, and catbird serve would send them` : undefined
}

/** Asks the handle's own domain, so that no third party chooses who gets the password. */
async function lookUpHandle(handle: string): Promise<string | undefined> {
  const records = await resolveTxt(`_atproto.${handle}`).catch(() => [])
  const record = records.map(parts => parts.join('')).find(text => text.startsWith('did='))
  if (record) return record.slice('did='.length)
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  const response = await fetch(`https://${handle}/.well-known/atproto-did`, { signal }).catch(() => undefined)
  return response?.ok ? (await response.text()).trim() : undefined
}

async function startSession(pds: string, identifier: string, password: string): Promise<string> {
  const response = await fetch(new URL('/xrpc/com.atproto.server.createSession', pds), {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ identifier, password }),
    redirect: 'error',
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch((error: unknown) => {
    throw new Error(`cannot reach the account's PDS at ${pds} (${reasonOf(error)})`)
  })
  const { accessJwt, message } = (await response.json().catch(() => ({}))) as Record<string, string | undefined>
  if (accessJwt) return accessJwt
  const cause = message ?? `status ${String(response.status)}`
  throw new Error(`${pds} has refused the sign-in (${cause}). It needs an app password of the account`)
}
