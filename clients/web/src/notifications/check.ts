// Finds out whether this device gets notifications while the app is closed.
import { CatbirdError, type Catbird } from '@catbird/client'
import type { Account } from '../session/account.js'
import { setPreference } from '../session/preferences.js'
import { codeOf } from '../text/errors.js'
import { t } from '../text/translate.js'
import { subscribe } from './subscription.js'

export const pushProblems = () => ({
  server: t('Only while Catbird is open. Whoever runs this chat can change that.'),
  browser: t('Only while Catbird is open. Turn this off and on to try again, or use another browser.'),
  stopped: t('They have stopped, except while Catbird is open. Turn this off and on to try again.'),
  unchecked: t('Catbird could not check whether they work while it is closed.'),
})

async function problemOf(me: Catbird, error: unknown): Promise<keyof ReturnType<typeof pushProblems>> {
  if (codeOf(error) === 'PushUnavailable') return 'server'
  if (error instanceof CatbirdError && error.temporary && error.code !== 'PushNotRenewed') return 'unchecked'
  return (await me.pushSubscribed()) ? 'stopped' : 'browser'
}

/** Repairs the subscription if necessary, and records whether it works. */
export async function check(me: Catbird, account: Account, signal = new AbortController().signal): Promise<void> {
  const problem = await subscribe(me, account.url, signal).then(
    () => 'none',
    (error: unknown) => problemOf(me, error),
  )
  if (!signal.aborted) setPreference(account, 'pushProblem', problem)
}
