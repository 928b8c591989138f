import { CatbirdError, type Catbird } from '@catbird/client'
import { watchReturns } from '../platform/page.js'
import type { Account } from '../session/account.js'
import { preference, setPreference } from '../session/preferences.js'
import { toast } from '../ui/index.js'
import { REFUSALS } from './Failure.js'

/** With `trouble`, the client is open, but the user must do something. With `error`, it is not running. */
export type ClientState = { me: Catbird; trouble?: CatbirdError | undefined } | { error: unknown }

const REMOVED = new CatbirdError('DeviceRemoved', 'this device was removed')
const DELETED = new CatbirdError('AccountDeleted', 'the account was deleted')
const SIGNED_OUT = new CatbirdError('SignedOut', 'the session has expired')

/** Reports each state of an open client. Returns a function that stops watching. */
export function watch(me: Catbird, account: Account, report: (state: ClientState) => void): () => void {
  let refusal: CatbirdError | undefined
  /** Whether background work, such as the repair of this device's record, is waiting for a sign-in. */
  let isSignInDue = false
  const reportSession = () => {
    const needsSignIn = me.signedOut || isSignInDue
    // A removal stays stored until the server reports otherwise, so the app also shows it after an offline start.
    const known = preference(account, 'removal')
    const code = me.deviceRemoved ? (me.accountDeleted ? DELETED : REMOVED).code : me.online ? '' : known
    if (code !== known) setPreference(account, 'removal', code)
    const removal = [DELETED, REMOVED].find(error => error.code === code)
    report({ me, trouble: removal ?? refusal ?? (needsSignIn ? SIGNED_OUT : undefined) })
  }
  const stops = [
    watchReturns(() => {
      me.reconnect()
    }),
    me.on('signedOut', reportSession),
    me.on('deviceRemoved', reportSession),
    me.on('online', online => {
      if (!online) return
      refusal = undefined
      reportSession()
    }),
    me.on('close', error => {
      if (error.code === 'StoreFailed') console.warn(error.message) // The page shows only advice.
      stop()
      report({ error })
    }),
    me.on('error', error => {
      if ([...REFUSALS, 'PdsTooOld', 'TooManyDevices'].includes(error.code)) {
        refusal = error
        reportSession()
      } else if (error.code === 'SignedOut') {
        isSignInDue ||= !me.signedOut
        reportSession()
      } else if (error.code === 'StoreFull') toast(error)
      else if (!error.temporary) console.warn(error)
    }),
  ]
  function stop() {
    for (const remove of stops) remove()
  }
  reportSession()
  return stop
}
