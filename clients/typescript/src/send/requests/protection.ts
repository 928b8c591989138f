import type { Group } from '../../mls/engine.js'
import type { Policy, Profile } from '../../model/types.js'
import { standingOf } from '../../protection/grants.js'
import { DIRECT_POLICY } from '../../protection/pair.js'
import { encodeProfile, type EncodedProfile } from '../../protection/profile.js'
import { hasStarted } from '../../protection/roster.js'
import { listedIn } from '../../state/info.js'
import { profileHashIn } from '../../state/profiles.js'
import type { Purpose } from '../clearance.js'
import type { Commits } from './commits.js'
import type { Parts } from './parts.js'

/** Starts the protection of a group, and lets a change wait until its readers are proven. */
export class Protector {
  /** The epoch in which this device has last tried an upgrade. */
  #upgraded?: Pick<Group, 'peers' | 'epoch'>

  constructor(private readonly parts: Parts & { commits: Commits }) {}

  /** Returns 0 if it has prepared a commit towards protecting a plain group, or else the milliseconds until it can. */
  async upgrade(group: Group): Promise<number> {
    const { amendments, commits, context, serverList, state } = this.parts
    const hasTried = this.#upgraded?.peers === group.peers && this.#upgraded.epoch === group.epoch
    const wait = hasTried ? Infinity : await amendments.timeToUpgrade(group)
    if (wait > 0) return wait
    this.#upgraded = { peers: group.peers, epoch: group.epoch }
    const remove = await serverList.unwantedInCommit(group)
    if (remove.length > 0) return commits.commit(group, remove).then(() => 0)
    const { info } = state.current
    const profile = this.firstProfile(info, profileHashIn(state.current, context.signer.did))
    const options = await amendments.protect(
      group,
      { added: listedIn(state.current), policy: info.directWith ? DIRECT_POLICY : this.provenPolicy },
      profile,
    )
    await commits.stageCommit(await group.commit([], [], commits.options(options)), { profile })
    return 0
  }

  isProven(group: Group, purpose: Purpose): Promise<boolean> {
    return this.parts.clearance.check(purpose, async () => !group.extension && (await this.upgrade(group)) === 0)
  }

  get provenPolicy(): Policy | undefined {
    const { roster } = this.parts.guard
    return hasStarted(roster) ? standingOf(roster.granted).policy : undefined
  }

  /** A device that lacks the profile sets only its hash. The members who have it then pass it on. */
  firstProfile(
    { name = '', description = '', picture, extras }: Partial<Profile> & { extras?: Uint8Array },
    hash: string | undefined,
  ): EncodedProfile {
    const { profile, spareProfile } = this.parts.state.current
    if (hash === undefined) return profile ?? encodeProfile({ name, description, picture }, extras)
    return [profile, spareProfile].find(known => known?.hash === hash) ?? { hash, bytes: new Uint8Array() }
  }
}
