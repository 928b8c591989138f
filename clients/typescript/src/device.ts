import { Api } from './api.js'
import { Deferred, Lifetime, Task } from './async.js'
import { fromBase64, fromUtf8, importKey, seal, toBase64, toUtf8, unseal } from './bytes.js'
import type { Context } from './context.js'
import type { DeviceKey, Group, Signer } from './engine.js'
import { CatbirdError, hasCode, ignore, toData, toError } from './errors.js'
import type { IdentityStore } from './identity.js'
import { KeyPackages } from './keypackages.js'
import { Records } from './store.js'
import { subscribe, type ServerEvent } from './subscription.js'
import { tsMls } from './tsmls.js'
import type { Backend, Change, DeviceEvent, Operations, Options, Result } from './types.js'
import { Worker } from './worker.js'

// Typing indicators are not MLS messages, because each would use up a generation of the ratchet.
const ephemeralKey = async (group: Group) => importKey(await group.exportSecret('blue.catbird.mls.ephemeral'))
const TYPING = 'typing'

/** Owns the store and the connection, and routes calls and events to the workers of conversations. */
export class Device implements Operations, Backend {
  readonly #workers = new Map<string, Worker>()
  readonly #keyPackages: KeyPackages
  readonly #list = new Task(
    () => this.#fetchConversations(),
    error => this.context.report(error),
  )
  #connections = 0
  #listedConnections = 0
  #closed?: Promise<void>

  private constructor(private readonly context: Context) {
    this.#keyPackages = new KeyPackages(context)
  }

  static async open(options: Options, emit: (event: DeviceEvent) => void): Promise<Device> {
    const key = options.storeKey instanceof Uint8Array ? await importKey(options.storeKey) : options.storeKey
    const lifetime = new Lifetime()
    const store = await options.store.open().catch(error => Promise.reject(toError(error, 'StoreFailed')))
    const records = new Records(store, lifetime, key)
    try {
      const device = new Device(await createContext(options, lifetime, records, emit))
      await device.#load(options)
      device.#closed = device.#run()
      return device
    } catch (error) {
      await records.close()
      throw toError(error)
    }
  }

  async call<M extends keyof Operations>(method: M, ...args: Parameters<Operations[M]>): Promise<Result<M>> {
    this.context.lifetime.throwIfEnded()
    return Reflect.apply(this[method], this, args)
  }

  async close(): Promise<void> {
    this.context.lifetime.end(new CatbirdError('Closed', 'the client is closed'))
    await this.#closed
  }

  async announce() {
    for (const worker of this.#workers.values()) worker.state.announce()
    this.context.emit({ kind: 'online', online: this.context.online })
  }

  async change(convoId: string, change: Change) {
    if (change.kind !== 'create') return this.#worker(convoId).outbox.add(change)
    const worker = await this.#ensureWorker(convoId)
    try {
      await worker.outbox.add(change)
    } catch (error) {
      this.context.lifetime.throwIfEnded()
      worker.task.stop()
      this.#workers.delete(convoId)
      await worker.state.delete()
      await this.#saveIndex()
      throw error
    }
  }

  history(convoId: string, from: number) {
    return this.#worker(convoId).state.history(from)
  }

  async accept(convoId: string) {
    await this.context.api.call('acceptConvo', { convoId })
    await this.#worker(convoId).state.updateInfo({ accepted: true })
  }

  async markRead(convoId: string, seq = this.#worker(convoId).state.current.seq) {
    await this.context.api.call('updateRead', { convoId, seq })
  }

  async typing(convoId: string) {
    const { group } = this.#worker(convoId).state.current
    if (!group) return
    const payload = await seal(await ephemeralKey(group), this.context.signer.did, toUtf8(TYPING))
    await this.context.api.call('sendEphemeral', { convoId, payload: { $bytes: toBase64(payload) } }, 1)
  }

  async devices() {
    return (await this.context.api.call('getDevices', {})).devices.map(d => d.deviceId)
  }

  async removeDevice(deviceId: string) {
    await this.context.api.call('removeDevice', { deviceId })
    for (const worker of this.#workers.values()) worker.roster.invalidate()
  }

  async #load({ identity }: Options): Promise<void> {
    const { api, records, signer } = this.context
    await this.#keyPackages.load()
    if (!(await records.get('registered'))) {
      await identity.publish?.(publicPart(signer)).catch(error => Promise.reject(toError(error, 'IdentityUnavailable')))
      await this.#keyPackages.publish()
      await records.set('registered', true)
    }
    api.registered = true
    for (const id of (await records.get<string[]>('conversations')) ?? []) await this.#addWorker(id).state.load()
  }

  /** Runs until the lifetime ends, and then releases the store. */
  async #run(): Promise<void> {
    const { api, lifetime, records, report, emit } = this.context
    void subscribe(api, lifetime, event => this.#receive(event), report)
    for (const worker of this.#workers.values()) worker.task.wake()

    const ended = new Deferred()
    await lifetime.during(() => ended.promise, ended.resolve)
    this.#list.stop()
    this.#keyPackages.refill.stop()
    for (const worker of this.#workers.values()) worker.task.stop()
    await records.close().catch(error => emit({ kind: 'error', error: toData(toError(error, 'StoreFailed')) }))
    if (!hasCode(lifetime.reason, 'Closed')) emit({ kind: 'failed', error: toData(lifetime.reason) })
  }

  #receive(event: ServerEvent): void {
    if (event.kind === 'ready' || event.kind === 'disconnected') return this.#setOnline(event.kind === 'ready')
    if (!('convoId' in event)) return
    const worker = this.#workers.get(event.convoId)
    if (!worker) return this.#list.wake()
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
        return this.#list.wake()
      case 'read':
        return this.context.emit({ kind: 'read', convoId: worker.id, seq: event.seq })
      case 'ephemeral':
        // Payloads from another epoch cannot be decrypted.
        this.#receiveEphemeral(worker, event.sender, fromBase64(event.payload.$bytes)).catch(() => {})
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
    this.context.emit({ kind: 'online', online })
    if (!online) return
    this.#connections++
    for (const worker of this.#workers.values()) worker.roster.invalidate()
    this.#list.wake()
    this.#keyPackages.refill.wake()
  }

  async #fetchConversations(): Promise<void> {
    // Member lists are expensive, and only needed when events may have been lost.
    const connections = this.#connections
    const members = connections !== this.#listedConnections
    const unlisted = new Set([...this.#workers.values()].filter(w => w.state.current.info.status !== 'removed'))
    let cursor: string | undefined
    do {
      const page = await this.context.api.call('getConvos', { limit: 100, members, cursor })
      for (const view of page.conversations) {
        const worker = await this.#ensureWorker(view.id)
        unlisted.delete(worker)
        await worker.observe(view)
        // Consent carries over to the successor of a conversation.
        if (!view.accepted && view.replaces && this.#workers.get(view.replaces)?.state.current.info.accepted) {
          await this.accept(view.id).catch(ignore('NotMember', 'ConvoReplaced'))
        }
      }
      cursor = page.cursor
    } while (cursor)
    for (const worker of unlisted) worker.checkMembers()
    this.#listedConnections = connections
  }

  #worker(id: string): Worker {
    const worker = this.#workers.get(id)
    if (!worker) throw new CatbirdError('ConvoNotFound', `this device has no conversation ${id}`)
    return worker
  }

  #addWorker(id: string): Worker {
    const worker = new Worker(this.context, this.#keyPackages, this, id)
    this.#workers.set(id, worker)
    return worker
  }

  async #ensureWorker(id: string): Promise<Worker> {
    if (!this.#workers.has(id)) {
      this.#addWorker(id)
      await this.#saveIndex()
    }
    return this.#worker(id)
  }

  #saveIndex(): Promise<void> {
    return this.context.records.set('conversations', [...this.#workers.keys()])
  }
}

const publicPart = ({ did, deviceId, signatureKey }: DeviceKey): DeviceKey => ({
  did,
  deviceId,
  signatureKey: signatureKey.slice(),
})

async function createContext(
  options: Options,
  lifetime: Lifetime,
  records: Records,
  emit: Context['emit'],
): Promise<Context> {
  const engine = options.engine ?? (await tsMls())
  let signer = await records.get<Signer>('signer')
  if (signer === undefined) {
    signer = await engine.createSigner(options.did, options.deviceId)
    await records.set('signer', signer)
  }
  if (signer.did !== options.did || signer.deviceId !== options.deviceId) {
    throw new CatbirdError('StoreFailed', `the store belongs to ${signer.did}#${signer.deviceId}`)
  }
  const identityStore: IdentityStore = {
    get: key => records.get(`identity/${key}`),
    set: (key, value) => records.set(`identity/${key}`, value),
  }

  function report(error: unknown, convoId?: string) {
    if (!lifetime.reason) emit({ kind: 'error', convoId, error: toData(error) })
  }

  async function verify(device: DeviceKey) {
    const name = `${device.did}#${device.deviceId}`
    const trusted = await options.identity.verify(publicPart(device), identityStore).catch(cause => {
      throw new CatbirdError('IdentityUnavailable', `cannot verify ${name}: ${cause}`, { cause })
    })
    if (!trusted) report(new CatbirdError('UntrustedDevice', `the key of ${name} is not trusted`))
    return trusted
  }

  return { api: new Api(options, lifetime), engine, lifetime, records, signer, online: false, emit, report, verify }
}
