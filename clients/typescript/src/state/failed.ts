// Keeps what the user has written in a message or an edit that cannot be sent.
import { toData, type CatbirdError } from '../base/errors.js'
import { composeMessage } from '../content/compose.js'
import { meaningOf } from '../content/meaning.js'
import { contentId, decodeContent, roomUri } from '../content/mimi.js'
import { patchQueue, type Patch } from './patch.js'
import { possibleIds, Renamer } from './renames.js'
import type { Outgoing, Snapshot } from './snapshot.js'

const MAX_FAILED = 100

interface Failure {
  change: Outgoing
  error: CatbirdError
  /** Whether a caller receives the error. That caller still has the text. */
  isAwaited: boolean
}

/** Reports whether others may have a failed message, and so may delete it. */
export const mayHaveArrived = ({ error, mayRepeatSince }: Outgoing) =>
  error?.code === 'OutcomeUnknown' || mayRepeatSince !== undefined

/** Returns the ids whose deletion also discards a failed entry: its own ids, and that of the message it edits. */
export const subjectsOf = (change: Outgoing, self: string, convoId: string): string[] => [
  ...(mayHaveArrived(change) ? possibleIds(change, self, convoId) : []),
  ...(change.editOf === undefined ? [] : [change.editOf]),
]

/** Returns the patch that keeps a failed change. The change must already be gone from the outbox of `before`. */
export function noteFailure(before: Snapshot, self: string, { change, error, isAwaited }: Failure): Patch {
  const keep = (message: Outgoing) =>
    patchQueue({ failed: [...before.failed, { ...message, error: toData(error) }].slice(-MAX_FAILED) })
  if (!change.typed || change.canceled) return []
  if (!change.typed.silent) return keep(change)
  const { kind, target, text, custom } = meaningOf({ data: change.data, typed: true, createdAt: '' })
  if (kind !== 'edit') return []

  const author = { did: self, convoId: before.info.id }
  const original = before.failed.find(({ data }) => contentId(data, self, roomUri(author.convoId)) === target)
  // A message that may have arrived must keep its id.
  if (original && original.error?.code !== 'OutcomeUnknown') {
    const renamer = new Renamer(before, self)
    const revised = renamer.revise(original, change.data)
    const failed = before.failed.map(other => (other === original ? revised : renamer.update(other)))
    return [patchQueue({ failed, outbox: before.outbox.map(other => renamer.update(other)) }), renamer.patch]
  }
  const draft = { text, custom, replyTo: decodeContent(change.data).inReplyTo, expiresIn: change.typed.expiresIn }
  return isAwaited || text === '' ? [] : keep({ ...change, ...composeMessage(author, draft), editOf: target })
}
