// Counts what the user has written and the server does not have.
import { meaningOf } from '../content/meaning.js'
import type { Queued, Snapshot } from './snapshot.js'

function isUnsent(change: Queued): boolean {
  if (change.kind === 'resend') return !change.forRejoined
  if (change.kind !== 'send' || change.canceled) return false
  if (!change.typed?.silent) return true
  const { kind } = meaningOf({ createdAt: '', data: change.data, typed: true })
  return kind === 'edit' || kind === 'deletion'
}

export const countUnsent = ({ failed, outbox, redo }: Snapshot): number =>
  [...failed, ...outbox, ...redo].filter(isUnsent).length
