import { randomId } from './bytes.js'
import { Conversation, type Owner } from './conversation.js'
import { Device } from './device.js'
import { CatbirdError, fromData } from './errors.js'
import { SharedDevice } from './tabs.js'
import type { Backend, ConversationInfo, DeviceEvent, Options } from './types.js'

/** The events of a client, and the arguments of their listeners. */
export interface Events {
  /** The account has created a conversation or was added to one. See conversations() for the stored ones. */
  conversation: [conversation: Conversation]
  /** The `info` of a conversation has changed. */
  change: [conversation: Conversation]
  /** The account has left or was removed. */
  removed: [conversation: Conversation]
  /** A device of this account has read up to `seq`. */
  read: [conversation: Conversation, seq: number]
  typing: [conversation: Conversation, did: string]
  online: [online: boolean]
  /** Background work has failed, or a message was dropped. The client continues. */
  error: [error: CatbirdError, conversation?: Conversation]
  /** The client has stopped. The code is usually Closed, DeviceRemoved or StoreFailed. */
  close: [reason: CatbirdError]
}

/** One device of an account. */
export class Catbird {
  readonly #conversations = new Map<string, Conversation>()
  readonly #listeners = new Set<{ event: keyof Events; listener: (...args: never) => void }>()
  readonly #owner: Owner
  #backend!: Backend
  #online = false
  #closed = false

  private constructor(
    readonly did: string,
    readonly deviceId: string,
  ) {
    this.#owner = {
      did,
      call: (method, ...args) => this.#backend.call(method, ...args),
      conversation: id => this.conversation(id),
    }
  }

  /**
   * Opens the store and connects in the background. With an empty store it first registers the device,
   * which then joins the account's conversations. Otherwise it also works offline.
   */
  static async open(options: Options): Promise<Catbird> {
    if (!/^[\w.~-]{1,64}$/.test(options.deviceId))
      throw new CatbirdError('InvalidRequest', 'deviceId must have 1 to 64 URL-safe characters')
    const client = new Catbird(options.did, options.deviceId)
    const receive = (event: DeviceEvent) => client.#receive(event)
    const { sharedName } = options.store
    client.#backend = sharedName ? new SharedDevice(sharedName, options, receive) : await Device.open(options, receive)
    await client.#backend.call('announce')
    return client
  }

  /** Whether the client is connected and receives live events. */
  get online(): boolean {
    return this.#online
  }

  /** Returns all conversations in the store, including removed and replaced ones. */
  conversations(): Conversation[] {
    return [...this.#conversations.values()]
  }

  /** Returns a conversation from the store, or throws ConvoNotFound. */
  conversation(id: string): Conversation {
    const conversation = this.#conversations.get(id)
    if (!conversation) throw new CatbirdError('ConvoNotFound', `this device has no conversation ${id}`)
    return conversation
  }

  /** Creates a conversation with up to 99 other accounts. Each must have opened a client before. */
  async create({ name = '', members = [] }: { name?: string; members?: string[] } = {}): Promise<Conversation> {
    const id = randomId()
    await this.#backend.call('change', id, { kind: 'create', id, name, dids: [...members] })
    return this.conversation(id)
  }

  /** Returns the ids of the account's devices. */
  devices(): Promise<string[]> {
    return this.#backend.call('devices')
  }

  /**
   * Removes a device from the account. In each conversation, the next sender removes its keys.
   * If the device was stolen, also end its PDS session and delete its identity record.
   */
  removeDevice(deviceId: string): Promise<void> {
    return this.#backend.call('removeDevice', deviceId)
  }

  /** Adds a listener, and returns a function that removes it. */
  on<E extends keyof Events>(event: E, listener: (...args: Events[E]) => void): () => void {
    const entry = { event, listener }
    this.#listeners.add(entry)
    return () => void this.#listeners.delete(entry)
  }

  /** Disconnects and releases the store. Unsent changes reject with Closed, but continue after the next open(). */
  async close(): Promise<void> {
    this.#stop(new CatbirdError('Closed', 'the client is closed'))
    await this.#backend.close()
  }

  #stop(reason: CatbirdError): void {
    if (this.#closed) return
    this.#closed = true
    this.#online = false
    for (const conversation of this.#conversations.values()) conversation.update(conversation.info, reason)
    this.#emit('close', reason)
  }

  #receive(event: DeviceEvent): void {
    if (this.#closed) return
    const conversation = 'convoId' in event && event.convoId ? this.#conversations.get(event.convoId) : undefined
    switch (event.kind) {
      case 'info':
        return this.#update(event.info)
      case 'read':
        return conversation && this.#emit('read', conversation, event.seq)
      case 'typing':
        return conversation && this.#emit('typing', conversation, event.did)
      case 'error':
        return this.#emit('error', fromData(event.error), conversation)
      case 'failed':
        return this.#stop(fromData(event.error))
      case 'online':
        if (this.#online !== event.online) this.#emit('online', event.online)
        this.#online = event.online
    }
  }

  #update(info: ConversationInfo): void {
    const known = this.#conversations.get(info.id)
    const wasMember = known !== undefined && known.info.status !== 'removed'
    const isMember = info.status !== 'removed'
    const conversation = known ?? new Conversation(this.#owner, info)
    this.#conversations.set(info.id, conversation)
    conversation.update(info)
    if (isMember !== wasMember) this.#emit(isMember ? 'conversation' : 'removed', conversation)
    this.#emit('change', conversation)
  }

  // Each listener runs in its own microtask, so that its exceptions cannot interrupt the device.
  #emit<E extends keyof Events>(name: E, ...args: Events[E]): void {
    for (const { event, listener } of this.#listeners) {
      if (event === name) queueMicrotask(() => Reflect.apply(listener, undefined, args))
    }
  }
}
