import type { Context } from '../account/context.js'
import { PeopleCache, toPerson, type StoredPerson } from '../account/peoplecache.js'
import { toPortrait } from '../account/portrait.js'
import { BoundedMap } from '../base/boundedmap.js'
import { Slots } from '../files/slots.js'
import { HostPaused, IDENTITY_TIMEOUT_MS, type Identity } from '../model/identity.js'
import { toDisplayName, type Person, type PublicProfile } from '../model/person.js'
import { shownInfo } from '../state/standing.js'
import type { Actors } from './actors.js'

const CONCURRENT_LOOKUPS = 4
const MAX_WAITING = 1000
const REFRESH_MS = 3_600_000
/** The pause after a failure. It grows fourfold with each further one, up to REFRESH_MS. */
const RETRY_MS = 60_000

/** A lookup that has not succeeded yet. The next attempt asks only for what is missing. */
interface Progress {
  startedAt: number
  failures: number
  hasHandle?: boolean
  profile?: PublicProfile
}

/** Looks up the handles, names and pictures of the accounts that the user has chosen to talk to. */
export class People {
  readonly #cache: PeopleCache
  readonly #slots = new Slots(CONCURRENT_LOOKUPS)
  /** The accounts whose lookup is running or has just ended, and when the next one may start. */
  readonly #resting = new Map<string, number>()
  readonly #unfinished = new BoundedMap<string, Progress>(MAX_WAITING)

  constructor(
    private readonly context: Context,
    private readonly identity: Identity,
    private readonly actors: Actors,
  ) {
    this.#cache = new PeopleCache(context.records)
  }

  /** Returns what the store has, and starts a lookup if one is due. */
  async get(did: string, refresh = false): Promise<Person> {
    if (refresh && this.#isContact(did)) await this.#slots.run(() => this.#lookUp(did))
    const stored = await this.#cache.get(did)
    const isOld = Math.abs(Date.now() - (stored.checkedAt ?? 0)) >= REFRESH_MS
    if (isOld && this.#isContact(did)) this.#schedule(did)
    return toPerson(stored)
  }

  /** Looks up a name without storing it, so that a stranger's name never appears where an app expects a contact's. */
  async strangerName(did: string): Promise<string | undefined> {
    const { lifetime, signer } = this.context
    const lookUp = async () => this.identity.neighborProfileOf?.(did, signer.did)
    return toDisplayName((await this.#slots.run(() => lifetime.limit(IDENTITY_TIMEOUT_MS, lookUp)))?.displayName)
  }

  /** Deletes the people who are in no stored conversation. */
  prune(): Promise<void> {
    const infos = this.actors.all().map(({ state }) => state.current.info)
    const dids = infos.flatMap(({ members, directWith }) => [...members, directWith ?? ''])
    return this.#cache.keepOnly(new Set([this.context.signer.did, ...dids]))
  }

  /**
   * Reports whether an account may be looked up. A lookup shows the user's IP address to a host that the account has
   * chosen, so an invitation alone must not cause one.
   */
  #isContact(did: string): boolean {
    const self = this.context.signer.did
    const has = ({ state }: ReturnType<Actors['get']>) => {
      const { members, directWith, unconfirmed } = state.current.info
      const isIn = (members.includes(did) || directWith === did) && !unconfirmed?.members.includes(did)
      return isIn && shownInfo(state.current, self).accepted
    }
    return did === self || this.actors.all().some(has)
  }

  #schedule(did: string): void {
    for (const [other, until] of this.#resting) if (until <= performance.now()) this.#resting.delete(other)
    if (this.#resting.has(did) || this.#resting.size >= MAX_WAITING) return
    this.#resting.set(did, Infinity)
    const known = this.#unfinished.get(did)
    const isRecent = known && Math.abs(Date.now() - known.startedAt) < REFRESH_MS
    const progress = isRecent ? known : { startedAt: Date.now(), failures: known?.failures ?? 0 }
    const rest = (ms: number) => this.#resting.set(did, performance.now() + Math.min(ms, REFRESH_MS))
    const attempt = async () => {
      const named = await this.#lookUp(did, progress)
      if (named.status === 'rejected') throw named.reason as Error
      rest(RETRY_MS)
    }
    // After a failure, the app shows what it has until it asks again. An attempt during a pause sends no request.
    this.#slots.run(attempt).catch((error: unknown) => {
      this.#unfinished.set(did, progress)
      rest(error instanceof HostPaused || !this.context.online ? RETRY_MS : RETRY_MS * 4 ** progress.failures++)
    })
  }

  /**
   * Looks up the handle, the name and the picture, and stores each as it arrives, so that a slow PDS does not delay the
   * handle. Returns the outcome of the handle's lookup.
   */
  async #lookUp(did: string, progress: Partial<Progress> = {}): Promise<PromiseSettledResult<void>> {
    this.#unfinished.delete(did)
    const { identity } = this
    const ask = <T>(call: () => Promise<T> | undefined) =>
      this.context.lifetime.limit(IDENTITY_TIMEOUT_MS, async () => {
        if (!this.#isContact(did)) throw new Error(`${did} is no longer in an accepted conversation`)
        return call()
      })
    const lookUpHandle = async () => {
      if (!progress.hasHandle) await this.#update(did, { handle: await ask(() => identity.handleOf?.(did)) })
      progress.hasHandle = true
    }
    const [named] = await Promise.allSettled([lookUpHandle()])
    const { displayName, pictureId } = (progress.profile ??= (await ask(() => identity.profileOf?.(did))) ?? {})
    const stored = await this.#update(did, { displayName: toDisplayName(displayName) })
    if (pictureId !== stored.pictureId) {
      const data = pictureId === undefined ? undefined : await ask(() => identity.pictureOf?.(did, pictureId))
      await this.#update(did, { pictureId, picture: data && (await toPortrait(data)) })
    }
    if (named.status === 'fulfilled') await this.#update(did, { checkedAt: Date.now() })
    return named
  }

  async #update(did: string, change: Partial<StoredPerson>): Promise<StoredPerson> {
    const before = await this.#cache.get(did)
    const after = { ...before, ...change }
    const isNews = (['handle', 'displayName', 'pictureId'] as const).some(name => after[name] !== before[name])
    if ((!isNews && after.checkedAt === before.checkedAt) || !this.#isContact(did)) return before
    await this.#cache.set(after)
    if (isNews) this.context.emit({ kind: 'person', person: toPerson(after) })
    return after
  }
}
