import type { Context } from '../account/context.js'
import type { ConvoView, Member } from '../api/api.js'
import type { Output } from '../api/http.js'
import type { KnownMembers } from '../state/snapshot.js'
import type { StateView } from '../state/state.js'

/** The server's list of a conversation's members. */
export interface Fetched extends KnownMembers {
  epoch: number
  /** The value of `version` when it was requested. */
  version: number
}

/** Applies a response to the list whose cursor was sent. See docs/api.md. */
function merge(known: Member[], { members, partial, removed = [], admins = [] }: Output<'getMembers'>): Member[] {
  if (!partial) return members
  const byDid = new Map(known.map(member => [member.did, member]))
  for (const did of removed) byDid.delete(did)
  for (const member of members) byDid.set(member.did, member)
  const isAdmin = new Set(admins)
  // The server's times are more precise than `joinedAt`, so the stable sort keeps equal ones in the server's order.
  const all = [...byDid.values()]
    .map(member => (isAdmin.has(member.did) === (member.admin ?? false) ? member : { ...member, admin: !member.admin }))
    .sort((a, b) => Number(a.joinedAt > b.joinedAt) - Number(a.joinedAt < b.joinedAt))
  return all.length === known.length && all.every((member, i) => member === known[i]) ? known : all
}

/** Fetches the members of a conversation, and asks only for what has changed since the last time. */
export class MemberList {
  /** Increases whenever the server's list may have changed. */
  version = 1
  #last?: Fetched
  #running?: { version: number; result: Promise<Fetched> }
  /** The `version` at the start of the connection, and the tag that the server has listed since. */
  #connected?: { version: number; tag?: string }

  constructor(
    private readonly context: Context,
    private readonly state: StateView,
  ) {}

  /** Records a new connection. The device may have missed events before it, so the list may have changed. */
  noteConnected(): void {
    this.#connected = { version: ++this.version }
  }

  /** Takes an entry of getConvos from this connection. Its tag can show that the stored list is up to date. */
  noteListed({ membersTag: tag, epoch }: Pick<ConvoView, 'membersTag' | 'epoch'>): void {
    const { version } = this
    if (tag === undefined || this.#connected?.version !== version) return
    this.#connected.tag = tag
    const known = this.state.current.knownMembers
    if (known?.tag === tag && this.#last?.version !== version) this.#last = { ...known, epoch, version }
  }

  /** Returns a list that is at least as new as `version`, with a request only if there is none. */
  current(attempts?: number): Promise<Fetched> {
    if (this.#running?.version === this.version) return this.#running.result.catch(() => this.fetch(attempts))
    return this.#last?.version === this.version ? Promise.resolve(this.#last) : this.fetch(attempts)
  }

  fetch(attempts?: number): Promise<Fetched> {
    const running = { version: this.version, result: this.#fetch(attempts) }
    this.#running = running
    return running.result.finally(() => {
      if (this.#running === running) this.#running = undefined
    })
  }

  async #fetch(attempts?: number): Promise<Fetched> {
    const { api } = this.context
    const { id: convoId, current } = this.state
    const { version } = this
    const tag = this.#connected?.version === version ? this.#connected.tag : undefined
    const known = this.#last ?? current.knownMembers
    const response = await api.background(convoId).call('getMembers', { convoId, since: known?.cursor }, attempts)
    const members = merge(known?.members ?? [], response)
    const fetched = { members, cursor: response.cursor, tag, epoch: response.epoch, version }
    if (version >= (this.#last?.version ?? 0)) this.#last = fetched
    return fetched
  }
}
