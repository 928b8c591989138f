import type { WorkerContext } from '../account/context.js'
import type { ConvoView } from '../api/api.js'
import { fromBase64 } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { charterOf } from '../protection/extension.js'
import { matchProfile } from '../protection/profile.js'
import type { Patch, State } from '../state/state.js'

/**
 * Keeps track of whether the account has accepted a conversation. Until it has, the device contacts only the server
 * and sends no commit. In a protected conversation it does not read the log either, and only looks into its welcome.
 */
export class Invitation {
  #acceptedAt = -Infinity

  constructor(
    private readonly context: WorkerContext,
    private readonly state: State,
  ) {}

  async accept(): Promise<void> {
    const { context, state } = this
    await context.api.call('acceptConvo', { convoId: state.id })
    this.#acceptedAt = performance.now()
    context.keyPackages.topUp()
    const { group, info } = state.current
    if (info.accepted && !state.current.locked && !state.current.lostConsent) return
    const status = info.status === 'active' && !group ? 'joining' : info.status
    await state.update({ locked: undefined, lostConsent: undefined, info: { accepted: true, status } })
  }

  /** Returns the patch for an entry of getConvos that was requested at `requestedAt`, by performance.now(). */
  async observe(view: ConvoView, requestedAt: number): Promise<Patch> {
    const isNew = () => !view.accepted && this.#acceptedAt < requestedAt
    const { locked: wasLocked, info: before } = this.state.current
    const preview = view.protected && isNew() && (!wasLocked || before.accepted) ? await this.#preview(view) : {}
    const accepted = !isNew()
    const { info, seq, acceptedUntil } = this.state.current
    return {
      ...(!accepted && preview),
      guarded: view.protected,
      locked: (view.protected && !accepted) || undefined,
      acceptedUntil: info.accepted && !accepted ? seq : acceptedUntil,
      info: { accepted },
    }
  }

  /** Reads the profile and the roles from the newest welcome, which stays unused. */
  async #preview(view: ConvoView): Promise<Patch> {
    const { api, engine, keyPackages, signer } = this.context
    const found = await api
      .call('getWelcome', { convoId: view.id, deviceId: signer.deviceId })
      .catch(ignore('WelcomeNotFound', 'NotMember', 'ConvoNotFound'))
    const joined = found && (await engine.join(fromBase64(found.welcome), keyPackages.stored).catch(() => undefined))
    const charter = joined?.group.id === view.id ? charterOf(joined.group, signer.did) : undefined
    const { seq, anchor, info, acceptedUntil, profile, lostConsent } = this.state.current
    // If the log has gone back, the invitation only repeats an addition that a restore has lost.
    const wentBack =
      view.lastSeq < seq || (found?.seq ?? Infinity) <= seq || view.createdAt > (anchor ?? view).createdAt
    return {
      preview: charter && { admins: charter.admins, policy: charter.policy },
      profile: (charter && matchProfile(charter.profileHash, joined?.extension?.subarray(1))) ?? profile,
      lostConsent: (wentBack && (info.accepted || acceptedUntil === seq)) || lostConsent,
    }
  }
}
