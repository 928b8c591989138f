import { indexedDBStore, trustOnFirstUse, type Options } from '@catbird/client'
import type { DevServer } from '../../typescript/test/support/dev.js'

export const USERS = ['alice', 'bob', 'carol']
export const didOf = (user: string) => `did:example:${user}`

/** Returns the options for a device of a demo account. `run` identifies the demo's database. */
export function demoOptions(server: DevServer, run: string, user: string, device: string): Options {
  const did = didOf(user)
  // Each browser has its own keys, so it needs its own device ids.
  const key = `device/${did}/${device}`
  const deviceId = localStorage.getItem(key) ?? `${device}-${crypto.randomUUID().slice(0, 6)}`
  localStorage.setItem(key, deviceId)
  const identity = {
    ...trustOnFirstUse(),
    resolve: (handle: string) => Promise.resolve(USERS.includes(handle) ? didOf(handle) : undefined),
    handleOf: (account: string) => Promise.resolve(USERS.find(name => didOf(name) === account)),
  }
  const store = indexedDBStore(`${run}/${did}/${deviceId}`)
  return { service: server.url, did, deviceId, token: () => server.token(did), store, identity }
}
