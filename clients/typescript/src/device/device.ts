import type { Context, WorkerContext } from '../account/context.js'
import { Directory } from '../account/directory.js'
import { findReachable } from '../account/invitees.js'
import { KeyPackages } from '../account/keypackages.js'
import { Lookups } from '../account/lookups.js'
import { Registration } from '../account/registration.js'
import { subscribe, type ServerEvent } from '../account/subscription.js'
import { Api, type ConvoView } from '../api/api.js'
import { listBlocks } from '../api/blocks.js'
import type { Input } from '../api/http.js'
import { Deferred, Lifetime, Task, within } from '../base/async.js'
import { fromUtf8, importKey, seal, toBase64, toUtf8, unseal } from '../base/bytes.js'
import { CatbirdError, forApp, hasCode, ignore, toData, toError } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import type { Composed } from '../content/compose.js'
import type { Group, Signer } from '../mls/engine.js'
import type { Loss } from '../mls/header.js'
import { tsMls } from '../mls/tsmls.js'
import type { Change, DeviceEvent, Options, Unconfirmed } from '../model/types.js'
import { checkEquals } from '../protection/pair.js'
import { migrate } from '../state/migrations.js'
import { Records, STORE_TIMEOUT_MS } from '../store/store.js'
import { adoptArchived } from '../timeline/archived.js'
import { Timelines } from '../timeline/timelines.js'
import type { Action, Archived, ArchivedConversation, Query } from '../timeline/types.js'
import { devicesIn, safetyNumberIn } from '../trust/safety.js'
import { Directs } from './direct.js'
import type { Backend, Operations, Result } from './operations.js'
import { Worker } from './worker.js'

// Typing indicators are not MLS messages, because each would use up a generation of the ratchet.
const ephemeralKey = async (group: Group) => importKey(await group.exportSecret('blue.catbird.mls.ephemeral'))
const TYPING = 'typing'
// With more changed conversations than this, listing all of them needs fewer requests.
const MAX_FETCHED_SINGLY = 100

/** Owns the store and the connection, and routes calls and events to the workers of conversations. */
export class Device implements Operations, Backend {
  readonly #workers = new Map<string, Worker>()
  readonly #list = new Task(
    () => this.#fetchConversations(),
    error => this.context.report(error),
  )
  /** The conversations to fetch, or undefined if events may have been lost and all of them must be listed. */
  #changed?: Set<string>
  #closed?: Promise<void>
  #lastBlock: Promise<unknown> = Promise.resolve()
  #directs?: Directs

  readonly #timelines: Timelines

  private constructor(
    private readonly context: WorkerContext,
    { readReceipts = false }: Options,
  ) {
    this.#timelines = new Timelines(context, id => this.#worker(id).outbox, readReceipts)
  }

  static async open(options: Options, emit: (event: DeviceEvent) => void): Promise<Device> {
    const key = options.storeKey instanceof Uint8Array ? await importKey(options.storeKey) : options.storeKey
    const lifetime = new Lifetime()
    const store = await openStore(options)
    const records = new Records(store, lifetime, key)
    try {
      const observe = (event: DeviceEvent) => {
        if (event.kind === 'device') device.#timelines.noteDevice(event.device)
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
    try {
      return await Reflect.apply(this[method], this, args)
    } catch (error) {
      throw error instanceof CatbirdError ? forApp(error) : error
    }
  }

  async close(): Promise<void> {
    this.context.lifetime.end(new CatbirdError('Closed', 'the client is closed'))
    await this.#closed
  }

  async announce() {
    for (const worker of this.#workers.values()) worker.state.announce()
    for (const convoId of this.#workers.keys()) this.context.emit({ kind: 'timeline', convoId })
    this.context.emit({ kind: 'online', online: this.context.online })
    this.context.emit({ kind: 'signedOut', signedOut: this.context.api.session.signedOut })
  }

  async change(convoId: string, change: Change) {
    if (change.kind !== 'create') checkEquals(this.#worker(convoId).state.current.info, change, this.context.signer.did)
    if (change.kind !== 'create') return this.#worker(convoId).outbox.add(change)
    await this.#ensureWorkers([convoId])
    const worker = this.#worker(convoId)
    try {
      await worker.outbox.add(change)
    } catch (error) {
      this.context.lifetime.throwIfEnded()
      worker.task.stop()
      this.#workers.delete(convoId)
      await this.#timelines.follower.forget(convoId)
      await worker.state.delete()
      await this.#saveIndex()
      throw error
    }
  }

  /** Makes the next commit of a conversation report a loss in its predecessor. */
  async reportLoss(convoId: string, loss: Loss): Promise<void> {
    await this.#ensureWorkers([convoId])
    const worker = this.#worker(convoId)
    await worker.state.update({ loss: { ...loss, after: loss.until - 1, notice: 'due' } })
    worker.task.wake()
  }

  history(convoId: string, from: number) {
    return this.#worker(convoId).state.history(from)
  }

  post(convoId: string, changeId: string, message: Composed, named: boolean) {
    return this.#timelines.post(convoId, changeId, message, named)
  }

  act(convoId: string, changeId: string, action: Action) {
    return this.#timelines.act(convoId, changeId, action)
  }

  timeline(convoId: string, query: Query) {
    return this.#timelines.slice(convoId, query)
  }

  entry(convoId: string, id: string) {
    return this.#timelines.entry(convoId, id)
  }

  reportMessage(convoId: string, id: string, reason: string) {
    return this.#timelines.report(convoId, id, reason)
  }

  clearHistory(convoId: string) {
    return this.#timelines.clear(convoId)
  }

  exportMessages(convoId: string, cursor?: string) {
    return this.#timelines.export(convoId, cursor)
  }

  async importMessages(conversation: ArchivedConversation, messages: Archived[]) {
    const isNew = !this.#workers.has(conversation.id)
    const { state } = isNew ? this.#addWorker(conversation.id) : this.#worker(conversation.id)
    await adoptArchived(state, conversation, this.context.signer.did, isNew)
    if (isNew) await this.#saveIndex()
    await this.#timelines.import(conversation.id, messages)
  }

  async accept(convoId: string) {
    await this.#worker(convoId).accept()
  }

  approve(convoId: string, shown: Unconfirmed) {
    return this.#worker(convoId).guard.approve(shown)
  }

  async inviter(convoId: string) {
    const { roster } = this.#worker(convoId)
    await roster.refresh().catch(ignore('NotMember', 'ConvoNotFound'))
    return roster.addedBy(this.context.signer.did)?.split('#')[0]
  }

  refetch(convoId: string): void {
    this.#fetchLater(convoId)
  }

  async markRead(convoId: string, seq = this.#worker(convoId).state.current.seq) {
    await this.#timelines.markRead(convoId, seq)
  }

  async typing(convoId: string) {
    const { group, info } = this.#worker(convoId).state.current
    if (!group || !info.accepted) return
    const payload = await seal(await ephemeralKey(group), this.context.signer.did, toUtf8(TYPING))
    await this.context.api.call('sendEphemeral', { convoId, payload: { $bytes: toBase64(payload) } }, 1)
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

  block(did: string) {
    return this.#changeBlock('blockAccount', did)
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

  direct(did: string) {
    this.#directs ??= new Directs(this.context, {
      workers: this.#workers,
      change: (convoId, change) => this.change(convoId, change),
      fetch: convoId => this.#fetchPage({ convoId }),
    })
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
    return devicesIn(this.context, this.#worker(convoId).state.current, did)
  }

  safetyNumber(convoId: string, did: string) {
    return safetyNumberIn(this.context, this.#worker(convoId).state.current, did)
  }

  async removeDevice(deviceId: string) {
    try {
      await this.context.registration.removeDevice(deviceId)
    } finally {
      for (const worker of this.#workers.values()) worker.roster.invalidate()
    }
  }

  async #load(): Promise<void> {
    const { keyPackages, records, registration } = this.context
    await keyPackages.load()
    await registration.load()
    for (const id of (await records.get<string[]>('conversations')) ?? []) await this.#addWorker(id).state.load()
    await this.#timelines.follower.load()
  }

  /** Runs until the lifetime ends, and then releases the store. */
  async #run(): Promise<void> {
    const { keyPackages, lifetime, records, registration, emit } = this.context
    void subscribe(this.context, event => this.#receive(event))
    registration.repairRecord.wake()
    registration.withdrawals.task.wake()
    this.#timelines.follower.review()
    for (const worker of this.#workers.values()) worker.task.wake()

    const ended = new Deferred()
    await lifetime.during(() => ended.promise, ended.resolve)
    this.#list.stop()
    this.#timelines.follower.stop()
    keyPackages.refill.stop()
    this.context.directory.stop()
    registration.repairRecord.stop()
    registration.withdrawals.task.stop()
    for (const worker of this.#workers.values()) worker.task.stop()
    await records.close().catch(error => emit({ kind: 'error', error: toData(toError(error, 'StoreFailed')) }))
    if (!hasCode(lifetime.reason, 'Closed')) emit({ kind: 'failed', error: toData(lifetime.reason) })
  }

  #receive(event: ServerEvent): void {
    if (event.kind === 'ready' || event.kind === 'disconnected') return this.#setOnline(event.kind === 'ready')
    if (event.kind === 'devices') return this.context.emit({ kind: 'mailbox' })
    if (!('convoId' in event)) return
    const worker = this.#workers.get(event.convoId)
    if (!worker) return this.#fetchLater(event.convoId)
    switch (event.kind) {
      case 'message': {
        const { seq, ciphertext } = event.message
        worker.log.notify(seq, ciphertext && { ...event.message, ciphertext })
        return worker.task.wake()
      }
      case 'changed':
        worker.log.notify(event.lastSeq)
        return worker.task.wake()
      case 'convo':
      case 'welcome':
        worker.checkMembers()
        return this.#fetchLater(worker.id)
      case 'read':
        this.#timelines.noteRead(worker.id, event.seq)
        return this.context.emit({ kind: 'read', convoId: worker.id, seq: event.seq })
      case 'ephemeral':
        // Payloads from another epoch cannot be decrypted.
        this.#receiveEphemeral(worker, event.sender, bytesOf(event.payload)).catch(() => {})
    }
  }

  async #receiveEphemeral(worker: Worker, did: string, payload: Uint8Array): Promise<void> {
    const { group } = worker.state.current
    if (!group || did === this.context.signer.did) return
    const content = fromUtf8(await unseal(await ephemeralKey(group), did, payload))
    if (content === TYPING) this.context.emit({ kind: 'typing', convoId: worker.id, did })
  }

  #setOnline(online: boolean): void {
    if (this.context.lifetime.reason) return
    this.context.online = online
    this.context.api.interruptions++
    this.context.emit({ kind: 'online', online })
    if (!online) return
    for (const worker of this.#workers.values()) worker.roster.invalidate()
    this.#changed = undefined
    this.#list.wake()
    this.#timelines.follower.review()
    this.context.keyPackages.check()
  }

  #fetchLater(convoId: string): void {
    if (this.#changed && this.#changed.add(convoId).size > MAX_FETCHED_SINGLY) this.#changed = undefined
    this.#list.wake()
  }

  async #fetchConversations(): Promise<void> {
    const changed = this.#changed
    this.#changed = new Set()
    try {
      let allKnown = changed !== undefined
      if (!changed) await this.#listAll()
      for (const convoId of changed ?? []) {
        await this.#fetchPage({ convoId })
        allKnown &&= this.#workers.has(convoId)
      }
      if (!allKnown) await this.#findPastInvitations()
    } catch (error) {
      this.#changed = undefined
      throw error
    }
  }

  async #listAll(): Promise<void> {
    const unlisted = new Set([...this.#workers.values()].filter(w => w.state.current.info.status !== 'removed'))
    let cursor: string | undefined
    do {
      const page = await this.#fetchPage({ limit: 100, cursor })
      for (const view of page.conversations) unlisted.delete(this.#worker(view.id))
      cursor = page.cursor
    } while (cursor)
    for (const worker of unlisted) worker.checkMembers()
  }

  async #fetchPage(query: { convoId?: string; limit?: number; cursor?: string }) {
    const asOf = { interruptions: this.context.api.interruptions, time: performance.now() }
    const page = await this.context.api.call('getConvos', query)
    await this.#ensureWorkers(page.conversations.map(view => view.id))
    for (const view of page.conversations) await this.#observe(view, asOf)
    return page
  }

  async #observe(view: ConvoView, asOf: Parameters<Worker['observe']>[1]): Promise<void> {
    const worker = this.#worker(view.id)
    const { info, anchor } = worker.state.current
    // Consent carries over to the successor of a conversation. It also holds if a restore has undone it, which is
    // the case unless the account was added again after the last entry that this device has read.
    const joinedAt = view.members?.find(member => member.did === this.context.signer.did)?.joinedAt
    const undone = info.accepted && joinedAt !== undefined && joinedAt <= (anchor?.createdAt ?? '')
    const inherited = view.replaces !== undefined && this.#workers.get(view.replaces)?.state.current.info.accepted
    await this.#inherit(view.replaces, view.id)
    await this.#inherit(view.id, view.replacedBy)
    if (!view.accepted && (undone || inherited)) await worker.renewConsent().catch(ignore('NotMember', 'ConvoReplaced'))
    this.#timelines.observe(view)
    await worker.observe(view, asOf)
  }

  /** The server must not be able to bring in a reader through a successor, whichever side it links, and in whatever order. */
  async #inherit(predecessor?: string, successor?: string): Promise<void> {
    const before = this.#workers.get(predecessor ?? '')?.state.current
    if (!before?.proven || successor === undefined) return
    await this.#ensureWorkers([successor])
    const { guard, state } = this.#worker(successor)
    if (!(await guard.inherit(before))) return
    const later = [...this.#workers.values()].filter(worker => worker.state.current.info.replaces === successor)
    for (const id of [state.current.info.replacedBy, ...later.map(worker => worker.id)])
      await this.#inherit(successor, id)
  }

  /** Finds the conversations to which the account was added, and from which it was removed, while this device was away. */
  async #findPastInvitations(): Promise<void> {
    const { api, signer } = this.context
    let cursor: string | undefined
    do {
      const page = await api.call('getWelcomes', { deviceId: signer.deviceId, former: true, limit: 100, cursor })
      const ids = page.welcomes.map(welcome => welcome.convoId)
      const past = ids.filter(id => (this.#workers.get(id)?.state.current.info.status ?? 'removed') === 'removed')
      await this.#ensureWorkers(past)
      for (const { convoId, accepted } of page.welcomes)
        if (accepted && past.includes(convoId)) await this.#worker(convoId).state.updateInfo({ accepted })
      for (const id of past) this.#worker(id).checkMembers()
      cursor = page.cursor
    } while (cursor)
  }

  #worker(id: string): Worker {
    const worker = this.#workers.get(id)
    if (!worker) throw new CatbirdError('ConvoNotFound', `this device has no conversation ${id}`)
    return worker
  }

  #addWorker(id: string): Worker {
    const worker = new Worker(this.context, this, id)
    this.#workers.set(id, worker)
    this.#timelines.follower.follow(worker.state)
    return worker
  }

  async #ensureWorkers(ids: string[]): Promise<void> {
    const known = this.#workers.size
    for (const id of ids) if (!this.#workers.has(id)) this.#addWorker(id)
    if (this.#workers.size > known) await this.#saveIndex()
  }

  #saveIndex(): Promise<void> {
    return this.context.records.set('conversations', [...this.#workers.keys()])
  }
}

async function openStore({ store }: Options) {
  const opening = store.open()
  try {
    return await within(STORE_TIMEOUT_MS, opening)
  } catch (error) {
    opening.then(late => late.close()).catch(() => {}) // A store that opens after the timeout must not stay locked.
    throw toError(error, 'StoreFailed')
  }
}

export async function createContext(
  options: Options,
  lifetime: Lifetime,
  records: Records,
  emit: Context['emit'],
  api = new Api(options, lifetime),
): Promise<WorkerContext> {
  await migrate(records, options)
  const engine = options.engine ?? (await tsMls())
  let signer = await records.get<Signer>('device')
  if (signer === undefined) {
    signer = await engine.createSigner(options.did, options.deviceId)
    await records.set('device', signer)
  }

  // Queued changes outlast a sign-out, but only the user can end it.
  function report(error: unknown, convoId?: string) {
    const data = toData(forApp(error))
    if (!lifetime.reason)
      emit({ kind: 'error', convoId, error: { ...data, temporary: data.temporary && data.code !== 'SignedOut' } })
  }

  api.session.onChange = () => emit({ kind: 'signedOut', signedOut: api.session.signedOut })
  const lookups = new Lookups(options.identity, { lifetime, records, report })
  const { protection = 'preferred' } = options
  const base = { api, engine, lifetime, lookups, records, signer, online: false, protection, emit, report }
  const context: Context = Object.assign(base, { directory: new Directory(base) })
  const keyPackages = new KeyPackages(context)
  return Object.assign(context, { keyPackages, registration: new Registration(context, options, keyPackages) })
}
