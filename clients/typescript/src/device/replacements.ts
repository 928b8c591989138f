import type { Context } from '../account/context.js'
import type { ConvoView } from '../api/api.js'
import { minus } from '../protection/extension.js'
import { membersIn } from '../protection/grants.js'
import { hasStarted } from '../protection/roster.js'
import { followedFrom, hasFollowed, inheritsFrom, successorOf, trustedFrom, type Neighbors } from '../state/chain.js'
import type { Snapshot } from '../state/snapshot.js'
import { hasBasis, isNeverPlain, rosterIn } from '../state/standing.js'
import type { Actor } from './actor.js'
import type { Actors } from './actors.js'
import type { Forgetting } from './forget.js'

export const MAX_PREDECESSORS = 8

export const isSuccessor = (from: string | undefined, to: Actor) =>
  from !== undefined && inheritsFrom(to.state.current) === from

const isProtected = (actor?: Actor) => actor !== undefined && isNeverPlain(actor.state.current)

/** Where protection is required, the members of a plain conversation count only if the user has accepted it here. */
export function passesOn(current: Snapshot, view: ConvoView, protection: Context['protection'], self: string): boolean {
  const { creator, info } = current
  // Until its first entry of getConvos is merged, a conversation without keys only looks plain.
  const isPlain = !info.protected && (creator !== undefined || !view.protected)
  const trustsPlain = isPlain && protection !== 'required' && protection !== 'strict'
  return (info.accepted && trustsPlain) || hasBasis(current, self)
}

/**
 * Decides which replacements count. A replacement is only the server's word. So one of the two can be
 * protected only if the successor is new to the device. It then starts with the roster of its predecessor, and neither
 * gets another replacement. A predecessor without a roster, such as an invitation, passes on only its messages.
 */
export class ReplacementChecker {
  constructor(
    private readonly context: Context,
    private readonly actors: Pick<Actors, 'find' | 'get' | 'ensure' | 'snapshotOf'> & {
      forgetting: Pick<Forgetting, 'isForgotten'>
    },
  ) {}

  /** An app follows a replacement as soon as it sees it, so this binds the successor first. */
  async check(actor: Actor, view: ConvoView): Promise<Neighbors> {
    const [known, followed] = [successorOf(actor.state.current), followedFrom(actor.state.current)]
    const isPlain = !view.protected && !isProtected(actor) && !isProtected(this.actors.find(view.replaces))
    const replaces = isPlain || isSuccessor(view.replaces, actor) ? view.replaces : undefined
    const isGuarded = isProtected(actor) && this.#passesOn(actor, view)
    const replacedBy = view.replacedBy && isGuarded ? (followed ?? view.replacedBy) : view.replacedBy
    if (replacedBy === undefined) {
      await this.#takeBack(actor)
      return { replaces, replacedBy }
    }
    if (await this.actors.forgetting.isForgotten(replacedBy)) return { replaces, replacedBy }
    await this.actors.ensure([replacedBy])
    const successor = this.actors.get(replacedBy)
    const binds = replacedBy !== known || !isSuccessor(view.id, successor)
    if (successor !== actor && !hasBasis(actor.state.current, this.context.signer.did))
      await successor.continueHistory(actor.id)
    // A conversation that the account's other devices know is not new, and its bookmark names its predecessor.
    if (binds && successor.isNew) await successor.loadBookmark({ accepted: true, protected: true })
    const mayBind =
      successor !== actor && (successor.isNew || isSuccessor(view.id, successor)) && this.#passesOn(actor, view)
    if (binds && mayBind) await this.#bind(actor, successor)
    const counts = !isGuarded || isSuccessor(view.id, successor) || replacedBy === followed
    return { replaces, replacedBy: counts ? replacedBy : undefined }
  }

  /** The server may have taken the replacement back for a while, in which members were removed. */
  async #bind(actor: Actor, heir: Actor): Promise<void> {
    await heir.inherit(actor)
    const removed = membersIn(this.#rosterOf(actor).removed.map(old => old.grant))
    if (hasFollowed(actor.state.current, heir.id))
      for (const later of this.#chainFrom(heir.id)) await later.loseMembers(removed)
  }

  /** A conversation that is no longer replaced, as after a restore, must not bring back whom its successors have lost. */
  async #takeBack(actor: Actor): Promise<void> {
    for (const later of this.#chainFrom(successorOf(actor.state.current))) {
      const roster = this.#rosterOf(later)
      if (hasStarted(roster))
        await actor.loseMembers(minus(membersIn(this.#rosterOf(actor).granted), membersIn(roster.granted)))
    }
  }

  #chainFrom(id: string | undefined): Actor[] {
    return trustedFrom(id, this.actors.snapshotOf).map(({ info }) => this.actors.get(info.id))
  }

  #passesOn({ state }: Actor, view: ConvoView): boolean {
    return passesOn(state.current, view, this.context.protection, this.context.signer.did)
  }

  #rosterOf({ state }: Actor) {
    return rosterIn(state.current, this.context.signer.did)
  }
}
