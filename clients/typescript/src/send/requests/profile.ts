import { pinsIn } from '../../messages/pins.js'
import type { Group } from '../../mls/engine.js'
import type { ExtrasChange } from '../../model/changes.js'
import type { ProfileChange } from '../../model/types.js'
import { hidesSetting } from '../../protection/profile.js'
import { lacksProfile } from '../../state/profiles.js'
import type { Queued } from '../../state/snapshot.js'
import type { Amendment } from '../amendments.js'
import type { Commits } from './commits.js'
import type { Of, Parts } from './parts.js'
import type { Protector } from './protection.js'

/** Prepares changes of the group's profile, and passes it on to devices that lack it. */
export class ProfileRequests {
  constructor(private readonly parts: Parts & { commits: Commits; protection: Protector }) {}

  /** Each change also drops the pins whose messages are gone, and says when the others expire and whose they are. */
  async change(group: Group, change: Of<'configure'>, wanted: ProfileChange & ExtrasChange): Promise<void> {
    const { amendments, commits, context, outbox, protection, state } = this.parts
    const ids = [...new Set([state.current.info.pins ?? [], wanted.pin ?? []].flat())]
    const pins =
      (await context.wait(async () => context.messages.index?.read(scrollback => pinsIn(scrollback, ids)))) ?? []
    const gone = pins.flatMap(({ id, isGone }) => (isGone ? id : []))
    const expires = pins.flatMap(({ id, expiresAt }): [string, number][] => (expiresAt ? [[id, expiresAt]] : []))
    const authors = pins.flatMap(({ id, author }): [string, string][] => (author ? [[id, author]] : []))
    const profile = { ...wanted, unpin: [...gone, ...(wanted.unpin ?? [])], expires, authors }
    const shown = state.current.profile
    const isTidy = !shown || this.#wouldErase(profile) || (gone.length + authors.length === 0 && !hidesSetting(shown))
    if (wanted.tidies && isTidy) await outbox.finish(change)
    else if (this.#wouldErase(profile)) await this.#awaitProfile(group, change)
    else if ((await commits.clearReaders(group)) && (await protection.isProven(group, 'message')))
      await commits.commit(group, [], change, amendments.configure(group, { ...change, profile }))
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
