import type { Request } from '../../api/api.js'
import { randomId, toBase64 } from '../../base/bytes.js'
import { concat } from '../../base/tls.js'
import type { Commit, CommitOptions, Group, Leaf } from '../../mls/engine.js'
import { encodeLoss, encodeRemoved } from '../../mls/header.js'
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
  /** The request for the profile that this device's commits have last made. */
  #askedFor?: string

  constructor(private readonly parts: Parts) {}

  get mustAskForProfile(): boolean {
    const request = this.#profileRequest
    return request !== undefined && request !== this.#askedFor
  }

  /** No member has read the commit's request for the profile, so that is due again. */
  commitRefused(): void {
    this.#askedFor = undefined
  }

  /** An answer may have come from a member who was unconfirmed, or may be lost in a restore. Then it is a new request. */
  get #profileRequest(): string | undefined {
    const { amendments, guard, state } = this.parts
    const hash = amendments.lackedProfile
    return hash === undefined
      ? undefined
      : JSON.stringify([hash, !guard.objection('message'), state.current.rosterLog?.rejoinedAt])
  }

  /** Prepares a commit that replaces this device's leaf key. */
  async updateKeys(group: Group, change?: Queued): Promise<void> {
    await this.commit(group, await this.parts.roster.unwantedInCommit(group), change)
  }

  /** Reports whether all leaves may read what follows. Otherwise it prepares their removal, or wakes the task in time. */
  async clearReaders(group: Group): Promise<boolean> {
    const { roster } = this.parts
    const unwanted = await roster.unwantedInMessage(group)
    if (!unwanted) return false
    if (unwanted.length + roster.departed(group).length === 0) return true
    await this.commit(group, unwanted)
    return false
  }

  /** The next commit reports a loss. So does a repeated addition, because new members cannot read earlier commits. */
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
    if (!group.extension && staying.length > 0) return options
    return {
      ...options,
      authenticatedData: concat([options.authenticatedData ?? [], encodeRemoved(amendment?.removed)]),
    }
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
