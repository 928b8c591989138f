// The account's invitation links and their requests, and its own requests. See docs/protocol.md.
import type { WorkerContext } from '../account/context.js'
import type { Output } from '../api/http.js'
import { Task } from '../base/async.js'
import { equal, randomId, toBase64 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import { Serial } from '../base/serial.js'
import type { JoinLink, JoinRequest, OwnJoinRequest } from '../model/joining.js'
import { member } from '../protection/grants.js'
import { deriveLinkKey, isSignedRequest, signerOfRecord, signRecord } from '../protection/joinlink.js'
import { hasStarted } from '../protection/roster.js'
import { rosterIn } from '../state/standing.js'
import type { Actors } from './actors.js'

const DAY_MS = 86_400_000
const LIFETIME_MS = 30 * DAY_MS
/** A link with less time left is not handed out again. */
const MIN_LEFT_MS = 7 * DAY_MS
const MAX_LINKS = 100
const MAX_REQUESTS = 100
const STORE_KEY = 'links'

/** Each entry has a public link key in base64, and is kept until the link has expired. */
interface Stored {
  made: { key: string; until: number; convoId: string; secret: string }[]
  /** The server can list a link again after it was turned off. */
  off: { key: string; until: number }[]
  /** The server has no names. */
  asked: { key: string; until: number; name: string }[]
}

type Listed = Output<'getLinks'>['links'][number]

const keyOf = ({ linkKey }: Pick<Listed, 'linkKey'>) => toBase64(bytesOf(linkKey))
const asInput = (bytes: Uint8Array) => ({ $bytes: toBase64(bytes) })

/** Returns the fields with which an account asks to join. */
export async function requestFor({ creator, secret }: JoinLink, did: string) {
  const { linkKey, signRequest } = await deriveLinkKey(secret)
  return { creator, linkKey: asInput(linkKey), signature: asInput(await signRequest(did)) }
}

export class JoinLinks {
  /** Turns links off again that a restore has brought back. */
  readonly review = new Task(
    async () => {
      if ((await this.#read()).off.length > 0) await this.#list()
    },
    error => {
      this.context.report(error)
    },
  )
  readonly #writing = new Serial()
  readonly #making = new Serial()
  #listing?: Promise<Output<'getLinks'>>

  constructor(
    private readonly context: WorkerContext,
    private readonly actors: Pick<Actors, 'get' | 'find' | 'change'>,
  ) {}

  /** Returns the secret of this device's link to the conversation, and makes one if necessary. */
  link(convoId: string): Promise<{ secret: string; expiresAt: number }> {
    return this.#making.run(async () => {
      const { api, engine, signer } = this.context
      const listed = (await this.#list()).links.map(keyOf)
      this.#requireFeature()
      const isUsable = ({ key, until }: Stored['made'][0]) => listed.includes(key) && until > Date.now() + MIN_LEFT_MS
      const known = (await this.#read()).made.findLast(link => link.convoId === convoId && isUsable(link))
      if (known) return { secret: known.secret, expiresAt: known.until }
      const [secret, expiresAt] = [randomId(), Math.min(Date.now(), api.session.now()) + LIFETIME_MS]
      const { linkKey } = await deriveLinkKey(secret)
      const record = await signRecord(engine, signer, { convoId, linkKey, expiresAt })
      if (!record) throw new CatbirdError('NotProtected', 'the engine cannot sign a link')
      const input = { convoId, linkKey: asInput(linkKey), record: asInput(record) }
      await api.call('putLink', { ...input, expiresAt: new Date(expiresAt).toISOString() })
      await this.#update(({ made }) => ({
        made: [...made, { key: toBase64(linkKey), until: expiresAt, convoId, secret }],
      }))
      return { secret, expiresAt }
    })
  }

  /** Turns off the account's links to the conversation. Those of this device are off whatever the server answers. */
  async turnOff(convoId: string): Promise<void> {
    await this.#update(({ made, off }) => ({
      made: made.filter(link => link.convoId !== convoId),
      off: [...off, ...made.filter(link => link.convoId === convoId).map(({ key, until }) => ({ key, until }))],
    }))
    for (const link of (await this.#list()).links.filter(link => link.convoId === convoId)) {
      const ended = { key: keyOf(link), until: Date.parse(link.expiresAt) }
      if (await this.#isGenuine(link)) await this.#update(({ off }) => ({ off: [...off, ended] }))
      await this.context.api.call('deleteLink', { linkKey: link.linkKey })
    }
  }

  /** Returns the requests that a holder of a live link of this account has signed, oldest first. */
  async requests(): Promise<JoinRequest[]> {
    const { context } = this
    const found: JoinRequest[] = []
    const report = (error: unknown) => {
      context.report(error)
      return false
    }
    for (const link of (await this.#listShared()).links.filter(({ requests }) => requests.length > 0)) {
      if (!(Date.now() < Date.parse(link.expiresAt)) || !(await this.#isGenuine(link).catch(report))) continue
      for (const { did, signature, createdAt: at, wasMember } of link.requests.slice(0, MAX_REQUESTS)) {
        const isSigned = await isSignedRequest(context.engine, bytesOf(link.linkKey), did, bytesOf(signature))
        const isNew = !found.some(other => other.convoId === link.convoId && other.did === did)
        if (isSigned && isNew) found.push({ convoId: link.convoId, did, at, wasMember: wasMember === true })
      }
    }
    return found.flatMap(request => this.#withStanding(request) ?? []).sort((a, b) => a.at.localeCompare(b.at))
  }

  /** Adds those of the accounts whose requests still count. */
  async letIn(convoId: string, changeId: string, wanted: string[]): Promise<void> {
    // A removal that the device reads from now on drops the addition.
    const asOf = { time: this.actors.get(convoId).state.current.rosterLog?.now ?? 0, present: [] }
    this.#listing = undefined
    const requests = (await this.requests()).filter(request => request.convoId === convoId && !request.wasMember)
    const dids = wanted.filter(did => requests.some(request => request.did === did))
    if (dids.length > 0) await this.actors.change(convoId, { kind: 'add', id: changeId, dids, asOf })
  }

  async refuse(convoId: string, did: string): Promise<void> {
    for (const { convoId: id, linkKey, requests } of (await this.#list()).links) {
      const hasAsked = id === convoId && requests.some(request => request.did === did)
      if (hasAsked) await this.context.api.call('refuseJoinRequest', { linkKey, did })
    }
  }

  /** Returns the conversation if the account is in it already. */
  async ask(link: JoinLink): Promise<string | undefined> {
    const { api, signer } = this.context
    await api.session.accessToken()
    this.#requireFeature()
    const request = await requestFor(link, signer.did)
    const { convoId } = await api.call('requestToJoin', request)
    const key = keyOf(request)
    const entry = { key, until: Date.now() + LIFETIME_MS, name: link.name }
    await this.#update(({ asked }) => ({
      asked: [...asked.filter(other => other.key !== key), entry].slice(-MAX_LINKS),
    }))
    this.noteChanged()
    return convoId
  }

  async asked(): Promise<OwnJoinRequest[]> {
    const [{ asked }, stored] = await Promise.all([this.#listShared(), this.#read()])
    const nameOf = (key: string) => stored.asked.find(other => other.key === key)?.name ?? ''
    return asked.map(request => ({ creator: request.creator, name: nameOf(keyOf(request)), at: request.createdAt }))
  }

  /** Tells the app that the requests may have changed. */
  noteChanged(): void {
    this.#listing = undefined
    if (this.context.api.session.features.includes('links')) this.context.emit({ kind: 'requests' })
  }

  /** Returns undefined if the account is a member, or the device has no roster to tell. */
  #withStanding(request: JoinRequest): JoinRequest | undefined {
    const snapshot = this.actors.find(request.convoId)?.state.current
    const roster = snapshot && rosterIn(snapshot, this.context.signer.did)
    if (!roster || !hasStarted(roster) || roster.granted.includes(member(request.did))) return undefined
    // A roster lacks the removals from before its start, and the server can hide any.
    return { ...request, wasMember: request.wasMember || roster.removed.some(old => old.grant === member(request.did)) }
  }

  async #isGenuine({ convoId, linkKey, expiresAt, record }: Listed): Promise<boolean> {
    const { engine, lookups, signer } = this.context
    const claimed = { convoId, linkKey: bytesOf(linkKey), expiresAt: Date.parse(expiresAt) }
    const by = await signerOfRecord(engine, signer.did, claimed, bytesOf(record))
    return by !== undefined && (equal(by.signatureKey, signer.signatureKey) || (await lookups.hasSigned(by)))
  }

  /** An app asks for both kinds of requests at once. */
  #listShared(): Promise<Output<'getLinks'>> {
    const listing = (this.#listing ??= this.#list())
    return listing.finally(() => {
      if (this.#listing === listing) this.#listing = undefined
    })
  }

  /** Leaves out the links that this device has turned off, and deletes them again. */
  async #list(): Promise<Output<'getLinks'>> {
    const { api } = this.context
    await api.session.accessToken() // The session has the features.
    if (!api.session.features.includes('links')) return { links: [], asked: [] }
    const found = await api.call('getLinks', {})
    const off = (await this.#read()).off.map(link => link.key)
    const links = found.links.slice(0, MAX_LINKS)
    const isOff = (link: Listed) => off.includes(keyOf(link))
    for (const { linkKey } of links.filter(isOff)) await api.call('deleteLink', { linkKey })
    return { links: links.filter(link => !isOff(link)), asked: found.asked.slice(0, MAX_LINKS) }
  }

  #requireFeature(): void {
    if (!this.context.api.session.features.includes('links'))
      throw new CatbirdError('MethodNotFound', 'this server is too old for invitation links')
  }

  async #read(): Promise<Stored> {
    return (await this.context.records.get<Stored>(STORE_KEY)) ?? { made: [], off: [], asked: [] }
  }

  /** Also drops what has expired. A clock that is briefly ahead must not end the memory of a link. */
  #update(change: (stored: Stored) => Partial<Stored>): Promise<void> {
    return this.#writing.run(async () => {
      const stored = await this.#read()
      const { made, off, asked } = { ...stored, ...change(stored) }
      const now = Math.min(Date.now(), this.context.api.session.now())
      const isLive = ({ until }: { until: number }) => until > now
      await this.context.records.set(STORE_KEY, {
        made: made.filter(isLive),
        off: off.filter(isLive),
        asked: asked.filter(isLive),
      })
      this.#listing = undefined
    })
  }
}
