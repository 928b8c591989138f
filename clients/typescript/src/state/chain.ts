// The chain of replaced conversations. No other file interprets the fields that connect them.
//
// A replacement is the server's word. device/replacements.ts decides which ones the device stores.
import type { ConversationInfo } from '../model/types.js'
import { patchMembership, type Patch } from './patch.js'
import type { Snapshot } from './snapshot.js'

const MAX_CHAIN = 100

export type Neighbors = Pick<ConversationInfo, 'replaces' | 'replacedBy'>

/** Returns the state of another conversation of the device. */
export type Find = (convoId: string) => Snapshot | undefined

/**
 * - `pending`: only the successor has the replacement so far.
 * - `bound`: both have it, and the successor takes its roster, consent and timer from the predecessor.
 * - `historyOnly`: both have it, but the predecessor has nothing to pass on except its messages.
 * - `undone`: a restore has made the predecessor writable again.
 */
export type ReplacementState = 'pending' | 'bound' | 'historyOnly' | 'undone'

export const predecessorOf = ({ info }: Snapshot) => info.replaces

export const successorOf = ({ info }: Snapshot) => info.replacedBy

/** The conversation takes no more messages, although the device may have yet to read its log to the end. */
export const hasSuccessor = (snapshot: Snapshot) => successorOf(snapshot) !== undefined

/** Returns the predecessor, if the conversation takes its roster, consent and timer from there. */
export const inheritsFrom = (snapshot: Snapshot) => (snapshot.historyOnly ? undefined : predecessorOf(snapshot))

/** Returns the successor that the device has followed. It stays when the server takes the replacement back. */
export const followedFrom = (snapshot: Snapshot) => snapshot.successor ?? successorOf(snapshot)

/** Reports whether the device has made this replacement itself, or had it before a restore undid it. */
export const hasFollowed = ({ successor }: Snapshot, id: string) => successor === id

/** Returns undefined if `after` does not replace `before`, or if `before` has chosen another successor. */
export function replacementState(before: Snapshot, after: Snapshot): ReplacementState | undefined {
  if (predecessorOf(after) !== before.info.id) return undefined
  if (hasSuccessor(before)) return successorOf(before) !== after.info.id ? undefined : boundAs(after)
  if (before.successor === undefined) return 'pending'
  return hasFollowed(before, after.info.id) ? 'undone' : undefined
}

const boundAs = ({ historyOnly }: Snapshot) => (historyOnly ? 'historyOnly' : 'bound')

const isShown = (replacement?: ReplacementState) => replacement === 'bound' || replacement === 'historyOnly'

/** Returns the predecessors whose messages the timeline shows, newest first. */
export const shownBefore = (start: Snapshot, find: Find): Snapshot[] =>
  walk(start, find, predecessorOf, (from, to) => isShown(replacementState(to, from)))

/** Returns the successors whose timelines show the conversation's messages, oldest first. */
export const shownAfter = (start: Snapshot, find: Find): Snapshot[] =>
  walk(start, find, successorOf, (from, to) => isShown(replacementState(from, to)))

/**
 * Returns the conversation `id` and all that have followed it, also over a replacement that a restore has undone.
 * Members may have been removed in any of them.
 */
export function trustedFrom(id: string | undefined, find: Find): Snapshot[] {
  const start = id === undefined ? undefined : find(id)
  const next = (snapshot: Snapshot) => successorOf(snapshot) ?? snapshot.successor
  return start ? [start, ...walk(start, find, next, () => true)] : []
}

/** False replacements can form a cycle. */
function walk(
  start: Snapshot,
  find: Find,
  next: (from: Snapshot) => string | undefined,
  counts: (from: Snapshot, to: Snapshot) => boolean,
): Snapshot[] {
  const chain = [start]
  for (let from = start; chain.length <= MAX_CHAIN;) {
    const id = next(from)
    const to = id === undefined || chain.some(({ info }) => info.id === id) ? undefined : find(id)
    if (!to || !counts(from, to)) break
    chain.push((from = to))
  }
  return chain.slice(1)
}

export const haveSameNeighbors = (a: Snapshot, b: Snapshot) =>
  predecessorOf(a) === predecessorOf(b) && successorOf(a) === successorOf(b)

/** Takes each neighbor from `first`, or else from `second`. */
export const mergeNeighbors = (first: Neighbors, second: Neighbors): Neighbors => ({
  replaces: first.replaces ?? second.replaces,
  replacedBy: first.replacedBy ?? second.replacedBy,
})

/** The server has stored this device's replacement. */
export const noteSuccessor = (successor: string) => patchMembership({ successor, info: { replacedBy: successor } })

/** The conversation inherits from its predecessor. */
export const noteInheritance = (predecessor: string) =>
  patchMembership({ historyOnly: undefined, info: { replaces: predecessor } })

/** The predecessor has nothing to pass on but its messages. */
export const continuesHistory = (predecessor: string) =>
  patchMembership({ historyOnly: true, info: { replaces: predecessor } })

/** A restore has lost the replacement. */
export const notReplaced = (before: Snapshot): Patch => [
  patchMembership({ successor: successorOf(before), info: { replacedBy: undefined } }),
  before.info.status === 'replaced' && patchMembership({ info: { status: 'joining' } }),
]
