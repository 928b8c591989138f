import { useLayoutEffect } from 'preact/hooks'
import { useRefresh } from '../platform/refresh.js'
import type { Account } from './account.js'

type Name =
  | 'readReceipts'
  | 'askForGroups'
  | 'dismissed'
  | 'newDevices'
  | 'names'
  | 'historyOffered'
  | 'backupSuggested'
  | 'backupOffered'
  | 'backupDue'
  | 'shownCode'
  | 'shownFileCode'
  | 'recentEmoji'
  | 'skinTone'
  | 'notifications'
  | 'hideText'
  | 'pushProblem'
  | 'pushTest'
  | 'removal'

/** Returns a value that the tabs of this device share, or '' if it is not set. */
export const preference = (account: Account, name: Name): string =>
  localStorage.getItem(`${account.storeName}/${name}`) ?? ''

export function setPreference(account: Account, name: Name, value: string): void {
  localStorage.setItem(`${account.storeName}/${name}`, value)
  dispatchEvent(new Event('storage')) // The browser notifies only the other tabs.
}

/** Like `preference`, but renders the component again when any tab changes the value. */
export function usePreference(account: Account, name: Name): string {
  const refresh = useRefresh()
  useLayoutEffect(() => {
    addEventListener('storage', refresh)
    return () => {
      removeEventListener('storage', refresh)
    }
  }, [])
  return preference(account, name)
}
