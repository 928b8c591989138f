import type { WorkerContext } from '../account/context.js'
import type { ConvoView } from '../api/api.js'
import { fromBase64 } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { charterOf } from '../protection/extension.js'
import { matchProfile, type EncodedProfile } from '../protection/profile.js'
import type { Snapshot } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../state/taskcontext.js'
import type { Guard } from '../trust/guard.js'
import * as membership from '../state/membership.js'

/** An entry of getConvos. It may be older than the stored state. */
export interface Listed {
  view: ConvoView
  /** The values of api.interruptions and performance.now() when it was requested. */
  asOf: { interruptions: number; time: number }
}

/** What a welcome shows of a protected conversation before the account has accepted. */
export interface Preview {
  seq?: number
  roles?: Snapshot['preview']
  profile?: EncodedProfile
}

/**
 * Keeps track of whether the account has accepted a conversation. Until it has, the device contacts only the server
 * and sends no commit. In a protected conversation it does not read the log either, and only looks into its welcome.
 */
export class Invitation {
  #acceptedAt = -Infinity

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly guard: Guard,
  ) {}

  async accept(): Promise<void> {
    await this.context.api.call('acceptConvo', { convoId: this.state.id })
    await this.noteAccepted()
  }

  /** Records that the server has stored this device's acceptance. */
  async noteAccepted(): Promise<void> {
    const { context, state } = this
    this.#acceptedAt = performance.now()
    context.keyPackages.topUp()
    const { info, locked, lostConsent } = state.current
    if (!info.accepted || locked || lostConsent) await state.update(membership.consented(state.current))
  }

  /**
   * Reports whether the device should accept without asking: because the account has accepted the predecessor, or
   * because a restore has undone its consent. That is the case unless the account was added again after the last
   * entry that the device has read.
   */
  mustRenew(listed: Listed, acceptedPredecessor: boolean): boolean {
    const { info, anchor } = this.state.current
    const joinedAt = listed.view.members?.find(member => member.did === this.context.signer.did)?.joinedAt
    const undone = info.accepted && joinedAt !== undefined && joinedAt <= (anchor?.createdAt ?? '')
    return this.#isOpen(listed) && (acceptedPredecessor || undone)
  }

  /** Reports whether observe() needs the result of previewWelcome(). */
  needsPreview(listed: Listed): boolean {
    const { locked, info } = this.state.current
    return listed.view.protected === true && this.#isOpen(listed) && (!locked || info.accepted)
  }

  /** Stores an entry of getConvos. */
  async observe(listed: Listed, fetched?: Preview): Promise<void> {
    const { current } = this.state
    const { view } = listed
    const isOpen = this.#isOpen(listed)
    const preview = isOpen ? fetched : undefined // The user may have accepted while the welcome was fetched.
    const { seq, anchor, info, acceptedUntil, profile, proven } = current
    // If the log has gone back, the invitation only repeats an addition that a restore has lost.
    const wentBack =
      view.lastSeq < seq || (preview?.seq ?? Infinity) <= seq || view.createdAt > (anchor ?? view).createdAt
    const hasProfile = (preview?.profile ?? profile ?? proven) !== undefined
    await this.state.ensure(
      membership.viewed(current, view, this.context.signer.did, !isOpen, hasProfile),
      preview && membership.previewed(preview.roles),
      preview?.profile && this.guard.noteProfile(preview.profile),
      preview && wentBack && (info.accepted || acceptedUntil === seq) && membership.consentLost(true),
    )
  }

  /** Reports whether the entry is an invitation that this device has not accepted since requesting it. */
  #isOpen({ view, asOf }: Listed): boolean {
    return !view.accepted && this.#acceptedAt < asOf.time
  }
}

/** Reads the profile and the roles from the newest welcome, which stays unused. */
export async function previewWelcome(
  { api, engine, keyPackages, signer }: WorkerContext,
  convoId: string,
): Promise<Preview> {
  const found = await api
    .call('getWelcome', { convoId, deviceId: signer.deviceId })
    .catch(ignore('WelcomeNotFound', 'NotMember', 'ConvoNotFound'))
  const joined = found && (await engine.join(fromBase64(found.welcome), keyPackages.stored).catch(() => undefined))
  const charter = joined?.group.id === convoId ? charterOf(joined.group, signer.did) : undefined
  return {
    seq: found?.seq,
    roles: charter && { admins: charter.admins, policy: charter.policy },
    profile: charter && matchProfile(charter.profileHash, joined?.extension?.subarray(1)),
  }
}
