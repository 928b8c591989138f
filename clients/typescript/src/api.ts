import { backoff, type Lifetime } from './async.js'
import { toError, type CatbirdError } from './errors.js'
import { Http, ResponseError } from './http.js'
import type { Bytes } from './json.js'
import { Session } from './session.js'
import type { AccountOptions, DeviceInfo } from './types.js'

// The parts of the API that the client uses. See docs/api.md.

export type Member = {
  did: string
  joinedAt: string
  addedBy?: string
  admin?: boolean
  accepted?: boolean
  devices: { deviceId: string }[]
}
export type Period = { fromSeq: number; toSeq?: number }
export type Page = { messages: Entry[]; lastSeq: number; periods?: Period[]; cursor?: string }
export type Devices = { devices: DeviceInfo[]; status?: 'registered' | 'removed' | 'unknown' }

export interface Entry {
  seq: number
  /** For a commit, the epoch that it starts. */
  epoch: number
  sender: string
  messageType: 'app' | 'commit'
  createdAt: string
  ciphertext: Bytes
}

export interface ConvoView {
  id: string
  lastSeq: number
  lastEntryAt?: string
  creator: string
  createdAt: string
  accepted: boolean
  protected?: boolean
  members?: { did: string; joinedAt: string }[]
  metadata?: { name?: string }
  replacedBy?: string
  replaces?: string
}

type InConvo = { convoId: string }
type OfDevice = { deviceId: string }
type Keyed = { idempotencyKey: string }
type CommitInput = Keyed & { commit: string; groupInfo: string }
type WelcomeInput = CommitInput & { welcomeMessage?: string; keyPackageHashes: { did: string; hash: string }[] }

/** The input and output of each method. */
interface Methods {
  acceptConvo: [InConvo, unknown]
  addMembers: [InConvo & WelcomeInput & { didList: string[] }, unknown]
  blockAccount: [{ did: string }, unknown]
  commit: [InConvo & CommitInput, unknown]
  confirmWelcome: [InConvo & OfDevice & { success: boolean; seq: number }, unknown]
  createConvo: [
    WelcomeInput & { groupId: string; cipherSuite: string; initialMembers: string[]; metadata?: { name: string } },
    unknown,
  ]
  getBlocks: [{ limit: number; cursor?: string }, { blocks: { did: string }[]; cursor?: string }]
  getCommits: [
    InConvo & { fromEpoch: number; toEpoch: number },
    { commits: { seq: number; createdAt: string; commitData: Bytes }[] },
  ]
  getConvos: [{ limit?: number; cursor?: string } & Partial<InConvo>, { conversations: ConvoView[]; cursor?: string }]
  getDevices: [Partial<OfDevice>, Devices]
  getGroupInfo: [InConvo, { groupInfo: string; ratchetTree?: string; epoch: number }]
  getKeyPackages: [
    { dids: string[]; cipherSuite: string },
    { keyPackages: (OfDevice & { did: string; keyPackage: string; keyPackageHash: string })[] },
  ]
  getMembers: [InConvo, { members: Member[]; epoch: number }]
  getMessages: [InConvo & { sinceSeq: number; limit: number; markRead: boolean }, Page]
  getWelcome: [
    InConvo & OfDevice & { afterSeq?: number },
    { welcome: string; seq: number; epoch: number; accepted?: boolean },
  ]
  getWelcomes: [
    OfDevice & { former: boolean; limit: number; cursor?: string },
    { welcomes: (InConvo & { accepted?: boolean })[]; cursor?: string },
  ]
  leaveConvo: [InConvo & Keyed & Partial<CommitInput> & { targetDid?: string }, unknown]
  listKeyPackages: [OfDevice, { keyPackages: { keyPackageHash: string; expires: string; lastResort: boolean }[] }]
  publishKeyPackages: [
    OfDevice &
      Keyed & { replace: boolean; keyPackages: { keyPackage: string; cipherSuite: string; lastResort: boolean }[] },
    unknown,
  ]
  removeDevice: [OfDevice, unknown]
  replaceConvo: [InConvo & Keyed & { newConvoId: string }, unknown]
  sendEphemeral: [InConvo & { payload: Bytes }, unknown]
  sendMessage: [InConvo & Keyed & { ciphertext: Bytes; epoch: number }, { seq: number; receivedAt: string }]
  unblockAccount: [{ did: string }, unknown]
  updateRead: [InConvo & { seq: number }, unknown]
}

type Method = keyof Methods
export type Request = { [M in Method]: { method: M; input: Methods[M][0] } }[Method]

export const MAX_ATTEMPTS = 8

/** Calls the server, managing the session and retries. After a temporary error, the outcome of a call is unknown. */
export class Api {
  readonly http: Http
  readonly session: Session
  /** Increases whenever contact with the server was interrupted, which is when its database may have been restored. */
  interruptions = 0

  constructor(
    options: AccountOptions & Partial<OfDevice>,
    private readonly lifetime: Lifetime,
  ) {
    this.http = new Http(options, lifetime)
    this.session = new Session(options, this.http, lifetime)
  }

  async call<M extends Method>(method: M, input: Methods[M][0], attempts = MAX_ATTEMPTS): Promise<Methods[M][1]> {
    for (let attempt = 1; ; attempt++) {
      const session = this.session.accessToken()
      try {
        return await this.http.request<Methods[M][1]>(method, input, await session)
      } catch (cause) {
        this.lifetime.throwIfEnded()
        const error = toError(cause, 'NetworkError', true)
        const status = error instanceof ResponseError ? error.status : undefined
        if (status === 401) this.session.discard(session)
        if (error.temporary && status !== 429) this.interruptions++
        if (attempt >= attempts || !isWorthRepeating(error)) throw error
        await this.pause(error, attempt)
      }
    }
  }

  /** Waits before the next attempt. */
  pause(error: CatbirdError, attempt: number): Promise<void> {
    return this.lifetime.sleep((error instanceof ResponseError ? error.retryAfterMs : 0) + backoff(attempt - 1, 5000))
  }
}

/** Reports whether a call is repeated before its error is passed on. The app must learn of a missing token at once. */
export const isWorthRepeating = (error: CatbirdError) =>
  error.temporary && error.code !== 'SignedOut' && !Session.timedOut(error)
