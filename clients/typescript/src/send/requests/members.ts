import { CatbirdError } from '../../base/errors.js'
import type { Group, Leaf } from '../../mls/engine.js'
import { ACTIONS } from '../../model/limits.js'
import { both, minus } from '../../protection/extension.js'
import { admin, open } from '../../protection/grants.js'
import * as queue from '../../state/queue.js'
import { commitInput, type Commits } from './commits.js'
import type { Of, Parts } from './parts.js'
import type { ProfileRequests } from './profile.js'
import type { Protector } from './protection.js'

/** Prepares removals and changes of the roles. */
export class MemberRequests {
  constructor(private readonly parts: Parts & { commits: Commits; profile: ProfileRequests; protection: Protector }) {}

  // A removal reveals nothing, and must work while several accounts cannot be verified.
  async remove(group: Group, change: Of<'remove'>): Promise<void> {
    const { commits, guard, outbox, serverList, state } = this.parts
    if (change.lostAt) serverList.invalidate()
    const unlisted = await serverList.unlisted(group)
    // Since the restore, somebody may have removed the account or added it again.
    const joinedAt = serverList.joinedAt(change.did)
    const isAbsent = !joinedAt && guard.charter()?.members.includes(change.did) === false
    const cancelsAddition = isAbsent && state.current.outbox.some(c => c.kind === 'add' && c.dids.includes(change.did))
    if (change.lostAt ? !joinedAt || joinedAt > change.lostAt : cancelsAddition) {
      await outbox.finish(change)
      return undefined
    }
    const remove = group.peers.filter(leaf => leaf.did === change.did || unlisted.includes(leaf))
    const amendment = { removed: change.did }
    const hasLeft = change.eviction !== undefined || serverList.departed(group).includes(change.did)
    if (!hasLeft && group.extension && !guard.mayRemove(change.did)) return this.#evictAbsentAdmin(change)
    if (!change.lostAt) await state.ensure(guard.noteRemovalOnce(change.did))
    if (hasLeft) return commits.commit(group, remove, change, amendment)
    // The target may be a new admin whom the server has chosen, and whom the group does not list as one yet. No commit
    // of this device could name the next admin.
    const isOnlyAdmin = group.extension && serverList.admins.join() === change.did
    if (isOnlyAdmin && !serverList.present.includes(change.did)) return this.#evictAbsentAdmin(change)
    const commit = await group.commit([], remove, await commits.optionsToRemove(group, remove, amendment))
    const input = { convoId: state.id, targetDid: change.did, ...commitInput(commit) }
    serverList.invalidate()
    await commits.stage(commit, { method: 'leaveConvo', input }, { completes: change.key, rotates: true })
  }

  /** The server lets any member remove an admin once all admins have been absent for a year. */
  async #evictAbsentAdmin(change: Of<'remove'>): Promise<void> {
    const { serverList, state } = this.parts
    await serverList.refresh()
    if (!serverList.admins.includes(change.did) || both(serverList.admins, serverList.present).length > 0)
      throw new CatbirdError('NotAuthorized', `only an admin can remove ${change.did}`)
    await state.update(queue.amend(state.current, change, { eviction: 'started' }))
  }

  /** Prepares a change of the roles or the profile. Returns false if it has to wait. */
  async configure(group: Group, change: Of<'configure'>): Promise<boolean> {
    const { commits, profile, protection, serverList, state } = this.parts
    serverList.invalidate()
    const remove = await serverList.unwantedInCommit(group)
    if (serverList.departed(group).length > 0) await commits.commit(group, remove)
    else if (!group.extension && (await protection.upgrade(group)) === 0) return true
    else if (!change.profile) await this.#changeRoles(group, remove, change)
    else await profile.change(group, change, change.profile)
    return state.current.pending !== undefined
  }

  /** A role or a permission that the change removes leaves the roster at once, whatever the server answers. */
  async #changeRoles(group: Group, remove: Leaf[], change: Of<'configure'>): Promise<void> {
    const { amendments, commits, context, guard, state } = this.parts
    const amendment = amendments.configure(group, change)
    const closed = ACTIONS.filter(action => change.policy?.[action] === 'admins').map(open)
    const taken = change.dismiss === undefined ? closed : [admin(change.dismiss)]
    // This account's own admin role stays until the commit, because the commit is valid only with that role.
    await state.ensure(guard.noteRemoval(minus(both(taken, guard.roster.state), [admin(context.signer.did)])))
    await commits.commit(group, remove, change, amendment)
  }
}
