import type { Catbird, ConversationInfo, Person } from '@catbird/client'
import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { lookOf } from '../text/lookalike.js'
import { PENDING, unknownName } from '../text/unknown.js'
import type { Account } from './account.js'
import { keepNames, keptNames } from './kept.js'
import type { Session } from './session.js'

const MAX_NAMES = 10_000
const RETRY_MS = 30_000
/** The client decides when a lookup is due. Asking it again also repeats one that has failed. */
const ASK_AGAIN_MS = 65_000

interface Entry {
  person: Person
  /** What its display name looks like. */
  look?: string
  staleAt: number
  /** The state of the lookup of its handle. */
  lookup?: 'running' | 'done'
  /** Whether a lookup has ended, with or without a result. */
  wasAsked?: boolean
}

/** The accounts that the app has shown. */
class Names {
  readonly #known = new Map<string, Entry>()

  constructor(
    private readonly me: Catbird,
    kept: Person[],
    private readonly onChange: () => void,
  ) {
    for (const person of kept)
      this.#known.set(person.did, { person, look: person.displayName && lookOf(person.displayName), staleAt: 0 })
  }

  get all(): Person[] {
    return Array.from(this.#known.values(), ({ person }) => person)
  }

  get(did: string): Person {
    if (this.#known.size >= MAX_NAMES) this.#known.clear()
    const entry: Entry = this.#known.get(did) ?? { person: { did }, staleAt: 0 }
    this.#known.set(did, entry)
    if (entry.staleAt < Date.now()) {
      entry.staleAt = Date.now() + ASK_AGAIN_MS
      this.#load(entry).catch(() => undefined) // The app shows what it has.
    }
    if (!entry.lookup) void this.#lookUpHandle(entry)
    return entry.person
  }

  name(did: string): string {
    return this.get(did).handle ?? (this.#known.get(did)?.wasAsked ? unknownName(did) : PENDING)
  }

  /** Returns the display name, unless another account has one that looks the same. */
  shortName(did: string): string {
    const { displayName } = this.get(did)
    const look = this.#known.get(did)?.look
    const isTwin = (other: Entry) => other.person.did !== did && other.look === look
    return displayName === undefined || [...this.#known.values()].some(isTwin) ? this.name(did) : displayName
  }

  update({ did, ...change }: Person): void {
    const entry = this.#known.get(did)
    if (!entry) return
    const before = entry.person
    const after = { ...before, ...change }
    if (isSamePicture(before, after)) after.picture = before.picture
    if (after.handle === before.handle && after.displayName === before.displayName && after.picture === before.picture)
      return
    entry.person = after
    entry.look = after.displayName && lookOf(after.displayName)
    this.onChange()
  }

  /** Drops the people who are in no conversation. */
  prune(): void {
    const dids = this.me.conversations().flatMap(({ info }) => [...info.members, info.directWith])
    const needed = new Set([this.me.did, ...dids])
    for (const did of this.#known.keys()) if (!needed.has(did)) this.#known.delete(did)
    this.onChange()
  }

  /** Makes the next render ask the client again. */
  doubt(dids: string[]): void {
    for (const did of dids) {
      const entry = this.#known.get(did)
      if (entry) entry.staleAt = 0
    }
    this.onChange()
  }

  /** The stored handle serves until a lookup answers. It is not renewed once the account is no longer a contact. */
  async #load(entry: Entry): Promise<void> {
    const { did, handle, displayName, picture } = await this.me.person(entry.person.did)
    this.update({ did, displayName, picture, ...(entry.lookup !== 'done' && handle && { handle }) })
  }

  /** Only a timer repeats it: a stranger who hosts its handle must not see when the user opens its request. */
  async #lookUpHandle(entry: Entry): Promise<void> {
    const { did } = entry.person
    entry.lookup = 'running'
    try {
      this.update({ did, handle: await this.me.handleOf(did) })
      entry.lookup = 'done'
    } catch {
      setTimeout(() => {
        entry.lookup = undefined
        this.onChange()
      }, RETRY_MS)
    }
    entry.wasAsked = true
    if (!entry.person.handle) this.onChange()
  }
}

function isSamePicture({ picture: a }: Person, { picture: b }: Person): boolean {
  return a?.data.length === b?.data.length && (a?.data.every((byte, i) => byte === b?.data[i]) ?? true)
}

/** Returns the session of a client. It is a new object whenever a person has changed, so that its users render again. */
export function useNamedSession(me: Catbird, account: Account): Session {
  const [version, setVersion] = useState(0)
  const names = useMemo(
    () =>
      new Names(me, keptNames(account), () => {
        setVersion(count => count + 1)
      }),
    [me],
  )
  useLayoutEffect(() => {
    const stateOf = ({ accepted, members, unconfirmed }: ConversationInfo) =>
      [accepted, members.length, unconfirmed?.members.length].join()
    const states = new Map(me.conversations().map(({ id, info }) => [id, stateOf(info)]))
    const stops = [
      me.on('person', person => {
        names.update({ handle: undefined, displayName: undefined, picture: undefined, ...person })
      }),
      // Accepting a conversation allows the lookups of its members.
      me.on('change', ({ id, info }) => {
        if (states.get(id) !== stateOf(info)) names.doubt(info.members)
        states.set(id, stateOf(info))
      }),
      me.on('forgotten', ({ id }) => {
        states.delete(id)
        names.prune()
      }),
    ]
    return () => {
      for (const stop of stops) stop()
    }
  }, [names])
  useLayoutEffect(() => {
    keepNames(account, names.all)
  }, [names, version])

  return useMemo(
    () => ({
      me,
      nameOf: did => names.name(did),
      shortNameOf: did => names.shortName(did),
      personOf: did => names.get(did),
    }),
    [names, version],
  )
}
