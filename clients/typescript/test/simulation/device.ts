import {
  Catbird,
  CatbirdError,
  type Conversation,
  type DeviceKey,
  type Message,
  type MessageEntry,
  type Store,
} from '@catbird/client'
import { PATIENCE_MS } from '../../src/account/lookups.js'
import { importClient, releasedUrl } from '../support/released.js'
import type { Account } from './account.js'
import { Clock, inRealTime } from './clock.js'
import type { Gap, Sent, Span } from './ledger.js'
import { Link, type Exchange } from './link.js'
import type { Draft } from './posts.js'
import type { Browser, Tab } from './tabs.js'
import { Traffic } from './traffic.js'
import { User } from './user.js'
import type { World } from './world.js'

/** Each release has its own class of errors. */
export const codeOf = (error: unknown) =>
  error instanceof Error && error.name === 'CatbirdError' ? (error as CatbirdError).code : String(error)
/** After these errors, a stored change continues when the client is opened again. */
export const INTERRUPTED = ['Closed', 'StoreFailed']

const MAX_LISTED_GAPS = 100

/** One installation of an app: it keeps its client open, accepts invitations, and repeats interrupted sends. */
export class Device {
  readonly clock = new Clock()
  readonly link: Link
  readonly traffic = new Traffic()
  readonly user: User
  readonly installedAt: number
  client?: Catbird
  /** Set if the app runs in two tabs. `client` is that of the visible one. */
  browser?: Browser
  /** Set while the app has the previous release. It then reads and answers nothing. */
  isOutdated = false
  /** The messages that the open client has yielded, by conversation. */
  shown = new Map<string, Message[]>()
  /** The admins that this store has shown, by conversation and DID. */
  readonly admins = new Set<string>()
  values = new Map<string, Uint8Array>()
  /** The store is full after this many writes. */
  writesLeft = Infinity
  token: 'works' | 'hangs' | 'throws' = 'works'
  /** Whether the app is running. */
  running = true
  /** Another device has called removeDevice for this one, or it has ended. */
  retired = false
  /** Since this time, others can certainly add the device to a group. */
  soundSince = Infinity
  readonly #url: Promise<string>
  readonly #unsent = new Set<Sent>()
  readonly #busy = new Set<Conversation>()
  readonly #gaps = new Map<string, Gap[]>()
  /** The last one of each key. */
  readonly #failedLookups = new Map<string, Span>()
  #ended = false
  #impaired = false
  #opening?: Promise<void>
  #closing?: Promise<void>

  constructor(
    private readonly world: World,
    readonly account: Account,
    readonly name: string,
    readonly deviceId = name,
  ) {
    this.installedAt = world.ledger.now()
    this.user = new User(world, this)
    this.link = new Link(new URL(world.cluster.url), world.random(name), exchange => this.#observe(exchange))
    this.#url = this.link.listen()
  }

  chat(id: string, client = this.client): Conversation | undefined {
    return client?.conversations().find(c => c.id === id)
  }

  /** Reads with the device's clock. With the real one, it would seem to have slept, and hide disappearing messages. */
  async entry(convo: string, id: string): Promise<MessageEntry | undefined> {
    return this.clock.run(() => this.chat(convo)?.entry(id))
  }

  /** A conversation lists only its latest gaps. Earlier ones were events. */
  gaps(id: string): Gap[] {
    const listed = this.chat(id)?.info.gaps ?? []
    return listed.length < MAX_LISTED_GAPS ? listed : [...(this.#gaps.get(id) ?? []), ...listed]
  }

  hasText(text: string): boolean {
    return [...this.values.values()].some(value => Buffer.from(value).includes(text))
  }

  /** Does what the app has left to do: opens the client, and accepts invitations. */
  tend(): void {
    if (this.running && !this.#ended && !this.client && !this.#closing)
      this.#opening ??= this.#open().finally(() => (this.#opening = undefined))
    for (const chat of this.client?.conversations() ?? []) void this.#attend(chat)
  }

  /** Closes the client. It opens again at the next tend(), if the app is running. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close().finally(() => (this.#closing = undefined)))
  }

  retire(): void {
    this.retired = true
    this.world.ledger.gone.push({ device: this.name, account: this.account.name })
  }

  /** Signs out, or with `wipes`, loses the store without telling anybody. */
  async end(wipes: boolean): Promise<void> {
    const { client, world } = this
    this.retire()
    this.#ended = true
    this.abandonSends()
    if (wipes || !client) world.note(`${this.name} loses its store`)
    else await world.call(this, 'signs out', () => false, client.signOut.bind(client))
    await this.close()
  }

  /** Replaces the store with its copy. The app loses track of its unfinished sends. */
  rollBack(values: Map<string, Uint8Array>): void {
    this.abandonSends()
    this.admins.clear()
    this.values = new Map(values) // An open client keeps the earlier map.
    void this.close()
  }

  /** Records that others may be unable to add this device from now on. */
  impair(): void {
    this.#impaired = true
    this.soundSince = Infinity
  }

  abandonSends(): void {
    for (const message of this.#unsent) message.outcome = 'abandoned'
    this.#unsent.clear()
  }

  /** Uses post() with a draft, send() with false, and otherwise each for half of the messages. */
  send(convo: string, fresh = false, draft?: Draft | false, tab?: Tab): Promise<void> {
    const { ledger } = this.world
    const text = `<m${ledger.sent.size + 1}>` // With the brackets, it can be searched for in a store.
    const span = { from: ledger.now(), to: Infinity }
    const holder = { device: this.name, account: this.account.name }
    const message: Sent = { text, convo, ...holder, ...span, outcome: 'pending', seqs: new Set(), fresh }
    draft ??= this.world.random(text).chance(0.5) && {}
    message.draft = draft || undefined
    message.withdrawn = message.draft?.expiresIn !== undefined
    message.inBackground = tab !== undefined
    ledger.sent.set(text, message)
    this.world.withdrawals.timers.set(message, this.chat(convo, tab?.client)?.info.timer)
    this.world.consent.give(this.account, convo)
    this.#unsent.add(message)
    this.world.note(
      `${this.name} sends ${text} to ${convo}${message.draft ? ` as a post ${Object.keys(message.draft).join()}` : ''}`,
    )
    return this.#submit(message, true, tab)
  }

  async #submit(message: Sent, isFirst = false, tab?: Tab): Promise<void> {
    const { text, convo, draft } = message
    const { values } = this
    // The app now clears what the user has typed. The text of a failed send() is not kept.
    const onStored = () => {
      if (draft && !message.withdrawn && !this.retired && this.values === values && !this.hasText(text))
        this.world.problems.push(`${this.name} reports ${text} as stored, but has not stored it`)
    }
    const options = { id: text.slice(1, -1), ...(this.browser && isFirst && { onStored }) }
    const { accounts, devices } = this.world
    const { deviceless } = this.traffic.of(convo)
    const gone = accounts.filter(account => deviceless.includes(account.did))
    const sending = (tab ?? this.clock).run(async () => {
      const chat = (tab ?? this).client?.conversation(convo)
      if (!chat) throw new CatbirdError('Closed', 'the app is not running')
      const noteSetting = () => void (message.settings ??= new Set()).add(chat.info.history === true)
      noteSetting()
      if (draft) message.postedAs = await chat.post({ ...draft, text }, options).finally(noteSetting)
      else await chat.send(text, options)
    })
    const outcome = await sending.then(() => 'resolved', codeOf)
    if (INTERRUPTED.includes(outcome) || !this.#unsent.delete(message)) return
    message.outcome = outcome === 'DeviceRemoved' && this.retired ? 'abandoned' : outcome
    message.to = this.world.ledger.now()
    // A device may have come and lost its store since the last list, which the client fetches again to send.
    const isBack = (account: Account) =>
      !this.traffic.of(convo).deviceless.includes(account.did) ||
      devices.some(device => device.account === account && (!device.retired || device.installedAt > message.from))
    // An attempt that was interrupted may have encrypted the message earlier.
    if (isFirst) message.deviceless = gone.filter(account => !isBack(account)).map(({ name }) => name)
    this.world.trace(`${text}: ${outcome}`)
  }

  async #open(): Promise<void> {
    const { world, account, name } = this
    const identity = account.identity(world.everybody)
    const verify: typeof identity.verify = (device, store) => {
      world.consent.noteLookup(this, device.did)
      return this.#noteFailure(device, identity.verify(device, store))
    }
    const options = {
      service: await this.#url,
      did: account.did,
      deviceId: this.deviceId,
      token: () => this.#token(),
      store: this.#store(),
      identity: { ...identity, verify },
      ...(!world.isOrdinary && { protection: world.protection }),
      fetch: this.link.fetch,
    }
    try {
      if (this.isOutdated) {
        const released = await importClient(releasedUrl())
        this.client = await this.clock.run(() => released.Catbird.open(options))
        return
      }
      const open = () => this.browser?.open(options, client => this.#watchEnd(client)) ?? Catbird.open(options)
      this.#watch(await this.clock.run(open))
      if (!this.#impaired) this.soundSince = Math.min(this.soundSince, world.ledger.now())
      for (const message of this.#unsent) void this.#submit(message)
    } catch (error) {
      world.trace(`${name} cannot open: ${error}`)
    }
  }

  async #noteFailure({ did, signatureKey }: DeviceKey, lookup: Promise<boolean>): Promise<boolean> {
    const { ledger } = this.world
    const [key, from, startedAt] = [signatureKey.join(), ledger.now(), performance.now()]
    const hasFailed = await lookup.then(
      () => false,
      () => true,
    )
    const span = { device: this.name, account: this.#namesOf([did]).join(), from, to: Infinity }
    // On a busy machine, the device stops waiting for a lookup that then succeeds.
    if (performance.now() - startedAt >= PATIENCE_MS) ledger.failedLookups.push({ ...span, to: ledger.now() })
    const failed = this.#failedLookups.get(key)
    if (failed?.to === Infinity) {
      if (!hasFailed) failed.to = ledger.now()
    } else if (hasFailed) {
      this.#failedLookups.set(key, span)
      ledger.failedLookups.push(span)
    }
    return lookup
  }

  #watch(client: Catbird): void {
    const { world, name } = this
    this.client = client
    this.shown = new Map()
    client.on('change', chat => {
      // An invitation without a welcome is active before the device is in the group.
      const hasKeys = chat.info.status === 'active' && (chat.info.accepted || chat.info.acceptedElsewhere)
      if (hasKeys) world.groups.get(chat.id)?.memberships.get(this.account)?.joined(this)
      for (const key of chat.info.admins.map(did => `${chat.id} ${did}`)) {
        world.admins.set(key, world.admins.get(key) ?? 'seen')
        if (this.client === client) this.admins.add(key)
      }
      const { protectedAt } = world.ledger
      if (chat.info.protected) protectedAt.set(chat.id, protectedAt.get(chat.id) ?? world.ledger.now())
      else if (world.kind !== 'protected') world.ledger.breakable.add(chat.id)
      this.traffic.of(chat.id).noteShown(chat.info)
      this.clock.run(() => this.user.look(chat))
      void this.#attend(chat)
    })
    client.on(
      'error',
      (error, chat) => error.temporary || world.trace(`${name} ${chat?.id}: ${error.code} ${error.message}`),
    )
    client.on('gap', (chat, gap) => {
      this.#gaps.set(chat.id, [...(this.#gaps.get(chat.id) ?? []), gap])
      world.trace(`${name} ${chat.id}: gap ${JSON.stringify(gap)}`)
    })
    this.#watchEnd(client)
  }

  #watchEnd(client: Catbird): void {
    const { world, name } = this
    client.on('close', ({ code, message }) => {
      if (code === 'Closed' || (code === 'SignedOut' && this.#ended)) return
      world.trace(`${name} stops: ${code}`)
      if (code === 'DeviceRemoved' && this.retired) this.running = false
      else if (!message.includes('the disk is full')) world.problems.push(`${name} stopped with ${code}: ${message}`)
      if ([this.client, this.browser?.background?.client].includes(client)) void this.close()
    })
  }

  async #close(): Promise<void> {
    if (this.#opening) await this.#opening
    const { client } = this
    this.client = undefined
    await Promise.all([client?.close(), this.browser?.closeBackground()])
  }

  /** Reads the new messages of a conversation, and accepts it. A failure is repeated by the next tend(). */
  async #attend(chat: Conversation): Promise<void> {
    if (this.#busy.has(chat) || this.chat(chat.id) !== chat) return
    this.#busy.add(chat)
    const shown = this.shown.get(chat.id) ?? []
    this.shown.set(chat.id, shown)
    await this.clock.run(() => this.#read(chat, shown)).catch(() => {})
    this.#busy.delete(chat)
  }

  async #read(chat: Conversation, shown: Message[]): Promise<void> {
    if (shown.length < chat.info.messageCount) {
      const wasAhead = this.clock.isAhead
      for await (const yielded of chat.messages({ from: shown.length })) {
        const message = asFirstVersion(this.world, yielded)
        // With a clock that is ahead, a message looks expired until the server has answered.
        if (message.erased === 'expired' && (wasAhead || this.clock.isAhead) && this.#mayReturn(message)) break
        const sent = this.world.ledger.sent.get(message.text)
        sent?.seqs.add(message.seq)
        if (sent) Object.assign(sent, { id: message.id, times: new Set(sent.times).add(message.createdAt) })
        if (sent?.draft?.files) sent.files = message.typed?.files
        if (sent)
          (sent.readers ??= []).push({ device: this.name, account: this.account.name, at: this.world.ledger.now() })
        if (sent?.device === this.name) sent.missedBy ??= this.#namesOf(message.missedBy ?? [])
        if (shown.push(message) >= chat.info.messageCount) break
      }
    }
    if (!this.#ended) await this.user.answer(chat)
  }

  #mayReturn({ id }: Message): boolean {
    const { step, ledger } = this.world
    const mayBe = (sent: Sent) => sent.id === id || sent.postedAs === id || sent.outcome === 'pending'
    return step < Infinity || [...ledger.sent.values()].some(sent => mayBe(sent) && !sent.withdrawn)
  }

  #namesOf(dids: string[]): string[] {
    return this.world.accounts.filter(({ did }) => dids.includes(did)).map(({ name }) => name)
  }

  #observe(exchange: Exchange): void {
    const { method, input, status, output } = exchange
    this.world.consent.noteRequest(this, exchange)
    const { ledger } = this.world
    this.traffic.note(exchange, ledger.now())
    if (status === 200) this.world.responses++
    // Without a response, the server may still have stored it.
    const mayBeStored = status < 400 || status >= 500
    if (method === 'putBookmark' && status === 200) {
      const { convoId: convo } = JSON.parse(input)
      ledger.bookmarks.push({ device: this.name, account: this.account.name, convo, at: ledger.now() })
    }
    if (method === 'sendMessage' && status === 200) {
      const { convoId: convo } = JSON.parse(input)
      ledger.stored.push({ device: this.name, convo, seq: JSON.parse(output).seq, at: ledger.now() })
    }
    if (['createConvo', 'addMembers'].includes(method) && mayBeStored) {
      const { groupId, convoId: convo = groupId, initialMembers, didList = initialMembers } = JSON.parse(input)
      const added = this.#namesOf(didList)
      ledger.grants.push({ device: this.name, account: this.account.name, convo, added, at: ledger.now() })
    }
    if (method === 'leaveConvo' && status === 200) {
      const { convoId, targetDid } = JSON.parse(input)
      for (const membership of this.world.groups.get(convoId)?.memberships.values() ?? [])
        if (membership.account.did === targetDid) membership.removedBy(this)
    }
    if (!process.env.TRACE) return
    const shorten = (json: string) => json.replace(/"[\w+/=]{40,}"/g, '…').slice(0, 600)
    this.world.trace(`${this.name} > ${method} ${shorten(input)} < ${status} ${shorten(output)}`)
  }

  #token(): Promise<string> {
    if (this.token === 'hangs') return new Promise(() => {})
    if (this.token === 'throws') return Promise.reject(new Error('signed out'))
    return inRealTime(() => this.world.cluster.token(this.account.did))
  }

  #store(): Store {
    const { values } = this
    const commit = async (writes: [string, Uint8Array | undefined][]) => {
      if (writes.some(([, value]) => value) && this.writesLeft-- <= 0) throw new Error('the disk is full')
      for (const [key, value] of writes) void (value ? values.set(key, value.slice()) : values.delete(key))
    }
    const hasTransactions = this.world.random(`${this.name}/store`).chance(0.5)
    return {
      wipe: async () => values.clear(),
      open: async () => ({
        get: async key => values.get(key)?.slice(),
        set: (key, value) => commit([[key, value]]),
        delete: key => commit([[key, undefined]]),
        ...(hasTransactions && { commit }),
        close: async () => {},
      }),
    }
  }
}

/** The copy for a dropped device has a message's id and its latest text. The ledger knows it by its first text. */
function asFirstVersion({ amendments }: World, message: Message): Message {
  const { id, text, typed } = message
  const edit = amendments.find(other => other.text === text && (other.target.id ?? other.target.postedAs) === id)
  return edit && typed?.kind === 'message' ? { ...message, text: edit.target.text } : message
}
