import type { Leaf } from '../mls/engine.js'

/** How long an account's lookups may delay the messages of a protected conversation, in total. */
const MEMBER_BUDGET_MS = 30_000
const INVITEE_BUDGET_MS = 3000
/** An account that has caused no delay for this long gets a new budget. */
const FORGET_MS = 3_600_000

/** Adds up how long messages have waited for each account, so that none can hold up a conversation again and again. */
export class Stalls {
  readonly #accounts = new Map<string, { waited: number; seenAt: number }>()
  #waitingFor = new Set<string>()

  /** Records that a message waits for these leaves, and returns those whose account has used up its budget. */
  note(leaves: Leaf[], isInvitee: (did: string) => boolean): Leaf[] {
    const now = performance.now()
    for (const [did, { seenAt }] of this.#accounts) if (now - seenAt > FORGET_MS) this.#accounts.delete(did)
    const dids = new Set(leaves.map(leaf => leaf.did))
    for (const did of dids) {
      const { waited = 0, seenAt = now } = this.#accounts.get(did) ?? {}
      this.#accounts.set(did, { waited: waited + (this.#waitingFor.has(did) ? now - seenAt : 0), seenAt: now })
    }
    this.#waitingFor = dids
    const budget = (did: string) => (isInvitee(did) ? INVITEE_BUDGET_MS : MEMBER_BUDGET_MS)
    return leaves.filter(({ did }) => (this.#accounts.get(did)?.waited ?? 0) >= budget(did))
  }

  /** Records that no message waits any more. */
  end(): void {
    this.#waitingFor.clear()
  }
}
