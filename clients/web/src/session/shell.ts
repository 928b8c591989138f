import { createContext, type VNode } from 'preact'
import { useContext } from 'preact/hooks'
import type { Account } from './account.js'
import type { Perform } from './confirm.js'

/** What the list and the settings need besides the session. */
export interface Shell {
  account: Account
  /** Replaces the dialog, which stays open when the route changes. */
  show: (dialog: VNode) => void
  hide: () => void
  /** Removes this device, erases its data and ends the session. */
  signOut: () => void
  /** Carries out an action that may need a new sign-in first. */
  perform: Perform
}

export const ShellContext = createContext<Shell | undefined>(undefined)

export function useShell(): Shell {
  const shell = useContext(ShellContext)
  if (!shell) throw new Error('useShell needs an open client')
  return shell
}
