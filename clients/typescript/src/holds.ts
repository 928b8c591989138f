import type { Task } from './async.js'
import { sha256, toUtf8 } from './bytes.js'
import type { Context } from './context.js'
import type { DeviceKey } from './engine.js'
import { fingerprint, publicPart } from './lookups.js'
import type { Hold, Item, Patch, State } from './state.js'
import type { Trust } from './trust.js'

const MAX_HELD_PER_DEVICE = 10_000
const MAX_HOLD_MS = 30 * 86_400_000

type Verdict = 'trusted' | 'untrusted' | 'unverified'

/** Keeps the decrypted messages of devices that cannot be verified yet, so that the log can go on without them. */
export class Holds {
  readonly #verdicts = new Map<string, Verdict | 'waiting'>()

  constructor(
    private readonly context: Context,
    private readonly state: State,
    private readonly trust: Trust,
    private readonly task: Task,
  ) {}

  /** Reports whether the device has held messages. Its later messages must wait behind them. */
  has(sender: DeviceKey): boolean {
    return this.#find(sender) !== undefined
  }

  /** Writes a held message, and returns the patch that the caller must store. */
  async add(sender: DeviceKey, message: Item): Promise<Patch> {
    const id = (await sha256(toUtf8(fingerprint(sender)))).slice(0, 16)
    const hold = this.#find(sender) ?? { id, sender: publicPart(sender), first: 0, next: 0, since: Date.now() }
    if (hold.next - hold.first >= MAX_HELD_PER_DEVICE)
      return { missing: [{ reason: 'unverified', fromSeq: message.seq, toSeq: message.seq }] }
    await this.context.records.set(this.#key(hold, hold.next), message)
    return this.#replace({ ...hold, next: hold.next + 1 })
  }

  /** Yields all held messages. */
  async *messages(): AsyncGenerator<Item, void> {
    for (const hold of this.state.current.holds) {
      for (let n = hold.first; n < hold.next; n++) yield this.context.records.require<Item>(this.#key(hold, n))
    }
  }

  /** Shows or drops the messages of devices whose lookup has finished, and starts the lookups that are due. */
  async review(): Promise<void> {
    for (const hold of this.state.current.holds) {
      const verdict = this.trust.has(hold.sender) ? 'trusted' : this.#verdicts.get(hold.id)
      if (verdict === undefined) this.#lookUp(hold)
      else if (verdict !== 'waiting') await this.#release(hold, verdict)
    }
  }

  #lookUp({ id, sender, since }: Hold): void {
    const { lookups } = this.context
    const decide = (verdict: Verdict) => {
      if (this.#verdicts.has(id)) this.#verdicts.set(id, verdict)
      this.task.wake()
    }
    this.#verdicts.set(id, 'waiting')
    lookups.verify(sender).then(
      trusted => {
        decide(trusted ? 'trusted' : 'untrusted')
      },
      () => {
        if (Date.now() - since > MAX_HOLD_MS) {
          decide('unverified')
          return
        }
        this.#verdicts.delete(id)
        this.task.wakeWithin(lookups.retryIn(sender))
      },
    )
  }

  async #release(hold: Hold, verdict: Verdict): Promise<void> {
    const { context, state } = this
    if (verdict === 'trusted') await this.trust.accept(hold.sender)
    for (let n = hold.first; n < hold.next; n++) {
      const message = await context.records.require<Item>(this.#key(hold, n))
      const messageCount = verdict === 'trusted' ? await state.writeMessage({ ...message, late: true }) : undefined
      const patch = this.#replace({ ...hold, first: n + 1 })
      if (verdict === 'trusted') patch.info = { ...patch.info, messageCount }
      else patch.missing = [{ reason: verdict, fromSeq: message.seq, toSeq: message.seq }]
      await state.update(patch)
      await context.records.delete(this.#key(hold, n))
    }
    this.#verdicts.delete(hold.id)
  }

  #replace(hold: Hold): Patch {
    const holds = [...this.state.current.holds.filter(h => h.id !== hold.id), hold].filter(h => h.first < h.next)
    return { holds, info: { held: holds.reduce((sum, h) => sum + h.next - h.first, 0) } }
  }

  #find(sender: DeviceKey): Hold | undefined {
    return this.state.current.holds.find(hold => fingerprint(hold.sender) === fingerprint(sender))
  }

  #key(hold: Hold, n: number): string {
    return `held/${this.state.id}/${hold.id}/${String(n)}`
  }
}
