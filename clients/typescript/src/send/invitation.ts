import type { ConvoView } from '../api/api.js'
import { fromBase64 } from '../base/bytes.js'
import { ignore, toError } from '../base/errors.js'
import { charterOf } from '../protection/extension.js'
import { matchProfile } from '../protection/profile.js'
import * as membership from '../state/membership.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../state/taskcontext.js'
import type { Guard } from '../trust/guard.js'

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
   * Stores an entry of getConvos that was requested at `requestedAt`, by performance.now(). `inherited` says that the
   * account has accepted the conversation's predecessor.
   */
  async observe(view: ConvoView, requestedAt: number, inherited: boolean): Promise<void> {
    const { context, state } = this
    const isNew = () => !view.accepted && this.#acceptedAt < requestedAt
    if (isNew() && (inherited || this.#wasUndone(view))) await this.#renew()
    const { locked, info } = state.current
    const opened = view.protected && isNew() && (!locked || info.accepted) ? await this.#preview(view) : undefined
    // The user may have accepted while the welcome was fetched.
    const preview = isNew() ? opened : undefined
    const hasProfile = (preview?.profile ?? state.current.profile ?? state.current.proven) !== undefined
    await state.ensure(
      membership.viewed(state.current, view, context.signer.did, !isNew(), hasProfile),
      preview && membership.previewed(preview.roles),
      preview?.profile && this.guard.noteProfile(preview.profile),
      preview?.lostConsent && membership.consentLost(true),
    )
  }

  /** A restore has undone the consent, unless the account was added again after the last entry that the device has read. */
  #wasUndone(view: ConvoView): boolean {
    const { info, anchor } = this.state.current
    const joinedAt = view.members?.find(member => member.did === this.context.signer.did)?.joinedAt
    return info.accepted && joinedAt !== undefined && joinedAt <= (anchor?.createdAt ?? '')
  }

  /** Accepts without asking the user again. If the server refuses that, the conversation is an invitation. */
  async #renew(): Promise<void> {
    try {
      await this.accept().catch(ignore('NotMember', 'ConvoNotFound', 'ConvoReplaced'))
    } catch (error) {
      if (toError(error).temporary) throw error
      this.context.report(error, this.state.id)
    }
  }

  /** Reads the profile and the roles from the newest welcome, which stays unused. */
  async #preview(view: ConvoView) {
    const { api, engine, keyPackages, signer } = this.context
    const found = await api
      .call('getWelcome', { convoId: view.id, deviceId: signer.deviceId })
      .catch(ignore('WelcomeNotFound', 'NotMember', 'ConvoNotFound'))
    const joined = found && (await engine.join(fromBase64(found.welcome), keyPackages.stored).catch(() => undefined))
    const charter = joined?.group.id === view.id ? charterOf(joined.group, signer.did) : undefined
    const { seq, anchor, info, acceptedUntil } = this.state.current
    // If the log has gone back, the invitation only repeats an addition that a restore has lost.
    const wentBack =
      view.lastSeq < seq || (found?.seq ?? Infinity) <= seq || view.createdAt > (anchor ?? view).createdAt
    return {
      roles: charter && { admins: charter.admins, policy: charter.policy },
      profile: charter && matchProfile(charter.profileHash, joined?.extension?.subarray(1)),
      lostConsent: wentBack && (info.accepted || acceptedUntil === seq),
    }
  }
}
