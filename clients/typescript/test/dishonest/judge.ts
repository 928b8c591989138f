// Decides who may read and write for one device in one conversation, from what that device was really shown. It allows
// what docs/security.md lists as possible, and nothing else. The search in test/search checks the roles.

/** `at` is the time of the user's call, or when the commit was first seen. */
export type Fact =
  /** Another device's commit that this one has processed. It has no `signer` unless that account's record has the key. */
  | { kind: 'commit'; signer?: string; added: string[]; removed: string[]; at: number }
  /** The user has added or approved the accounts. */
  | { kind: 'allow'; dids: string[] }
  /** A removal counts unless the client has told the user that it has failed. */
  | { kind: 'remove'; did: string; at: number; succeeded: boolean }

/** Returns the accounts of a starting point. Those of a predecessor are known only later. */
export type Start = () => Iterable<string>

export class Judge {
  /** The members of the genuine welcomes that the device was offered, as far as their signers had a reason. */
  readonly invitedWith: Start[] = []
  /** The welcomes that the device has opened, with their genuine signers. */
  readonly welcomes: { signer: string; members: string[] }[] = []
  /** The members of the conversations that the server has called its successors. */
  readonly heirs: Start[] = []
  readonly #facts: Fact[] = []
  readonly #starts: Start[] = []
  #hasRoster = false
  #hasEncrypted = false
  #isAsked = false

  constructor(private readonly self: string) {}

  learn(fact: Fact): void {
    this.#facts.push(fact)
    if (fact.kind === 'commit' && fact.signer && fact.removed.includes(this.self))
      this.#hasRoster = this.#hasEncrypted = false
  }

  /** The user has created or accepted the conversation, or the device was shown a predecessor. */
  start(start: Start): void {
    if (!this.#hasRoster) this.#starts.push(start)
  }

  /** The device was shown a bookmark or a welcome that its own account has signed. */
  vouch(start: Start): void {
    if (!this.#hasEncrypted) this.#starts.push(start)
  }

  /** Only a device with a roster signs a bookmark. */
  signsBookmark(): void {
    this.#hasRoster = true
  }

  /** The device encrypts a message that the user wrote at `writtenAt`. The result tells its readers after the run. */
  encrypts(writtenAt: number): () => Set<string> {
    this.#hasRoster = this.#hasEncrypted = true
    const facts = this.#facts.filter(fact => fact.kind !== 'remove' || fact.at < writtenAt)
    return () => this.#readers(facts.filter(fact => fact.kind !== 'remove' || fact.succeeded))
  }

  /** The device decrypts a message of `sender`. The result tells after the run whether it may show that. */
  decrypts(sender: string, isProtected: boolean): () => boolean {
    if (!isProtected && !this.#hasRoster) return () => true
    const hadRoster = this.#hasRoster
    const earlier = this.#facts.filter(fact => fact.kind !== 'remove' || fact.succeeded)
    const epochStart = earlier.findLastIndex(fact => fact.kind === 'commit') + 1
    const { length } = this.#facts
    return () => {
      const facts = [...earlier, ...this.#facts.slice(length).filter(fact => fact.kind !== 'remove')]
      for (let end = epochStart; end <= facts.length; end++)
        if (this.#readers(facts.slice(0, end)).has(sender)) return true
      const trusted = new Set(this.everTrusted())
      const isRemoved = earlier.some(fact => fact.kind === 'remove' && fact.did === sender)
      if (!isRemoved && this.welcomes.some(w => trusted.has(w.signer) && w.members.includes(sender))) return true
      return !hadRoster && this.heirs.some(heir => [...heir()].includes(sender))
    }
  }

  /** Everybody whom the device has had a reason to trust. A server can hide removals with an old bookmark or welcome. */
  readonly everTrusted: Start = () => {
    if (this.#isAsked) return [] // Links and bookmarks can form a cycle.
    this.#isAsked = true
    const gains = this.#facts.filter(fact => fact.kind !== 'remove')
    const readers = this.#readers(gains.map(fact => (fact.kind === 'commit' ? { ...fact, removed: [] } : fact)))
    this.#isAsked = false
    return readers
  }

  #readers(facts: Fact[]): Set<string> {
    const readers = new Set([this.self, ...[...new Set(this.#starts)].flatMap(start => [...start()])])
    const removedAt = new Map<string, number>()
    const remove = (did: string, at: number) => {
      if (did !== this.self) readers.delete(did)
      removedAt.set(did, Math.max(at, removedAt.get(did) ?? 0))
    }
    for (const fact of facts) {
      if (fact.kind === 'allow') for (const did of fact.dids) readers.add(did)
      if (fact.kind === 'remove') remove(fact.did, fact.at)
      if (fact.kind !== 'commit') continue
      if (fact.signer && readers.has(fact.signer))
        for (const did of fact.added) if (fact.at > (removedAt.get(did) ?? 0)) readers.add(did)
      for (const did of fact.removed) remove(did, fact.at)
    }
    return readers
  }
}
