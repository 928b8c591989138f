// Handles messages that were refused after their command had ended or their webhook had been answered.
import { CatbirdError, type Catbird, type Conversation, type Draft, type MessageEntry } from '@catbird/client'
import { awaitSuccessor, checkWritable } from './chats.js'
import { REFUSED_FOR_NOW } from './codes.js'

const RETRY_MS = 10_000
/** The file that has all of a shortened message. */
export const WHOLE_TEXT = { name: 'message.txt', type: 'text/plain', description: 'The whole text of this message' }

const isLasting = (error: unknown) =>
  !(error instanceof CatbirdError && error.temporary) &&
  ![...REFUSED_FOR_NOW, 'QueueFull', 'StoreFull', 'StoreFailed', 'Closed'].includes((error as CatbirdError).code)

/** Sends failed messages again, in order. It drops only those that can never be sent. */
export class Refused {
  /** The chats whose next review has yet to start. */
  readonly #due = new Set<Conversation>()
  /** The latest review of each chat. Its result is the reason why messages still wait. */
  readonly #reviews = new Map<Conversation, Promise<CatbirdError | undefined>>()

  constructor(
    private readonly me: Catbird,
    private readonly warn: (warning: string) => void,
  ) {}

  /** Reviews the messages that an earlier process has left. */
  async start(): Promise<void> {
    const { me } = this
    const pending = me.conversations().reduce((sum, { info }) => sum + (info.unsent ?? 0), 0)
    if ((await me.countUnsent()) > pending) for (const chat of me.conversations()) this.review(chat)
  }

  /** Resolves once the message is in the outbox. */
  store(chat: Conversation, draft: Draft, id: string): Promise<{ sent: Promise<string> }> {
    checkWritable(this.me, chat)
    return new Promise((resolve, reject) => {
      const onStored = () => {
        resolve({ sent })
      }
      const sent = chat.post(draft, { id, onStored })
      sent.catch((error: unknown) => {
        reject(error instanceof Error ? error : new Error(String(error)))
        this.review(chat)
      })
    })
  }

  /** Throws while refused messages wait, so that no new message overtakes them, and their number has a bound. */
  async check(chat: Conversation): Promise<void> {
    const reason = await this.#reviews.get(chat)
    if (reason) throw new CatbirdError(reason.code, `earlier messages still wait, because ${reason.message}`)
  }

  settled(): Promise<unknown> {
    return Promise.all(this.#reviews.values())
  }

  review(chat: Conversation): void {
    if (this.#due.has(chat)) return
    this.#due.add(chat)
    const review = Promise.resolve(this.#reviews.get(chat)).then(async earlier => {
      this.#due.delete(chat)
      const reason = await this.#clear(chat).catch((error: unknown) => error as CatbirdError)
      if (!reason || reason.code === 'Closed' || reason.code === 'StoreFailed') return reason
      if (!earlier) this.warn(`messages to ${chat.id} wait, because ${reason.message}`)
      setTimeout(() => {
        if (this.#reviews.get(chat) === review) this.review(chat)
      }, RETRY_MS).unref()
      return reason
    })
    this.#reviews.set(chat, review)
  }

  async #clear(chat: Conversation): Promise<undefined> {
    const timeline = await chat.timeline({ limit: 300 })
    timeline.close()
    for (const entry of timeline.entries) {
      if (entry.kind !== 'message' || entry.status !== 'failed' || entry.convoId !== chat.id) continue
      const mayRetry = await this.#rescue(chat, entry).catch((error: unknown) => {
        if (!isLasting(error)) throw error
        this.warn(`a message to ${chat.id} was dropped, because ${(error as Error).message}`)
      })
      await (mayRetry ? chat.retry(entry.id) : chat.discard(entry.id))
    }
  }

  /**
   * Returns true if the message can be retried, and false if a new one has taken its place. If the process ends before
   * the old one is discarded, the next attempt uses the same id, and sends no duplicate.
   */
  async #rescue(chat: Conversation, { id, text, files, replyTo, mentions, error }: MessageEntry): Promise<boolean> {
    const { code = '', message = '' } = error ?? {}
    const draft = { text, replyTo: replyTo?.id, mentions }
    const whole = files.find(({ description }) => description === WHOLE_TEXT.description)
    if (whole && /^(Upload|QuotaExceeded)/.test(code)) {
      await this.store(chat, { ...draft, text: await (await chat.download(whole)).text() }, `whole/${id}`)
      return false
    }
    if (code !== 'ConvoReplaced' && !REFUSED_FOR_NOW.includes(code)) throw new CatbirdError(code, message)
    if (code !== 'ConvoReplaced' && !chat.info.replacedBy) {
      checkWritable(this.me, chat) // Sending would accept a new invitation.
      return true
    }
    const copies = await Promise.all(files.map(async file => ({ ...file, data: await chat.download(file) })))
    await this.store(await awaitSuccessor(this.me, chat), { ...draft, files: copies }, `moved/${id}`)
    return false
  }
}
