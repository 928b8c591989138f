import type { Context } from '../account/context.js'
import { isWorthRepeating, type Api, type Entry } from '../api/api.js'
import { sha256, toUtf8 } from '../base/bytes.js'
import { CatbirdError, hasCode, ignore, toError } from '../base/errors.js'
import type { Header } from '../mls/header.js'
import type { Item, Mark, State } from '../state/state.js'
import { duplicateKey, keyOf } from './rewind.js'

const MAX_COPIES = 20
const MAX_DELETED_AT_ONCE = 100

const tryAgain = (message: string) => new CatbirdError('Unavailable', message, { temporary: true })

/** Deletes entries of the log. It does nothing if the server cannot delete messages. */
export async function deleteEntries(api: Api, convoId: string, marks: Mark[], attempts = 1): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await compareAndDelete(api, convoId, marks)
      return
    } catch (cause) {
      const error = toError(cause)
      if (attempt >= attempts || !isWorthRepeating(error)) throw error
      await api.pause(error, attempt)
    }
  }
}

/**
 * After a restore, a seq can belong to another message. So it compares each entry with the log first, and fails with a
 * temporary error if contact with the server was interrupted since then.
 */
async function compareAndDelete(api: Api, convoId: string, marks: Mark[]): Promise<void> {
  const session = api.session.accessToken()
  await session
  if (!api.session.features.includes('deletions')) return
  const { interruptions } = api
  const seqs: number[] = []
  for (const { seq, createdAt } of marks) {
    const query = { convoId, sinceSeq: seq - 1, limit: 1, markRead: false, deleted: true }
    const [entry] = (await api.call('getMessages', query, 1)).messages
    if (entry?.seq === seq && entry.createdAt === createdAt) seqs.push(seq)
  }
  while (seqs.length > 0) {
    if (interruptions !== api.interruptions) throw tryAgain('the connection was interrupted during a deletion')
    const input = { convoId, seqs: seqs.splice(0, MAX_DELETED_AT_ONCE) }
    await api.call('deleteMessages', input, 1).catch((error: unknown) => {
      if (!hasCode(error, 'MethodNotFound')) throw error
      api.session.discard(session) // The next session shows whether the server was downgraded.
      throw tryAgain('a node of the server cannot delete messages')
    })
  }
}

/** Deletes stored messages from the server. A repetition has a seq of its own, so it records where it has seen one. */
export class Erasures {
  constructor(
    private readonly context: Context,
    private readonly state: State,
  ) {}

  /** Must be called for each entry that the device reads. */
  async noteCopy({ sender, seq, createdAt }: Entry, header?: Header): Promise<void> {
    if (!header?.messageId) return
    const { group, loss } = this.state.current
    // The original of a later repetition, which a device that is rejoining after a restore cannot read.
    const unreadable = !group && loss !== undefined
    if (!unreadable && (header.firstSent ?? header.mayRepeatSince) === undefined) return
    const key = duplicateKey(sender, header.messageId)
    const others = (await this.#copiesOf(key)).filter(copy => copy.seq !== seq)
    await this.context.records.set(await this.#recordKey(key), [...others, { seq, createdAt }].slice(-MAX_COPIES))
  }

  /** Makes one attempt to delete the messages at these positions, and their repetitions. */
  async erase(positions: number[]): Promise<void> {
    const marks: Mark[] = []
    for (const position of new Set(positions)) {
      marks.push(...(await this.marksOf(await this.state.readMessage(position))))
    }
    await deleteEntries(this.context.api, this.state.id, marks)
  }

  /** Returns the entries of a message and of its repetitions. */
  async marksOf(item: Item): Promise<Mark[]> {
    return [{ seq: item.seq, createdAt: item.createdAt }, ...(await this.#copiesOf(keyOf(item)))]
  }

  /** Makes eraseQueued() delete a message, unless the server has already done that. */
  queue(position: number): Promise<void> {
    return this.state.update({ erasing: [...(this.state.current.erasing ?? []), position] })
  }

  /** Deletes the messages in `erasing`. No caller waits for that, so a refusal is reported as an event. */
  async eraseQueued(): Promise<void> {
    const { context, state } = this
    const positions = state.current.erasing?.slice(0, MAX_DELETED_AT_ONCE) ?? []
    if (positions.length === 0) return
    await this.erase(positions)
      .catch(ignore('NotMember', 'ConvoNotFound'))
      .catch((error: unknown) => {
        if (toError(error).temporary) throw error
        context.report(error, state.id)
      })
    await state.update({ erasing: state.current.erasing?.slice(positions.length) })
    await this.eraseQueued()
  }

  async #copiesOf(key: string): Promise<Mark[]> {
    return (await this.context.records.get<Mark[]>(await this.#recordKey(key))) ?? []
  }

  // A DID can be too long for the name of a file.
  async #recordKey(key: string): Promise<string> {
    return `copies/${this.state.id}/${(await sha256(toUtf8(key))).slice(0, 32)}`
  }
}
