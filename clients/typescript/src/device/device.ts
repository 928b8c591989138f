import type { WorkerContext } from '../account/context.js'
import { Subscription, type ServerEvent } from '../account/subscription.js'
import { WebPush } from '../account/webpush.js'
import { Bundle } from '../api/bundle.js'
import { agree, type Reading } from '../api/clock.js'
import { Deferred, Lifetime, within } from '../base/async.js'
import { importKey } from '../base/bytes.js'
import { CatbirdError, forApp, hasCode, toData, toError } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import type { DeviceEvent } from '../model/internal.js'
import type { Options } from '../model/types.js'
import { hideFalseDepartures } from '../migrations/departures.js'
import { convertIndexes } from '../migrations/indexes.js'
import { Records } from '../store/store.js'
import { Timelines } from '../timeline/timelines.js'
import { Actors } from './actors.js'
import { operationsOf } from './calls.js'
import { Directs } from './direct.js'
import { JoinLinks } from './joinlinks.js'
import { Keeper } from './keeper.js'
import { Listing } from './listing.js'
import { createContext, openStore } from './open.js'
import type { Backend, Operations, Result } from './operations.js'
import { People } from './people.js'
import { Shares } from './shares.js'
import { receiveTyping } from './typing.js'

/** How long close() waits for the changes that the app has just made to be stored. */
const FLUSH_TIMEOUT_MS = 5000
const CONNECT_PATIENCE_MS = 2000

/** Owns the store and the connection, starts and stops the components, and passes the server's events to them. */
export class Device implements Backend {
  readonly #actors: Actors
  readonly #listing: Listing
  readonly #timelines: Timelines
  readonly #directs: Directs
  readonly #operations: Operations
  readonly #connected = new Deferred()
  readonly #keeper: Keeper
  readonly #links: JoinLinks
  readonly #push: WebPush
  readonly #shares: Shares
  readonly #subscription: Subscription
  #closed?: Promise<void>

  private constructor(
    private readonly context: WorkerContext,
    { readReceipts = false, identity, renewPush, fetchFilesTotal = 0 }: Options,
  ) {
    this.#timelines = new Timelines(context, id => this.#actors.get(id).outbox, readReceipts)
    this.#actors = new Actors(
      context,
      this.#timelines.follower,
      id => this.#listing.refetch(id),
      (id, all) => this.#links.newcomersTo(id, all),
    )
    this.#listing = new Listing(context, this.#actors, this.#timelines, () => {
      this.#directs.reviewBlocks.wake()
      hideFalseDepartures(context, this.#timelines.follower).catch(context.report)
    })
    this.#keeper = new Keeper(context, this.#timelines.follower, fetchFilesTotal)
    this.#directs = new Directs(context, this.#actors, this.#listing)
    this.#links = new JoinLinks(context, this.#actors, id => this.#listing.fetch(id))
    this.#push = new WebPush(context, renewPush)
    this.#shares = new Shares(context, this.#actors, this.#timelines.follower)
    this.#subscription = new Subscription(context)
    this.#operations = operationsOf({
      context,
      actors: this.#actors,
      directs: this.#directs,
      keeper: this.#keeper,
      links: this.#links,
      listing: this.#listing,
      people: new People(context, identity, this.#actors),
      push: this.#push,
      shares: this.#shares,
      subscription: this.#subscription,
      timelines: this.#timelines,
    })
  }

  static async open(options: Options, emit: (event: DeviceEvent) => void): Promise<Device> {
    const key = options.storeKey instanceof Uint8Array ? await importKey(options.storeKey) : options.storeKey
    const lifetime = new Lifetime()
    const store = await openStore(options)
    const records = new Records(store, lifetime, key)
    try {
      const observe = (event: DeviceEvent) => {
        if (event.kind === 'device') device.#timelines.noteDevice(event.device)
        if (event.kind === 'info') device.#keeper.noteInfo(event.info)
        if (event.kind === 'info') device.#links.noteInfo(event.info)
        if (event.kind === 'info') device.#shares.review(event.info.id)
        if (event.kind === 'info') device.#timelines.tidy(event.info.id)
        if (event.kind === 'timeline') device.#timelines.tidy(event.convoId)
        emit(event)
      }
      const device: Device = new Device(await createContext(options, lifetime, records, observe), options)
      await device.#load()
      device.#bundleReads()
      device.#closed = device.#run()
      return device
    } catch (error) {
      lifetime.end(toError(error))
      await records.close()
      throw forApp(error)
    }
  }

  async call<M extends keyof Operations>(method: M, ...args: Parameters<Operations[M]>): Promise<Result<M>> {
    this.context.lifetime.throwIfEnded()
    const [convoId] = args
    if (typeof convoId === 'string' && this.#actors.find(convoId)) this.context.api.pace.focus(convoId)
    try {
      return (await Reflect.apply(this.#operations[method], undefined, args)) as Result<M>
    } catch (error) {
      throw error instanceof CatbirdError ? forApp(error) : error
    }
  }

  async close(): Promise<void> {
    this.#timelines.flushReceipts()
    const saved = this.context.lifetime.saved()
    if (saved) await within(FLUSH_TIMEOUT_MS, saved, () => undefined)
    this.context.lifetime.end(new CatbirdError('Closed', 'the client is closed'))
    await this.#closed
  }

  async #load(): Promise<void> {
    const { keyPackages, records, registration } = this.context
    await this.#loadClock()
    await keyPackages.load()
    await registration.load()
    await this.#actors.load()
    const { follower } = this.#timelines
    await follower.load(() => convertIndexes(records, follower))
    this.#timelines.cursors.noteOpen()
  }

  #bundleReads(): void {
    const { api, engine, signer } = this.context
    api.bundle = new Bundle({ did: signer.did, deviceId: signer.deviceId, cipherSuite: engine.cipherSuite })
  }

  /** Restores the last reading of the server's clock, which decides offline which messages have disappeared. */
  async #loadClock(): Promise<void> {
    const { api, records, report } = this.context
    let stored = await records.get<Reading>('clock')
    api.session.clock.restore(stored)
    api.session.clock.onReading = reading => {
      if (stored && agree(stored, reading)) records.setLater('clock', reading)
      else records.set('clock', (stored = reading)).catch(report)
      this.#timelines.follower.review()
    }
  }

  /** Runs until the lifetime ends, and then releases the store. */
  async #run(): Promise<void> {
    const { keyPackages, lifetime, records, registration, emit } = this.context
    this.context.connecting = within(CONNECT_PATIENCE_MS, this.#connected.promise, () => undefined).then(() => {
      this.context.connecting = undefined
    })
    void this.#subscription.run(event => this.#receive(event))
    registration.repairRecord.wake()
    registration.withdrawals.task.wake()
    registration.expiry.wake()
    this.#timelines.follower.review()
    // An unlisted conversation waits for the listing, which shows whether its invitation needs an answer.
    for (const actor of this.#actors.all()) if (!actor.isUnlisted) actor.wakeSoon()
    this.#keeper.start()
    this.#shares.start()

    const ended = new Deferred()
    await lifetime.during(() => ended.promise, ended.resolve)
    this.#listing.stop()
    this.#directs.reviewBlocks.stop()
    this.#keeper.stop()
    this.#shares.stop()
    this.#links.review.stop()
    this.#push.task.stop()
    this.#timelines.follower.stop()
    keyPackages.refill.stop()
    this.context.directory.stop()
    registration.repairRecord.stop()
    registration.withdrawals.task.stop()
    registration.expiry.stop()
    registration.signIn?.task.stop()
    for (const actor of this.#actors.all()) actor.stop()
    await records.close().catch(error => emit({ kind: 'error', error: toData(toError(error, 'StoreFailed')) }))
    if (!hasCode(lifetime.reason, 'Closed')) emit({ kind: 'failed', error: toData(lifetime.reason) })
  }

  #receive(event: ServerEvent): void {
    if (event.kind === 'ready' || event.kind === 'disconnected') return this.#setOnline(event.kind === 'ready')
    if (event.kind === 'devices') return this.context.emit({ kind: 'mailbox' })
    if (event.kind === 'links') return this.#links.noteChanged()
    if (!('convoId' in event)) return
    const actor = this.#actors.find(event.convoId)
    // The listing links a successor to its predecessor, and must do that before the app can accept it.
    if (!actor || actor.isUnlisted) return this.#listing.refetch(event.convoId)
    switch (event.kind) {
      case 'message': {
        const { seq, ciphertext } = event.message
        return actor.noteEntry(seq, ciphertext && { ...event.message, ciphertext })
      }
      case 'changed':
        return actor.noteEntry(event.lastSeq)
      case 'convo':
        return actor.noteChanged(event.membersOnly === true)
      case 'welcome':
        actor.checkMembers()
        return this.#listing.refetch(actor.id)
      case 'bookmark':
        if (actor.wantsBookmark) this.#listing.refetch(actor.id)
        return
      case 'preferences':
        if (actor.state.current.info.directWith !== undefined) this.#directs.reviewBlocks.wake()
        return this.#listing.refetch(actor.id)
      case 'read':
        this.#timelines.noteRead(actor.id, event.seq)
        return this.context.emit({ kind: 'read', convoId: actor.id, seq: event.seq })
      case 'ephemeral':
        receiveTyping(this.context, actor.state.current, event.sender, bytesOf(event.payload)).catch(() => {})
    }
  }

  #setOnline(online: boolean): void {
    this.#connected.resolve()
    if (this.context.lifetime.reason) return
    this.context.online = online
    this.context.api.interruptions++
    this.context.emit({ kind: 'online', online })
    if (!online) return
    this.#actors.noteConnected()
    this.#listing.refetch()
    this.context.api.session.noteConnected()
    this.#timelines.follower.review()
    this.context.keyPackages.check()
    this.#keeper.retry()
    this.#shares.start()
    this.#links.review.wake()
    this.#links.noteChanged()
    this.#push.task.wake()
  }
}
