import { fingerprint } from '../account/lookups.js'
import type { Entry } from '../api/api.js'
import { equal } from '../base/bytes.js'
import { toError } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import { noteAudience, settleLacks } from '../catchup/audience.js'
import { openCopy, placeIn } from '../catchup/sealed.js'
import { unableToRead } from '../catchup/spans.js'
import { idOf, meaningOf } from '../content/meaning.js'
import { reportTag } from '../content/mimi.js'
import { checkCoverage } from '../messages/coverage.js'
import { duplicateKey } from '../messages/duplicates.js'
import type { Group, Leaf, Processed } from '../mls/engine.js'
import { messageIdOf, parseHeader, shortKey, type Header } from '../mls/header.js'
import { accountsOf, charterOf, minus } from '../protection/extension.js'
import { decodeStamped } from '../protection/notice.js'
import { matchProfile } from '../protection/profile.js'
import { dropGroup, enterEpoch, keysMayBeUsed, keysUsed, repairBy } from '../state/epochs.js'
import { isAwaited, noteArrived, noteEarlier, noteGapAt, noteGaps, noteUnread } from '../messages/gaps.js'
import { entered, forgetSenders } from '../messages/heard.js'
import { listedIn } from '../state/info.js'
import { mayHaveMissed } from '../state/review.js'
import type { Outbox } from '../state/outbox.js'
import { patchPosition, type Patch } from '../state/patch.js'
import { afterRotation } from '../state/rotation.js'
import { noteRecipients } from '../state/sharing.js'
import type { Item, Mark, Pending, Queued } from '../state/snapshot.js'
import { isNeverPlain, leaflessIn } from '../state/standing.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { isTombstone, skipTombstone } from '../state/tombstones.js'
import { noteSent } from '../messages/trail.js'
import { noteTurnover, removedIn, turnoverBetween, type Turnover } from '../state/turnover.js'
import { isAuthentic } from '../state/typed.js'
import type { Guard } from '../trust/guard.js'
import type { Holds } from '../trust/holds.js'
import type { Trust } from '../trust/trust.js'
import type { Erasures } from './erasures.js'
import { followBacklink } from './backlinks.js'
import type { Notices } from './notices.js'
import type { Rejoins } from './rejoins.js'
import { Repetitions } from './repetitions.js'
import { afterRejoin, hasRead, MAX_COMPARED } from './rewind.js'
import * as membership from '../state/membership.js'
import * as queue from '../state/queue.js'

const MAX_JOURNAL = 100

/** The device has processed the log up to this entry. */
export const readUpTo = ({ seq, createdAt }: Mark): Patch => [
  patchPosition({ seq, anchor: { seq, createdAt } }),
  checkCoverage({ seq, createdAt }),
]

/** Applies single entries of the log. Each one ends up stored, held, or recorded as missing. */
export class Entries {
  #duplicates = { list: [] as readonly string[], set: new Set<string>() }
  readonly #repetitions: Repetitions

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly outbox: Outbox,
    private readonly trust: Trust,
    private readonly holds: Holds,
    private readonly guard: Guard,
    private readonly rejoins: Rejoins,
    private readonly erasures: Erasures,
    private readonly notices: Notices,
  ) {
    this.#repetitions = new Repetitions(context.messages, holds)
  }

  /** Applies the next entry. If the device's keys do not fit the entry, the keys are dropped, and it stays unread. */
  async apply(entry: Entry): Promise<void> {
    const { context, state } = this
    await state.mailbox.serve()
    await this.notices.readTimers()
    await this.holds.awaken()
    if (entry.messageType !== 'commit' && state.current.group) await this.holds.prepareFor(entry.sender)
    const { group, pending } = state.current
    const message = bytesOf(entry.ciphertext)
    const mark = { seq: entry.seq, createdAt: entry.createdAt }
    const read = readUpTo(mark)
    const header = parseHeader(message)
    await this.erasures.noteRepetition(entry, header)
    if (pending && equal(pending.message, message)) return this.applyOwn(pending, mark, read)

    // The entry may be an earlier attempt at a queued change, which the server stored but the device has no record of.
    const own = entry.sender === context.signer.did ? this.outbox.find(header?.messageId) : undefined
    if (own && !(own.kind === 'resend' && own.forRejoined)) {
      const settled = [keysMayBeUsed(state.current), pending?.completes === own.key && queue.unstage()]
      // The earlier attempt may have named other uploads. Its content is then read like that of any other message.
      const differs = own.kind === 'send' && header?.reportTag && !equal(header.reportTag, reportTag(own.data))
      if (!differs) return this.#complete(own, mark, message, [read, settled])
      await this.outbox.finish(own, settled)
    }
    const isCommit = entry.messageType === 'commit'
    let patch: Patch | undefined
    if (group && entry.epoch !== group.epoch + (isCommit ? 1 : 0)) patch = undefined
    else if (isTombstone(state.current, entry))
      patch = skipTombstone(state.current, entry, context.signer.did, context.api.session.now())
    else if (!group)
      patch = isCommit ? await this.#noteCommit(entry, header) : await this.#skipMessage(entry, message, header)
    else if (isCommit) patch = await this.#applyCommit(group, entry, message, header)
    else patch = await this.#applyMessage(group, entry, message, header)
    if (patch && (header?.isProposal || (isCommit && !group)))
      patch = [patch, await this.guard.notePublic(message, header)]
    if (!patch) return state.current.group && this.#dropKeys(message)
    await (context.messages.hasRoom ? state.updateSoon(read, patch) : state.update(read, patch))
  }

  /** Applies the pending request, which the server has stored at `mark`. */
  async applyOwn(pending: Pending, mark: Mark, read: Patch): Promise<void> {
    const { context, state } = this
    const patch = [read, queue.unstage(), membership.active()]
    const header = parseHeader(pending.message)
    if (pending.next) {
      const group = context.engine.decode(pending.next)
      const isJoin = !state.current.group || pending.request.method === 'createConvo' || header?.isExternalCommit
      const leaves = await this.noteLeaves(group, isJoin ? undefined : header)
      const evidence = await this.guard.noteOwnCommit(group, pending, this.outbox.find(pending.completes))
      const { group: before, loss } = state.current
      patch.push(enterEpoch(state.current, group, mark), leaves, evidence)
      const turnover = before && turnoverBetween(before, group, context.signer.did, header)
      if (turnover && !isJoin) patch.push(noteTurnover({ ...turnover, by: context.signer.did, at: mark.createdAt }))
      if (isJoin) patch.push(entered(state.current, group.epoch, pending.message))
      const profile = pending.profile && matchProfile(pending.profile.hash, pending.profile.bytes)
      if (profile) patch.push(this.guard.noteProfile(profile))
      if (pending.rotates) patch.push(afterRotation({ ...state.current, group }))
      // The loss counts as reported even if the engine left the report out. Otherwise the device would commit forever.
      if (loss?.notice === 'due' && pending.announces) patch.push(queue.lossReported(loss, mark))
    }
    if (pending.position !== undefined)
      patch.push(
        await this.#noteCopy(pending.position, header?.sealedFor),
        queue.copying(state.current, pending.completes, pending.position),
      )
    const change = this.outbox.find(pending.completes)
    // sendAgain() stays in the outbox for its next copy.
    const stays = change?.kind === 'sendAgain'
    await (change && !stays ? this.#complete(change, mark, pending.message, patch) : state.update(patch))
  }

  /** Returns the patch that records who can read the next epoch. `commit` is missing if the device enters the group. */
  noteLeaves(next: Group, commit?: Header): Promise<Patch> {
    const isRejected = async (leaf: Leaf) => (await this.trust.checkSender(leaf)) === false
    return noteAudience(this.context.messages, next, commit, isRejected)
  }

  /** Returns the patch for a commit that reports entries which the server has lost. */
  async noteLoss(mark: Mark, { loss: report }: Pick<Header, 'loss'> = {}): Promise<Patch> {
    if (!report) return []
    const concerned = report.until >= this.context.registration.since && !(await hasRead(this.context.messages, report))
    const { group, loss } = this.state.current
    // A device without keys reports the loss again when it rejoins, so that the senders repeat what it could not read.
    const reported = group && loss?.until === report.until && queue.lossReported(loss, mark)
    return [concerned && [noteGaps('restored', report), queue.mayBeLost(this.state.current, report.until)], reported]
  }

  async #dropKeys(cause: Uint8Array, patch: Patch = []): Promise<void> {
    await this.guard.startInTime(cause)
    await this.state.update(patch, dropGroup(this.state.current), membership.joining())
  }

  async #complete(change: Queued, mark: Mark, message: Uint8Array, patch: Patch): Promise<void> {
    const { did, deviceId } = this.context.signer
    const members = listedIn(this.state.current)
    const position = this.state.current.info.messageCount
    const patches = [patch]
    switch (change.kind) {
      case 'send': {
        const header = parseHeader(message)
        const id = await messageIdOf(message, header)
        const item: Item = { ...mark, sender: did, deviceId, data: change.data, id, repeatable: id === change.key }
        const { missedBy, partlyMissedBy } = this.state.current.pending ?? this.#missedBy()
        Object.assign(item, missedBy && { missedBy }, partlyMissedBy && { partlyMissedBy })
        if (change.typed)
          Object.assign(item, await this.#asTyped(item, header), { changeId: change.id, sending: change.typed })
        if (header?.proof) item.proof = { key: this.context.signer.signatureKey, bytes: header.proof }
        const sent = noteSent(this.state.current, change.key, item)
        if (isTombstone(this.state.current, mark)) {
          item.late = true
          // The server has already deleted the message. A disappearing message is erased now. Any other message is
          // erased only by a member's deletion.
          if (change.typed?.expiresIn !== undefined)
            Object.assign(item, { messageId: idOf(item, this.state.id), data: new Uint8Array(), erased: 'expired' })
        }
        await this.holds.noteStored(item)
        patches.push(await this.context.messages.write(item), sent, membership.accepted(true))
        this.#repetitions.add(item)
        break
      }
      case 'resend': {
        const { loss } = this.state.current
        if (loss && !change.forRejoined) patches.push(queue.lossRepeated(loss, mark))
        break
      }
      case 'create': {
        const isProtected = this.state.current.pending?.profile !== undefined
        patches.push(membership.created(did, change.dids, isProtected ? undefined : change.name))
        break
      }
      case 'add':
        patches.push(membership.withMembers([...new Set([...members, ...change.dids])]))
        patches.push(noteRecipients(change.dids, { by: did, at: Date.parse(mark.createdAt), step: 'owed' }))
        break
      case 'remove':
        patches.push(membership.withMembers(members.filter(member => member !== change.did)))
        break
    }
    if (change.kind === 'create' || change.kind === 'add' || change.kind === 'remove' || change.kind === 'configure') {
      const journal = [...this.state.current.journal, { ...mark, change, position }].slice(-MAX_JOURNAL)
      patches.push(patchPosition({ journal }))
    }
    await this.outbox.finish(change, patches)
  }

  async #applyCommit(group: Group, entry: Entry, message: Uint8Array, header?: Header): Promise<Patch | undefined> {
    const result = await this.#process(group, message)
    if (!result) this.rejoins.lockedOut()
    const { did } = this.context.signer
    if (result?.kind === 'removed') {
      const turnover = removedIn(header) === did ? { added: [], left: [], removed: did } : undefined
      await this.#dropKeys(message, [await this.#noteTurnover(turnover, group, entry, header), forgetSenders()])
    }
    if (result?.kind !== 'commit') return undefined
    this.trust.notePeers(group.peers)
    this.trust.notePeers(result.group.peers)
    const turnover = await this.#noteTurnover(turnoverBetween(group, result.group, did, header), group, entry, header)
    const leaves = await this.noteLeaves(result.group, header)
    return [
      await this.#noteCommit(entry, header),
      await this.guard.noteCommit(group, result.group, message),
      enterEpoch(this.state.current, result.group, { seq: entry.seq, createdAt: entry.createdAt }),
      leaves,
      turnover,
    ]
  }

  /** Names the signer only if its key is verified, because the server can add a leaf in anybody's name. */
  async #noteTurnover(turnover: Turnover | undefined, { peers }: Group, entry: Entry, header?: Header): Promise<Patch> {
    if (!turnover) return []
    const signer = peers.find(leaf => leaf.index === header?.senderIndex)
    const by = signer && (await this.trust.checkSender(signer)) ? signer.did : undefined
    return noteTurnover({ ...turnover, by, at: entry.createdAt })
  }

  async #noteCommit(entry: Entry, header?: Header): Promise<Patch> {
    if (!header?.loss || !header.isExternalCommit) return this.noteLoss(entry, header)
    const patch = await afterRejoin(this.context.messages, header.loss, this.context.api.session.now())
    return [patch, await this.noteLoss(entry, header)]
  }

  async #applyMessage(group: Group, entry: Entry, message: Uint8Array, header?: Header): Promise<Patch> {
    const id = await messageIdOf(message, header)
    if (await this.#isDuplicate(entry, id, header)) {
      const result = await group.process(message).catch(() => undefined)
      if (result?.kind !== 'application') return []
      // Any member can reuse an id for other content, and the server can claim any sender. So both are compared.
      if (result.sender.did === entry.sender && (await this.#isDuplicate(entry, id, header, result.data))) {
        const sentAgain = header?.isSentAgain && (await this.#noteSentAgain(result.sender, header))
        return [
          keysUsed(result.group),
          await followBacklink(this.context, this.state, result, entry, header),
          sentAgain,
        ]
      }
    }
    const result = await this.#process(group, message)
    if (result?.kind === 'proposal') return keysUsed(result.group)
    if (result?.kind !== 'application') {
      if (header?.isProposal) return []
      // The sender's ratchet is out of reach, or the device's state differs from that of the others.
      return [noteGapAt('undecryptable', entry), header && !this.rejoins.recent && repairBy('rejoin')]
    }
    const { seq, createdAt } = entry
    const { did, deviceId } = result.sender
    const key = duplicateKey(did, id)
    const data = header?.sealedFor
      ? await openCopy(group, result.sender, this.#placeIn(header.sealedFor, key), result.data)
      : result.data
    if (!data) return [keysUsed(result.group), noteGapAt('undecryptable', entry)]
    const item: Item = { seq, createdAt, sender: did, deviceId, data, id }
    if (did === this.context.signer.did) Object.assign(item, this.#missedBy())
    // A copy follows the timer of the time when its original was sent. The header has that time in `firstSent` for a
    // disappearing message, and otherwise in `mayRepeatSince`.
    const firstSent = header?.isSentAgain && (header.firstSent ?? header.mayRepeatSince)
    if (firstSent) item.firstSent = firstSent
    if (header?.reportTag) {
      if (!isAuthentic(item, header.reportTag, entry.sender, this.state.id))
        return [keysUsed(result.group), noteGapAt('undecryptable', entry)]
      Object.assign(item, await this.#asTyped(item, header), header.firstSent && { firstSent: header.firstSent })
      if (header.proof) item.proof = { key: result.sender.signatureKey.slice(), bytes: header.proof }
    }
    if (header?.isStandIn) {
      // An edit can claim any message's id, so it takes only the place of an entry that the device has missed.
      if (!isAwaited(this.state.current, key) || meaningOf(item, 0).kind !== 'edit')
        return [keysUsed(result.group), await this.#noteSentAgain(result.sender, header)]
      item.standIn = true
    }
    const trusted = await this.#checkSender(result.sender)
    const followed = await followBacklink(this.context, this.state, result, entry, header)
    const delivered = await this.#deliver(result.sender, item, trusted)
    // The notice of this message's deletion may have arrived before the message, so the notices must be read again.
    const mayBeDeleted =
      (header?.firstSent ?? item.firstSent) !== undefined && mayHaveMissed(this.state.current, this.context.signer.did)
    return [keysUsed(result.group), followed, delivered, mayBeDeleted, trusted !== false && noteArrived(key)]
  }

  /** Returns who cannot read a message that the account has sent in this epoch, according to the group alone. */
  #missedBy(): Pick<Item, 'missedBy' | 'partlyMissedBy'> {
    const { group } = this.state.current
    const { did } = this.context.signer
    const missedBy = leaflessIn(group?.peers ?? [], charterOf(group, did)?.members ?? [], did)
    return missedBy.length > 0 ? { missedBy } : {}
  }

  /** Returns the patch for a stored message that another device of the account has sent again. */
  async #noteSentAgain(sender: Leaf, { messageId, mayRepeatSince = 0, sealedFor }: Header): Promise<Patch> {
    const { state } = this
    if (sender.did !== this.context.signer.did || !(await this.trust.checkSender(sender))) return []
    const { messageCount } = state.current.info
    for (let position = messageCount - 1; position >= Math.max(0, messageCount - MAX_COMPARED); position--) {
      const item = await this.context.messages.read(position)
      if (item.sender === sender.did && item.id === messageId) return this.#noteCopy(position, sealedFor)
      if (!item.late && Date.parse(item.createdAt) < mayRepeatSince) break
    }
    return []
  }

  /** Returns the patch that records that a copy of the message has reached all leaves, or those in `sealedFor`. */
  async #noteCopy(position: number, sealedFor?: string[]): Promise<Patch> {
    const { directWith = '', unreachable = [] } = this.state.current.info
    const leaves = sealedFor && unableToRead(this.state.current, position)
    const leftOut = accountsOf(leaves?.filter(leaf => !sealedFor?.includes(shortKey(leaf))) ?? [])
    await this.context.messages.noteSentAgain(position, [...minus(unreachable, [directWith]), ...leftOut])
    return settleLacks(this.state.current, [position], [...unreachable, ...leftOut])
  }

  #placeIn(sealedFor: string[], key: string): number {
    return placeIn(sealedFor, this.context.signer, this.state.current, key)
  }

  /** Returns the fields of a typed message that was sent in the current epoch. */
  async #asTyped(item: Item, header?: Header): Promise<Pick<Item, 'typed' | 'byAdmin' | 'unauthorized' | 'stamped'>> {
    const stamped = decodeStamped(header?.stamped)
    const unauthorized = !this.guard.maySetTimer(item.sender) && meaningOf({ ...item, typed: true }, 0).kind === 'timer'
    return {
      typed: true,
      ...((await this.#isAdmin(item.sender)) && { byAdmin: true }),
      ...(unauthorized && { unauthorized }),
      ...(stamped && { stamped }),
    }
  }

  /** Uses the roles of the epoch, so that devices agree however late they read the message. */
  async #isAdmin(did: string): Promise<boolean> {
    const { current } = this.state
    if (current.info.directWith !== undefined || current.info.direct) return false
    return isNeverPlain(current) ? this.guard.isAdmin(did) : current.creator === did
  }

  /** Reports whether the sender is a clone of this store, which may have used more keys than the log shows. */
  #isClone(sender: Leaf): boolean {
    return fingerprint(sender) === fingerprint(this.context.signer)
  }

  async #checkSender(sender: Leaf): Promise<boolean | undefined> {
    if (this.#isClone(sender)) return true
    const trusted = this.holds.delays(sender) ? undefined : await this.trust.checkSender(sender)
    await this.holds.releaseDue() // Other lookups may have answered in the meantime.
    return trusted
  }

  async #deliver(sender: Leaf, item: Item, trusted?: boolean): Promise<Patch> {
    const { context, state } = this
    if (trusted === false) return noteGapAt('untrusted', item)
    this.#repetitions.add(item)
    if (!trusted || !this.holds.admits(sender.did)) return this.holds.add(sender, item)
    if (item.byAdmin && !this.guard.upholdsAdmin(item.sender)) delete item.byAdmin
    await this.holds.noteStored(item)
    return [await context.messages.write(item), this.#isClone(sender) && keysMayBeUsed(state.current)]
  }

  async #skipMessage(entry: Entry, message: Uint8Array, header?: Header): Promise<Patch> {
    if (header?.isProposal) return []
    if (Date.parse(entry.createdAt) < this.context.registration.since)
      return noteEarlier(this.state.current, entry.seq, entry.createdAt)
    const id = await messageIdOf(message, header)
    return (await this.#isDuplicate(entry, id, header)) ? [] : noteUnread(entry, duplicateKey(entry.sender, id))
  }

  /**
   * Reports whether an entry repeats a known message, or one that is not for this device. Without `data`, only the ids
   * are compared.
   */
  async #isDuplicate({ sender }: Entry, id: string, header?: Header, data?: Uint8Array): Promise<boolean> {
    if (!header?.isSentAgain && (header?.firstSent ?? Infinity) < this.context.registration.since) return true
    if (header?.sealedFor && (data || this.#placeIn(header.sealedFor, duplicateKey(sender, id)) < 0)) return true
    const keys = [id, header?.firstSent ?? id].map(key => duplicateKey(sender, key))
    const list = this.state.current.duplicates
    if (this.#duplicates.list !== list) this.#duplicates = { list, set: new Set(list) }
    const isListed = keys.some(key => this.#duplicates.set.has(key))
    if (isListed && !data) return true
    const since = isListed ? 0 : (header?.firstSent ?? header?.mayRepeatSince)
    return since !== undefined && this.#repetitions.has(keys, since, data && { sender, data })
  }

  #process(group: Group, message: Uint8Array): Promise<Processed | undefined> {
    return group.process(message, { skipped: this.state.current.skipped }).catch((error: unknown) => {
      this.context.report(toError(error, 'InvalidMessage'), this.state.id)
      return undefined
    })
  }
}
