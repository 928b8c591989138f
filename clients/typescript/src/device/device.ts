import type { WorkerContext } from '../account/context.js'
import { findReachable } from '../account/invitees.js'
import { Subscription, type ServerEvent } from '../account/subscription.js'
import { WebPush } from '../account/webpush.js'
import { listBlocks } from '../api/blocks.js'
import type { Input } from '../api/http.js'
import { Deferred, Lifetime, within } from '../base/async.js'
import type { Binary } from '../base/binary.js'
import { importKey } from '../base/bytes.js'
import { CatbirdError, forApp, hasCode, toData, toError } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import type { Composed } from '../content/compose.js'
import type { FileRef } from '../files/ref.js'
import type { PushRegistration } from '../model/push.js'
import type { ArchivedConversation, Change, DeviceEvent, Options, Unconfirmed } from '../model/types.js'
import { readPreview } from '../receive/preview.js'
import { countUnsent } from '../state/unsent.js'
import { Records } from '../store/store.js'
import { scanStarts } from '../timeline/search.js'
import { Timelines } from '../timeline/timelines.js'
import { spanOf } from '../timeline/transfer.js'
import type { Action, Archived, Handled, Query, Reacted, Scan } from '../timeline/types.js'
import { devicesIn, safetyNumberIn } from '../trust/safety.js'
import { Actors } from './actors.js'
import { Directs } from './direct.js'
import { Keeper } from './keeper.js'
import { Listing } from './listing.js'
import { createContext, openStore } from './open.js'
import type { Backend, Operations, Result } from './operations.js'
import { People } from './people.js'
import { receiveTyping, sendTyping } from './typing.js'

/** How long close() waits for the changes that the app has just made to be stored. */
const FLUSH_TIMEOUT_MS = 5000
const LISTING_PATIENCE_MS = 10_000
const CONNECT_PATIENCE_MS = 2000
const CONCURRENT_BOOKMARKS = 4

/** Owns the store and the connection, and routes calls and events to the actors of conversations. */
export class Device implements Operations, Backend {
  readonly #actors: Actors
  readonly #listing: Listing
  readonly #timelines: Timelines
  readonly #directs: Directs
  readonly #people: People
  readonly #connected = new Deferred()
  readonly #keeper: Keeper
  readonly #push: WebPush
  readonly #subscription: Subscription
  #closed?: Promise<void>
  /** The conversation whose timeline was read last. */
  #shown?: string
  #lastBlock: Promise<unknown> = Promise.resolve()
  #lastPreference: Promise<unknown> = Promise.resolve()

  private constructor(
    private readonly context: WorkerContext,
    { readReceipts = false, identity, renewPush }: Options,
  ) {
    this.#timelines = new Timelines(context, id => this.#actors.get(id).outbox, readReceipts)
    this.#actors = new Actors(context, this.#timelines.follower, id => this.#listing.refetch(id))
    this.#people = new People(context, identity, this.#actors)
    this.#listing = new Listing(context, this.#actors, this.#timelines, () => this.#directs.reviewBlocks.wake())
    this.#keeper = new Keeper(context, this.#timelines.follower)
    this.#directs = new Directs(context, this.#actors, this.#listing)
    this.#push = new WebPush(context, renewPush)
    this.#subscription = new Subscription(context)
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
        emit(event)
      }
      const device: Device = new Device(await createContext(options, lifetime, records, observe), options)
      await device.#load()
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
      return await Reflect.apply(this[method], this, args)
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

  async announce() {
    for (const actor of this.#actors.all()) actor.state.announce()
    for (const { id: convoId } of this.#actors.all()) this.context.emit({ kind: 'timeline', convoId })
    this.context.emit({ kind: 'online', online: this.context.online })
    this.context.emit({ kind: 'signedOut', signedOut: this.context.api.session.signedOut })
  }

  async reconnect() {
    this.#subscription.restart()
  }

  async loadInbox() {
    await this.context.connecting
    await this.#listing.loaded()
  }

  change(convoId: string, change: Change) {
    return this.#actors.change(convoId, change)
  }

  async remembers(convoId: string, changeId: string) {
    const { outbox = [], finished = [] } = this.#actors.find(convoId)?.state.current ?? {}
    return [...outbox, ...finished].some(change => change.id === changeId)
  }

  history(convoId: string, from: number) {
    return this.#timelines.stored(convoId, from)
  }

  post(convoId: string, changeId: string, message: Composed, named: boolean) {
    return this.#timelines.post(convoId, changeId, message, named)
  }

  earlierPost(convoId: string, changeId: string) {
    return this.#timelines.earlierPost(convoId, changeId)
  }

  async discardPost(convoId: string, changeId: string) {
    const { state, outbox } = this.#actors.get(convoId)
    const failed = state.current.failed.find(change => change.id === changeId)
    if (failed) await outbox.discard(failed)
  }

  act(convoId: string, changeId: string, action: Action) {
    return this.#timelines.act(convoId, changeId, action)
  }

  setTimer(convoId: string, changeId: string, seconds: number) {
    return this.#timelines.setTimer(convoId, changeId, seconds)
  }

  invitees(convoId: string) {
    return this.#timelines.invitees(convoId)
  }

  newcomers(convoId: string, id: string) {
    return this.#timelines.newcomers(convoId, id)
  }

  timeline(convoId: string, query: Query) {
    this.#shown = convoId
    this.#actors.find(convoId)?.reviewDevices()
    return this.#timelines.slice(convoId, query)
  }

  entry(convoId: string, id: string) {
    return this.#timelines.entry(convoId, id)
  }

  nextMessage(all: boolean) {
    return this.#timelines.cursors.next(all)
  }

  messageHandled(message: Handled) {
    return this.#timelines.cursors.handled(message)
  }

  async scanStarts() {
    return scanStarts(this.#timelines.follower.histories.values())
  }

  scan(scan: Scan) {
    return this.#timelines.scan(scan)
  }

  reportMessage(convoId: string, id: string, reason: string, text = '', reaction?: Reacted) {
    return this.#timelines.report(convoId, id, reason, text, reaction)
  }

  clearHistory(convoId: string) {
    return this.#timelines.clear(convoId)
  }

  async forget(convoId: string) {
    await this.#actors.forgetting.forget(convoId)
    await this.#people.prune()
  }

  exportMessages(convoId: string, cursor?: string, disappearing?: boolean) {
    return this.#timelines.export(convoId, cursor, disappearing)
  }

  async importMessages(conversation: ArchivedConversation, messages: Archived[]) {
    // The list may be on its way to this conversation. The app expects to find it after the import.
    if (this.#actors.find(conversation.id)?.state.current.info.members.length === 0)
      await within(LISTING_PATIENCE_MS, this.#listing.fetch(conversation.id)).catch(() => undefined)
    await this.#actors.adopt(conversation)
    await this.#timelines.import(conversation.id, messages)
    const actor = this.#actors.get(conversation.id)
    await actor.keepStamps(messages)
    if (conversation.offer) await actor.importOffer(conversation.offer)
    await actor.noteImported(conversation.covers ?? spanOf(messages), conversation.gaps)
    for (const heir of this.#timelines.withSuccessors(conversation.id).map(id => this.#actors.get(id))) {
      if (heir !== actor) await heir.adoptProfileOf(actor)
      await heir.doubtImported()
    }
  }

  async accept(convoId: string) {
    await this.#actors.get(convoId).accept()
  }

  async preview(convoId: string, knownSeq?: number) {
    const actor = this.#actors.get(convoId)
    // A plain invitation can read its log, but no event announces new messages.
    if (!actor.state.current.locked) await this.#listing.fetch(convoId).then(() => actor.catchUp())
    return readPreview(this.context, actor.state.stored, knownSeq)
  }

  person(did: string) {
    return this.#people.get(did)
  }

  approve(convoId: string, shown: Unconfirmed) {
    return this.#actors.get(convoId).approve(shown)
  }

  lackedInPredecessors(convoId: string) {
    return this.#timelines.lackedInPredecessors(convoId)
  }

  async skipSendAgain(convoId: string) {
    for (const id of this.#timelines.withPredecessors(convoId)) await this.#actors.get(id).skipSendAgain()
  }

  async countUnsent() {
    await this.context.lifetime.saved()
    return this.#actors.all().reduce((sum, { state }) => sum + countUnsent(state.current), 0)
  }

  async windUp() {
    await this.context.lifetime.saved()
    // A change that is stuck must not hold up the bookmarks.
    await Promise.all([this.#saveBookmarks(), ...this.#actors.all().map(actor => actor.drained())])
    await this.#saveBookmarks()
  }

  async sendDeletions() {
    await this.context.lifetime.saved()
    await Promise.all(this.#actors.all().map(actor => actor.deletionsSent()))
  }

  async #saveBookmarks() {
    const queue = this.#actors.all()
    const save = async () => {
      for (let actor; (actor = queue.pop());) await actor.saveBookmark()
    }
    await Promise.all(Array.from({ length: CONCURRENT_BOOKMARKS }, save))
  }

  inviter(convoId: string) {
    return this.#actors.get(convoId).inviter()
  }

  async markRead(convoId: string, seq = this.#actors.get(convoId).state.stored.seq) {
    await this.#timelines.markRead(convoId, seq)
  }

  typing(convoId: string) {
    const { state, mayEncrypt } = this.#actors.get(convoId)
    return sendTyping(this.context, state.current, mayEncrypt)
  }

  createUpload(input: Input<'createUpload'>) {
    return this.context.api.call('createUpload', input)
  }

  getDownload(input: Input<'getDownload'>) {
    return this.context.api.call('getDownload', input)
  }

  async deleteUpload(input: Input<'deleteUpload'>) {
    await this.context.api.call('deleteUpload', input)
  }

  keepFile(file: FileRef, bytes: Binary, reserveMs: number) {
    return this.#keeper.keep(file, bytes, reserveMs)
  }

  readFile(file: FileRef, index: number, claim: boolean) {
    return this.#keeper.readPiece(file, index, claim)
  }

  unreserveFiles(files: FileRef[]) {
    return this.#keeper.unreserve(files)
  }

  fileUsage(convoId?: string) {
    return this.#keeper.usage(convoId)
  }

  freeFiles(convoId?: string) {
    return this.#keeper.free(convoId)
  }

  async block(did: string) {
    await this.#changeBlock('blockAccount', did)
    await this.#directs.end(did)
  }

  unblock(did: string) {
    return this.#changeBlock('unblockAccount', did)
  }

  /** Concurrent requests could overtake each other, so each waits for the one before. */
  async #changeBlock(method: 'blockAccount' | 'unblockAccount', did: string): Promise<void> {
    const call = () => this.context.api.call(method, { did })
    await (this.#lastBlock = this.#lastBlock.then(call, call))
  }

  blocks() {
    return listBlocks(this.context.api)
  }

  mute(convoId: string, muted: boolean) {
    return this.#setPreference(muted ? 'muteConvo' : 'unmuteConvo', convoId)
  }

  archive(convoId: string, archived: boolean) {
    return this.#setPreference(archived ? 'archiveConvo' : 'unarchiveConvo', convoId)
  }

  async #setPreference(method: `${'' | 'un'}${'mute' | 'archive'}Convo`, convoId: string) {
    const call = () => this.context.api.call(method, { convoId })
    await (this.#lastPreference = this.#lastPreference.then(call, call))
    await this.#listing.fetch(convoId)
  }

  pushKey() {
    return this.#push.key()
  }

  subscribePush(registration: PushRegistration) {
    return this.#push.subscribe(registration)
  }

  unsubscribePush() {
    return this.#push.unsubscribe()
  }

  pushSubscribed() {
    return this.#push.isSubscribed()
  }

  direct(did: string) {
    return this.#directs.find(did)
  }

  reachable(dids: string[]) {
    return findReachable(this.context, dids)
  }

  async createHistoryRequest(input: Input<'createHistoryRequest'>) {
    const { api } = this.context
    await api.call('getDevices', {}) // Renews the session, which has the features.
    if (!api.session.features.includes('historyTransfer'))
      throw new CatbirdError('UploadsDisabled', 'the server cannot transfer history: it is too old, or lacks S3_BUCKET')
    await api.call('createHistoryRequest', input)
  }

  getHistoryRequests() {
    return this.context.api.call('getHistoryRequests', {})
  }

  async updateHistoryRequest(input: Input<'updateHistoryRequest'>) {
    await this.context.api.call('updateHistoryRequest', input)
  }

  async deleteHistoryRequest(input: Input<'deleteHistoryRequest'>) {
    await this.context.api.call('deleteHistoryRequest', input)
  }

  readNote(name: string) {
    return this.context.records.get(`notes/${name}`)
  }

  writeNote(name: string, value: unknown) {
    const { records } = this.context
    return value === undefined ? records.delete(`notes/${name}`) : records.set(`notes/${name}`, value)
  }

  async devices() {
    return (await this.listDevices()).map(d => d.deviceId)
  }

  listDevices() {
    return this.context.registration.account.listDevices()
  }

  memberDevices(convoId: string, did: string) {
    return devicesIn(this.context, this.#actors.get(convoId).state.current, did)
  }

  safetyNumber(convoId: string, did: string) {
    return safetyNumberIn(this.context, this.#actors.get(convoId).state.current, did)
  }

  async removeDevice(deviceId: string, retire = false) {
    try {
      await this.context.registration.removeDevice(deviceId, { retire })
    } finally {
      for (const actor of this.#actors.all()) actor.doubtDevices()
    }
  }

  async #load(): Promise<void> {
    const { keyPackages, registration } = this.context
    await this.#loadClock()
    await keyPackages.load()
    await registration.load()
    await this.#actors.load()
    await this.#timelines.follower.load()
    this.#timelines.cursors.noteOpen()
  }

  /** Without a connection, the last reading of the server's clock says which messages have disappeared. */
  async #loadClock(): Promise<void> {
    const { api, records, report } = this.context
    api.session.clock.restore(await records.get('clock'))
    api.session.clock.onReading = reading => {
      records.set('clock', reading).catch(report)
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
    for (const actor of this.#actors.all()) actor.wake()
    this.#keeper.start()

    const ended = new Deferred()
    await lifetime.during(() => ended.promise, ended.resolve)
    this.#listing.stop()
    this.#directs.reviewBlocks.stop()
    this.#keeper.stop()
    this.#push.task.stop()
    this.#timelines.follower.stop()
    keyPackages.refill.stop()
    this.context.directory.stop()
    registration.repairRecord.stop()
    registration.withdrawals.task.stop()
    registration.expiry.stop()
    for (const actor of this.#actors.all()) actor.stop()
    await records.close().catch(error => emit({ kind: 'error', error: toData(toError(error, 'StoreFailed')) }))
    if (!hasCode(lifetime.reason, 'Closed')) emit({ kind: 'failed', error: toData(lifetime.reason) })
  }

  #receive(event: ServerEvent): void {
    if (event.kind === 'ready' || event.kind === 'disconnected') return this.#setOnline(event.kind === 'ready')
    if (event.kind === 'devices') return this.context.emit({ kind: 'mailbox' })
    if (!('convoId' in event)) return
    const actor = this.#actors.find(event.convoId)
    if (!actor) return this.#listing.refetch(event.convoId)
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
    for (const actor of this.#actors.all()) actor.doubtDevices()
    this.#actors.find(this.#shown)?.reviewDevices()
    this.#listing.refetch()
    this.context.api.session.noteConnected()
    this.#timelines.follower.review()
    this.context.keyPackages.check()
    this.#keeper.retry()
    this.#push.task.wake()
  }
}
