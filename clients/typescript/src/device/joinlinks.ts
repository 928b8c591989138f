// The account's invitation links and their requests, and its own requests. See docs/protocol.md.
import type { WorkerContext } from '../account/context.js'
import { findFormer } from '../account/invitees.js'
import { LINKS_KEY, readLinks, type Asked, type StoredLinks as Stored } from '../account/storedlinks.js'
import type { Output } from '../api/http.js'
import { Task } from '../base/async.js'
import { equal, randomId, toBase64 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import { Serial } from '../base/serial.js'
import {
  toPrivateService,
  type JoinLink,
  type JoinRequest,
  type OwnJoinRequest,
  type PrivateService,
} from '../model/joining.js'
import type { ConversationInfo } from '../model/types.js'
import { adminsIn, member } from '../protection/grants.js'
import {
  deriveLinkKey,
  isSignedRequest,
  MAX_LINK_ADMINS,
  openRecord,
  signRecord,
  withAdmins,
} from '../protection/joinlink.js'
import { hasStarted } from '../protection/roster.js'
import { rosterIn } from '../state/standing.js'
import type { Actors } from './actors.js'

const DAY_MS = 86_400_000
const LIFETIME_MS = 30 * DAY_MS
/** A link with less time left is not handed out again. */
const MIN_LEFT_MS = 7 * DAY_MS
const MAX_LINKS = 100
const MAX_REQUESTS = 100
/** The longest DID that a link's record lists as an admin. Sixteen DIDs of this length fit into a record. */
const MAX_LISTED_DID = 256

type Listed = Output<'getLinks'>['links'][number]

/** Returns the account's links. With `all`, it adds the links of other admins. Only those have a `creator`. */
const linksIn = ({ links, shared = [] }: Output<'getLinks'>, all: boolean): Listed[] => [
  ...links.map(link => ({ ...link, creator: undefined })),
  ...(all ? shared : []),
]

const keyOf = ({ linkKey }: Pick<Listed, 'linkKey'>) => toBase64(bytesOf(linkKey))
const asInput = (bytes: Uint8Array) => ({ $bytes: toBase64(bytes) })

/** Returns the fields with which an account asks to join. */
export async function requestFor({ creator, secret }: JoinLink, did: string) {
  const { linkKey, signRequest } = await deriveLinkKey(secret)
  return { creator, linkKey: asInput(linkKey), signature: asInput(await signRequest(did)) }
}

export class JoinLinks {
  /** Turns off again the links that a restore has brought back. */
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
  readonly #admins = new Map<string, string>()
  #listing?: Promise<Output<'getLinks'>>

  constructor(
    private readonly context: WorkerContext,
    private readonly actors: Pick<Actors, 'get' | 'find'>,
    private readonly fetchConvo: (convoId: string) => Promise<void>,
  ) {}

  /** The admins of a group answer each other's links, so a change of the admins changes the requests. */
  noteInfo({ id, admins }: ConversationInfo): void {
    const before = this.#admins.get(id)
    const now = admins.includes(this.context.signer.did) && admins.length > 1 ? admins.join() : ''
    this.#admins.set(id, now)
    if (before !== undefined && now !== before) this.noteChanged()
  }

  /** Returns the secret of this device's link to the conversation, and makes one if necessary. */
  link(convoId: string): Promise<{ secret: string; expiresAt: number; full?: true }> {
    return this.#making.run(async () => {
      const { api, engine, signer } = this.context
      const { links } = await this.#list()
      const listed = links.map(keyOf)
      const isUsable = ({ key, until }: Stored['made'][0]) => listed.includes(key) && until > Date.now() + MIN_LEFT_MS
      const known = (await this.#read()).made.findLast(link => link.convoId === convoId && isUsable(link))
      const full = links.some(link => keyOf(link) === known?.key && link.full)
      if (known) return { secret: known.secret, expiresAt: known.until, ...(full && { full }) }
      const [secret, expiresAt] = [randomId(), Math.min(Date.now(), api.session.now()) + LIFETIME_MS]
      const { linkKey } = await deriveLinkKey(secret)
      const record = await signRecord(engine, signer, { convoId, linkKey, expiresAt })
      if (!record) throw new CatbirdError('NotProtected', 'the engine cannot sign a link')
      const admins = this.#otherAdmins(convoId)
      const input = {
        convoId,
        linkKey: asInput(linkKey),
        record: asInput(await withAdmins(engine, signer, record, admins)),
      }
      await api.call('putLink', { ...input, expiresAt: new Date(expiresAt).toISOString() })
      await this.#update(({ made }) => ({
        made: [...made, { key: toBase64(linkKey), until: expiresAt, convoId, secret }],
      }))
      return { secret, expiresAt }
    })
  }

  /** Turns off the account's links to the conversation. This device ignores its own links even if the request fails. */
  async turnOff(convoId: string, all = false): Promise<void> {
    await this.#update(({ made, off }) => ({
      made: made.filter(link => link.convoId !== convoId),
      off: [...off, ...made.filter(link => link.convoId === convoId).map(({ key, until }) => ({ key, until }))],
    }))
    for (const link of linksIn(await this.#list(), all).filter(link => link.convoId === convoId)) {
      const ended = { key: keyOf(link), until: Date.parse(link.expiresAt) }
      if (await this.#isGenuine(link)) await this.#update(({ off }) => ({ off: [...off, ended] }))
      await this.context.api.call('deleteLink', { linkKey: link.linkKey, creator: link.creator })
    }
  }

  /** Returns the requests that a holder of a live link has signed, oldest first. */
  async requests(all = false): Promise<JoinRequest[]> {
    const { context } = this
    const found: JoinRequest[] = []
    const report = (error: unknown) => {
      context.report(error)
      return false
    }
    for (const link of linksIn(await this.#listShared(), all).filter(({ requests }) => requests.length > 0)) {
      if (!(Date.now() < Date.parse(link.expiresAt)) || !(await this.#isGenuine(link).catch(report))) continue
      for (const { did, signature, createdAt: at, wasMember, wasRemoved } of link.requests.slice(0, MAX_REQUESTS)) {
        const isSigned = await isSignedRequest(context.engine, bytesOf(link.linkKey), did, bytesOf(signature))
        const isNew = !found.some(other => other.convoId === link.convoId && other.did === did)
        if (isSigned && isNew)
          found.push({
            convoId: link.convoId,
            did,
            at,
            wasMember: wasMember === true,
            ...(wasRemoved === true && { wasRemoved }),
            ...(link.creator && { creator: link.creator }),
          })
      }
    }
    return found.flatMap(request => this.#withStanding(request) ?? []).sort((a, b) => a.at.localeCompare(b.at))
  }

  /** Returns the accounts that have a valid request now, and were not members before. */
  async newcomersTo(convoId: string, all: boolean): Promise<string[]> {
    this.#listing = undefined
    const requests = await this.requests(all)
    return requests.flatMap(request => (request.convoId === convoId && !request.wasMember ? request.did : []))
  }

  /** Returns those of the accounts whose request to join would have `wasMember`. */
  async formerMembers(convoId: string, dids: string[]): Promise<string[]> {
    const former = await findFormer(this.context, convoId, dids)
    const { removed } = rosterIn(this.actors.get(convoId).state.current, this.context.signer.did)
    return dids.filter(did => former.includes(did) || removed.some(old => old.grant === member(did)))
  }

  async refuse(convoId: string, did: string): Promise<void> {
    for (const { convoId: id, creator, linkKey, requests } of linksIn(await this.#list(), true)) {
      const hasAsked = id === convoId && requests.some(request => request.did === did)
      if (hasAsked) await this.context.api.call('refuseJoinRequest', { creator, linkKey, did })
    }
  }

  /** Asks to join through a link. Returns the conversation's id if the account is already in the conversation. */
  async ask(link: JoinLink): Promise<string | undefined> {
    const { api, engine, signer } = this.context
    const request = await requestFor(link, signer.did)
    const { convoId, record: signed } = await api.call('requestToJoin', request)
    const opened = signed && (await openRecord(engine, link.creator, bytesOf(request.linkKey), bytesOf(signed)))
    const record = opened && {
      convoId: opened.convoId,
      expiresAt: opened.expiresAt,
      by: opened.by,
      admins: opened.admins,
    }
    const key = keyOf(request)
    const entry = { key, until: Date.now() + LIFETIME_MS, name: link.name, record }
    await this.#update(({ asked }) => ({
      asked: [...asked.filter(other => other.key !== key), entry].slice(-MAX_LINKS),
    }))
    // The welcome may be there already.
    const isInvited = record && (convoId !== undefined || this.actors.find(record.convoId) !== undefined)
    if (isInvited && this.context.protection !== 'strict') await this.fetchConvo(record.convoId)
    this.noteChanged()
    return convoId
  }

  /** Withdraws a request of this account. The device then no longer accepts its answer unasked. */
  async withdraw(creator: string, at: string): Promise<void> {
    const { api, signer } = this.context
    const request = (await this.#list()).asked.find(one => one.creator === creator && one.createdAt === at)
    if (!request) return
    await api.call('refuseJoinRequest', { creator, linkKey: request.linkKey, did: signer.did })
    await this.#update(({ asked }) => ({ asked: asked.filter(({ key }) => key !== keyOf(request)) }))
    this.noteChanged()
  }

  /**
   * Returns the account's waiting requests. With `withEnded`, it adds this device's requests whose links have ended
   * without an answer.
   */
  async asked(withEnded = false): Promise<OwnJoinRequest[]> {
    const [stored, { asked }] = await Promise.all([this.#read(), this.#listShared()])
    const found = asked.map((request): OwnJoinRequest => {
      const { name = '', record } = stored.asked.find(other => other.key === keyOf(request)) ?? {}
      return {
        creator: request.creator,
        name,
        at: request.createdAt,
        ...(record?.admins.length && { admins: record.admins }),
      }
    })
    const waits = ({ key }: Asked) => asked.some(request => keyOf(request) === key)
    for (const entry of withEnded ? stored.asked : []) {
      const { record, name, until } = entry
      const alike = stored.asked.filter(other => other.record?.convoId === record?.convoId)
      if (!record || entry !== alike.at(-1) || alike.some(waits) || !(await this.#hasEnded(entry, record.convoId)))
        continue
      found.push({ creator: record.by.did, name, at: new Date(until - LIFETIME_MS).toISOString(), ended: true })
    }
    return found
  }

  async privateService(): Promise<PrivateService | undefined> {
    return toPrivateService((await this.context.api.call('getLinks', {})).private)
  }

  /** Returns the name in the link with which this device has asked to join the conversation. */
  async nameOf(convoId: string): Promise<string | undefined> {
    return (await this.#read()).asked.findLast(({ record }) => record?.convoId === convoId)?.name
  }

  async #hasEnded({ key, outcome: known }: Asked, convoId: string): Promise<boolean> {
    const isIn = () => (this.actors.find(convoId)?.state.current.info.status ?? 'removed') !== 'removed'
    if (!known && !isIn()) await this.fetchConvo(convoId)
    const outcome = isIn() ? 'answered' : (known ?? 'ended')
    if (outcome !== known)
      await this.#update(({ asked }) => ({ asked: asked.map(old => (old.key === key ? { ...old, outcome } : old)) }))
    return outcome === 'ended'
  }

  #adminsOf(convoId: string): string[] {
    const snapshot = this.actors.find(convoId)?.state.current
    return snapshot ? adminsIn(rosterIn(snapshot, this.context.signer.did).granted) : []
  }

  /** Returns the other admins, whose welcome a visitor accepts unasked. The list is empty unless this account is an admin. */
  #otherAdmins(convoId: string): string[] {
    const { signer } = this.context
    const admins = this.#adminsOf(convoId)
    if (!admins.includes(signer.did)) return []
    return admins.filter(did => did !== signer.did && did.length <= MAX_LISTED_DID).slice(0, MAX_LINK_ADMINS)
  }

  /** Tells the app that the requests may have changed. */
  noteChanged(): void {
    this.#listing = undefined
    this.context.emit({ kind: 'requests' })
  }

  /** Completes `wasMember` from the roster. Returns undefined if the account is a member, or there is no roster yet. */
  #withStanding(request: JoinRequest): JoinRequest | undefined {
    const snapshot = this.actors.find(request.convoId)?.state.current
    const roster = snapshot && rosterIn(snapshot, this.context.signer.did)
    if (!roster || !hasStarted(roster) || roster.granted.includes(member(request.did))) return undefined
    // Both sources are needed: the roster lacks removals from before its start, and the server can hide any removal.
    return { ...request, wasMember: request.wasMember || roster.removed.some(old => old.grant === member(request.did)) }
  }

  async #open({ creator = this.context.signer.did, convoId, linkKey, expiresAt, record }: Listed) {
    const opened = await openRecord(this.context.engine, creator, bytesOf(linkKey), bytesOf(record))
    return opened?.convoId === convoId && opened.expiresAt === Date.parse(expiresAt) ? opened : undefined
  }

  async #isGenuine(link: Listed): Promise<boolean> {
    const { lookups, signer } = this.context
    const { by } = (await this.#open(link)) ?? {}
    if (!by) return false
    if (by.did === signer.did) return equal(by.signatureKey, signer.signatureKey) || lookups.hasSigned(by)
    const areAdmins = [by.did, signer.did].every(did => this.#adminsOf(link.convoId).includes(did))
    return areAdmins && lookups.hasSigned(by)
  }

  /** Shares one getLinks request among concurrent callers, because apps ask for both kinds of join requests at once. */
  #listShared(): Promise<Output<'getLinks'>> {
    const listing = (this.#listing ??= this.#list())
    return listing.finally(() => {
      if (this.#listing === listing) this.#listing = undefined
    })
  }

  /** Leaves out the links that this device has turned off, and deletes them again. */
  async #list(): Promise<Output<'getLinks'>> {
    const { api } = this.context
    const found = await api.call('getLinks', {})
    const off = (await this.#read()).off.map(link => link.key)
    const links = found.links.slice(0, MAX_LINKS)
    const shared = found.shared?.slice(0, MAX_LINKS) ?? []
    const isOff = (link: Listed) => off.includes(keyOf(link))
    for (const { creator, linkKey } of [...links, ...shared].filter(isOff))
      await api.call('deleteLink', { creator, linkKey })
    return {
      links: links.filter(link => !isOff(link)),
      shared: shared.filter(link => !isOff(link)),
      asked: found.asked.slice(0, MAX_LINKS),
    }
  }

  #read(): Promise<Stored> {
    return readLinks(this.context.records)
  }

  /**
   * Changes the stored links, and drops expired ones. It uses the earlier of the device's and the server's time, so
   * that a clock that is briefly ahead does not drop a link too early.
   */
  #update(change: (stored: Stored) => Partial<Stored>): Promise<void> {
    return this.#writing.run(async () => {
      const stored = await this.#read()
      const { made, off, asked } = { ...stored, ...change(stored) }
      const now = Math.min(Date.now(), this.context.api.session.now())
      const isLive = ({ until }: { until: number }) => until > now
      await this.context.records.set(LINKS_KEY, {
        made: made.filter(isLive),
        off: off.filter(isLive),
        asked: asked.filter(isLive),
      })
      this.#listing = undefined
    })
  }
}
