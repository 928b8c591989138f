import type { Group } from '../../mls/engine.js'
import type { ProfileChange } from '../../model/types.js'
import { lacksProfile } from '../../state/profiles.js'
import type { Queued } from '../../state/snapshot.js'
import type { Amendment } from '../amendments.js'
import type { Commits } from './commits.js'
import type { Of, Parts } from './parts.js'
import type { Protector } from './protection.js'

/** Prepares changes of the group's profile, and passes it on to devices that lack it. */
export class ProfileRequests {
  constructor(private readonly parts: Parts & { commits: Commits; protection: Protector }) {}

  async change(group: Group, change: Of<'configure'>, profile: ProfileChange): Promise<void> {
    const { amendments, commits, protection } = this.parts
    if (this.#wouldErase(profile)) await this.#awaitProfile(group, change)
    else if ((await commits.clearReaders(group)) && (await protection.isProven(group, 'message')))
      await commits.commit(group, [], change, amendments.configure(group, change))
  }

  /** Prepares the answer to other devices' requests, or a commit that must come before it. */
  async answer(group: Group, answer: Amendment): Promise<void> {
    const { commits, guard } = this.parts
    if ((await commits.clearReaders(group)) && !guard.objection('message'))
      await commits.commit(group, [], undefined, answer)
  }

  #wouldErase({ name, description, picture }: ProfileChange): boolean {
    const { context, state } = this.parts
    return [name, description, picture].includes(undefined) && lacksProfile(state.current, context.signer.did)
  }

  async #awaitProfile(group: Group, change: Queued): Promise<void> {
    const { amendments, clearance, commits } = this.parts
    amendments.requireRight(group, 'profile')
    if (commits.mustAskForProfile) await commits.updateKeys(group)
    else clearance.awaitProfile(change)
  }
}
