import type { WorkerContext } from '../account/context.js'
import type { ConvoView } from '../api/api.js'
import { ignore } from '../base/errors.js'
import type { Vouched } from '../protection/bookmark.js'
import type { Ahead } from '../receive/log.js'
import { isVacant } from '../protection/seed.js'
import { hasBasis, isNeverPlain } from '../state/standing.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Expected } from '../trust/expected.js'
import { readWelcome, type Starts, type Welcomed } from '../trust/starts.js'
import * as membership from '../state/membership.js'

/** An entry of getConvos. It may be older than the stored state. */
export interface Listed {
  view: ConvoView
  /** The values of api.interruptions and performance.now() when it was requested. */
  asOf: { interruptions: number; time: number }
  /** The new entries of its log, if they have come with it. */
  ahead?: Ahead
}

/** What the server has for a device that is not in a protected conversation yet. */
export interface Preview {
  /** The seq of the newest welcome, even an unusable one. */
  seq?: number
  welcomed?: Welcomed
  vouched?: Vouched
  /** Set if the device has just accepted without asking. */
  expected?: Expected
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
    private readonly starts: Starts,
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
   * Reports whether the device should accept without asking: because the account has accepted the predecessor or the
   * successor, or because a restore has undone its consent. The consent counts as undone unless the account was added
   * again after the last entry that the device has read.
   */
  mustRenew(listed: Listed, carriesConsent: boolean): boolean {
    const { info, anchor } = this.state.current
    const joinedAt = listed.view.members?.find(member => member.did === this.context.signer.did)?.joinedAt
    const undone = info.accepted && joinedAt !== undefined && joinedAt <= (anchor?.createdAt ?? '')
    return this.#isOpen(listed) && (carriesConsent || undone)
  }

  /** Reports whether observe() needs the newest welcome. */
  needsWelcome(listed: Listed): boolean {
    const { current } = this.state
    const { locked, info, offer: seed } = current
    const lacksSeed = isVacant(seed, Date.now())
    if (!listed.view.protected && !isNeverPlain(current)) return false
    if (this.#isOpen(listed)) return !locked || info.accepted || lacksSeed
    return lacksSeed && !hasBasis(current, this.context.signer.did)
  }

  /** Stores an entry of getConvos. */
  async observe(listed: Listed, preview: Preview = {}): Promise<void> {
    const { current } = this.state
    const { did } = this.context.signer
    const { view } = listed
    if (preview.expected) this.#acceptedAt = Math.max(performance.now(), listed.asOf.time)
    const isOpen = this.#isOpen(listed) // The user may have accepted while the preview was fetched.
    const { seq, anchor, info, acceptedUntil } = current
    const profile = current.profile ?? (view.protected ? current.spareProfile : undefined)
    // If the log has gone back, the invitation only repeats an addition that a restore has lost.
    const wentBack =
      view.lastSeq < seq || (preview.seq ?? Infinity) <= seq || view.createdAt > (anchor ?? view).createdAt
    const invites =
      (view.protected === true || isNeverPlain(current)) && (isOpen || (!preview.vouched && !hasBasis(current, did)))
    const members = view.members?.map(member => member.did) ?? []
    const hasProfile = (preview.welcomed?.profile ?? profile) !== undefined || isNeverPlain(current)
    const lostConsent = view.protected === true && isOpen && wentBack && (info.accepted || acceptedUntil === seq)
    await this.state.ensure(
      membership.viewed(current, view, did, !isOpen, hasProfile),
      invites && this.starts.noteInvitation(isOpen, members, preview.welcomed),
      preview.expected && this.starts.noteExpected(preview.expected),
      preview.vouched && this.starts.noteVouched(preview.vouched),
      lostConsent && (!current.locked || info.accepted) && membership.consentLost(true),
    )
  }

  /** Reports whether the entry is an invitation that this device has not accepted since requesting it. */
  #isOpen({ view, asOf }: Listed): boolean {
    return !view.accepted && this.#acceptedAt < asOf.time
  }
}

/**
 * Reads the newest welcome, or the first one after `afterSeq`, without using it up. A welcome that this account has
 * signed is trusted like its bookmark.
 */
export async function previewWelcome(context: WorkerContext, convoId: string, afterSeq?: number): Promise<Preview> {
  const { api, keyPackages, lookups, signer } = context
  const found = await api
    .background(convoId)
    .call('getWelcome', { convoId, deviceId: signer.deviceId, afterSeq })
    .catch(ignore('WelcomeNotFound', 'NotMember', 'ConvoNotFound'))
  const joined = found && (await keyPackages.open(found.welcome).catch(() => undefined))
  const welcomed = found && joined?.group.id === convoId ? readWelcome(joined, found.seq, signer.did) : undefined
  const isOwn = welcomed?.by?.did === signer.did && (await lookups.hasSigned(welcomed.by).catch(() => false))
  return { seq: found?.seq, welcomed, vouched: isOwn ? welcomed : undefined }
}
