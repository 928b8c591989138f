import { ignore, toError } from '../base/errors.js'
import { listedIn } from '../state/info.js'
import * as membership from '../state/membership.js'
import type { Outbox } from '../state/outbox.js'
import * as queue from '../state/queue.js'
import type { Queued } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { ServerList } from '../trust/serverlist.js'

/**
 * Ends the membership of the accounts that the outbox is about to remove, at once and without a commit. A member
 * who breaks the group, or keeps winning the race for the next epoch, can then no longer delay its own removal.
 */
export async function evict({ api }: TaskContext, state: State, outbox: Outbox, serverList: ServerList): Promise<void> {
  const mark = (change: Queued, eviction: Queued['eviction']) =>
    state.update(queue.amend(state.current, change, { eviction }))
  for (const change of state.current.outbox) {
    if (change.kind === 'create' || change.kind === 'leave' || change.kind === 'replace') return
    if (change.kind !== 'remove' || change.eviction === 'done') continue
    if (state.current.pending?.completes === change.key) continue
    if (!change.eviction && !listedIn(state.current).includes(change.did)) continue
    try {
      const joinedAt = change.eviction ? undefined : await serverList.fetchJoinedAt(change.did)
      if (joinedAt) await state.update(membership.evicted(state.current, change.did, joinedAt))
      await mark(change, 'started')
      await api.call('leaveConvo', { convoId: state.id, targetDid: change.did, idempotencyKey: change.key })
      await mark(change, 'done')
      await state.ensure(membership.withMembers(listedIn(state.current).filter(did => did !== change.did)))
    } catch (cause) {
      const error = toError(cause)
      if (error.temporary || error.code === 'NotAccepted') throw error
      await outbox.finish(change, membership.evicted(state.current, change.did, undefined), error)
    }
    serverList.invalidate()
  }
}

/**
 * Ends the membership again before each attempt to send the commit that completes an eviction. That commit names no
 * account, and a restore or an addition may have brought the account back.
 */
export async function ensureEvicted({ api }: TaskContext, convoId: string, change?: Queued): Promise<void> {
  if (change?.kind !== 'remove' || change.eviction === undefined) return
  await api.call('leaveConvo', { convoId, targetDid: change.did }, 1).catch(ignore('TargetNotMember'))
}
