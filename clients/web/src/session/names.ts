import type { Catbird, ConversationInfo, Person } from '@catbird/client'
import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { lookOf } from '../text/lookalike.js'
import { withNames, wordName } from '../text/names.js'
import { PENDING, unknownName } from '../text/unknown.js'
import type { Account } from './account.js'
import { keepNames, keptNames } from './kept.js'
import type { Session } from './session.js'

const MAX_NAMES = 10_000
const RETRY_MS = 30_000
/**
 * How long until the app asks the client again. The client decides whether a lookup is due, and retries failed ones.
 */
const ASK_AGAIN_MS = 65_000

interface Entry {
  person: Person
  /** The appearance of the display name, by which look-alike names are detected. */
  look?: string
  staleAt: number
  /** The state of the lookup of its handle. */
  lookup?: 'running' | 'done'
  /** Whether a lookup has ended, with or without a result. */
  wasAsked?: boolean
  /** Whether the person is in an accepted conversation. The client looks up the profiles of only these people. */
  isContact?: boolean
  /** For a person who is not a contact, the name from the user's own PDS. It is always shown with the handle. */
  stranger?: { name?: string }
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
    return this.#entry(did).person
  }

  /** Returns a mentioned person, unless they are a stranger, to whom a lookup would reveal the user's IP address. */
  mentioned(did: string): Person | undefined {
    return this.#known.has(did) || this.#isContact(did) ? this.get(did) : undefined
  }

  #entry(did: string): Entry {
    if (this.#known.size >= MAX_NAMES) this.#known.clear()
    const entry: Entry = this.#known.get(did) ?? { person: { did }, staleAt: 0 }
    this.#known.set(did, entry)
    if (entry.staleAt < Date.now()) {
      entry.staleAt = Date.now() + ASK_AGAIN_MS
      entry.isContact = this.#isContact(did)
      void this.#load(entry)
    }
    return entry
  }

  handle(did: string): string {
    const { person, wasAsked } = this.#entry(did)
    return person.handle ?? (wasAsked ? unknownName(did) : PENDING)
  }

  name(did: string, withHandle: boolean): string {
    const entry = this.#entry(did)
    const claimed = withHandle && !entry.person.displayName ? this.#strangerName(entry) : undefined
    const look = claimed ? lookOf(claimed) : entry.look
    const hasTwin = look !== undefined && [...this.#known.values()].some(one => one !== entry && one.look === look)
    const person = claimed ? { ...entry.person, displayName: claimed } : entry.person
    return wordName(person, { standIn: this.handle(did), hasTwin, withHandle })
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

  #isContact(did: string): boolean {
    return did === this.me.did || this.me.conversations().some(({ info }) => contactsIn(info).includes(did))
  }

  /**
   * Loads a stored person. The client refreshes a contact's handle. For others, the stored handle is used until a
   * lookup succeeds.
   */
  async #load(entry: Entry): Promise<void> {
    // On failure, the entry stays as it is.
    const stored = await this.me.person(entry.person.did).catch(() => undefined)
    if (stored) {
      const { did, handle, displayName, picture } = stored
      this.update({ did, displayName, picture, ...(entry.lookup !== 'done' && handle && { handle }) })
    }
    if (entry.isContact && stored?.handle) entry.wasAsked = true
    else if (!entry.lookup) await this.#lookUpHandle(entry)
  }

  #strangerName(entry: Entry): string | undefined {
    if (!entry.isContact && !entry.stranger) {
      entry.stranger = {}
      const show = (name?: string) => {
        entry.stranger = { name }
        if (name) this.onChange()
      }
      this.me.strangerName(entry.person.did).then(show, () => undefined) // On failure, only the handle is shown.
    }
    return entry.stranger?.name
  }

  /**
   * Looks up a handle. Only a timer repeats the lookup, because a stranger who hosts their own handle could otherwise
   * see when the user opens their invitation.
   */
  async #lookUpHandle(entry: Entry): Promise<void> {
    const { did } = entry.person
    entry.lookup = 'running'
    try {
      this.update({ did, handle: await this.me.handleOf(did) })
      entry.lookup = 'done'
    } catch {
      setTimeout(() => {
        entry.lookup = undefined
        this.doubt([did])
      }, RETRY_MS)
    }
    entry.wasAsked = true
    if (!entry.person.handle) this.onChange()
  }
}

/** Returns the people whom the user has chosen to talk to in a conversation. */
export function contactsIn({ accepted, members, directWith, unconfirmed }: ConversationInfo): string[] {
  const all = !accepted ? [] : directWith && !members.includes(directWith) ? [...members, directWith] : members
  return unconfirmed ? all.filter(did => !unconfirmed.members.includes(did)) : all
}

function isSamePicture({ picture: a }: Person, { picture: b }: Person): boolean {
  return a?.data.length === b?.data.length && (a?.data.every((byte, i) => byte === b?.data[i]) ?? true)
}

/** Returns a client's session. It is a new object whenever a person changes, so that components render again. */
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
      nameOf: did => names.name(did, true),
      shortNameOf: did => names.name(did, false),
      handleOf: did => names.handle(did),
      withNames: content =>
        withNames(
          content,
          did => names.mentioned(did),
          ({ did }) => names.name(did, false),
        ),
      personOf: did => names.get(did),
    }),
    [names, version],
  )
}
