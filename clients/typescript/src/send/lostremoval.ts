// After a restore, a replacement can move a removed account to the successor before the removal is repeated.
import type { Member } from '../api/api.js'
import { CatbirdError, hasCode, toError } from '../base/errors.js'
import { randomId } from '../base/bytes.js'
import { hasSuccessor } from '../state/chain.js'
import type { Queued } from '../state/snapshot.js'
import type { StateView } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Host } from './host.js'
import { MAX_ADDED } from '../model/batches.js'
import { successorsOf } from './replacement.js'

/** Returns when the last of `count` members was moved to a successor, or undefined if some may still follow. */
function movedUntil(members: Member[], count: number): string | undefined {
  const additions = members.filter(({ did, addedBy = did }) => addedBy !== did).map(({ joinedAt }) => joinedAt)
  return [...new Set(additions)].sort()[Math.ceil(count / MAX_ADDED) - 1]
}

/** Removes the account from the latest successor, unless somebody has left it out or added it on purpose. */
export async function removeFromSuccessor(
  context: TaskContext,
  state: StateView,
  host: Host,
  { did, lostAt, groupSize = 0 }: Extract<Queued, { kind: 'remove' }>,
): Promise<void> {
  let count: number | undefined
  for (const current of [state.current, ...successorsOf(state, host)]) {
    const { id } = current.info
    const { members } = await context.api.call('getMembers', { convoId: id })
    const until = count === undefined ? lostAt : movedUntil(members, count)
    const joinedAt = members.find(member => member.did === did)?.joinedAt
    if (joinedAt && until && joinedAt > until) return
    count = Math.max(members.length, groupSize) // Moved members may have left the predecessor since.
    if (id === state.id || hasSuccessor(current)) continue
    if (joinedAt) return remove(context, host, id, did)
    if (until) return
    break
  }
  throw new CatbirdError('ConvoNotFound', 'the successor or its members are not known yet')
}

async function remove(context: TaskContext, host: Host, convoId: string, did: string): Promise<void> {
  try {
    await context.wait(() => host.change(convoId, { kind: 'remove', id: randomId(), did }))
  } catch (error) {
    if (!hasCode(error, 'NotAuthorized')) throw error
    context.report(toError(error), convoId)
  }
}
