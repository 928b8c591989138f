import type { WorkerContext } from '../account/context.js'
import { fingerprint, PATIENCE_MS } from '../account/lookups.js'
import { backoff, Task, within } from '../base/async.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, hasCode, toError } from '../base/errors.js'
import { settleLacks } from '../catchup/audience.js'
import { deletersOf } from '../catchup/deleted.js'
import { readWithGaps } from '../catchup/missed.js'
import { checkThreads, isEdit, type Receiver } from '../catchup/share/check.js'
import { chooseShare, signedPins } from '../catchup/share/choose.js'
import { countEntries, MAX_BYTES, idsIn, openShare, sealShare, type Share, type Thread } from '../catchup/share/file.js'
import { itemsOf, noteShared, threadsToTake } from '../catchup/share/store.js'
import { composePointer, LIFETIME_SECONDS, pointerIn } from '../content/pointer.js'
import { damaged } from '../files/exchange.js'
import { Slots } from '../files/slots.js'
import { getBytes, putBytes } from '../files/transfer.js'
import type { Follower } from '../messages/follower.js'
import type { Scrollback } from '../messages/scrollback.js'
import type { DeviceKey } from '../mls/engine.js'
import { both, minus } from '../protection/extension.js'
import { notSharing, sharesHistory } from '../protection/extras.js'
import { membersIn } from '../protection/grants.js'
import { changeRecipients, noteFetched, owedIn, skipRecipients } from '../state/sharing.js'
import type { Item, Recipient } from '../state/snapshot.js'
import { rosterIn, shownInfo } from '../state/standing.js'
import { inviteesOf } from '../timeline/listed.js'
import { importPage } from '../timeline/transfer.js'
import { newestRows } from '../timeline/view.js'
import type { Actor } from './actor.js'
import type { Actors } from './actors.js'

/** Additions that follow each other within this time get one share. */
const QUIET_MS = 500
const RETRY_MS = 60_000
/** How long a recipient stays at each step. The adder's device gets time to share, and an invitee's share can expire. */
const STEP_MS = { owed: Infinity, added: 15_000, due: -Infinity, served: 1000 * LIFETIME_SECONDS, offered: Infinity }
/** The app can read between two portions of a share. The first has the pins, the polls and a screen of messages. */
const PORTION = 75
const CONCURRENT_LOOKUPS = 8
/** How often a share is fetched while one of its keys cannot be looked up, and the longest pause in between. */
const MAX_ATTEMPTS = 10
const MAX_PAUSE_MS = 3_600_000
/** How long a download sets `info.loading`, and keeps back the device's own shares, which would lack its messages. */
const LOADING_MS = 5000

interface Job {
  task: Task
  fetching: Task
  isLoading?: boolean
  /** The additions that the app has asked for, and that are not done. */
  adding: number
  /** The last list of accounts that wait for a share, and when it counts as complete. */
  owed?: { dids: string; quietAt: number }
  /** The shares to fetch again, by position. `held` is the number of messages that the device held at the last attempt. */
  retries: Map<number, { failures: number; undecided: number; at: number; held: number }>
}

/** Sends and fetches shares of the history in the background, so that no change and no message waits for one. */
export class Shares {
  readonly #jobs = new Map<string, Job>()
  readonly #lookups = new Slots(CONCURRENT_LOOKUPS)
  #isRunning = false

  constructor(
    private readonly context: WorkerContext,
    private readonly actors: Actors,
    private readonly follower: Follower,
  ) {}

  /** Starts the work, or tries again at once. */
  start(): void {
    this.#isRunning = true
    for (const { retries } of this.#jobs.values())
      for (const retry of retries.values()) if (retry.failures) retry.at = 0
    for (const { id } of this.actors.all()) this.review(id)
  }

  stop(): void {
    this.#isRunning = false
    for (const { task, fetching } of this.#jobs.values()) for (const one of [task, fetching]) one.stop()
  }

  /** Must be called when a conversation has changed. */
  review(convoId: string): void {
    const { unfetched, recipients } = this.actors.snapshotOf(convoId) ?? {}
    if (this.#isRunning && unfetched?.length) this.#jobOf(convoId).fetching.wake()
    if (this.#isRunning && recipients?.length) this.#jobOf(convoId).task.wake()
  }

  /** Keeps the next share back until an addition has ended, so that several batches get only one. */
  async after(convoId: string, addition: () => Promise<void>): Promise<void> {
    const job = this.#jobOf(this.actors.get(convoId).id)
    job.adding++
    try {
      await addition()
    } finally {
      job.adding--
      job.owed = undefined
    }
  }

  /** Sends a share to members, as an admin or as their adder. Returns false if the device has nothing to share. */
  async shareWith(convoId: string, dids: string[]): Promise<boolean> {
    const actor = this.actors.get(convoId)
    await this.#readToEnd(actor)
    const { info } = actor.state.current
    // The hash of a profile that an earlier release has written does not show the setting.
    if (info.profileMissing && !info.history)
      throw new CatbirdError('ProfileMissing', "the device has yet to get the group's settings", { temporary: true })
    if (!sharesHistory(info)) throw notSharing()
    if (!info.admins.includes(actor.state.self) && minus(dids, info.toShareWith ?? []).length > 0)
      throw new CatbirdError('NotAuthorized', 'only an admin can share the history with a member')
    const strangers = minus(dids, info.members)
    if (strangers.length > 0)
      throw new CatbirdError('TargetNotMember', `${strangers.join(', ')} is not a member`, { dids: strangers })
    const isSent = await this.#send(actor, dids)
    await actor.update(() => skipRecipients(dids))
    return isSent
  }

  /** A newcomer's device also drops a pin whose key was deleted, so this looks up the keys as that device would. */
  async unsharedPins(convoId: string): Promise<string[]> {
    const scrollback = this.follower.scrollbackOf(convoId)
    const { info } = scrollback.snapshot
    if (!sharesHistory(info) || !info.accepted) return []
    const pins = await readWithGaps(this.context.api, this.follower, scrollback, missed =>
      signedPins(scrollback, missed),
    )
    const unshared = pins.map(async ({ id, versions }) => {
      const answers = versions && (await Promise.all(versions.map(({ author }) => this.#lookUp(author))))
      return !answers || answers.includes(false) ? id : []
    })
    return (await Promise.all(unshared)).flat()
  }

  #jobOf(convoId: string): Job {
    const report = (error: unknown) => {
      this.context.report(error, convoId)
    }
    const taskFor = (work: (actor: Actor) => Promise<void>) =>
      new Task(async () => {
        const actor = this.actors.find(convoId)
        if (actor) return work(actor)
        for (const task of [job.task, job.fetching]) task.stop()
        this.#jobs.delete(convoId)
      }, report)
    const job: Job = this.#jobs.get(convoId) ?? {
      fetching: taskFor(actor => this.#fetchAll(actor, job)),
      task: taskFor(async actor => {
        if (job.isLoading) return
        await this.#sendOwed(actor, job)
        await this.#unlessRefused(actor, () => this.#checkRecipients(actor, job))
      }),
      adding: 0,
      retries: new Map(),
    }
    this.#jobs.set(convoId, job)
    return job
  }

  async #sendOwed(actor: Actor, job: Job): Promise<void> {
    const { outbox, info } = actor.state.current
    // A member without a device in the group could not read the message that announces the share.
    const due = minus(owedIn(actor.state.current), info.unreachable ?? [])
    if (due.length === 0) return
    const dids = due.join()
    const isAdding = job.adding > 0 || outbox.some(({ kind }) => kind === 'add')
    if (job.owed?.dids !== dids || isAdding) job.owed = { dids, quietAt: performance.now() + QUIET_MS }
    const wait = job.owed.quietAt - performance.now()
    if (wait > 0) {
      job.task.wakeWithin(wait)
      return
    }
    await this.#unlessRefused(actor, async () => {
      await this.#readToEnd(actor)
      const { info: now } = actor.state.current
      const to = both(due, now.members)
      if (sharesHistory(now) && now.status === 'active' && to.length > 0) await this.#send(actor, to)
    })
    const isSettled = ({ did, step }: Recipient) => step === 'owed' && due.includes(did)
    await actor.update(() =>
      changeRecipients(all => all.map(one => (isSettled(one) ? { ...one, step: 'added' } : one))),
    )
  }

  /**
   * Finds the members who have got less than this device has, and suggests them to its user. It never shares with them
   * unasked, because a PDS can add a device, and that device can add a member.
   */
  async #checkRecipients(actor: Actor, { task }: Job): Promise<void> {
    const { state } = actor
    const findDue = () => {
      const { recipients = [], info } = state.current
      if (info.status !== 'active') return []
      const waiting = new Set(info.unreachable)
      const left = ({ did, at, step }: Recipient) => (waiting.has(did) ? Infinity : at + STEP_MS[step] - state.now())
      const next = Math.min(...recipients.map(left).map(ms => (ms > 0 ? ms : RETRY_MS)))
      if (next < Infinity) task.wakeWithin(Math.min(next, STEP_MS.served))
      return recipients.filter(recipient => left(recipient) <= 0)
    }
    // The rest of the log may have a share.
    const due = findDue().length > 0 && (await actor.readToEnd(true)) ? findDue() : []
    if (due.length === 0) return
    const hasExpired = due.some(({ step }) => step === 'served')
    const invitees = hasExpired ? await inviteesOf(this.context, this.follower.scrollbackOf(actor.id)) : []
    const share = await this.#choose(actor)
    const advance = (recipient: Recipient): Recipient[] => {
      const { did, seq, count, step } = recipient
      if (!due.includes(recipient)) return [recipient]
      if (!(step === 'served' ? invitees : state.current.info.members).includes(did)) return []
      if (countEntries(share, seq) <= (step === 'served' ? 0 : count))
        return (step === 'due' && count > 0) || (step === 'added' && state.current.unfetched?.length)
          ? [{ ...recipient, step: 'served' }]
          : []
      return [{ ...recipient, count: 0, step: 'offered' }]
    }
    await actor.update(() => changeRecipients(recipients => recipients.flatMap(advance)))
    task.wake()
  }

  async #readToEnd(actor: Actor, isFinal = true): Promise<void> {
    const isOpen = actor.state.current.info.status === 'active'
    if (isOpen && !(await actor.readToEnd(isFinal)))
      throw new CatbirdError('Unavailable', 'the device cannot read the latest messages now', { temporary: true })
  }

  #choose({ id }: Actor): Promise<Share> {
    const scrollback = this.follower.scrollbackOf(id)
    return readWithGaps(this.context.api, this.follower, scrollback, missed =>
      chooseShare(scrollback, newestRows(scrollback), missed),
    )
  }

  async #send(actor: Actor, to: string[]): Promise<boolean> {
    const { id: convoId, outbox, state } = actor
    const share = await this.#choose(actor)
    if (share.threads.length === 0) return false
    const { bytes, key } = await sealShare(share)
    const { uploader } = this.context
    const uploadId = await putBytes(uploader.gateway, bytes, { convoId })
    const file = { uploadId, size: bytes.length, key, seq: share.seq, count: countEntries(share) }
    const pointer = composePointer({ did: state.self, convoId }, { to, ...file })
    await outbox.add({ kind: 'send', id: randomId(), ...pointer })
    // These need no copy any more.
    const positions = share.threads.flatMap(({ entries }) => entries.flatMap(({ position }) => position ?? []))
    await actor.update(current => {
      const { members, unreachable = [] } = current.info
      return settleLacks(current, positions, minus(members, minus(to, unreachable)))
    })
    return true
  }

  /** A share that cannot be downloaded is tried again until its announcement expires. */
  async #fetchAll(actor: Actor, job: Job): Promise<void> {
    const { state } = actor
    if (!shownInfo(state.stored, state.self).accepted) return
    const setLoading = (isLoading: boolean) => {
      job.isLoading = isLoading
      state.noteLoading('share', isLoading)
      if (!isLoading) job.task.wake()
    }
    for (const position of state.stored.unfetched ?? []) {
      const { held } = state.stored.info
      const retry = job.retries.get(position) ?? { failures: 0, undecided: 0, at: 0, held }
      if (performance.now() < retry.at && held >= retry.held) {
        job.fetching.wakeWithin(retry.at - performance.now())
        continue
      }
      setLoading(!job.retries.has(position))
      let isDone = false
      try {
        const isDecided = await this.#unlessRefused(actor, () => this.#fetch(actor, position, setLoading))
        isDone = isDecided !== false || ++retry.undecided === MAX_ATTEMPTS
        retry.failures = 0
      } catch (error) {
        this.context.lifetime.throwIfEnded()
        this.context.report(error, actor.id)
        retry.failures++
      }
      const at = performance.now() + backoff(retry.failures + 2 * retry.undecided + 1, MAX_PAUSE_MS)
      if (isDone) job.retries.delete(position)
      else job.retries.set(position, { ...retry, at, held })
      // Those whom the device has served in the meantime may lack what it has now.
      const recheck = changeRecipients(all => all.map(one => (one.step === 'served' ? { ...one, step: 'due' } : one)))
      if (isDone) await actor.update(current => [noteFetched(current, position), recheck])
      else job.fetching.wake()
      setLoading(false)
    }
  }

  /** Returns false if another attempt may keep more. */
  async #fetch(actor: Actor, position: number, setLoading: (isLoading: boolean) => void): Promise<boolean> {
    const item = await actor.messages.read(position)
    const pointer = pointerIn(item)
    if (!pointer) return true // It has expired, or the history was cleared.
    const { uploadId: id, size, key } = pointer
    if (size <= 0 || size > MAX_BYTES + 1024) throw damaged('with the shared messages is too large')
    const download = async () => {
      const share = await openShare(await getBytes(this.context.uploader.gateway, { convoId: actor.id, id, size }), key)
      // What was edited or deleted since the share was written must be known first.
      await this.#readToEnd(actor, false)
      return { share, deleters: await deletersOf(this.context, actor.id, idsIn(share, actor.id)) }
    }
    const timer = setTimeout(setLoading, LOADING_MS, false)
    const { share, deleters } = await download().finally(() => {
      clearTimeout(timer)
    })
    const scrollback = this.follower.scrollbackOf(actor.id)
    const receiver = this.#receiverOf(scrollback, item)
    const keep = async (threads: Thread[]) => {
      const { kept, isDecided } = await checkThreads(receiver, threads)
      const now = this.context.api.session.clock.earliest()
      const taken = await this.follower.read(scrollback, async () => {
        const isCleared = (await actor.messages.read(position)).erased
        const wanted = isCleared ? [] : await threadsToTake(scrollback, kept, receiver.joinedAt, deleters)
        await importPage(scrollback, itemsOf(wanted), now)
        return wanted
      })
      const shared = { seq: Math.min(share.seq, item.seq), at: item.createdAt }
      await this.follower.read(scrollback, () => noteShared(scrollback, taken, shared))
      return isDecided
    }
    const texts = share.threads.slice(0, PORTION).map(({ entries }) => ({
      entries: entries.filter((entry, i) => i === 0 || isEdit(entry)),
      hasAllVotes: false,
    }))
    await keep(texts)
    let isDecided = true
    while (share.threads.length > 0) if (!(await keep(share.threads.splice(0, PORTION)))) isDecided = false
    // The share does not say which of the device's earlier messages were deleted.
    await actor.doubtImported()
    return isDecided
  }

  #receiverOf({ id: convoId, state, rows, registeredAt }: Scrollback, pointer: Item): Receiver {
    const { arrival, info, trusted } = state.current
    const { joinedAt = 0, rejoinedAt = joinedAt } = rows.progress
    const roster = new Set(membersIn(rosterIn(state.current, state.self).granted))
    const answers = new Map(trusted.map(name => [name, Promise.resolve<boolean | undefined>(true)]))
    return {
      engine: this.context.engine,
      convoId,
      sharedBy: pointer.sender,
      sharedAt: Date.parse(pointer.createdAt),
      joinedAt: arrival?.at === undefined ? Math.max(rejoinedAt, registeredAt) : Date.parse(arrival.at),
      isInRoster: did => roster.has(did) || (info.members.includes(did) ? undefined : false),
      holds: did => state.current.holds.some(({ sender }) => sender.did === did),
      isGenuine: key => {
        const answer = answers.get(fingerprint(key)) ?? this.#lookUp(key)
        answers.set(fingerprint(key), answer)
        return answer
      },
    }
  }

  /** A key that its account has deleted since is no attack, so it is not reported. */
  async #lookUp(key: DeviceKey): Promise<boolean | undefined> {
    const { lookups } = this.context
    const ask = async () => (await lookups.recent(key)) ?? lookups.askAndRecord(key).catch(() => undefined)
    await lookups.verdicts.of(key.did) // The store is read for all authors together, before they take turns.
    const standing = await this.#lookups.run(() => within(PATIENCE_MS, ask(), () => undefined))
    return standing && standing !== 'rejected'
  }

  /** Reports an error that another attempt would not mend. A share whose file is gone has expired. */
  async #unlessRefused<T>({ id }: Actor, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work()
    } catch (error) {
      this.context.lifetime.throwIfEnded()
      if (toError(error).temporary) throw error
      if (!hasCode(error, 'UploadNotFound', 'NotMember', 'ConvoNotFound', 'ConvoReplaced'))
        this.context.report(error, id)
      return undefined
    }
  }
}
