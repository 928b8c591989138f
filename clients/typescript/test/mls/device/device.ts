// A device that implements docs/protocol.md and docs/api.md, to test those pages. Nothing in this folder may
// import the client. The device has one conversation, and does not collect proofs of membership.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { readBookmark, writeBookmark, type Roster } from './bookmarks.js'
import { accountOf, base64, CIPHER_SUITE, fromBase64, LABEL, seal, sha256, text, unseal, utf8 } from './formats.js'
import type { Library, Submit } from './library.js'
import { Refusal, Service, type Bytes } from './service.js'

const COLLECTION = 'blue.catbird.mls.device'
const MAX_ATTEMPTS = 5
/** How long the server offers a key package. Those of core-crypto last less than the default of 90 days. */
const OFFER_MS = 30 * 86_400_000

export interface Account {
  did: string
  service: string
  serviceToken: string
  /** The repositories of all accounts, by AT URI. */
  records: Map<string, { signatureKey: Bytes }>
}

type KeyPackageView = { did: string; keyPackage: string }
type Member = { did: string; devices: { deviceId: string }[] }

export class Device<L extends Library = Library> {
  /** The texts that other devices have sent, each as "did: text". */
  readonly received: string[] = []
  /** The hexadecimal group id. */
  convoId = ''
  readonly #sent = new Set<string>()
  #seq = 0

  private constructor(
    private readonly account: Account,
    private readonly deviceId: string,
    readonly library: L,
    readonly service: Service,
    private readonly features: string[],
  ) {}

  static async register<L extends Library>(account: Account, deviceId: string, open: (id: string) => Promise<L>) {
    const library = await open(`${account.did}#${deviceId}`)
    const signatureKey = { $bytes: base64(library.signatureKey).replaceAll('=', '') }
    const record = { $type: COLLECTION, signatureKey, createdAt: new Date().toISOString() }
    account.records.set(`at://${account.did}/${COLLECTION}/${deviceId}`, record)

    type Session = { accessToken: string; features?: string[] }
    const login = new Service(account.service, account.serviceToken)
    const session = await login.procedure<Session>('createSession', { deviceId })
    const service = new Service(account.service, session.accessToken)
    const expires = new Date(Date.now() + OFFER_MS).toISOString()
    const keyPackages = (await library.keyPackages(2)).map(k => ({
      keyPackage: base64(k),
      cipherSuite: CIPHER_SUITE,
      expires,
    }))
    await service.procedure('publishKeyPackages', { deviceId, keyPackages })
    return new Device(account, deviceId, library, service, session.features ?? [])
  }

  get did() {
    return this.account.did
  }

  /** With a profile, the conversation is protected. */
  async create(initialMembers: string[], profile?: Uint8Array) {
    const groupId = randomBytes(16)
    this.convoId = groupId.toString('hex')
    await this.library.create(new Uint8Array(groupId), profile && { admin: this.did, profile })
    await this.#add('createConvo', initialMembers, { groupId: this.convoId, cipherSuite: CIPHER_SUITE, initialMembers })
  }

  async accept(convoId: string) {
    this.convoId = convoId
    const target = { convoId, deviceId: this.deviceId }
    const { welcome, seq } = await this.service.query<{ welcome: string; seq: number }>('getWelcome', target)
    await this.library.join(fromBase64(welcome))
    this.#seq = seq
    await this.service.procedure('confirmWelcome', { ...target, success: true })
    await this.service.procedure('acceptConvo', { convoId })
  }

  /** Returns whether the server sent the tree beside the GroupInfo. */
  async joinExternally(convoId: string) {
    this.convoId = convoId
    const usedTree = await retry(async () => {
      const info = await this.#query<{ groupInfo: string; ratchetTree?: string }>('getGroupInfo')
      const tree = info.ratchetTree === undefined ? undefined : fromBase64(info.ratchetTree)
      await this.library.joinExternally(fromBase64(info.groupInfo), tree, this.#submit('commit'))
      return tree !== undefined
    })
    const fromEpoch = String(await this.library.epoch())
    const { commits } = await this.#query<{ commits: [{ seq: number }] }>('getCommits', { fromEpoch })
    this.#seq = commits[0].seq
    return usedTree
  }

  add(did: string) {
    return this.#change(() => this.#add('addMembers', [did], { didList: [did] }))
  }

  remove(targetDid: string) {
    return this.#change(async () => {
      const identities = (await this.library.leaves()).map(leaf => leaf.identity)
      const removed = identities.filter(identity => accountOf(identity) === targetDid)
      await this.library.commit([], removed, this.#submit('leaveConvo', { targetDid }))
    })
  }

  updateKeys() {
    return this.#change(() => this.library.commit([], [], this.#submit('commit')))
  }

  send(message: string) {
    return this.#change(async () => {
      const unwanted = await this.#unwantedLeaves()
      if (unwanted.length > 0) await this.library.commit([], unwanted, this.#submit('commit'))
      const ciphertext = { $bytes: base64(await this.library.encrypt(utf8(message))) }
      this.#sent.add(ciphertext.$bytes)
      const epoch = await this.library.epoch()
      await this.service.procedure('sendMessage', { convoId: this.convoId, epoch, ciphertext })
    })
  }

  async putBookmark(roster: Roster, sign: (data: Uint8Array) => Promise<Uint8Array>) {
    assert(this.features.includes('bookmarks'))
    const signer = { deviceId: this.deviceId, signatureKey: this.library.signatureKey, sign }
    const signed = await writeBookmark(this.convoId, roster, signer)
    const input = { bookmark: { $bytes: base64(signed.bookmark) }, roster: { $bytes: base64(signed.roster) } }
    await this.service.procedure('putBookmark', { convoId: this.convoId, ...input })
  }

  /** Returns the roster that a device of the own account has signed. */
  async getBookmark() {
    const stored = await this.#query<{ bookmark: string; roster: string }>('getBookmark')
    const found = readBookmark(this.convoId, fromBase64(stored.bookmark), fromBase64(stored.roster))
    const record = this.account.records.get(`at://${this.did}/${COLLECTION}/${found.deviceId}`)
    assert.deepEqual(record && fromBase64(record.signatureKey.$bytes), found.signatureKey)
    return found.roster
  }

  async sendTyping() {
    await this.sync()
    const payload = { $bytes: base64(seal(await this.#typingKey(), utf8('typing'), this.did)) }
    await this.service.procedure('sendEphemeral', { convoId: this.convoId, payload })
  }

  /** Calls `onReady` once it is subscribed, and returns the account of the next typing indicator. */
  async receiveTyping(onReady: () => void) {
    let typist: string | undefined
    await this.service.subscribeUntil(async ({ $type, sender, payload }) => {
      if ($type.endsWith('#ready')) onReady()
      if (!$type.endsWith('#ephemeral') || !payload) return false
      await this.sync()
      assert.equal(text(unseal(await this.#typingKey(), fromBase64(payload.$bytes), sender)), 'typing')
      typist = sender
      return true
    })
    return typist
  }

  /** Processes the new entries of the log. */
  async sync() {
    type Page = { messages: { seq: number; ciphertext: Bytes }[]; cursor?: string }
    const { messages, cursor } = await this.#query<Page>('getMessages', { sinceSeq: String(this.#seq) })
    for (const { seq, ciphertext } of messages) {
      this.#seq = seq
      if (this.#sent.has(ciphertext.$bytes)) continue
      const message = await this.library.process(fromBase64(ciphertext.$bytes))
      if (message && (await this.#verified()).includes(message.sender))
        this.received.push(`${accountOf(message.sender)}: ${text(message.data)}`)
    }
    if (cursor) await this.sync()
  }

  syncUntil(condition: () => unknown) {
    return this.service.subscribeUntil(() => this.sync().then(() => Boolean(condition())))
  }

  #change(attempt: () => Promise<void>) {
    return retry(() => this.sync().then(attempt))
  }

  async #add(method: string, dids: string[], input: object) {
    const views: KeyPackageView[] = []
    for (const did of dids) {
      const found = await this.service.query<{ keyPackages: KeyPackageView[] }>('getKeyPackages', { dids: did })
      views.push(...found.keyPackages)
    }
    const hash = (view: KeyPackageView) => Buffer.from(sha256(fromBase64(view.keyPackage))).toString('hex')
    const keyPackageHashes = views.map(view => ({ did: view.did, hash: hash(view) }))
    const keyPackages = views.map(view => fromBase64(view.keyPackage))
    await this.library.commit(keyPackages, [], this.#submit(method, { ...input, keyPackageHashes }))
  }

  #submit(method: string, input: object = {}): Submit {
    return async ({ commit, groupInfo, welcome }) => {
      const encoded = {
        commit: base64(commit),
        groupInfo: base64(groupInfo),
        welcomeMessage: welcome && base64(welcome),
      }
      this.#sent.add(encoded.commit)
      await this.service.procedure(method, { convoId: this.convoId, ...input, ...encoded })
    }
  }

  /** Returns the identities of the leaves whose device record has their key. */
  async #verified() {
    const leaves = (await this.library.leaves()).filter(leaf => {
      const record = this.account.records.get(`at://${leaf.identity.replace('#', `/${COLLECTION}/`)}`)
      return record && leaf.hasKey(fromBase64(record.signatureKey.$bytes))
    })
    return leaves.map(leaf => leaf.identity)
  }

  async #unwantedLeaves() {
    const { members } = await this.#query<{ members: Member[] }>('getMembers')
    const listed = members.flatMap(({ did, devices }) => devices.map(device => `${did}#${device.deviceId}`))
    const verified = await this.#verified()
    const identities = (await this.library.leaves()).map(leaf => leaf.identity)
    return identities.filter(identity => !listed.includes(identity) || !verified.includes(identity))
  }

  #typingKey() {
    return this.library.exportKey(LABEL.typing)
  }

  #query<T>(method: string, parameters: Record<string, string> = {}) {
    return this.service.query<T>(method, { convoId: this.convoId, ...parameters })
  }
}

/** Repeats a change that has lost the race for an epoch. */
async function retry<T>(attempt: () => Promise<T>) {
  for (let attempts = 1; ; attempts++) {
    try {
      return await attempt()
    } catch (error) {
      if (!(error instanceof Refusal) || error.code !== 'EpochMismatch' || attempts === MAX_ATTEMPTS) throw error
    }
  }
}
