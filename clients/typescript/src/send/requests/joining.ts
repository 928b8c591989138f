import { fetchKeyPackages, type Invitees } from '../../account/invitees.js'
import { hasCode, toError } from '../../base/errors.js'
import type { Group } from '../../mls/engine.js'
import { DIRECT_POLICY } from '../../protection/pair.js'
import type { Joiner } from '../../receive/joiner.js'
import type { Queued } from '../../state/snapshot.js'
import { isNeverPlain } from '../../state/standing.js'
import { notProtected } from '../../trust/guard.js'
import * as membership from '../../state/membership.js'
import { commitInput, type Commits } from './commits.js'
import type { Of, Parts } from './parts.js'
import type { Protector } from './protection.js'

/** How long adding an account waits for its PDS. The changes behind it in the outbox wait too. */
const INVITATION_PATIENCE_MS = 10_000

/** Prepares the commits that create a group, or bring accounts and devices into it. */
export class Joining {
  #invitation?: { change: Queued; startedAt: number }

  constructor(private readonly parts: Parts & { commits: Commits; protection: Protector }) {}

  async create(change: Of<'create'>): Promise<void> {
    const { amendments, clearance, commits, context, protection, state } = this.parts
    const { api, engine, protection: level, signer } = context
    const initialMembers = clearance.stillWanted(change).filter(did => did !== signer.did)
    const { directWith = change.directWith } = state.current.info
    await state.ensure(membership.direct(directWith))
    await context.wait(device => device.api.session.accessToken()) // A session provides the server's time and features.
    const group = await engine.createGroup(signer, state.id, api.session.now())
    const wasProtected = isNeverPlain(state.current)
    const insists = change.protect === true || wasProtected || level === 'required' || level === 'strict'
    if (insists && !group.canProtect) throw notProtected('the engine does not support protection')
    const invitation = { dids: [signer.did, ...initialMembers], required: initialMembers, group, remove: [] }
    const { messages, owners, hashes } = await this.#invite(change, { ...invitation, protect: insists })
    // A conversation that is created again, or replaces a plain one, may still have older devices to add.
    const prefers = level !== 'off' && change.protect !== false && !change.lostAt && group.canProtect === true
    const protect = insists || (prefers && messages.every(message => engine.supportsProtection?.(message)))
    const profile = protect ? protection.firstProfile(change, change.profileHash) : undefined
    const others = {
      added: initialMembers,
      withLeaf: owners,
      policy: directWith ? DIRECT_POLICY : (protection.provenPolicy ?? change.policy),
    }
    const options = commits.options(profile && (await amendments.protect(group, others, profile)), change)
    const commit = await group.commit(messages, [], options)
    const input = {
      groupId: state.id,
      cipherSuite: engine.cipherSuite,
      initialMembers,
      metadata: protect ? undefined : { name: change.name },
      directWith,
      keyPackageHashes: hashes,
      ...commitInput(commit, change),
    }
    await commits.stage(commit, { method: 'createConvo', input }, { completes: change.key, rotates: true, profile })
  }

  /** Prepares the commit that adds accounts. Returns false if the change has to wait. */
  async add(group: Group, change: Of<'add'>): Promise<boolean> {
    const { amendments, clearance, commits, guard, outbox, protection, serverList, state } = this.parts
    serverList.invalidate() // A cached member may have just left.
    const remove = await serverList.unwantedInCommit(group)
    if (serverList.departed(group).length > 0) return commits.commit(group, remove).then(() => true)
    const didList = clearance.stillWanted(change).filter(did => !state.current.info.members.includes(did))
    if (didList.length === 0) return outbox.finish(change).then(() => true)
    if (!(await protection.isProven(group, 'invitation'))) return state.current.pending !== undefined
    amendments.requireRight(group, 'add')
    const { messages, owners, hashes } = change.withoutWelcome
      ? { messages: [], owners: [], hashes: [] }
      : await this.#invite(change, {
          dids: didList,
          required: didList,
          group,
          remove,
          protect: group.extension !== undefined,
        })
    const amendment = { added: didList, withLeaf: owners }
    // The user may have removed somebody while the key packages were fetched.
    if (guard.objection('invitation') || change !== outbox.first) return true
    await state.ensure(guard.noteEncryption())
    const commit = await group.commit(
      messages,
      remove,
      commits.options(await amendments.options(group, remove, amendment), change),
    )
    const input = { convoId: state.id, didList, keyPackageHashes: hashes, ...commitInput(commit, change) }
    await commits.stage(commit, { method: 'addMembers', input }, { completes: change.key })
    return true
  }

  /** Prepares a commit that adds members' missing devices, if any. The next step checks the message's readers again. */
  async addBack(group: Group): Promise<void> {
    const { addBack, amendments, commits, context, guard, state } = this.parts
    const found = await addBack.find(group)
    if (!found) return
    await state.ensure(guard.noteEncryption())
    const options = await amendments.options(group, [], { withLeaf: found.owners })
    const commit = await group.commit(found.messages, [], commits.options(options)).catch((error: unknown) => {
      context.report(error, state.id)
    })
    if (!commit) return
    const input = { convoId: state.id, didList: [], keyPackageHashes: found.hashes, ...commitInput(commit) }
    await commits.stage(commit, { method: 'addMembers', input }, {})
  }

  /** Prepares an external commit. */
  async join(joiner: Joiner): Promise<void> {
    const { amendments, commits } = this.parts
    await commits.stageCommit(await joiner.createExternalCommit(commits.options(amendments.joinOptions())))
  }

  /**
   * Fetches the invitees' key packages. If a PDS stays down for INVITATION_PATIENCE_MS, the change is rejected, or with
   * `allowMissing`, continues without that account's key packages.
   */
  async #invite(change: Of<'create' | 'add'>, invitation: Omit<Invitees, 'skipUnverified'>) {
    const { context, outbox } = this.parts
    if (this.#invitation?.change !== change) this.#invitation = { change, startedAt: performance.now() }
    const overdue = performance.now() - this.#invitation.startedAt > INVITATION_PATIENCE_MS
    const optional = change.allowMissing === true
    try {
      const required = optional ? [] : invitation.required
      const invitees = { ...invitation, required, skipUnverified: optional && overdue }
      return await context.wait(device => fetchKeyPackages(device, invitees))
    } catch (error) {
      if (overdue && hasCode(error, 'IdentityUnavailable')) await outbox.finish(change, [], toError(error))
      throw error
    }
  }
}
