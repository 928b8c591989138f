import { withAccount } from '../account/account.js'
import { AccountDeletion, exportAccount } from '../account/accountdata.js'
import { CallOrder } from '../atproto/callorder.js'
import { Handles } from '../atproto/handles.js'
import { checkJoinLink } from '../atproto/joinlink.js'
import { Lifetime, within } from '../base/async.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, fromData } from '../base/errors.js'
import { Device } from '../device/device.js'
import { requestFor } from '../device/joinlinks.js'
import type { Backend } from '../device/operations.js'
import { signOut } from '../device/signout.js'
import { SharedDevice } from '../device/tabs.js'
import type { FileGateway } from '../files/files.js'
import { Slots } from '../files/slots.js'
import { networkOf } from '../files/transfer.js'
import {
  checkDid,
  checkDids,
  checkList,
  checkListedDeviceId,
  checkOptions,
  checkPolicy,
  checkProfile,
  checkRetire,
  trim,
} from '../model/input.js'
import type { JoinRequest, OwnJoinRequest, PrivateService } from '../model/joining.js'
import type { Person } from '../model/person.js'
import { checkSubscription, type PushOptions, type PushOutcome, type PushSubscriptionData } from '../model/push.js'
import type { DeviceEvent } from '../model/internal.js'
import type {
  AccountOptions,
  ConversationInfo,
  CreateOptions,
  DeviceInfo,
  FileUsage,
  Gap,
  NewDevice,
  Options,
  Removal,
  RemoveDeviceOptions,
  Retention,
} from '../model/types.js'
import { changeExtras } from '../protection/extras.js'
import type { MessageEntry } from '../timeline/types.js'
import { Conversation, type Owner } from './conversation.js'
import { Dispatcher, type HandlerOptions, type Host, type MessageHandler } from './handler.js'
import { inboxOf } from './inbox.js'
import { newMessages, Reader, type NewMessage, type NewMessageOptions } from './incoming.js'
import { search, type SearchOptions } from './search.js'
import { UnknownFields } from './unknownfields.js'

const MAX_INVITED = 99
const MAX_ASKED = 1000
const WIND_UP_TIMEOUT_MS = 5000
const CONCURRENT_STAGING = 2
/** How long close() waits for the files that the app has just posted to be stored. */
const STAGING_TIMEOUT_MS = 30_000

/** A message that search() has found, and the conversation whose timeline shows it. */
export interface SearchResult {
  conversation: Conversation
  entry: MessageEntry
}

/** The events of a client, with the arguments of their listeners. For messages, use timeline() or handleMessages(). */
export interface Events {
  /** The account has created a conversation or was added to one. See conversations() for the stored ones. */
  conversation: [conversation: Conversation]
  /** The `info` of a conversation has changed. */
  change: [conversation: Conversation]
  /** Entries may have changed. Timelines follow by themselves, but results of search() and entry() do not. */
  timeline: [conversation: Conversation]
  /** The account has left or was removed. */
  removed: [conversation: Conversation]
  /** forget() has deleted the conversation from this device. */
  forgotten: [conversation: Conversation]
  /** Messages are missing. The gap is also stored in `info.gaps`. */
  gap: [conversation: Conversation, gap: Gap]
  /** A device of this account has read up to `seq`. */
  read: [conversation: Conversation, seq: number]
  /** A member is typing. No event marks the end. */
  typing: [conversation: Conversation, did: string]
  /** This account or a contact has a new device or key. Show it: anybody who can sign in can add one. */
  device: [device: NewDevice]
  /** A lookup that person() has started has found another handle, name or picture. */
  person: [person: Person]
  /** The results of joinRequests() or ownJoinRequests() may have changed. It also follows each connect. */
  requests: []
  /** removeDevice() has ended the removed device's invitation links to these groups, with their requests. */
  linksEnded: [conversations: Conversation[]]
  /** @internal */
  mailbox: []
  online: [online: boolean]
  /** The user must sign in, or has done so. The client keeps its queued changes, and resumes once token() works. */
  signedOut: [signedOut: boolean]
  /** `deviceRemoved` or `accountDeleted` has changed. The client stays open. */
  deviceRemoved: [removed: boolean]
  /** Background work has failed, or a message was dropped. The client continues. */
  error: [error: CatbirdError, conversation?: Conversation]
  /** The client has stopped. The code is usually `Closed`, DeviceRemoved or StoreFailed. */
  close: [reason: CatbirdError]
}

/** One device of an account. */
export class Catbird {
  readonly #conversations = new Map<string, Conversation>()
  readonly #listeners = new Set<{ event: keyof Events; listener: (...args: never) => void }>()
  readonly #owner: Owner
  readonly #options: Options
  readonly #handles: Handles
  readonly #order = new CallOrder()
  /** @internal */
  readonly gateway: FileGateway & Pick<Backend, 'call'>
  #backend!: Backend
  #deletion?: AccountDeletion
  #online = false
  #signedOut = false
  #removal?: Removal
  #closed = false

  private constructor(
    readonly did: string,
    readonly deviceId: string,
    options: Options,
  ) {
    const call: Backend['call'] = (method, ...args) => this.#backend.call(method, ...args)
    this.gateway = {
      call,
      options: networkOf(options),
      lifetime: new Lifetime(),
      staging: new Slots(CONCURRENT_STAGING),
    }
    this.#options = options
    this.#handles = new Handles(options.identity, this.gateway.lifetime)
    this.#owner = {
      did,
      handles: this.#handles,
      unknownFields: new UnknownFields(),
      gateway: this.gateway,
      call,
      conversation: id => this.conversation(id),
      report: (error, conversation) => this.#emit('error', error, conversation),
    }
  }

  /**
   * Opens the store and connects in the background. With an empty store, it first registers the device, which then
   * joins the account's conversations. Otherwise it also works offline. Throws StoreLocked, StoreFailed, StoreTooNew,
   * or TooManyDevices if the account has 10 others.
   */
  static async open(options: Options): Promise<Catbird> {
    options = checkOptions(options)
    const client = new Catbird(options.did, options.deviceId, options)
    const receive = (event: DeviceEvent) => client.#receive(event)
    const { sharedName } = options.store
    client.#backend = sharedName ? new SharedDevice(sharedName, options, receive) : await Device.open(options, receive)
    await client.#backend.call('announce').catch(async (error: unknown) => {
      await client.close()
      throw error
    })
    return client
  }

  /** Returns the account's devices, without opening or registering one. */
  static listDevices(options: AccountOptions): Promise<DeviceInfo[]> {
    return withAccount(options, account => account.listDevices())
  }

  /** Removes a device from the account, without opening one. After IdentityUnavailable, call it again. */
  static removeDevice(options: AccountOptions, deviceId: string, how?: RemoveDeviceOptions): Promise<void> {
    return withAccount(options, account =>
      account.removeDevice(checkListedDeviceId(deviceId), { retire: checkRetire(how) }),
    )
  }

  /**
   * Asks to join without opening a device, so the user must accept the resulting invitation. A private service admits
   * the account if the link's creator may invite.
   */
  static async askToJoin(options: AccountOptions, link: string): Promise<void> {
    const checked = checkJoinLink(link)
    await withAccount(options, async (_, api) => {
      const request = await requestFor(checked, checkDid(options.did))
      api.session.link = request
      await api.call('requestToJoin', request)
    })
  }

  /** Returns what the server stores about the account, without opening or registering a device. */
  static exportAccount(options: AccountOptions): Promise<Blob> {
    return exportAccount(options)
  }

  /** Erases the account at the server and withdraws its devices' records, without opening or registering one. */
  static deleteAccount(options: AccountOptions): Promise<void> {
    return new AccountDeletion(options).run()
  }

  /** Whether the user must sign in before the client can connect. */
  get signedOut(): boolean {
    return this.#signedOut
  }

  /** With staySignedIn: whether the server says that this device was removed. Stored messages stay readable. */
  get deviceRemoved(): boolean {
    return this.#removal !== undefined
  }

  /** Whether the server says that the account was deleted. Ask the user before you erase anything. */
  get accountDeleted(): boolean {
    return this.#removal === 'account'
  }

  /** Whether the client is connected and receives live events. */
  get online(): boolean {
    return this.#online
  }

  /** Reconnects at once, and catches up. Call it when the app returns to the foreground or the network changes. */
  reconnect(): void {
    this.#backend.call('reconnect').catch(() => undefined)
  }

  /** Returns all conversations in the store, including removed and replaced ones. */
  conversations(): Conversation[] {
    return [...this.#conversations.values()]
  }

  /** Returns the chats and invitations to show, newest first. Call it again after `change` and `forgotten`. */
  inbox(): Conversation[] {
    return inboxOf(this.#conversations)
  }

  /**
   * Returns inbox() once the server has listed the conversations, which a new device lacks at first. Names can arrive
   * later. Throws TimedOut after 30 seconds without progress, or 10 offline.
   */
  async loadInbox(): Promise<Conversation[]> {
    await this.#backend.call('loadInbox')
    return this.inbox()
  }

  /** Like loadInbox(), but also waits up to 10 seconds for what is new, so that names and members are current. */
  async catchUp(): Promise<void> {
    await this.loadInbox()
    await this.#backend.call('catchUp')
  }

  /**
   * Yields what other accounts write in accepted conversations, each conversation in order. The first call on a store
   * starts with what has arrived since open(), and later calls continue from a stored position. A message counts as
   * handled when you ask for the next one, so the current one comes again after a crash, an exception or `break`. A
   * second reader gets InvalidRequest, or waits if it is in another tab.
   */
  messages(options: NewMessageOptions = {}): AsyncGenerator<NewMessage, void> {
    return newMessages(this, this.#owner, this.#options.store.sharedName, options)
  }

  /**
   * Calls `handler` for each message that messages() would yield, from the same stored position. Conversations are
   * handled concurrently, and the messages of each in order. A call that throws or takes too long is repeated. Resolves
   * when the client closes, or when the signal is aborted and the running calls have finished.
   */
  async handleMessages(handler: MessageHandler, options: HandlerOptions = {}): Promise<void> {
    const host: Host = {
      did: this.did,
      lifetime: this.gateway.lifetime,
      openReader: given => new Reader(this, this.#owner, this.#options.store.sharedName, given, false),
      isOnline: () => this.#online,
      report: (error, conversation) => {
        // The app's own exceptions must not go unnoticed.
        if (![...this.#listeners].some(({ event }) => event === 'error')) console.warn(error)
        this.#emit('error', error, conversation)
      },
    }
    await new Dispatcher(host, handler, options).run()
  }

  /** Returns a conversation from the store, or throws ConvoNotFound. */
  conversation(id: string): Conversation {
    const conversation = this.#conversations.get(id)
    if (!conversation) throw new CatbirdError('ConvoNotFound', `this device has no conversation ${id}`)
    return conversation
  }

  /** Yields the messages of all conversations that have all words of the query, newest first. */
  async *search(query: string, options: SearchOptions = {}): AsyncGenerator<SearchResult, void> {
    for await (const { convoId, entry } of search(this.#owner.call, query, options)) {
      const conversation = this.#conversations.get(convoId)
      if (conversation) yield { conversation, entry }
    }
  }

  /**
   * Creates a conversation with up to 99 other accounts. Throws NoKeyPackages if one has never opened a client. With a
   * description, a picture, a policy or `history`, it is protected even if that leaves out older devices.
   */
  async create({ members = [], policy, ...profile }: CreateOptions = {}): Promise<Conversation> {
    const id = randomId()
    const { name = '', description, picture, history } = checkProfile(profile)
    const extras = history ? changeExtras(new Uint8Array(), { history }) : undefined
    const more = { description, picture: picture ?? undefined, policy: policy && checkPolicy(policy), extras }
    const protect = Object.values(more).some(Boolean) || undefined
    await this.#order.run(this.#handles.toDids(checkList(members), MAX_INVITED + 1), found => {
      const dids = checkDids(found, MAX_INVITED, [this.did])
      return this.#backend.call('change', id, { kind: 'create', id, name, dids, protect, ...more })
    })
    return this.conversation(id)
  }

  /**
   * Returns the one conversation with that account, and creates or accepts it if necessary. It invites an account that
   * has left again. Offline, it returns only a stored conversation. Throws NoKeyPackages if the account has no device
   * or has blocked you, NotAuthorized if you have blocked it, and UnconfirmedMembers if the server names a group with a
   * third account.
   */
  async direct(did: string): Promise<Conversation> {
    const id = await this.#order.run(this.#handles.toDids([did]), ([other]) => {
      if (other === this.did)
        throw new CatbirdError('InvalidRequest', 'direct() needs another account; for notes to yourself, use create()')
      return this.#backend.call('direct', checkDid(other))
    })
    return this.conversation(id)
  }

  /**
   * Asks the creator of an invitation link for an invitation, which this device accepts by itself unless `protection`
   * is `strict`. Returns the id of the conversation if the account is in it already. Throws LinkNotFound, LinkFull or
   * CreatorBlocked.
   */
  async askToJoin(link: string): Promise<string | undefined> {
    return this.#backend.call('askToJoin', checkJoinLink(link))
  }

  /** Returns the requests of this account that still wait, and with `ended`, those that will get no answer. */
  ownJoinRequests(options?: { ended?: boolean }): Promise<OwnJoinRequest[]> {
    return this.#backend.call('ownJoinRequests', options?.ended === true)
  }

  /** Withdraws a result of ownJoinRequests(), unless it no longer waits. The account can ask again. */
  withdrawJoinRequest({ creator, at }: OwnJoinRequest): Promise<void> {
    return this.#backend.call('withdrawJoinRequest', creator, at)
  }

  /** Returns who asks to join through this account's links, or with `all` also through other admins', oldest first. */
  joinRequests(options?: { all?: boolean }): Promise<JoinRequest[]> {
    return this.#backend.call('joinRequests', options?.all === true)
  }

  /** Returns whether this account's links admit new people to a private service, or undefined on a public one. */
  privateService(): Promise<PrivateService | undefined> {
    return this.#backend.call('privateService')
  }

  /** Returns the DID of a handle, a profile's URL or a DID. Throws HandleNotFound. */
  resolve(account: string): Promise<string> {
    return this.#handles.toDid(account)
  }

  /** Returns the verified handle of an account, if it has one. Results are cached for an hour. */
  async handleOf(did: string): Promise<string | undefined> {
    const [account = ''] = checkDid(did, { fragment: true }).split('#')
    // The host of a did:web would learn the user's IP address, which a stranger must not get by sending an invitation.
    const isContact = ({ info }: Conversation) =>
      info.accepted && (info.members.includes(account) || info.directWith === account)
    const mayLookUp = () =>
      !account.startsWith('did:web:') || account === this.did || this.conversations().some(isContact)
    return this.#handles.handleOf(account, mayLookUp)
  }

  /**
   * Returns the stored handle, name and picture of an account, without waiting for the network. For this account and
   * the confirmed members of accepted conversations, it also looks them up hourly, or at once with `refresh`.
   */
  async person(did: string, { refresh = false }: { refresh?: boolean } = {}): Promise<Person> {
    return this.#backend.call('person', checkDid(did, { fragment: true }), refresh)
  }

  /** Looks up any account's name, if the user's PDS hosts it: another host would learn the user's IP address. */
  async strangerName(did: string): Promise<string | undefined> {
    return this.#backend.call('strangerName', checkDid(did))
  }

  /**
   * Reports for up to 1,000 accounts, by DID and by handle as you passed it, whether they have a device to invite. It
   * is false for an unknown handle, and for an account that has blocked you.
   */
  async canMessage(dids: string[]): Promise<Record<string, boolean>> {
    const names = new Map(checkList(dids).map(typed => [typed, this.#handles.parse(typed)]))
    const found = await this.#handles.find([...names.values()], MAX_ASKED)
    const asked = checkDids(found.values(), Infinity, [])
    if (asked.length > MAX_ASKED) throw new CatbirdError('TooManyDids', `ask for at most ${MAX_ASKED} accounts at once`)
    const reachable = new Set(await this.#backend.call('reachable', asked))
    const keyOf = (typed: string, name: string) => (name.startsWith('did:') && trim(typed) === name ? name : typed)
    return Object.fromEntries(
      [...names].map(([typed, name]) => [keyOf(String(typed), name), reachable.has(found.get(name) ?? '')]),
    )
  }

  /**
   * Blocks an account on all devices. The blocked account is not told, but can no longer invite this account, and its
   * pending invitations become `removed`. This account leaves their direct conversation. Groups continue.
   */
  async block(did: string): Promise<void> {
    await this.#order.run(this.#handles.toDids([did]), ([found = '']) => this.#backend.call('block', found))
  }

  /** Ends a block. The account's pending invitations appear again. */
  async unblock(did: string): Promise<void> {
    await this.#order.run(this.#handles.toDids([did]), ([found = '']) => this.#backend.call('unblock', found))
  }

  /** Returns the DIDs of the blocked accounts. */
  blocks(): Promise<string[]> {
    return this.#backend.call('blocks')
  }

  /** Returns the server's key for Web Push subscriptions, in base64url. Throws PushUnavailable if it has none. */
  pushKey(): Promise<string> {
    return this.#backend.call('pushKey')
  }

  /** Sends this device's notifications to a subscription, in place of any earlier one. Throws PushKeyChanged. */
  async subscribePush(subscription: PushSubscriptionData, options: PushOptions): Promise<void> {
    await this.#backend.call('subscribePush', checkSubscription(subscription, options))
  }

  /** Ends this device's notifications. Offline, that takes effect with the next connect. */
  unsubscribePush(): Promise<void> {
    return this.#backend.call('unsubscribePush')
  }

  /** Reports whether this device is subscribed. It also works offline. */
  pushSubscribed(): Promise<boolean> {
    return this.#backend.call('pushSubscribed')
  }

  /** Makes the server send this device a push of the kind `test`, and reports how the push service has responded. */
  testPush(): Promise<PushOutcome> {
    return this.#backend.call('testPush')
  }

  /** Returns the ids of the account's devices. */
  devices(): Promise<string[]> {
    return this.#backend.call('devices')
  }

  /** Returns the account's devices, with the time when each was last seen. */
  listDevices(): Promise<DeviceInfo[]> {
    return this.#backend.call('listDevices')
  }

  /**
   * Removes a device from the account, and withdraws its published key. If the device was stolen, first end its PDS
   * session. Otherwise set `retire`. After IdentityUnavailable, the client keeps trying by itself.
   */
  async removeDevice(deviceId: string, how?: RemoveDeviceOptions): Promise<void> {
    await this.#backend.call('removeDevice', checkListedDeviceId(deviceId), checkRetire(how))
  }

  /** Returns how long the server keeps new messages and files. */
  retention(): Promise<Retention> {
    return this.#backend.call('retention')
  }

  /** Returns how much space the files of all conversations use on this device. */
  fileUsage(): Promise<FileUsage> {
    return this.#backend.call('fileUsage')
  }

  /** Removes the kept files from this device, except those of unsent messages. The server may no longer have them. */
  freeFiles(): Promise<void> {
    return this.#backend.call('freeFiles')
  }

  /** Returns what the server stores about the account, one JSON object per line. Messages are encrypted in it. */
  exportAccount(): Promise<Blob> {
    return exportAccount(this.#options)
  }

  /**
   * Erases the account at the server for good, withdraws its published keys and closes the client. Repeat it if it
   * fails, and then call signOut() to wipe the store. Like the export, it works for a banned or inactive account.
   */
  async deleteAccount(): Promise<void> {
    await this.#windUp()
    this.#deletion ??= new AccountDeletion(this.#options)
    return this.#deletion.run(() => this.close())
  }

  /** Adds a listener, and returns a function that removes it. */
  on<E extends keyof Events>(event: E, listener: (...args: Events[E]) => void): () => void {
    const entry = { event, listener }
    this.#listeners.add(entry)
    return () => void this.#listeners.delete(entry)
  }

  /** Disconnects and releases the store. Unsent changes reject with `Closed`, but continue after the next open(). */
  async close(): Promise<void> {
    this.#stop(new CatbirdError('Closed', 'the client is closed'))
    const staging = this.#staging()
    if (staging) await staging
    await this.#backend.close()
  }

  /** Counts the pending or failed messages, edits, deletions, reactions and votes. Warn of them before signOut(). */
  async countUnsent(): Promise<number> {
    await this.#staging()
    return this.#backend.call('countUnsent')
  }

  /**
   * Sends the queued deletions, and waits up to 5 seconds for other changes. It then removes this device, retires its
   * key, closes the client in all tabs, and wipes the store. It also works on a closed client. Offline, the device
   * stays listed until another one removes it.
   */
  async signOut(): Promise<void> {
    await this.#windUp()
    return signOut(this.#options, () => this.close())
  }

  /** Waits for the files that are being stored, if there are any. */
  #staging(): Promise<unknown> | undefined {
    const staged = this.gateway.lifetime.saved()
    // The timer runs only after the files' messages, and the messages that waited behind them, are queued.
    return (
      staged && within(STAGING_TIMEOUT_MS, staged, () => undefined).then(() => new Promise(done => setTimeout(done)))
    )
  }

  async #windUp(): Promise<void> {
    await this.#staging()
    // Queued deletions are sent first. The app already shows them as done, and they are lost with the store.
    if (!this.#closed) await this.#backend.call('sendDeletions').catch(() => undefined)
    const finish = async () => {
      // Requests can succeed while the client is still connecting.
      if (this.#online || (await this.#backend.call('countUnsent')) > 0) await this.#backend.call('windUp')
    }
    if (!this.#closed) await within(WIND_UP_TIMEOUT_MS, finish()).catch(() => undefined)
  }

  #stop(reason: CatbirdError): void {
    if (this.#closed) return
    this.#closed = true
    this.gateway.lifetime.end(reason)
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
      case 'timeline':
        conversation?.entriesChanged()
        return conversation && this.#emit('timeline', conversation)
      case 'stored':
        return conversation?.changeStored(event.changeId)
      case 'forgotten':
        return conversation && this.#forget(conversation)
      case 'gap':
        return conversation && this.#emit('gap', conversation, event.gap)
      case 'device':
        return this.#emit('device', event.device)
      case 'person':
        return this.#emit('person', event.person)
      case 'linksEnded':
        return this.#emit(
          'linksEnded',
          event.convoIds.flatMap(id => this.#conversations.get(id) ?? []),
        )
      case 'mailbox':
      case 'requests':
        return this.#emit(event.kind)
      case 'signedOut':
        if (this.#signedOut !== event.signedOut) this.#emit('signedOut', event.signedOut)
        this.#signedOut = event.signedOut
        if (this.#removal !== event.removed) this.#emit('deviceRemoved', event.removed !== undefined)
        this.#removal = event.removed
        return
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

  #forget(conversation: Conversation): void {
    this.#conversations.delete(conversation.id)
    conversation.update(
      { ...conversation.info, lastMessage: undefined, unread: 0 },
      new CatbirdError('Closed', 'the conversation is forgotten'),
    )
    this.#emit('forgotten', conversation)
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
