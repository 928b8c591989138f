import type { Catbird, Options } from '@catbird/client'
import type { CurrentProfile, PublicProfileChange } from '@catbird/client/atproto'
import type { Pending } from './confirm.js'

export interface OwnProfileStore {
  get: () => Promise<CurrentProfile>
  set: (change: PublicProfileChange) => Promise<void>
}

/** A signed-in account, from OAuth or from the demo. */
export interface Account {
  did: string
  /** The name of the IndexedDB database, and the prefix of the account's keys in localStorage. */
  storeName: string
  /** The address at which the app shows this account. */
  url: string
  open: (options: Pick<Options, 'readReceipts' | 'acceptSubgroups' | 'renewPush'>) => Promise<Catbird>
  /** Returns the options for managing devices and reading notifications, which need no open client. */
  options: () => Promise<Options>
  /** Returns the address of the page where the user signs other devices out and changes the password. */
  securityPage?: () => Promise<string>
  /** The public name and picture. It is missing if the app's OAuth metadata lacks the scopes to change them. */
  profile?: OwnProfileStore
  /** Starts a new session of the same account. If that succeeds, the app continues with `pending`. */
  signInAgain: (pending?: Pending) => Promise<void>
  /** Ends the session at the account's own server, with which this browser could become a new device. */
  endPdsSession?: () => Promise<void>
  /** Ends the session, and goes to the sign-in page. */
  endSession: () => Promise<void>
}
