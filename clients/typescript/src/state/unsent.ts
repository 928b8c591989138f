// Counts what the user has written and the server does not have.
import { meaningOf } from '../content/meaning.js'
import type { Queued, Snapshot } from './snapshot.js'

function isUnsent(change: Queued): boolean {
  if (change.kind === 'resend') return !change.forRejoined
  if (change.kind === 'purge' || change.kind === 'delete') return true
  if (change.kind !== 'send' || change.canceled) return false
  if (!change.typed?.silent) return true
  const { kind } = meaningOf({ createdAt: '', data: change.data, typed: true })
  return kind === 'edit' || kind === 'deletion' || kind === 'reaction'
}

/** Groups the silent messages of one action, such as a changed vote. Their ids differ only after the last slash. */
const actionOf = (change: Queued) =>
  change.kind === 'send' && change.typed?.silent ? change.id.replace(/\/\d+$/, '') : change

const count = (changes: readonly Queued[]) => new Set(changes.filter(isUnsent).map(actionOf)).size

/** Counts what will still be sent without the user's help. */
export const countPending = ({ outbox, redo }: Snapshot): number => count([...outbox, ...redo])

export const countUnsent = (snapshot: Snapshot): number => countPending(snapshot) + count(snapshot.failed)
