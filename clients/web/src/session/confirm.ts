// "Confirm that it is you": what a device's own key cannot do takes a sign-in, and continues after it.
import type { RemoveDeviceOptions } from '@catbird/client'
import { codeOf } from '../text/errors.js'
import { sentences, t } from '../text/translate.js'
import { confirm } from '../ui/index.js'
import type { Account } from './account.js'

/** The arguments of each action. They leave the page as JSON. */
interface Arguments {
  removeDevice: [deviceId: string, how: RemoveDeviceOptions]
  exportAccount: []
  setProfile: [{ displayName?: string; jpeg?: number[] | null }]
  deleteAccount: []
}

type Name = keyof Arguments

export type Actions = { [N in Name]: (...args: Arguments[N]) => Promise<void> }

export interface Pending<N extends Name = Name> {
  name: N
  args: Arguments[N]
}

/** Resolves to false if the action has not happened, because the user is on the way to sign in, or has canceled. */
export type Perform = <N extends Name>(name: N, ...args: Arguments[N]) => Promise<boolean>

const purposes = (): Record<Name, string> => ({
  removeDevice: t('Catbird then removes the device.'),
  setProfile: t('Catbird then saves your name and picture.'),
  exportAccount: t('Catbird then exports your data.'),
  deleteAccount: t('Catbird then deletes your chat account.'),
})

export function withConfirmation(account: Account, actions: Actions): Perform {
  return async (name, ...args) => {
    try {
      await actions[name](...args)
      return true
    } catch (error) {
      if (codeOf(error) !== 'SignedOut') throw error
    }
    const text = sentences(t('Sign in at your account’s own server.'), purposes()[name])
    if (await confirm({ title: t('Confirm that it is you'), text, action: t('Sign in'), harmless: true }))
      await account.signInAgain({ name, args })
    return false
  }
}
