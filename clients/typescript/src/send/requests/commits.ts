import type { Request } from '../../api/api.js'
import { randomId, toBase64 } from '../../base/bytes.js'
import { concat } from '../../base/tls.js'
import type { Commit, CommitOptions, Group, Leaf } from '../../mls/engine.js'
import { encodeDrop, encodeLoss, encodeRemoved } from '../../mls/header.js'
import { accountsOf, both, minus } from '../../protection/extension.js'
import { NO_LOG } from '../../protection/rosterlog.js'
import { listedIn } from '../../state/info.js'
import type { Pending, Queued } from '../../state/snapshot.js'
import type { Amendment } from '../amendments.js'
import * as queue from '../../state/queue.js'
import type { Parts } from './parts.js'

type Effects = Pick<Pending, 'completes' | 'rotates' | 'profile'>

/** Makes commits, and stores each as the pending request. */
export class Commits {
  /** The value of #profileRequest when this device last made a commit. */
  #askedFor?: string

  constructor(private readonly parts: Parts) {}

  get mustAskForProfile(): boolean {
    const request = this.#profileRequest
    return request !== undefined && request !== this.#askedFor
  }

  /** Records that the server refused the commit, so its request for the profile must be made again. */
  commitRefused(): void {
    this.#askedFor = undefined
  }

  /**
   * Identifies the current request for the profile. It changes when the members or the roles become confirmed, or the
   * device rejoins, because an earlier answer may have come from an unconfirmed member or admin, or been lost in a restore.
   */
  get #profileRequest(): string | undefined {
    const { amendments, guard, state } = this.parts
    const hash = amendments.lackedProfile
    if (hash === undefined) return undefined
    const confirmed = [!guard.objection('message'), !guard.objection('invitation')]
    return JSON.stringify([hash, confirmed, state.current.rosterLog?.rejoinedAt])
  }

  /** Prepares a commit that replaces this device's leaf key. */
  async updateKeys(group: Group, change?: Queued): Promise<void> {
    await this.commit(group, await this.parts.serverList.unwantedInCommit(group), change)
  }

  /** Reports whether all leaves may read the next message. If not, it prepares their removal or schedules a retry. */
  async clearReaders(group: Group): Promise<boolean> {
    const { serverList } = this.parts
    const unwanted = await serverList.unwantedInMessage(group)
    if (!unwanted) return false
    if (unwanted.length + serverList.departed(group).length === 0) return true
    await this.commit(group, unwanted)
    return false
  }

  /**
   * Returns the options of a commit, with the report of a loss if one is due. A repeated addition always reports the
   * loss, because the new members cannot read earlier commits.
   */
  options(protection: CommitOptions = {}, addition?: Queued): CommitOptions {
    const { context, state } = this.parts
    const { loss } = state.current
    const announce = loss !== undefined && (loss.notice === 'due' || addition?.lostAt !== undefined)
    return {
      ...protection,
      now: context.api.session.now(),
      authenticatedData: concat([announce ? encodeLoss(loss) : [], protection.authenticatedData ?? []]),
    }
  }

  /** The commit says whom it removes on purpose, so that the others can tell that from a departure. */
  async optionsToRemove(group: Group, remove: Leaf[], amendment?: Amendment): Promise<CommitOptions> {
    const { amendments, state } = this.parts
    const options = this.options(await amendments.options(group, remove, amendment))
    const staying = both(minus(accountsOf(remove), [amendment?.removed ?? '']), listedIn(state.current))
    // A plain group cannot show that a member stays without a leaf.
    const isDrop = !group.extension && staying.length > 0
    if (isDrop && amendment?.removed) return options
    const reason = isDrop ? encodeDrop() : encodeRemoved(amendment?.removed)
    return { ...options, authenticatedData: concat([options.authenticatedData ?? [], reason]) }
  }

  async commit(group: Group, remove: Leaf[], change?: Queued, amendment?: Amendment): Promise<void> {
    const options = await this.optionsToRemove(group, remove, amendment)
    this.#askedFor = this.#profileRequest
    await this.stageCommit(await group.commit([], remove, options), { completes: change?.key })
  }

  /** Stores a commit that adds and removes no listed account. */
  stageCommit(commit: Commit, effects?: Effects): Promise<void> {
    const input = { convoId: this.parts.state.id, ...commitInput(commit) }
    return this.stage(commit, { method: 'commit', input }, { ...effects, rotates: true })
  }

  stage({ message, group }: Commit, request: Request, effects: Effects): Promise<void> {
    const { state } = this.parts
    const announces = state.current.loss?.notice === 'due'
    const { now: signedAt } = state.current.rosterLog ?? NO_LOG
    return state.update(queue.stage({ request, message, next: group.encode(), announces, signedAt, ...effects }))
  }
}

export function commitInput({ message, groupInfo, welcome }: Commit, addition?: Queued) {
  return {
    ...(addition?.lostAt && { repeated: true }),
    commit: toBase64(message),
    groupInfo: toBase64(groupInfo),
    welcomeMessage: welcome && toBase64(welcome),
    idempotencyKey: randomId(),
  }
}
