import { isWorthRepeating, type Api, type Entry } from '../api/api.js'
import { CatbirdError, ignore, toError } from '../base/errors.js'
import { meaningOf } from '../content/meaning.js'
import { addRepetition, duplicateKey, marksOf } from '../messages/duplicates.js'
import type { MessagesView } from '../messages/messages.js'
import type { Header } from '../mls/header.js'
import type { LogEntry, Sending } from '../model/changes.js'
import { patchPosition } from '../state/patch.js'
import { append } from '../state/queue.js'
import { retractionOf } from '../messages/retraction.js'
import type { Mark } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { chainOf, NO_ACCESS } from './putnotice.js'

const MAX_DELETED_AT_ONCE = 100
const MAX_NOTIFIED = 20
/** This limit is higher than the user's, so that a retraction still fits into a full outbox. */
const MAX_QUEUED_WITH_RETRACTIONS = 500

const unlessRefused = ignore(...NO_ACCESS, 'NotAuthorized')

/** Deletes entries of the log. `notify` are the accounts that the deleted messages mention. */
async function deleteEntries(api: Api, convoId: string, marks: Mark[], attempts = 1, notify?: string[]): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await compareAndDelete(api, convoId, marks, notify)
      return
    } catch (cause) {
      const error = toError(cause)
      if (attempt >= attempts || !isWorthRepeating(error)) throw error
      await api.pause(error, attempt)
    }
  }
}

/** Deletes an entry, and ignores a refusal. The account may have lost the right to delete it, as in a predecessor. */
export const deleteIfAllowed = (api: Api, entry: LogEntry, attempts?: number) =>
  deleteEntries(api, entry.convoId, [entry], attempts).catch(unlessRefused)

/** Deletes the entries that a purge covers, also those in predecessors and those that the device cannot read. */
export async function deletePurged(api: Api, messages: MessagesView, { purges }: Sending): Promise<void> {
  if (!purges) return
  const input = { author: purges.did, until: new Date(purges.until).toISOString() }
  const deleteIn = async (convoId: string) => {
    for (let sinceSeq = 0, before = -1; sinceSeq > before;) {
      before = sinceSeq
      sinceSeq = (await api.call('deleteMessages', { ...input, convoId, sinceSeq })).sinceSeq ?? 0
    }
  }
  await deleteIn(messages.state.id)
  for (const convoId of chainOf(messages).slice(1)) await deleteIn(convoId).catch(unlessRefused)
}

/**
 * Deletes the entries that are still in the log. After a restore, a seq can belong to another message, so each entry is
 * compared with the log first. Throws a temporary error if the connection is interrupted between the comparison and the
 * deletion.
 */
async function compareAndDelete(api: Api, convoId: string, marks: Mark[], notify: string[] = []): Promise<void> {
  const { interruptions } = api
  const seqs: number[] = []
  // A message from a share has no seq.
  for (const { seq, createdAt } of marks.filter(mark => mark.seq > 0)) {
    const query = { convoId, sinceSeq: seq - 1, limit: 1, markRead: false, deleted: true }
    const [entry] = (await api.call('getMessages', query, 1)).messages
    if (entry?.seq === seq && entry.createdAt === createdAt) seqs.push(seq)
  }
  while (seqs.length > 0) {
    if (interruptions !== api.interruptions)
      throw new CatbirdError('Unavailable', 'the connection was interrupted during a deletion', { temporary: true })
    await api.call(
      'deleteMessages',
      { convoId, seqs: seqs.splice(0, MAX_DELETED_AT_ONCE), ...(notify.length > 0 && { notify }) },
      1,
    )
  }
}

/** Deletes stored messages from the server, with their repetitions. */
export class Erasures {
  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
  ) {}

  /** Must be called for each entry that the device reads. */
  async noteRepetition({ sender, seq, createdAt }: Entry, header?: Header): Promise<void> {
    if (!header?.messageId) return
    const { group, loss } = this.state.current
    // A device that is rejoining after a restore cannot read the entry. It may be the original of a later repetition.
    const unreadable = !group && loss !== undefined
    if (!unreadable && (header.firstSent ?? header.mayRepeatSince) === undefined) return
    await addRepetition(this.context.records, this.state.id, duplicateKey(sender, header.messageId), {
      seq,
      createdAt,
      sealedFor: header.sealedFor,
    })
  }

  /** Makes one attempt to delete the messages at these positions, and their repetitions. */
  async erase(positions: number[]): Promise<void> {
    const marks: Mark[] = []
    const mentioned: string[] = []
    for (const position of new Set(positions)) {
      const item = await this.context.messages.read(position)
      marks.push(...(await marksOf(this.context.records, this.state.id, item)))
      const { kind, mentions = [] } = meaningOf(item, 0)
      // The mentions of an edit are never sent to the server.
      if (kind === 'message') mentioned.push(...mentions)
    }
    const notify = [...new Set(mentioned)].slice(0, MAX_NOTIFIED)
    await this.context.wait(({ api }) => deleteEntries(api, this.state.id, marks, 1, notify))
  }

  /** Makes eraseQueued() delete a message if the server still has it, and queues its retraction if it needs one. */
  async queue(position: number): Promise<void> {
    const { state } = this
    const item = await this.context.messages.read(position)
    const { outbox, erasing = [] } = state.current
    const retraction = retractionOf(state.current, item, state.now())
    const hasRoom = outbox.length < MAX_QUEUED_WITH_RETRACTIONS
    await state.update(
      patchPosition({ erasing: [...erasing, position] }),
      retraction && hasRoom && append(state.current, retraction),
    )
    if (retraction && !hasRoom)
      this.context.report(
        new CatbirdError('QueueFull', 'a deletion was not sent, so other devices may show a gap'),
        state.id,
      )
  }

  /** Deletes the messages in `erasing`. No caller waits for the result, so a refusal is reported as an event. */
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
    await state.update(patchPosition({ erasing: state.current.erasing?.slice(positions.length) }))
    await this.eraseQueued()
  }
}
