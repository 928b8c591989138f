import { Catbird, CatbirdError, readJoinLink } from '@catbird/client'
import { useEffect, useErrorBoundary, useMemo, useRef, useState } from 'preact/hooks'
import { App } from './App.js'
import { JoinService } from './join/Join.js'
import { renewPush } from './notifications/subscription.js'
import { useLocale } from './platform/locale.js'
import { followHistory } from './platform/route.js'
import { saveFile } from './platform/save.js'
import type { Account } from './session/account.js'
import { withConfirmation } from './session/confirm.js'
import { devicesChanged, forgetDevice, rememberDevice } from './session/devices.js'
import { usePreference } from './session/preferences.js'
import { noteDeletion } from './signin/Deleted.js'
import { eraseLocalData } from './signin/erase.js'
import { Failure } from './signin/Failure.js'
import type { Outcome } from './signin/oauth.js'
import { Trouble } from './signin/Trouble.js'
import { watch, type ClientState } from './signin/watch.js'
import { codeOf } from './text/errors.js'
import { t } from './text/translate.js'
import { Overlays, toast } from './ui/index.js'
import { Waiting } from './ui/Screen.js'
// Several on-demand parts use this file. Without this import, the build would put it in a separate chunk, whose
// download they could not retry.
import './media/FileSpace.js'

type State = { waiting: string } | ClientState

interface Props extends Outcome {
  account: Account
  onOpen?: (me: Catbird) => void
}

/** Opens the account's client, and shows the app or the reason why the client is not running. */
export function Client({ account, problem, pending, onOpen }: Props) {
  useLocale()
  // The router must register its listener for Back before the components register theirs.
  useMemo(followHistory, [])
  const [state, setState] = useState<State>({ waiting: t('Opening your messages…') })
  const trouble = 'me' in state ? state.trouble : undefined
  /** The code of the trouble whose explanation the user has closed. */
  const [explained, setExplained] = useState('')
  const readReceipts = usePreference(account, 'readReceipts') === 'on'
  const acceptSubgroups = usePreference(account, 'askForGroups') !== 'on'
  const current = useRef<{ me: Catbird; unwatch: () => void } | undefined>(undefined)
  const queue = useRef(Promise.resolve())
  // Preact would leave the failed components on the page, without their handlers.
  useErrorBoundary((cause: unknown) => {
    console.error(cause)
    current.current?.unwatch()
    setState({ error: new CatbirdError('AppFailed', String(cause), { cause }) })
  })

  /** Runs one step at a time, because each step needs exclusive access to the store. */
  function enqueue(step: () => Promise<void>, waiting?: string) {
    if (waiting) setState({ waiting })
    queue.current = queue.current.then(step).catch((error: unknown) => {
      setState({ error })
    })
  }

  async function open() {
    current.current?.unwatch()
    await current.current?.me.close()
    const me = await account.open({ readReceipts, acceptSubgroups, renewPush })
    rememberDevice(account, me.deviceId)
    current.current = { me, unwatch: watch(me, account, setState) }
    onOpen?.(me)
  }

  async function erase() {
    current.current?.unwatch()
    // Offline, the device stays listed, and the next sign-in suggests removing it.
    if (current.current?.me.online) forgetDevice(account, current.current.me.deviceId)
    // If signOut() fails, eraseLocalData() still erases the store.
    await current.current?.me.signOut().catch(console.warn)
    await eraseLocalData(account)
    current.current = undefined
  }

  function signOut() {
    enqueue(() => erase().then(account.endSession), t('Signing out…'))
  }

  function eraseDeleted() {
    enqueue(() => erase().then(noteDeletion).then(account.endSession), t('Signing out…'))
  }

  async function deleteAccount() {
    const running = current.current
    if (!running) return Catbird.deleteAccount(await account.options()).then(eraseDeleted)
    running.unwatch()
    try {
      await running.me.deleteAccount()
    } catch (error) {
      running.unwatch = watch(running.me, account, setState)
      throw error
    }
    forgetDevice(account, running.me.deviceId)
    eraseDeleted()
  }

  const perform = withConfirmation(account, {
    deleteAccount,
    async setProfile({ displayName, jpeg }) {
      await account.profile?.set({ displayName, picture: jpeg && { type: 'image/jpeg', data: new Uint8Array(jpeg) } })
      await current.current?.me.person(account.did, { refresh: true }).catch(console.warn)
      toast(t('Saved. It can take an hour until others see it.'))
    },
    async exportAccount() {
      saveFile(await Catbird.exportAccount(await account.options()), 'catbird-account', 'jsonl')
    },
    async removeDevice(deviceId, how) {
      const me = current.current?.me
      await (me ? me.removeDevice(deviceId, how) : Catbird.removeDevice(await account.options(), deviceId, how))
      forgetDevice(account, deviceId)
      devicesChanged()
      if (!me) reopen() // The account had no room for this device.
    },
  })

  function restart() {
    enqueue(
      () => erase().then(() => (account.endPdsSession ? account.signInAgain() : open())),
      t('Setting up this device…'),
    )
  }

  useEffect(() => {
    // A sign-out in another tab also resets the preference, and must not register a new device here.
    if (!('error' in state)) enqueue(open)
  }, [readReceipts, acceptSubgroups])

  useEffect(() => {
    if (problem) toast(problem)
    if (pending) queue.current.then(() => perform(pending.name, ...pending.args)).catch(toast)
  }, [])

  useEffect(() => {
    setExplained('')
    if (current.current?.me.deviceRemoved) void account.endPdsSession?.()
  }, [trouble?.code])

  const link = readJoinLink(location.hash)
  const reopen = () => {
    enqueue(open, t('Opening your messages…'))
  }
  const failure = { account, perform, onRestart: restart, onSignOut: signOut, onErase: eraseDeleted }
  const explain = () => {
    setExplained('')
  }
  return (
    <>
      {'waiting' in state && <Waiting text={state.waiting} />}
      {'me' in state && (
        <App
          me={state.me}
          account={account}
          signOut={signOut}
          perform={perform}
          banner={trouble && <Trouble error={trouble} onExplain={explain} />}
        >
          {trouble && ![explained, 'SignedOut'].includes(trouble.code) && (
            <Failure
              {...failure}
              error={trouble}
              onClose={() => {
                setExplained(trouble.code)
              }}
            />
          )}
        </App>
      )}
      {'error' in state &&
        (link && codeOf(state.error) === 'AccountNotAllowed' ? (
          <JoinService link={link} account={account} onAdmitted={reopen} onSignOut={signOut}>
            <Failure {...failure} error={state.error} />
          </JoinService>
        ) : (
          <Failure {...failure} error={state.error} />
        ))}
      <Overlays />
    </>
  )
}
