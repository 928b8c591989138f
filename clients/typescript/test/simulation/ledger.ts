// The ledger records what happened in a run, and checks the promise: a message whose send() resolved appears
// exactly once, in order, on every device that was in the group, or a justified gap covers it.
// Times are logical: they only order the records.
import type { Attachment } from '@catbird/client'
import { Excuses } from './excuses.js'
import type { Draft } from './posts.js'
import { mayFollowDeletion, mayFollowOwn, mayFollowRemoval, mayFollowSecondRestore, whyHeld } from './limits.js'

export type Gap = { reason: string; fromSeq: number; toSeq: number; position?: number }
export type Span = { from: number; to: number }
export type Holder = { device: string; account: string }

export interface Sent extends Span, Holder {
  text: string
  convo: string
  /** `resolved`, `pending`, `abandoned` if the app can no longer ask, or the code of the error. */
  outcome: string
  /** Every position in the log at which a device has shown the message. */
  seqs: Set<number>
  /** Sent after all faults have ended. Every member device must show it, whatever its gaps. */
  fresh?: boolean
  /** Written in the device's background tab. Messages are in order only within a tab. */
  inBackground?: boolean
  /** Set if it is sent with post(). */
  draft?: Draft
  /** The id that post() has returned. */
  postedAs?: string
  /** Its attachments, once a device has shown it. */
  files?: Attachment[]
  /** It disappears, or somebody has tried to delete it. No device must show it. */
  withdrawn?: boolean
  /** When somebody first tried to delete it. */
  deletedAt?: number
  /** Its id in the timeline, and every createdAt with which a device has shown it. */
  id?: string
  times?: Set<string>
  /** The devices that have shown it, and when. */
  readers?: (Holder & { at: number })[]
  /** The accounts that do not get it, according to what its sender was told. */
  missedBy?: string[]
  /** The accounts that had no device while it was sent, and that the server had listed to its sender as such. */
  deviceless?: string[]
  /** Its account may have sent it again for a new device. */
  sentAgain?: boolean
  /** Whether its device has shown the group as sharing its history, at the start and the end of each attempt. */
  settings?: Set<boolean>
}

/** A time during which an account certainly was, or was not, a member. */
export interface Period extends Span {
  convo: string
  account: string
  member: boolean
  /** When the call began that has added the account. */
  invitedAt?: number
  /** The time since which each device certainly was in the group. */
  devices: Map<string, number>
}

/** A change with which a device may have granted a membership or a right. */
export interface Grant {
  device: string
  /** Set if it has invited somebody. */
  account?: string
  convo: string
  added: string[]
  at: number
}

/** A fault that lasts until its effects must have ended. */
export type Lasting = Span &
  (
    | { kind: 'rollback'; device: string; at: number }
    | { kind: 'absence' | 'badKeyPackages' | 'deletedRecord' | 'removedDevice'; device: string }
    | { kind: 'outage'; account: string }
  )

export type Cause =
  | Lasting
  | { kind: 'expiry'; convo: string; upToSeq: number }
  | ({ kind: 'restore' } & Span) // from the start of the backup to the end of the restore
  | { kind: 'newDevice' | 'fullStore'; device: string }
  | { kind: 'replace' | 'erasedFounder'; convo: string }
  | { kind: 'unfinishedDeletion'; convo: string; device: string }
  | { kind: 'attack'; convo: string; name: string; at: number }

/** What one device has of one conversation at the end. */
export interface View extends Holder {
  convo: string
  installedAt: number
  /** Whether the device has the conversation at all. */
  known: boolean
  /** Whether the server lists the account as a member. */
  member: boolean
  /** Whether it is replaced, and the server lists the account in it and in all its successors. */
  continued?: boolean
  messages: { text: string; seq: number }[]
  gaps: Gap[]
  /** How many messages it says that it holds. */
  held?: number
  /** The accounts that it has shown as unconfirmed. */
  unconfirmed?: string[]
  /** The texts that it has only from an archive. */
  imported?: string[]
  /** The texts in the archives that it has imported. An archive closes their gaps. */
  archived?: string[]
}

const FAILED = ['UnconfirmedMembers', 'NotProtected', 'GroupBroken', 'OutcomeUnknown']

const overlaps = (a: Span, b: Span) => a.from <= b.to && b.from <= a.to

export class Ledger {
  readonly sent = new Map<string, Sent>()
  readonly periods: Period[] = []
  readonly causes: Cause[] = []
  /** The server's responses to sendMessage, including those that were lost. */
  readonly stored: { device: string; convo: string; seq: number; at: number }[] = []
  /** The requests with which accounts have accepted conversations. */
  readonly accepted: { account: string; convo: string; at: number }[] = []
  readonly grants: Grant[] = []
  /** The calls that take away a role, or the member `removed`. */
  readonly removals: { device: string; convo: string; removed?: string; from: number; done?: boolean }[] = []
  /** The devices that were removed, signed out or wiped. */
  readonly gone: Holder[] = []
  /** The bookmarks that the server has stored. */
  readonly bookmarks: (Holder & { convo: string; at: number })[] = []
  /** The times during which devices have shown something as unconfirmed, or an accepted invitation. */
  readonly doubts: (Span & { device: string; convo: string })[] = []
  /** The times from a device's failed or overdue lookup of an account's key until one of that key has succeeded. */
  readonly failedLookups: (Span & Holder)[] = []
  /** The conversations that a hostile member can break, because they were plain. */
  readonly breakable = new Set<string>()
  /** When a device has first shown each conversation as protected. */
  readonly protectedAt = new Map<string, number>()
  #time = 0

  constructor(readonly excuses = new Excuses()) {}

  now(): number {
    return ++this.#time
  }

  /** Returns the violations of the promise. `views` has an entry for each remaining device and each conversation. */
  check(views: View[]): string[] {
    const problems = [...this.sent.values()].flatMap(m => [...this.#checkOutcome(m), ...this.#checkTold(m)])
    for (const { text, outcome } of this.sent.values()) this.excuses.any(text, { sendFailed: FAILED.includes(outcome) })
    for (const view of views) {
      const found = [...this.#checkShown(view), ...this.#checkGaps(view), ...this.#checkMissing(view, views)]
      problems.push(...found.map(problem => `${view.device} in ${view.convo}: ${problem}`))
    }
    return problems
  }

  /**
   * Reports whether the key of the device, or without one of any device, was deleted instead of retired. A key that was
   * published again before the time `since` does not count.
   */
  hasLostKey(device?: string, since = 0): boolean {
    return this.#causes('removedDevice', 'deletedRecord').some(c => c.device === (device ?? c.device) && c.to > since)
  }

  /** Reports whether the PDS of the account, or without one of any account, was down or seemed so after `since`. */
  wasDown(account: string | undefined, since: number): boolean {
    const spans = [...this.#causes('outage'), ...this.failedLookups]
    return spans.some(span => span.account === (account ?? span.account) && span.to > since)
  }

  /** An account that is deleted takes the records of its keys with it. */
  hasErasedFounder(convo: string): boolean {
    return this.#causes('erasedFounder').some(cause => cause.convo === convo)
  }

  /** Reports whether the device has shown its user something as unconfirmed during a call. */
  wasInDoubt(call: Span & { device: string; convo: string }): boolean {
    return this.doubts.some(
      doubt => doubt.device === call.device && doubt.convo === call.convo && overlaps(doubt, call),
    )
  }

  /** Reports whether the account was certainly no member while the message was sent. */
  wasOutside(m: Sent, account: string): boolean {
    return this.#periodOf(m, account)?.member === false
  }

  /** Reports whether the run explains the message's outcome. */
  allows(m: Sent): boolean {
    return this.#checkOutcome(m).length === 0
  }

  #checkOutcome(m: Sent): string[] {
    const refusals = {
      NotMember: !this.#periodOf(m, m.account)?.member,
      ConvoNotFound: !this.#periodOf(m, m.account)?.member,
      ConvoReplaced: this.#causes('replace').some(c => c.convo === m.convo),
      UnconfirmedMembers: !m.fresh && this.wasInDoubt(m),
      // A restore can undo an upgrade. Devices that have seen it send nothing until the creator has repeated it.
      NotProtected: !m.fresh && this.breakable.has(m.convo) && this.#causes('restore').some(c => c.from < m.to),
      GroupBroken: this.breakable.has(m.convo) && this.#wasAttacked(m.convo, m.to),
    }
    const acceptable: Record<string, boolean> = {
      ...refusals,
      resolved: true,
      abandoned: true,
      StoreFull: m.draft?.files !== undefined && this.#befell('fullStore', m.device),
      OutcomeUnknown:
        this.#causes('expiry').some(c => c.convo === m.convo) ||
        this.#mayBeForgotten(m) ||
        (this.#isLost(m) && Object.values(refusals).includes(true)),
    }
    return acceptable[m.outcome] ? [] : [`${m.device} in ${m.convo}: the outcome of ${m.text} is ${m.outcome}`]
  }

  *#checkTold(m: Sent): Generator<string> {
    for (const account of m.deviceless ?? []) {
      if (this.#periodOf(m, account)?.member && m.missedBy?.includes(account) === false)
        yield `${m.device} in ${m.convo}: was not told that ${account} does not get ${m.text}`
    }
  }

  /** Reports whether an account's outage can have kept the message from one of its devices. */
  #wasLeftOut({ missedBy, readers }: Sent, { account, device }: View): boolean {
    // The sender is not told if the account has another leaf. A device that is gone can have one.
    const mayHaveLeaf = [...(readers ?? []), ...this.gone].some(d => d.account === account && d.device !== device)
    return missedBy?.includes(account) !== false || mayHaveLeaf
  }

  *#checkShown(view: View): Generator<string> {
    const seen = new Set<string>()
    const latest = new Map<string, Sent>()
    const ordered: { m: Sent; seq: number }[] = []
    for (const { text, seq } of view.messages) {
      const m = this.sent.get(text)
      if (m?.convo !== view.convo) yield `shows ${text}, which nobody sent there`
      else if (seen.has(text)) yield `shows ${text} twice`
      else {
        const tab = m.inBackground ? `${m.device}, background` : m.device
        const newest = latest.get(tab) ?? m
        const late = m.from < newest.from
        const overtakers = ordered.flatMap(other => (other.seq >= seq ? [other.m] : []))
        const isRepeated = () =>
          this.excuses.any(`${text} ${view.device}`, {
            lateRepetition: this.#isSecondChance(m, view) || mayFollowSecondRestore(this, m, newest, view),
          })
        if ((late && !isRepeated()) || !this.#mayFollow(m, overtakers, view)) yield `shows ${text} out of order`
        if (this.wasOutside(m, view.account)) yield `shows ${text}, sent while it was no member`
        if (this.#wasRefused(m)) yield `shows ${text}, which was rejected with ${m.outcome}`
        if (!late) latest.set(tab, m)
        if (!this.mayBeRenumbered(m)) ordered.push({ m, seq })
      }
      seen.add(text)
    }
  }

  #mayFollow(m: Sent, overtakers: Sent[], view: View): boolean {
    if (overtakers.length === 0) return true
    return this.excuses.any(`${m.text} ${view.device}`, {
      lateAfterUpgrade: overtakers.every(other => mayFollowOwn(this, m, other, view)),
      lateAfterWait: this.mayBeHeld(m, view.device),
      lateAfterDeletion: mayFollowDeletion(m, view),
      lateAfterRemoval: mayFollowRemoval(this, m, view),
    })
  }

  /** Reports whether the device had a question, or could not look up the sender or an inviter, before it showed `m`. */
  mayBeHeld(m: Sent, device: string): boolean {
    const storeSince = this.#causes('rollback').findLast(c => c.device === device)?.at ?? 0
    const needed = [m.account, ...this.grants.filter(g => g.convo === m.convo && g.at < m.to).map(g => g.account)]
    const wait = { from: m.from, to: m.readers?.find(r => r.device === device && r.at > storeSince)?.at ?? Infinity }
    return (
      this.wasInDoubt({ ...wait, device, convo: m.convo }) ||
      this.failedLookups.some(
        failed => failed.device === device && needed.includes(failed.account) && overlaps(failed, wait),
      )
    )
  }

  /** The repetition of a lost message also reaches devices that could not read the original. */
  #isSecondChance(m: Sent, view: View): boolean {
    const wasUnreadable =
      !this.#isOwed(m, view) ||
      view.gaps.some(g => g.reason !== 'restored' && this.#covers(g, m, view)) ||
      view.archived?.includes(m.text) === true
    return (this.#mayBeRepeated(m) && wasUnreadable) || this.#isCopy(m, view)
  }

  /** A device that was dropped gets copies when it returns. It shows one at a later seq than the server gave the message. */
  #isCopy(m: Sent, view: View): boolean {
    const seq = view.messages.find(({ text }) => text === m.text)?.seq ?? 0
    return (
      [...m.seqs].some(first => first < seq) && this.#hasCause({ reason: 'keysLost', fromSeq: 0, toSeq: 0 }, view, m)
    )
  }

  // A store that goes back in time may send a message again, with another outcome.
  #wasRefused(m: Sent): boolean {
    const mayAppear = ['resolved', 'pending', 'abandoned', 'OutcomeUnknown'].includes(m.outcome)
    return !mayAppear && !this.#mayBeForgotten(m)
  }

  /** Reports whether the sender's store has gone back, and had not recovered when the message was written. */
  #mayBeForgotten({ device, from }: Sent): boolean {
    return this.#causes('rollback').some(c => c.device === device && c.to > from)
  }

  *#checkGaps(view: View): Generator<string> {
    for (const gap of view.gaps) {
      // A new device lacks what is sent between its registration and its first commit. That excuses no owed message.
      const beforeJoining =
        ['keysLost', 'newDevice'].includes(gap.reason) && gap.position === 0 && this.#befell('newDevice', view.device)
      if (!beforeJoining && !this.#hasCause(gap, view)) yield `nothing explains the gap ${JSON.stringify(gap)}`
    }
  }

  *#checkMissing(view: View, views: View[]): Generator<string> {
    let { held = 0 } = view
    for (const m of this.sent.values()) {
      if (m.withdrawn || (!m.fresh && view.imported?.includes(m.text))) continue
      if (m.convo !== view.convo || m.outcome !== 'resolved' || view.messages.some(s => s.text === m.text)) continue
      const subject = `${m.text} ${view.device}`
      const isExcused = () =>
        view.gaps.some(gap => this.excuses.any(subject, { [gap.reason]: this.#covers(gap, m, view) })) ||
        this.excuses.any(subject, { untraceable: this.#isUntraceable(m, view, views) })
      const missing = m.fresh ? view.member : this.#isOwed(m, view) && !isExcused()
      if (missing && held > 0 && this.excuses.any(subject, whyHeld(this, m, view))) held--
      else if (missing)
        yield `lacks ${m.text} of ${m.device} (seq ${[...m.seqs]}), with gaps ${JSON.stringify(view.gaps)} and ${view.held ?? 0} held`
    }
  }

  /** Reports whether the device was in the group during the whole send(). */
  #isOwed(m: Sent, view: View): boolean {
    if (m.device === view.device) return true
    const period = this.#periodOf(m, view.account)
    // Accepting a successor accepts the invitation that it replaces.
    if (!period?.member || !((view.continued && period.to === Infinity) || this.#wasAccepted(period))) return false
    if ((period.devices.get(view.device) ?? Infinity) < m.from) return true
    return view.messages.some(({ text }) => {
      const earlier = this.sent.get(text)
      return earlier && earlier.to < m.from && earlier.from > period.from && !this.#mayBeRepeated(earlier)
    })
  }

  /** An invitation shows no messages, so one that ends before the account has accepted it is owed none. */
  #wasAccepted({ account, convo, invitedAt }: Period): boolean {
    if (invitedAt === undefined) return true
    const next = this.periods.find(p => p.account === account && p.convo === convo && (p.invitedAt ?? 0) > invitedAt)
    const end = next?.member ? next.invitedAt! : (next?.from ?? Infinity)
    return this.accepted.some(a => a.account === account && a.convo === convo && invitedAt < a.at && a.at < end)
  }

  #wasAttacked(convo: string, before = Infinity): boolean {
    return this.#causes('attack').some(c => c.convo === convo && c.at < before)
  }

  /** Reports whether nothing is left from which the device could learn of the message. */
  #isUntraceable(m: Sent, view: View, views: View[]): boolean {
    if (!view.known && !view.member) return true // The server lists only current conversations.
    if (!this.#isLost(m)) return false
    const senderRemains = views.some(v => v.convo === m.convo && v.device === m.device && v.member)
    const senderForgot = this.#causes('rollback').some(c => c.device === m.device && c.at > m.from)
    const replaced = this.#causes('replace').some(c => c.convo === m.convo)
    return !view.member || !senderRemains || senderForgot || replaced
  }

  #covers(gap: Gap, m: Sent, view: View): boolean {
    if (gap.reason === 'restored') return this.#isLost(m) // Its numbers belong to a log that no longer exists.
    const seqs = [...m.seqs]
    if (seqs.length === 0 || this.#isLost(m))
      seqs.push(
        ...this.stored.filter(s => s.device === m.device && s.convo === m.convo && s.at > m.from).map(s => s.seq),
      )
    return seqs.some(seq => gap.fromSeq <= seq && seq <= gap.toSeq && this.#hasCause({ ...gap, fromSeq: seq }, view, m))
  }

  /** Reports whether the run explains the gap, and if `sender` is given, for a message of that device. */
  #hasCause(gap: Gap, view: View, sender?: Sent): boolean {
    const explains = (cause: Span) => cause.from <= (sender?.to ?? Infinity) && this.#precedesRecovery(gap, view, cause)
    const ofDevice = (cause: Span & { device: string }) => cause.device === view.device && explains(cause)
    const restored = this.#causes('restore').some(explains)
    // A hostile member can take a device's keys. Only its own messages can be untrusted.
    const byAttack = ['keysLost', 'undecryptable', ...(sender ? [] : ['untrusted'])].includes(gap.reason)
    if (byAttack && this.#wasAttacked(view.convo, sender?.to)) return true
    switch (gap.reason) {
      case 'expired':
        return this.#causes('expiry').some(c => c.convo === view.convo && c.upToSeq >= gap.fromSeq)
      case 'keysLost':
        return (
          restored ||
          (this.#causes('outage').some(c => c.account === view.account && explains(c)) &&
            (!sender || this.#wasLeftOut(sender, view))) ||
          this.#causes('rollback', 'badKeyPackages', 'deletedRecord', 'absence').some(ofDevice)
        )
      case 'undecryptable':
        return (
          restored ||
          this.#causes('rollback').some(ofDevice) ||
          (sender ? this.#mayBeForgotten(sender) : this.#befell('rollback'))
        )
      case 'untrusted':
        return this.hasLostKey(sender?.device, sender?.from) || (!sender && this.hasErasedFounder(view.convo))
      case 'unverified':
        return this.wasDown(sender?.account, sender?.from ?? 0)
      case 'withheld':
        return !sender && this.#causes('unfinishedDeletion').some(c => c.convo === view.convo && this.#isUnprovable(c))
      default:
        return gap.reason === 'restored' && this.#causes('restore').length > 0
    }
  }

  /** A fault can cost an existing device its keys. It has them again once it reads something that was sent afterwards. */
  #precedesRecovery(gap: Gap, { installedAt, messages }: View, fault: Span): boolean {
    const isProof = (m?: Sent) => m !== undefined && m.from > fault.to && !this.#isLost(m)
    return (
      installedAt < fault.to && !messages.some(({ text, seq }) => seq < gap.fromSeq && isProof(this.sent.get(text)))
    )
  }

  /** The server deletes a message first. If the device never tells the members, its notice does, with a genuine key. */
  #isUnprovable({ device }: { device: string }): boolean {
    return this.hasLostKey(device) && (this.gone.some(d => d.device === device) || this.#befell('rollback', device))
  }

  /** Returns the restores and the rollbacks that overlap `span`. With `device`, those of other devices are left out. */
  setbacks(span: Span, device?: string): Span[] {
    const rollbacks = this.#causes('rollback').filter(cause => cause.device === (device ?? cause.device))
    return [...this.#causes('restore'), ...rollbacks].filter(cause => overlaps(cause, span))
  }

  /** Reports whether a restore may have lost the message, or its repetition after an earlier restore. */
  #isLost(m: Sent): boolean {
    return this.#causes('restore').some(restore => overlaps(restore, m))
  }

  #mayBeRepeated(m: Sent): boolean {
    return m.sentAgain === true || this.mayBeRenumbered(m)
  }

  /** Senders repeat lost messages, and later ones for a device that has rejoined after the restore. */
  mayBeRenumbered(m: Sent): boolean {
    return this.#isLost(m) || (m.seqs.size > 1 && this.#causes('restore').some(restore => restore.from <= m.to))
  }

  #periodOf(m: Sent, account: string): Period | undefined {
    return this.periods.find(p => p.convo === m.convo && p.account === account && p.from < m.from && m.to <= p.to)
  }

  #causes<K extends Cause['kind']>(...kinds: K[]) {
    return this.causes.filter((cause): cause is Cause & { kind: K } => kinds.some(kind => kind === cause.kind))
  }

  /** Reports whether this happened to the device, or to any device if none is given. */
  #befell(kind: Extract<Cause, { device: string }>['kind'], device?: string): boolean {
    return this.#causes(kind).some(cause => !device || cause.device === device)
  }
}
