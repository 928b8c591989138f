// A server in memory that checks nothing but epochs. It is honest until a device is given lies.
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { WebSocketServer, type WebSocket } from 'ws'
import type { ConvoView } from '../../src/api/api.js'
import { REFUSALS, type Method } from '../../src/api/http.js'
import { fromBase64, randomId, toBase64 } from '../../src/base/bytes.js'
import { minus, union } from '../../src/protection/extension.js'
import { engine } from './adversary.js'
import type { Judge } from './judge.js'
import { Convo, timestamp, type Bookmark, type Entry, type Voucher } from './logs.js'
import { placeOf } from './witness.js'

const FILES = '/files/'
const NEVER = '2100-01-01T00:00:00Z'

type Bytes = { $bytes: string }

/** The fields of all requests. */
interface Input {
  id: string
  convoId: string
  groupId: string
  dids: string[]
  sinceSeq: string
  afterSeq?: string
  limit?: string
  seq: number
  commit: string
  groupInfo: string
  welcomeMessage?: string
  initialMembers?: string[]
  didList?: string[]
  targetDid?: string
  keyPackageHashes?: { hash: string }[]
  keyPackages: { keyPackage: string; lastResort: boolean }[]
  ciphertext: Bytes
  bookmark: Bytes
  roster: Bytes
}

/** What the server does to one device. */
export interface Lies {
  view?: (view: ConvoView) => void
  bookmark?: (convo: Convo) => Bookmark | undefined
  /** Entries that getMessages leaves out. */
  withheld?: Set<Entry>
  noGroupInfo?: boolean
  /** Responses that replace the true ones. */
  responses?: Partial<Record<Method, object>>
  /** How many more commits are acknowledged, but not stored. */
  droppedCommits?: number
  /** Returns an earlier response to the same query, to replace the true one. */
  replay?: (earlier: object[]) => object | undefined
}

/** A device, as the server sees it. */
export class Peer {
  lies: Lies = {}
  socket?: WebSocket
  keyPackages: { keyPackage: string; keyPackageHash: string; lastResort: boolean }[] = []
  readonly confirmed = new Set<Entry['welcome']>()
  readonly responses = new Map<string, object[]>()

  constructor(
    readonly did: string,
    readonly deviceId: string,
    readonly judgeOf?: (convoId: string) => Judge,
  ) {}

  get name(): string {
    return `${this.did}#${this.deviceId}`
  }

  publish(keyPackage: string, lastResort: boolean): void {
    const keyPackageHash = createHash('sha256').update(fromBase64(keyPackage)).digest('hex')
    this.keyPackages.push({ keyPackage, keyPackageHash, lastResort })
  }
}

class Refusal extends Error {}

function refuse(code: string): never {
  throw new Refusal(code)
}

export class Server {
  readonly peers: Peer[] = []
  readonly convos = new Map<string, Convo>()
  /** Every commit and message that has reached the server, stored or not, with the time when it first did. */
  readonly seen = new Map<string, { entry: Omit<Entry, 'createdAt'>; at: number }>()
  requests = 0
  /** By the path of their URL. */
  readonly #files = new Map<string, ArrayBuffer>()
  readonly #sockets = new WebSocketServer({ host: '127.0.0.1', port: 0 })

  /** Returns the URL that the devices use. Only their WebSockets connect there: requests go through `fetchFor`. */
  async listen(): Promise<string> {
    this.#sockets.on('connection', (socket, { headers }) => {
      this.peers[Number(headers['sec-websocket-protocol']?.split('bearer.')[1])]!.socket = socket
      socket.on('error', () => {}) // The device reconnects.
      socket.send(JSON.stringify({ payload: { $type: '#ready' } }))
    })
    await once(this.#sockets, 'listening')
    return `http://127.0.0.1:${(this.#sockets.address() as AddressInfo).port}`
  }

  close(): void {
    for (const socket of this.#sockets.clients) socket.terminate()
    this.#sockets.close()
  }

  /** Makes a device fetch all conversations again, and compare their logs with what it has read. */
  announce({ socket }: Peer): void {
    socket?.send(JSON.stringify({ payload: { $type: '#ready' } }))
  }

  witness(entry: Omit<Entry, 'createdAt'>): void {
    const key = toBase64(entry.message)
    if (!this.seen.has(key)) this.seen.set(key, { entry, at: Date.parse(timestamp()) })
  }

  fetchFor(peer: Peer): typeof fetch {
    return async (target, init) => {
      const { pathname, searchParams, search } = new URL(String(target))
      if (pathname.startsWith(FILES)) return this.#transfer(pathname, init)
      const method = pathname.split('.').at(-1) as Method
      const query = { ...Object.fromEntries(searchParams), dids: searchParams.getAll('dids') }
      const input: Input = init?.body ? await new Response(init.body).json() : query
      await new Promise(setImmediate) // A device that retries at once must not starve the timers.
      this.requests++
      try {
        let output = peer.lies.responses?.[method] ?? this.#answer(peer, method, input)
        if (input.convoId && !init?.body) {
          const earlier = peer.responses.get(method + search) ?? []
          peer.responses.set(method + search, [...earlier, output])
          output = peer.lies.replay?.(earlier) ?? output
        }
        return Response.json(output, { headers: { 'x-request-id': String(this.requests) } })
      } catch (error) {
        if (!(error instanceof Refusal)) throw error
        const status = Number(Object.keys(REFUSALS).find(key => REFUSALS[Number(key)]?.includes(error.message)))
        return Response.json({ error: error.message, message: 'refused' }, { status })
      }
    }
  }

  async #transfer(path: string, init?: RequestInit): Promise<Response> {
    this.requests++
    if (init?.method !== 'PUT') return new Response(this.#files.get(path))
    this.#files.set(path, await new Response(init.body).arrayBuffer())
    return new Response()
  }

  #answer(peer: Peer, method: Method, input: Input): object {
    switch (method) {
      case 'createSession':
        return {
          accessToken: String(this.peers.indexOf(peer)),
          serverTime: timestamp(),
          features: ['anyMemberRemoves'],
        }
      case 'getDevices':
        return { devices: this.#devicesOf(peer.did), status: 'registered' }
      case 'listKeyPackages':
        return { keyPackages: peer.keyPackages.map(found => ({ ...found, expires: NEVER })) }
      case 'publishKeyPackages':
        for (const { keyPackage, lastResort } of input.keyPackages) peer.publish(keyPackage, lastResort)
        return { supply: [] }
      case 'getKeyPackages': {
        const owners = this.peers.filter(({ did, keyPackages }) => input.dids.includes(did) && keyPackages.length > 0)
        return { keyPackages: owners.map(({ did, deviceId, keyPackages }) => ({ did, deviceId, ...keyPackages[0] })) }
      }
      case 'getConvos': {
        const all = [...this.convos.values()].filter(convo => convo.branchOf(peer.name).members.includes(peer.did))
        return { conversations: all.filter(({ id }) => id === (input.convoId ?? id)).map(c => this.#view(peer, c)) }
      }
      case 'getUpdates': // It calls no conversation unchanged. An entry among the conversations overrides `unlisted`.
        return { ...this.#answer(peer, 'getConvos', input), logs: [], unlisted: [...this.convos.keys()] }
      case 'getWelcomes':
        return { welcomes: [] }
      case 'getLinks':
        return { links: [], asked: [] }
      case 'getNotices':
        return { notices: [] }
      case 'createUpload': {
        const id = randomId()
        return { id, url: FILES + id, headers: [] }
      }
      case 'getDownload': {
        const url = FILES + input.id
        return { url, size: (this.#files.get(url) ?? refuse('UploadNotFound')).byteLength }
      }
      case 'createConvo': {
        const convo = this.convos.get(input.groupId) ?? new Convo(input.groupId, peer.did)
        this.convos.set(convo.id, convo)
        return { id: convo.id, ...this.#commit(peer, convo, input) }
      }
      default:
        return this.#answerIn(this.convos.get(input.convoId) ?? refuse('ConvoNotFound'), peer, method, input)
    }
  }

  #answerIn(convo: Convo, peer: Peer, method: Method, input: Input): object {
    const branch = convo.branchOf(peer.name)
    const { members, epoch } = branch
    const entries = branch.entries.map((entry, i) => ({ entry, seq: i + 1 }))
    const judge = peer.judgeOf!(convo.id)
    if (!members.includes(peer.did)) refuse('NotMember')
    switch (method) {
      case 'acceptConvo':
        convo.accepted.add(peer.did)
        return {}
      case 'getMembers': {
        const describe = (did: string) => ({ did, joinedAt: convo.createdAt, devices: this.#devicesOf(did) })
        return { epoch, members: members.map(did => ({ ...describe(did), accepted: true })) }
      }
      case 'getMessages': {
        const found = entries.slice(Number(input.sinceSeq)).filter(({ entry }) => !peer.lies.withheld?.has(entry))
        const page = found.slice(0, Number(input.limit))
        const messages = page.map(({ entry, seq }) => ({ ...markOf(entry, seq), ciphertext: bytesOf(entry) }))
        return { messages, lastSeq: entries.length, cursor: page.length < found.length ? 'more' : undefined }
      }
      case 'getCommits':
        return { commits: entries.map(({ entry, seq }) => ({ ...markOf(entry, seq), commitData: bytesOf(entry) })) }
      case 'getGroupInfo':
        if (peer.lies.noGroupInfo) refuse('GroupInfoNotFound')
        return { epoch, groupInfo: toBase64(branch.groupInfo ?? refuse('GroupInfoNotFound')) }
      case 'getWelcome': {
        const open = entries
          .slice(Number(input.afterSeq ?? 0))
          .filter(({ entry: { welcome } }) => welcome?.devices.includes(peer.name) && !peer.confirmed.has(welcome))
        const { entry, seq } = open.at(input.afterSeq ? 0 : -1) ?? refuse('WelcomeNotFound')
        const { message, voucher } = entry.welcome!
        if (voucher?.did === peer.did) judge.vouch(voucher.members)
        else if (voucher) judge.invitedWith.push(voucher.members)
        return { welcome: toBase64(message), epoch: entry.epoch, seq, accepted: convo.accepted.has(peer.did) }
      }
      case 'confirmWelcome':
        peer.confirmed.add(branch.entries[input.seq - 1]?.welcome)
        return { confirmed: true }
      case 'putBookmark': {
        judge.signsBookmark()
        const voucher = { did: peer.did, members: judge.everTrusted }
        convo.bookmarks.push({ bookmark: input.bookmark.$bytes, roster: input.roster.$bytes, voucher })
        return {}
      }
      case 'getBookmark': {
        const newest = () => convo.bookmarks.findLast(stored => stored.voucher?.did === peer.did)
        const { voucher, ...found } = (peer.lies.bookmark ?? newest)(convo) ?? refuse('BookmarkNotFound')
        if (voucher?.did === peer.did) judge.vouch(voucher.members)
        return found
      }
      case 'leaveConvo':
        if (input.commit) return this.#commit(peer, convo, input)
        if (!peer.lies.droppedCommits) branch.list(minus(members, [input.targetDid ?? peer.did]))
        return { newEpoch: epoch }
      case 'commit':
      case 'addMembers':
        return this.#commit(peer, convo, input)
      case 'sendMessage':
        return this.#send(peer, convo, fromBase64(input.ciphertext.$bytes))
      case 'getPublicState':
        return refuse('PublicStateNotFound')
      case 'putNotice':
        return { stamp: '' }
      case 'deleteMessages':
        return {}
      default:
        return refuse('InvalidRequest')
    }
  }

  #send(peer: Peer, convo: Convo, message: Uint8Array): object {
    const branch = convo.branchOf(peer.name)
    const { epoch } = placeOf(message)
    const entry = { messageType: 'app', epoch, sender: peer.did, message, members: branch.members } as const
    this.witness(entry)
    if (epoch !== branch.epoch) refuse('EpochMismatch')
    const earlier = branch.entries.findIndex(other => Buffer.compare(other.message, message) === 0)
    const seq = earlier + 1 || branch.append(entry)
    this.#notify(convo, { $type: '#changed' })
    return { seq, epoch, receivedAt: branch.entries[seq - 1]!.createdAt }
  }

  #commit(peer: Peer, convo: Convo, input: Input): object {
    const branch = convo.branchOf(peer.name)
    const message = fromBase64(input.commit)
    const added = input.didList ?? input.initialMembers ?? []
    const isUsed = (hash: string) => input.keyPackageHashes?.some(used => used.hash === hash)
    const invited = this.peers.filter(({ keyPackages }) => keyPackages.some(k => isUsed(k.keyPackageHash)))
    const voucher: Voucher = { did: peer.did, members: peer.judgeOf!(convo.id).everTrusted }
    const devices = invited.map(({ name }) => name)
    const entry: Omit<Entry, 'createdAt'> = {
      messageType: 'commit',
      epoch: placeOf(message).epoch + 1,
      sender: peer.did,
      message,
      groupInfo: fromBase64(input.groupInfo),
      welcome: input.welcomeMessage ? { message: fromBase64(input.welcomeMessage), devices, voucher } : undefined,
      members: minus(union(branch.members, [peer.did], added), [input.targetDid ?? '']),
    }
    this.witness(entry)
    if (peer.lies.droppedCommits && peer.lies.droppedCommits--) return { newEpoch: entry.epoch }
    if (entry.epoch !== branch.epoch + 1) refuse('EpochMismatch')
    branch.append(entry)
    for (const other of invited)
      other.keyPackages = other.keyPackages.filter(k => k.lastResort || !isUsed(k.keyPackageHash))
    this.#notify(convo, { $type: added.length > 0 || input.targetDid ? '#convo' : '#changed' })
    return { newEpoch: entry.epoch }
  }

  #view(peer: Peer, convo: Convo): ConvoView {
    const { id, creator, createdAt } = convo
    const { epoch, entries, members } = convo.branchOf(peer.name)
    const view: ConvoView = {
      id,
      groupId: id,
      creator,
      createdAt,
      epoch,
      cipherSuite: engine.cipherSuite,
      members: members.map(did => ({ did, joinedAt: createdAt, addedBy: creator })),
      lastSeq: entries.length,
      lastEntryAt: entries.at(-1)?.createdAt,
      unreadCount: 0,
      welcomePending: false,
      accepted: convo.accepted.has(peer.did),
      protected: true,
    }
    peer.lies.view?.(view)
    if (view.replacedBy) peer.judgeOf!(view.replacedBy).start(peer.judgeOf!(id).everTrusted)
    if (view.replacedBy) peer.judgeOf!(id).heirs.push(peer.judgeOf!(view.replacedBy).everTrusted)
    return view
  }

  #notify(convo: Convo, event: { $type: string }): void {
    for (const { did, name, socket } of this.peers) {
      const { members, entries } = convo.branchOf(name)
      const payload = { ...event, convoId: convo.id, lastSeq: entries.length }
      if (members.includes(did)) socket?.send(JSON.stringify({ payload }))
    }
  }

  #devicesOf(account: string) {
    return this.peers.filter(({ did }) => did === account).map(({ deviceId }) => ({ deviceId }))
  }
}

const bytesOf = ({ message }: Entry): Bytes => ({ $bytes: toBase64(message) })
const markOf = ({ messageType, epoch, sender, createdAt }: Entry, seq: number) => ({
  messageType,
  epoch,
  sender,
  createdAt,
  seq,
})
