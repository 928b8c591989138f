import type { Account } from './account.js'
import type { Device } from './device.js'
import type { Exchange } from './link.js'
import type { World } from './world.js'

/** Checks that a device sends no commit and looks up nobody before its user has accepted an invitation. */
export class Consent {
  readonly #given = new Map<Account, Set<string>>()
  readonly #partners = new Set<string>()
  readonly #directs = new Map<string, { creator: Account; invitee: Account }>()
  readonly #predecessors = new Map<string, string>()

  constructor(private readonly world: World) {}

  /** Records that the user accepts a conversation, or does something in it. Without `convo`, the user creates one. */
  give(account: Account, convo = ''): void {
    this.#given.set(account, (this.#given.get(account) ?? new Set<string>()).add(convo))
  }

  /** Records that the user asks for the direct conversation with another account, whichever that turns out to be. */
  giveDirect(account: Account, other: Account): void {
    this.give(account)
    this.#partners.add(`${account.did} ${other.did}`)
  }

  #extendToDirects(): void {
    for (const [convo, { creator, invitee }] of this.#directs)
      if (this.#partners.has(`${invitee.did} ${creator.did}`)) this.give(invitee, convo)
  }

  /** Consent carries over to a successor. */
  has(account: Account, convo: string | undefined): boolean {
    return this.lineage(convo).some(id => this.#given.get(account)?.has(id))
  }

  /** Returns the conversation and its predecessors. */
  lineage(convo: string | undefined): string[] {
    return convo === undefined ? [] : [convo, ...this.lineage(this.#predecessors.get(convo))]
  }

  noteRequest({ account, name }: Device, { method, input, status }: Exchange): void {
    if (!input.startsWith('{')) return
    const { ledger, problems } = this.world
    const { groupId, convoId: convo = groupId, newConvoId, commit, directWith, initialMembers } = JSON.parse(input)
    if (method === 'createConvo') this.give(account, convo)
    const invitee = directWith && this.world.accounts.find(({ did }) => initialMembers.includes(did))
    if (invitee) this.#directs.set(convo, { creator: account, invitee })
    this.#extendToDirects()
    if (method === 'replaceConvo') this.#predecessors.set(newConvoId, convo)
    // Accepting a successor accepts the invitation that it replaces, which a restore can make writable again.
    const isContinued = [...this.#predecessors].some(([next, earlier]) => earlier === convo && this.has(account, next))
    if (method === 'acceptConvo' && isContinued) this.give(account, convo)
    if (commit && !this.has(account, convo)) problems.push(`${name} in ${convo}: ${method} before the user accepted`)
    if (status === 200 && ['acceptConvo', 'createConvo', 'sendMessage'].includes(method))
      ledger.accepted.push({ account: account.name, convo, at: ledger.now() })
  }

  /** A lookup names no conversation, so it is a fault only while the account has accepted none. */
  noteLookup({ account, name }: Device, did: string): void {
    if (did !== account.did && !this.#given.has(account))
      this.world.problems.push(`${name} looks up ${did} before the user accepted`)
  }
}
