import { browserName, Catbird, trustOnFirstUse, type Identity, type Options } from '@catbird/client'
import type { DevServer } from '../../typescript/test/support/dev.js'
import type { Account } from '../src/session/account.js'
import { deviceOptions } from '../src/signin/stores.js'
import { demoProfiles, DISPLAY_NAMES } from './profiles.js'

export const USERS = ['alice', 'bob', 'carol']
export const didOf = (user: string) => `did:example:${user}`

/** Returns a device of a demo account. `run` identifies the demo's database. A `plain` one has no names but handles. */
export function demoAccount(server: DevServer, run: string, user: string, device: string, plain: boolean): Account {
  const did = didOf(user)
  const storeName = `${run}/${did}/${device}`
  const displayNames = plain ? {} : { ...DISPLAY_NAMES }
  const handles = Object.fromEntries(USERS.map(name => [name, name]))
  Object.assign(window, { displayNames, handles }) // for the browser's console and the tests
  const identity: Identity = {
    ...trustOnFirstUse(),
    ...demoProfiles(displayNames),
    resolve: handle => Promise.resolve(USERS.includes(handle) ? didOf(handle) : undefined),
    handleOf: account => Promise.resolve(Object.entries(handles).find(([name]) => didOf(name) === account)?.[1]),
  }
  function options(): Options {
    // Each browser has its own keys, so it needs its own device ids.
    const deviceId = localStorage.getItem(`${storeName}/id`) ?? `${device}-${crypto.randomUUID().slice(0, 4)}`
    localStorage.setItem(`${storeName}/id`, deviceId)
    const deviceName = plain ? undefined : browserName()
    const token = () => server.token(did)
    return { service: server.url, did, deviceId, deviceName, token, identity, ...deviceOptions(storeName) }
  }
  const chooseAccount = () => {
    location.replace('?user=')
    return Promise.resolve()
  }
  return {
    did,
    storeName,
    url: location.href.replace(/#.*/, ''),
    open: more => Catbird.open({ ...options(), ...more }),
    options: () => Promise.resolve(options()),
    signInAgain: chooseAccount,
    endSession: chooseAccount,
  }
}
