import type { Context } from '../account/context.js'
import { fingerprint, publicPart } from '../account/lookups.js'
import type { Standing } from '../account/verdicts.js'
import type { Task } from '../base/async.js'
import { sha256, toUtf8 } from '../base/bytes.js'
import { meaningOf } from '../content/meaning.js'
import type { Messages } from '../messages/messages.js'
import type { DeviceKey } from '../mls/engine.js'
import { noteGapAt } from '../messages/gaps.js'
import { hasUnreadTimers, mayHaveMissed } from '../state/review.js'
import { patchEvidence, withWrites, type Patch } from '../state/patch.js'
import type { Hold, Item, Snapshot } from '../state/snapshot.js'
import { isUndecided } from '../state/standing.js'
import type { State } from '../state/state.js'
import { drop, put } from '../store/store.js'
import type { Guard } from './guard.js'
import { HeldContent, type Held } from './heldcontent.js'
import type { Trust } from './trust.js'
import type { Writers } from './writers.js'

const MAX_HELD_PER_DEVICE = 10_000
const MAX_SLEEP_MS = 3_600_000
const MAX_HOLD_MS = 30 * 86_400_000
/** What one invitation can store in total. */
const MAX_DORMANT = { senders: 1000, messages: 10_000, bytes: 64 << 20 }

/** A hold is dormant if it began in an invitation. Until that is accepted, it causes no lookup and never expires. */
type Kept = Hold & {
  dormant?: { bytes: number }
  /** Set if the hold has contained a disappearing message. */
  expiring?: boolean
}

const count = (holds: readonly Hold[]) => holds.reduce((sum, hold) => sum + hold.next - hold.first, 0)
const patchFor = (holds: Kept[]): Patch =>
  patchEvidence({ holds, info: { held: count(holds.filter(hold => !hold.dormant)) } })

const heldKey = (convoId: string, hold: Hold, n: number) => `held/${convoId}/${hold.id}/${String(n)}`

export const heldKeysOf = ({ info, holds }: Snapshot) =>
  holds.flatMap(hold =>
    Array.from({ length: hold.next - hold.first }, (_, i) => heldKey(info.id, hold, hold.first + i)),
  )

export const lastHeldKeysOf = ({ info, holds }: Snapshot) =>
  holds.flatMap(hold => (hold.next > hold.first ? heldKey(info.id, hold, hold.next - 1) : []))

type Verdict = Standing | 'unverified'
/** `seq` is that of the hold's first message. */
type Decided = { hold: Kept; verdict: Verdict; seq: number }

/** Keeps decrypted messages until their device is verified and the roster has their account, so that the log can go on. */
export class Holds {
  readonly #verdicts = new Map<string, Verdict | 'waiting'>()
  readonly #content: HeldContent
  /** The roster with which the holds were last reviewed. */
  #reviewedWith?: Snapshot['rosterLog']

  constructor(
    private readonly context: Context,
    private readonly state: State,
    private readonly stored: Messages,
    private readonly trust: Trust,
    private readonly guard: Guard,
    private readonly writers: Writers,
    private readonly task: Task,
    private readonly readTimers: () => Promise<void>,
  ) {
    this.#content = new HeldContent(context, state.id, () => this.#records())
  }

  /** Reports whether the sender's next message must be held, behind its earlier held messages or an invitation's. */
  delays(sender: DeviceKey): boolean {
    return this.#find(sender) !== undefined || this.#all.some(hold => hold.dormant) || this.#holdsAll
  }

  /** Reports whether the roster lets the account write in the current epoch. */
  admits(did: string): boolean {
    return this.writers.has(did)
  }

  /** Updates the roster, and releases the messages that waited for it. Call it before reading a message of `did`. */
  async prepareFor(did: string): Promise<void> {
    if (!this.admits(did)) await this.guard.settle(false)
    await this.releaseDue()
  }

  /** Releases the messages whose wait has ended, so that the next message does not overtake them. */
  async releaseDue(): Promise<void> {
    const isDue = ({ dormant, sender }: Kept) => !dormant && this.trust.has(sender) && this.admits(sender.did)
    if (this.state.current.rosterLog !== this.#reviewedWith || this.#all.some(isDue)) await this.#releaseDecided()
  }

  /** Returns the patch that holds a message. */
  async add(sender: DeviceKey, message: Item): Promise<Patch> {
    const id = (await sha256(toUtf8(fingerprint(sender)))).slice(0, 16)
    const hold: Kept = this.#find(sender) ?? {
      ...{ id, sender: publicPart(sender), first: 0, next: 0, since: Date.now() },
      ...((!this.trust.mayLookUp || this.#holdsAll) && { dormant: { bytes: 0 } }),
    }
    if (count([hold]) >= MAX_HELD_PER_DEVICE || (hold.dormant && !this.#hasRoomFor(hold, message)))
      return noteGapAt('unverified', message)
    // An earlier verdict on the key does not cover this new message, so the key is looked up again.
    if (this.#verdicts.get(hold.id) === 'retired') this.#verdicts.delete(hold.id)
    const key = this.#key(hold, hold.next)
    await this.#content.applyDeletion(message, hold.id)
    this.#content.add({ key, hold: hold.id, item: message })
    const expiring = hold.expiring ?? (meaningOf(message, 0).expiresAt ? true : undefined)
    const dormant = hold.dormant && { bytes: hold.dormant.bytes + message.data.length }
    // A deletion's notice needs less proof than the deletion, so reading the notices may apply it before its release.
    const deletes = !dormant && meaningOf(message, 0).kind === 'deletion'
    return [
      withWrites(put(key, { ...message, proofSince: this.writers.proofSince(sender.did) })),
      this.#replace({ ...hold, next: hold.next + 1, dormant, expiring }),
      deletes && mayHaveMissed(this.state.current, this.context.signer.did),
    ]
  }

  /** Must be called for each message that is stored without being held, because it may delete a held one. */
  async noteStored(message: Item): Promise<void> {
    if (this.#all.length > 0) await this.#content.applyDeletion(message)
  }

  /** Yields all held messages. */
  async *messages(): AsyncGenerator<Item, void> {
    for await (const { item } of this.#records()) yield item
  }

  /** Shows or drops the messages of devices whose lookup has finished, and starts the lookups that are due. */
  async review(): Promise<void> {
    if (this.#all.some(hold => hold.expiring))
      this.task.wakeWithin(Math.min(await this.#content.expire(), MAX_SLEEP_MS))
    await this.awaken()
    await this.#releaseDecided()
  }

  async #releaseDecided(): Promise<void> {
    this.#reviewedWith = this.state.current.rosterLog
    const decided: Decided[] = []
    for (const hold of this.#all) {
      if (hold.dormant) continue
      const verdict = this.trust.has(hold.sender) ? 'current' : this.#verdicts.get(hold.id)
      if (verdict === undefined) this.#lookUp(hold)
      else if (verdict !== 'waiting') decided.push({ hold, verdict, seq: (await this.#first(hold)).seq })
    }
    await this.#release(decided)
  }

  /**
   * Shows the messages of an invitation once the user has accepted it. Call it before each entry of the log: consent
   * can arrive between any two, and later messages must not overtake these. With `anyway`, the consent of another
   * device of the account is enough.
   */
  async awaken(anyway = false): Promise<void> {
    const { context, state, trust } = this
    const dormant = this.#all.filter(hold => hold.dormant)
    if (dormant.length === 0 || !trust.mayLookUp || (this.#isUndecided && !anyway)) return
    await this.guard.settle(false)
    await this.readTimers() // An invitation reads no timers, and a message gets its timer when it is stored.
    // With all verdicts at hand, the messages appear in the order of the log. The holds stay dormant until then, so
    // that a restart collects the verdicts again.
    const lookUp = async ({ sender }: Hold) =>
      trust.has(sender) ? 'current' : context.lookups.ofSenderPromptly(sender)
    const verdicts = await state.mailbox.wait(Promise.all(dormant.map(lookUp)))
    const decided: Decided[] = []
    for (const [i, hold] of dormant.entries()) {
      const verdict = verdicts[i]
      if (verdict) decided.push({ hold, verdict, seq: (await this.#first(hold)).seq })
    }
    await this.#release(decided)
    const awake = this.#all.map(hold => (hold.dormant ? { ...hold, dormant: undefined, since: Date.now() } : hold))
    if (this.#all.some(hold => hold.dormant)) await state.update(patchFor(awake))
  }

  /** Deletes the messages of an invitation that the user has declined. */
  async discard(): Promise<void> {
    for (const hold of this.#all.filter(({ dormant }) => dormant)) {
      for (let n = hold.first; n < hold.next; n++) {
        await this.state.update(withWrites(drop(this.#key(hold, n))), this.#replace({ ...hold, first: n + 1 }))
        this.#content.remove(this.#key(hold, n))
      }
    }
  }

  /** Whether the invitation holds all messages, even those from devices that are already verified. */
  get #holdsAll(): boolean {
    const { current } = this.state
    return this.#isUndecided || (!current.info.accepted && hasUnreadTimers(current))
  }

  /** Whether the account has accepted the invitation, but the user has yet to accept it on this device. */
  get #isUndecided(): boolean {
    const isOpen = this.trust.mayLookUp && this.state.current.info.status !== 'removed'
    return isOpen && isUndecided(this.state.current, this.context.signer.did)
  }

  get #all(): readonly Kept[] {
    return this.state.current.holds
  }

  async *#records(): AsyncGenerator<Held, void> {
    for (const hold of this.#all) {
      for (let n = hold.first; n < hold.next; n++) {
        const key = this.#key(hold, n)
        yield { key, hold: hold.id, item: await this.context.records.require<Item>(key) }
      }
    }
  }

  #hasRoomFor(hold: Hold, message: Item): boolean {
    const dormant = this.#all.filter(other => other.dormant)
    const bytes = dormant.reduce((sum, other) => sum + (other.dormant?.bytes ?? 0), message.data.length)
    const hasPlace = dormant.includes(hold) || dormant.length < MAX_DORMANT.senders
    return hasPlace && count(dormant) < MAX_DORMANT.messages && bytes <= MAX_DORMANT.bytes
  }

  #lookUp({ id, sender, since }: Hold): void {
    const { lookups } = this.context
    const decide = (verdict: Verdict) => {
      if (this.#verdicts.has(id)) this.#verdicts.set(id, verdict)
      this.task.wake()
    }
    this.#verdicts.set(id, 'waiting')
    lookups.ofSender(sender).then(decide, () => {
      if (Date.now() - since > MAX_HOLD_MS) {
        decide('unverified')
        return
      }
      this.#verdicts.delete(id)
      this.task.wakeWithin(lookups.retryIn(sender))
    })
  }

  /** Shows or drops the messages of these holds, by seq. A hold stops at a message that waits for the roster. */
  async #release(decided: Decided[]): Promise<void> {
    const { state } = this
    for (const { hold, verdict } of decided) {
      if (verdict === 'current' && !this.trust.has(hold.sender)) await this.trust.accept(hold.sender)
      // A hold can last for weeks. `retired` keeps its messages valid, but cannot make the key a reader again.
      this.#verdicts.set(hold.id, verdict === 'current' ? 'retired' : verdict)
    }
    for (let next; (next = decided.sort((a, b) => b.seq - a.seq).pop());) {
      const { hold, verdict } = next
      const { proofSince, ...message } = await this.#first(hold)
      // Without a roster, the device could not check the role when it read the message. It may have ended since.
      const isUnchecked = hold.dormant !== undefined || proofSince !== undefined
      const wasAdmin = state.current.formerAdmins?.some(([did]) => did === message.sender)
      if (isUnchecked && !wasAdmin && !this.guard.upholdsAdmin(message.sender)) delete message.byAdmin
      const isGenuine = verdict === 'current' || verdict === 'retired'
      const isValid = isGenuine && this.writers.counts(message.sender, proofSince)
      const left = hold.dormant ? Infinity : hold.since + MAX_HOLD_MS - Date.now()
      if (isGenuine && !isValid && left > 0) {
        this.task.wakeWithin(Math.min(left, MAX_SLEEP_MS))
        continue
      }
      const outcome = isValid
        ? await this.stored.write({ ...message, late: true })
        : noteGapAt(verdict === 'rejected' ? 'untrusted' : 'unverified', message)
      const rest = { ...hold, first: hold.first + 1 }
      await state.update(withWrites(drop(this.#key(hold, hold.first))), this.#replace(rest), outcome)
      this.#content.remove(this.#key(hold, hold.first))
      if (isValid) await this.noteStored(message)
      if (rest.first < rest.next) decided.push({ hold: rest, verdict, seq: (await this.#first(rest)).seq })
      else this.#verdicts.delete(hold.id)
      await state.mailbox.serve()
    }
  }

  #first(hold: Hold): Promise<Item> {
    return this.context.records.require<Item>(this.#key(hold, hold.first))
  }

  #replace(hold: Kept): Patch {
    return patchFor([...this.#all.filter(h => h.id !== hold.id), hold].filter(h => h.first < h.next))
  }

  #find(sender: DeviceKey): Hold | undefined {
    return this.state.current.holds.find(hold => fingerprint(hold.sender) === fingerprint(sender))
  }

  #key(hold: Hold, n: number): string {
    return heldKey(this.state.id, hold, n)
  }
}
