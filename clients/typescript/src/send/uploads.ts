import type { WorkerContext } from '../account/context.js'
import type { Task } from '../base/async.js'
import { CatbirdError, hasCode } from '../base/errors.js'
import { fileUrl } from '../content/attachment.js'
import { meaningOf } from '../content/meaning.js'
import { isUnsent, uploadsIn } from '../files/ref.js'
import type { Outbox } from '../state/outbox.js'
import { moveToFront } from '../state/queue.js'
import { hasUnsentFiles, type Rename } from '../state/renames.js'
import type { Outgoing, Queued } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import { nextToPass } from './passing.js'

/** How often the files of one message are checked again after the server has reported one as missing. */
const MAX_DOUBTS = 3
/** How long leaving waits for an upload that makes no progress. */
const LEAVE_PATIENCE_MS = 15_000
const STALL_CHECK_MS = 1000
/** A message overtakes an upload only after this time, because it may be a remark about the file. */
const SLOW_MS = 5000

/** The uploads for one change. */
interface Job {
  key: string
  doubts: number
  /** Whether the server has reported a file as missing since the last attempt began. */
  doubted: boolean
  attempt?: Attempt
}

interface Attempt {
  controller: AbortController
  startedAt: number
  urls: Rename[]
  /** The uploads that this attempt has made for files that had none. */
  created: string[]
  /** For how many milliseconds the upload has stayed at `done` bytes. */
  stall?: { done: number; ms: number; checkedAt: number }
  outcome?: { error?: unknown }
}

/**
 * Uploads the files of the next message in the background, so that the task can keep reading the log. An upload starts
 * only when its message is next, because the server deletes uploads that no message refers to after a day.
 */
export class Uploads {
  readonly #jobs = new Map<string, Job>()

  constructor(
    private readonly context: Pick<WorkerContext, 'uploader'>,
    private readonly state: State,
    private readonly outbox: Outbox,
    private readonly task: Task,
  ) {}

  /** Reports whether the message can be encrypted. Otherwise the task is woken in time. Throws if an upload has failed. */
  async areReady(change: Outgoing): Promise<boolean> {
    if (!hasUnsentFiles(change) && !this.#jobs.has(change.key)) return true
    const job = this.#jobOf(change)
    const { attempt } = job
    if (!attempt) {
      if (!job.doubted && !hasUnsentFiles(change)) return true
      job.attempt = this.#start(change, job.doubted)
    } else if (attempt.outcome) {
      if ('error' in attempt.outcome) {
        this.#end(job)
        throw attempt.outcome.error
      }
      await this.outbox.rename(attempt.urls)
      job.attempt = undefined
      job.doubted = false
      this.task.wake()
    }
    if (job.attempt && this.outbox.isLeaving && this.#hasStalled(job.key, job.attempt)) {
      this.#end(job)
      throw new CatbirdError('UploadFailed', 'the upload makes no progress, and the account is leaving')
    }
    if (job.attempt) await this.#letPass(job.attempt)
    return false
  }

  async #letPass({ startedAt }: Attempt): Promise<void> {
    const { state, task } = this
    const next = nextToPass(state.current, state.self)
    if (!next) return
    const left = startedAt + SLOW_MS - performance.now()
    if (left <= 0) await state.update(moveToFront(state.current, next))
    task.wakeWithin(Math.max(0, left))
  }

  /** Reports whether the upload has made no progress for too long. Time offline or asleep does not count. */
  #hasStalled(key: string, attempt: Attempt): boolean {
    const [{ stall }, now] = [attempt, performance.now()]
    const done = this.context.uploader.progress.get(key)?.done ?? 0
    const ms = stall?.done === done ? stall.ms + Math.min(now - stall.checkedAt, 2 * STALL_CHECK_MS) : 0
    attempt.stall = { done, ms, checkedAt: now }
    this.task.wakeWithin(STALL_CHECK_MS)
    return ms >= LEAVE_PATIENCE_MS
  }

  /** Reports whether a refusal may be about an upload that has expired. The next attempt then repeats that upload. */
  mayHaveExpired(error: unknown, change?: Queued): boolean {
    if (!hasCode(error, 'UploadNotFound') || change?.kind !== 'send' || !change.typed?.attachments) return false
    const job = this.#jobOf(change)
    job.doubted = true
    return job.doubts++ < MAX_DOUBTS
  }

  /** Ends the uploads of messages that have left the outbox. */
  review(): void {
    for (const job of this.#jobs.values()) {
      if (this.outbox.find(job.key)) continue
      this.#end(job)
      this.#jobs.delete(job.key)
    }
  }

  #jobOf({ key }: Outgoing): Job {
    const job = this.#jobs.get(key) ?? { key, doubts: 0, doubted: false }
    this.#jobs.set(key, job)
    return job
  }

  #start({ key, data }: Outgoing, check: boolean): Attempt {
    const attempt: Attempt = { controller: new AbortController(), startedAt: performance.now(), urls: [], created: [] }
    const all = uploadsIn(meaningOf({ data, typed: true, createdAt: '' }).files, this.state.id)
    const files = [...new Map(all.map(file => [file.id, file])).values()]
    const run = async () => {
      for await (const [file, id] of this.context.uploader.upload(key, files, check, attempt.controller.signal)) {
        attempt.urls.push([fileUrl(this.state.id, file.id), fileUrl(this.state.id, id)])
        if (isUnsent(file.id)) attempt.created.push(id)
      }
    }
    const end = (outcome: Attempt['outcome']) => {
      attempt.outcome = outcome
      this.task.wake()
    }
    run().then(
      () => {
        end({})
      },
      (error: unknown) => {
        end({ error })
      },
    )
    return attempt
  }

  #end(job: Job): void {
    const { uploader } = this.context
    job.attempt?.controller.abort()
    for (const id of job.attempt?.created ?? []) uploader.discard(this.state.id, id)
    job.attempt = undefined
    uploader.progress.delete(job.key)
  }
}
