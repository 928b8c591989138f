import { CatbirdError } from '../../base/errors.js'
import { concat } from '../../base/tls.js'
import { isDirect, settleLacks } from '../../catchup/audience.js'
import { nextOwed, settleOwed } from '../../catchup/dropped.js'
import { nextCopy, type Copy } from '../../catchup/resend.js'
import { meaningOf } from '../../content/meaning.js'
import { uploadsIn } from '../../files/ref.js'
import type { Group } from '../../mls/engine.js'
import { encodeMessageId, encodeSealedFor, encodeSentAgain } from '../../mls/header.js'
import { isWithdrawn, secondsLeft } from '../../state/typed.js'
import * as queue from '../../state/queue.js'
import { areReturnedVerified } from '../redelivery.js'
import type { Encryption } from './encryption.js'
import type { Of, Parts } from './parts.js'

/** Prepares a stored message once more: as a repetition after a restore, or as a copy for a device that lacks it. */
export class RepetitionRequests {
  constructor(private readonly parts: Parts & { encryption: Encryption }) {}

  /** Finishes a repetition whose content is gone, and reports whether it did. */
  async dropIfErased(change: Of<'resend'>): Promise<boolean> {
    const { context, outbox } = this.parts
    // The log may have contained the message's deletion, which the index must apply first.
    await context.wait(async () => context.messages.index?.caughtUp())
    const item = await context.messages.read(change.position)
    const withdrawn = isWithdrawn(item, context.api.session.now())
    if (!withdrawn && !item.erased) return false
    const missed = !withdrawn && !change.forRejoined
    await outbox.finish(change, [], missed ? new CatbirdError('InvalidRequest', 'the history was cleared') : undefined)
    return true
  }

  async repeat(group: Group, change: Of<'resend'>): Promise<void> {
    const { context, encryption } = this.parts
    const item = await context.messages.read(change.position)
    const expiresIn = secondsLeft(item, context.api.session.now())
    if (item.erased || (expiresIn ?? 1) <= 0) return // The next step drops the change.
    await encryption.encrypt(group, change, item.data, item.typed && { ...item.sending, expiresIn }, expiresIn)
  }

  /** Prepares the next copy, or finishes the change. Devices that have the message recognize it by its id. */
  async sendAgain(group: Group, change: Of<'sendAgain'>): Promise<void> {
    const { context, notices, outbox, state } = this.parts
    if (change.forReturned) return this.#sendOwed(group, change)
    if (change.ids.length === 0) {
      await outbox.finish(change)
      return
    }
    const next = await nextCopy(context, notices, change)
    const { current } = state
    const { directWith, unreachable } = current.info
    if ('settled' in next)
      return state.update(settleLacks(current, next.settled, unreachable), queue.copying(current, change.key))
    if (directWith !== undefined && !group.peers.some(leaf => leaf.did === directWith))
      throw new CatbirdError('NoKeyPackages', 'the other account has no device in the conversation')
    await this.#copy(group, change, next)
  }

  /** Prepares the next copy for the devices that have returned. It gives way to the user's changes, and resumes later. */
  async #sendOwed(group: Group, change: Of<'sendAgain'>): Promise<void> {
    const { context, notices, outbox, serverList, state } = this.parts
    const mayGoOn = state.current.outbox.length === 1 && (await areReturnedVerified(context))
    const next = mayGoOn ? await nextOwed(context, notices, did => serverList.joinedAt(did)) : undefined
    const settled = mayGoOn && settleOwed(state.current, next?.from)
    if (!next) return outbox.finish(change, [settled]).then(() => undefined)
    await state.ensure(settled)
    await this.#copy(group, change, next)
  }

  async #copy(group: Group, change: Of<'sendAgain'>, { item, position, standIn, sealedFor }: Copy): Promise<void> {
    const { encryption, guard, state } = this.parts
    if (guard.objection('message')) return
    const { data, typed } = standIn ?? item
    const { kind, expiresAt, files } = meaningOf(item, 0)
    const expiresIn = expiresAt === undefined ? undefined : Math.ceil((Date.parse(expiresAt) - state.now()) / 1000)
    const sentAt = item.firstSent ?? Date.parse(item.createdAt)
    const id = encodeMessageId(item.id ?? change.key, sealedFor ? undefined : sentAt, sentAt)
    const isStandIn = standIn !== undefined
    const attachments = kind === 'edit' ? [] : [...new Set(uploadsIn(files, state.id).map(file => file.id))]
    const silent = kind !== 'message' || isStandIn || !isDirect(state.current)
    await encryption.encrypt(group, change, data, typed && { attachments, silent, expiresIn }, expiresIn, {
      position,
      header: concat([id, sealedFor ? encodeSealedFor(sealedFor, isStandIn) : encodeSentAgain(isStandIn)]),
      silent,
      sealedFor,
    })
  }
}
