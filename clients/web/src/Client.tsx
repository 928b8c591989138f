import './style.css'
import './layout.css'
import { Catbird, CatbirdError } from '@catbird/client'
import { useEffect, useErrorBoundary, useRef, useState } from 'preact/hooks'
import { eraseLocalData, type Account } from './account.js'
import { App } from './App.js'
import { forgetDevice, rememberDevice } from './devices.js'
import { describe } from './errors.js'
import { renewPush } from './notifications/subscription.js'
import { watchReturns } from './page.js'
import { usePreference } from './preferences.js'
import { Failure, REFUSALS } from './signin/Failure.js'
import { Waiting } from './signin/Screen.js'
import { Overlays, toast } from './ui/index.js'

type State = { waiting: string } | { me: Catbird } | { error: unknown }

/** Reports each state of an open client, until the result is called. */
function watch(me: Catbird, report: (state: State) => void): () => void {
  const reportSession = () => {
    report(me.signedOut ? { error: new CatbirdError('SignedOut', 'the session has expired') } : { me })
  }
  const stops = [
    watchReturns(() => {
      me.reconnect()
    }),
    me.on('signedOut', reportSession),
    me.on('online', online => {
      if (online) reportSession()
    }),
    me.on('close', error => {
      if (error.code === 'StoreFailed') console.warn(error.message) // The page shows only advice.
      report({ error })
    }),
    me.on('error', error => {
      if (REFUSALS.includes(error.code)) report({ error })
      else if (error.code === 'StoreFull') toast(error)
      else if (!error.temporary) console.warn(error)
    }),
  ]
  reportSession()
  return () => {
    for (const stop of stops) stop()
  }
}

/** Opens the account's client, and shows the app or the reason why the client is not running. */
export function Client({ account, onOpen }: { account: Account; onOpen?: (me: Catbird) => void }) {
  const [state, setState] = useState<State>({ waiting: 'Opening your messages…' })
  const readReceipts = usePreference(account, 'readReceipts') === 'on'
  const current = useRef<{ me: Catbird; unwatch: () => void } | undefined>(undefined)
  const queue = useRef(Promise.resolve())
  // Preact would leave the failed components on the page, without their handlers.
  useErrorBoundary((cause: unknown) => {
    console.error(cause)
    current.current?.unwatch()
    setState({ error: new CatbirdError('AppFailed', describe(cause), { cause }) })
  })

  /** Runs one step at a time, because each needs the store for itself. */
  function enqueue(step: () => Promise<void>, waiting?: string) {
    if (waiting) setState({ waiting })
    queue.current = queue.current.then(step).catch((error: unknown) => {
      setState({ error })
    })
  }

  async function open() {
    current.current?.unwatch()
    await current.current?.me.close()
    const me = await account.open({ readReceipts, protection: 'required', renewPush })
    rememberDevice(account, me.deviceId)
    current.current = { me, unwatch: watch(me, setState) }
    onOpen?.(me)
  }

  async function erase() {
    current.current?.unwatch()
    // Offline, the device stays listed, and the next sign-in offers to remove it.
    if (current.current?.me.online) forgetDevice(account, current.current.me.deviceId)
    await current.current?.me.signOut().catch(console.warn) // The next line also erases a store that has failed.
    await eraseLocalData(account)
    current.current = undefined
  }

  function signOut() {
    enqueue(() => erase().then(account.endSession), 'Signing out…')
  }

  async function deleteAccount() {
    const running = current.current
    if (!running) return Catbird.deleteAccount(await account.options()).then(signOut)
    running.unwatch()
    try {
      await running.me.deleteAccount()
    } catch (error) {
      running.unwatch = watch(running.me, setState)
      throw error
    }
    forgetDevice(account, running.me.deviceId)
    signOut()
  }

  useEffect(() => {
    // A sign-out in another tab also resets the preference, and must not register a new device here.
    if (!('error' in state)) enqueue(open)
  }, [readReceipts])

  return (
    <>
      {'waiting' in state && <Waiting text={state.waiting} />}
      {'me' in state && <App me={state.me} account={account} signOut={signOut} deleteAccount={deleteAccount} />}
      {'error' in state && (
        <Failure
          error={state.error}
          account={account}
          onRetry={() => {
            enqueue(open, 'Opening your messages…')
          }}
          onRestart={() => {
            enqueue(() => erase().then(open), 'Setting up this device…')
          }}
          onSignOut={signOut}
          onDelete={deleteAccount}
        />
      )}
      <Overlays />
    </>
  )
}
