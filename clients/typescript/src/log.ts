import type { Entry } from './api.js'
import { equal, fromBase64 } from './bytes.js'
import type { Context } from './context.js'
import type { Group } from './engine.js'
import { ignore, toError } from './errors.js'
import type { Outbox } from './outbox.js'
import type { Roster } from './roster.js'
import type { Patch, Pending, State } from './state.js'

const MAX_BUFFERED = 100

/** Applies the server's log to a conversation, in order and exactly once. */
export class Log {
  readonly #buffer = new Map<number, Entry>()
  #lastSeq = 0

  constructor(
    private readonly context: Context,
    private readonly state: State,
    private readonly roster: Roster,
    private readonly outbox: Outbox,
  ) {}

  /** Records that the log has reached `seq`. Passing the entry saves a request. */
  notify(seq: number, entry?: Entry): void {
    this.#lastSeq = Math.max(this.#lastSeq, seq)
    if (entry && this.#buffer.size < MAX_BUFFERED) this.#buffer.set(seq, entry)
  }

  /** Applies the entries that notify() has announced. */
  async catchUp(): Promise<void> {
    while (this.state.current.group && this.state.current.seq < this.#lastSeq) {
      const entry = this.#buffer.get(this.state.current.seq + 1)
      await (entry ? this.#apply(this.state.current.group, entry) : this.fetch())
    }
    this.#buffer.clear()
  }

  /** Fetches and applies all new entries. */
  async fetch(): Promise<void> {
    const { context, state } = this
    const announced = this.#lastSeq
    for (let more = true; more && state.current.group;) {
      const page = await context.api
        .call('getMessages', { convoId: state.id, sinceSeq: state.current.seq, limit: 100, markRead: false })
        .catch(ignore('NotMember', 'ConvoNotFound'))
      for (const entry of page?.messages ?? []) {
        if (state.current.group) await this.#apply(state.current.group, entry)
      }
      more = Boolean(page?.cursor)
    }
    // Announced entries that the server did not return have expired.
    if (state.current.group && this.#lastSeq === announced) this.#lastSeq = state.current.seq
  }

  /** Applies the pending request, which the server has stored at `seq`. */
  async applyOwn(pending: Pending, { seq, createdAt }: Pick<Entry, 'seq' | 'createdAt'>): Promise<void> {
    const { did, deviceId } = this.context.signer
    const { members } = this.state.current.info
    const change = pending.completesChange ? this.outbox.first : undefined
    const info: Patch['info'] = { status: 'active' }
    switch (change?.kind) {
      case 'send':
        info.messageCount = await this.state.writeMessage({ seq, createdAt, sender: did, deviceId, data: change.data })
        info.accepted = true
        break
      case 'create':
        Object.assign(info, { name: change.name, members: [...new Set([did, ...change.dids])], accepted: true })
        break
      case 'add':
        info.members = [...new Set([...members, ...change.dids])]
        break
      case 'remove':
        info.members = members.filter(member => member !== change.did)
        this.roster.invalidate()
        break
    }
    const group = pending.next ? this.context.engine.decode(pending.next) : this.state.current.group
    const patch = { seq, info, group, pending: undefined }
    await (change ? this.outbox.finish(patch) : this.state.update(patch))
  }

  async #apply(group: Group, entry: Entry): Promise<void> {
    const { context, state } = this
    const { seq, createdAt } = entry
    const message = fromBase64(entry.ciphertext.$bytes)
    const { pending } = state.current
    if (pending && equal(pending.message, message)) return this.applyOwn(pending, entry)

    const result = await group
      .process(message)
      .catch(error => void context.report(toError(error, 'InvalidMessage'), state.id))
    if (entry.messageType === 'commit') {
      // Without the keys of the next epoch, the device has to join again.
      await state.update(
        result?.kind === 'commit' ? { seq, group: result.group } : { group: undefined, info: { status: 'joining' } },
      )
    } else if (result?.kind === 'application' && (await this.roster.trusts(group, result.sender))) {
      const { did, deviceId } = result.sender
      const messageCount = await state.writeMessage({ seq, createdAt, sender: did, deviceId, data: result.data })
      await state.update({ seq, group: result.group, info: { messageCount } })
    } else {
      await state.update({ seq, group: result?.kind === 'proposal' ? result.group : group })
    }
  }
}
