// How the user of a device answers invitations and questions.
import type { Conversation } from '@catbird/client'
import { codeOf, type Device } from './device.js'
import { isPassing, whyInvited, whyUnconfirmed, type Reason } from './doubts.js'
import type { Span } from './ledger.js'
import type { World } from './world.js'

/** What a device shows for less time than this, by its own clock, is not a question. */
const PATIENCE_MS = 3000

interface Shown {
  kind: 'invitation' | 'acceptedInvitation' | 'unconfirmed'
  since: number
  span: Span
  /** Set once it counts as a question. */
  question?: { reason?: Reason }
}

export class User {
  readonly #shown = new Map<string, Shown>()
  /** How many messages each ended conversation held when the user last accepted it. */
  readonly #ended = new WeakMap<Conversation, number>()

  constructor(
    private readonly world: World,
    private readonly device: Device,
  ) {}

  /** Reports whether the device shows an invitation that the account has accepted. Writing there would answer it. */
  isInvitedAgain({ id, info }: Conversation): boolean {
    return info.protected && !info.accepted && info.status === 'active' && this.device.traffic.of(id).accepted
  }

  /** Notes what the conversation shows. Call it for every change, with the device's clock. */
  look(chat: Conversation): Shown | undefined {
    const { ledger } = this.world
    const kind = this.#kindOf(chat)
    const before = this.#shown.get(chat.id)
    if (before?.kind === kind) return before
    if (before) before.span.to = ledger.now()
    this.#shown.delete(chat.id)
    if (!kind) return undefined
    const span = { convo: chat.id, device: this.device.name, from: ledger.now(), to: Infinity }
    if (kind !== 'invitation') ledger.doubts.push(span)
    const shown = { kind, since: performance.now(), span }
    this.#shown.set(chat.id, shown)
    return shown
  }

  /** Answers what the conversation has shown for long enough. */
  async answer(chat: Conversation): Promise<void> {
    const shown = this.look(chat)
    if (!shown) return this.#acceptEnded(chat)
    const isDue = performance.now() - shown.since >= PATIENCE_MS
    if (shown.kind === 'invitation') return isDue || this.#isFavourite ? this.#accept(chat) : undefined
    if (!isDue || !this.device.client?.online) return
    const why = shown.kind === 'unconfirmed' ? whyUnconfirmed : whyInvited
    const reason = why(this.world, this.device, chat)
    if (!shown.question || shown.question.reason !== reason) this.#count(chat, shown, reason)
    if (!reason || isPassing(reason)) return
    await (shown.kind === 'unconfirmed' ? this.#decide(chat) : this.#accept(chat))
  }

  /** A device that has missed a whole membership has no roster for it, and holds its messages. */
  async #acceptEnded(chat: Conversation): Promise<void> {
    const { status, held } = chat.info
    if (status !== 'removed' || !chat.info.protected || held === 0 || this.#ended.get(chat) === held) return
    this.#ended.set(chat, held)
    this.world.trace(`${this.device.name} accepts ${chat.id}, which has ended`)
    await chat.accept()
  }

  #kindOf(chat: Conversation): Shown['kind'] | undefined {
    const { accepted, status, unconfirmed } = chat.info
    if (this.isInvitedAgain(chat)) return 'acceptedInvitation'
    if (!accepted) return status === 'active' ? 'invitation' : undefined
    return unconfirmed && status !== 'removed' && status !== 'replaced' ? 'unconfirmed' : undefined
  }

  /** The user accepts on one device, and gives the others time to follow. */
  get #isFavourite(): boolean {
    const { account } = this.device
    return this.world.remaining.find(d => d.account === account && d.client?.online) === this.device
  }

  /** A question counts once, with its last reason. */
  #count({ id, info }: Conversation, shown: Shown, reason?: Reason): void {
    const { world, device } = this
    const text = `${device.name} in ${id} asks about ${JSON.stringify(info.unconfirmed ?? 'the invitation')}`
    world.trace(`${text}: ${reason ?? 'no reason'}`)
    if (!reason) world.problems.push(`${text} without a reason`)
    if (!shown.question) world.tally.questions.push((shown.question = {}))
    shown.question.reason = reason
  }

  async #accept(chat: Conversation): Promise<void> {
    const { world } = this
    const { account, name } = this.device
    if (world.step < world.random(`hesitation of ${account.name}`).between(-6, 6)) return
    world.consent.give(account, chat.id)
    world.trace(`${name} accepts ${chat.id}`)
    await chat.accept()
  }

  /** Removes the accomplice if that is allowed, and approves everything else. */
  async #decide(chat: Conversation): Promise<void> {
    const { world, device } = this
    const { unconfirmed } = chat.info
    if (!unconfirmed) return
    const stranger = unconfirmed.members.find(did => did === world.hostile?.accomplice.did)
    if (stranger) {
      world.trace(`${device.name} removes ${stranger} from ${chat.id}`)
      if ((await chat.remove(stranger).catch(codeOf)) !== 'NotAuthorized') return
    }
    world.trace(`${device.name} approves ${JSON.stringify(unconfirmed)} in ${chat.id}`)
    await chat.approve(unconfirmed)
  }
}
