// What the MLS state does not show about its members: who has changed them, and who has left without a commit.
import { fromUtf8 } from '../base/bytes.js'
import type { Group } from '../mls/engine.js'
import type { Header } from '../mls/header.js'
import { accountsOf, charterOf, minus } from '../protection/extension.js'
import { patchKeys, withNews, type Patch } from './patch.js'
import { noteRecipients } from './sharing.js'
import type { Snapshot } from './snapshot.js'

/** How a commit or a welcome has changed the members. This cannot be derived from a later state of the group. */
export interface Turnover {
  /** The account that signed the commit or the welcome, if the device could verify the signer. */
  by?: string
  /** The commit's createdAt. A welcome has none. */
  at?: string
  added: string[]
  /** The account that the signer has removed on purpose. */
  removed?: string
  /** The accounts that had left by themselves, according to the signer. */
  left: string[]
  /** For a welcome, whether the log has messages before it. */
  isLate?: boolean
  /** Set if the accounts in `added` joined between this account's bookmark and this device's first state. */
  isRetraced?: true
  /** Set if the log goes on after entries from which this account was excluded. No commit shows that it has left. */
  wasOut?: true
}

export const accountsIn = (group: Group, self: string): string[] =>
  charterOf(group, self)?.members ?? accountsOf([{ did: self }, ...group.peers])

/** Returns '' if the commit removes nobody on purpose, and undefined if it does not say. */
export const removedIn = (header?: Header) => header?.removed && fromUtf8(header.removed)

/** Returns undefined if the commit changes no account. */
export function turnoverBetween(before: Group, after: Group, self: string, header?: Header): Turnover | undefined {
  const removed = removedIn(header)
  if (before.peers === after.peers && !removed) return undefined
  const [earlier, now] = [accountsIn(before, self), accountsIn(after, self)]
  const [added, lost] = [minus(now, earlier), minus(earlier, now)]
  if (added.length + lost.length === 0 && !removed) return undefined
  return { added, left: removed === undefined ? [] : minus(lost, [removed]), ...(removed && { removed }) }
}

export const noteTurnover = (turnover: Turnover): Patch => [
  withNews({ turnover }),
  turnover.at === undefined
    ? []
    : noteRecipients(turnover.added, { by: turnover.by, at: Date.parse(turnover.at), step: 'added' }),
]

/** `listed` must be the server's list in the device's epoch. Any other list also differs by the commits in between. */
export function noteDeparted({ group, departed: before = [] }: Snapshot, listed: string[], self: string): Patch {
  const departed = group ? minus(accountsIn(group, self), listed) : before
  return departed.join() === before.join() ? [] : patchKeys({ departed })
}
