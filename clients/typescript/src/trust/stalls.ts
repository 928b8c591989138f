import type { Leaf } from '../mls/engine.js'

/** How long an account's lookups may delay the messages of a protected conversation, in total. */
const MEMBER_BUDGET_MS = 30_000
const INVITEE_BUDGET_MS = 3000
/** How long messages wait in addition for a busy shared host: three periods of the reference PDS's rate limit. */
export const LIMIT_BUDGET_MS = 15 * 60_000
/** An account that has caused no delay for this long gets a new budget. */
const FORGET_MS = 3_600_000

/** Adds up how long messages have waited for each account, so that none can hold up a conversation again and again. */
export class Stalls {
  readonly #accounts = new Map<string, { waited: number; limited: number; seenAt: number }>()
  /** The accounts that a message waits for, and whether a busy shared host is the only reason. */
  #waitingFor = new Map<string, boolean>()

  constructor(private readonly isLimited: (leaf: Leaf) => boolean) {}

  /** Records that a message waits for these leaves, and returns those whose account has used up its budget. */
  note(leaves: Leaf[], isInvitee: (did: string) => boolean): Leaf[] {
    const now = performance.now()
    for (const [did, { seenAt }] of this.#accounts) if (now - seenAt > FORGET_MS) this.#accounts.delete(did)
    const waitingFor = new Map<string, boolean>()
    for (const leaf of leaves) waitingFor.set(leaf.did, (waitingFor.get(leaf.did) ?? true) && this.isLimited(leaf))
    for (const did of waitingFor.keys()) {
      const account = this.#accounts.get(did) ?? { waited: 0, limited: 0, seenAt: now }
      if (this.#waitingFor.has(did)) account[this.#waitingFor.get(did) ? 'limited' : 'waited'] += now - account.seenAt
      this.#accounts.set(did, { ...account, seenAt: now })
    }
    this.#waitingFor = waitingFor
    return leaves.filter(leaf => this.isOverdue(leaf, isInvitee(leaf.did)))
  }

  isOverdue(leaf: Leaf, isInvitee: boolean): boolean {
    const { waited = 0, limited = 0 } = this.#accounts.get(leaf.did) ?? {}
    if (this.isLimited(leaf)) return limited >= LIMIT_BUDGET_MS
    return waited >= (isInvitee ? INVITEE_BUDGET_MS : MEMBER_BUDGET_MS)
  }

  /** Records that no message waits any more. */
  end(): void {
    this.#waitingFor.clear()
  }
}
