// The results of one search, as far as the user has asked for them.
import type { Attachment, Conversation, FileKind, MessageEntry, Person, SearchResult } from '@catbird/client'
import { isUnnamed } from '../media/downloads.js'
import type { Session } from '../session/session.js'
import { unstyled } from '../text/styles.js'
import { countFiles } from '../text/summary.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { around, matchesIn } from '../ui/Marked.js'

const PAGE = 30
export const MAX_RESULTS = 300

/** Returns each of the app's words for the files that it names itself, with the start of their names. */
const labels = (): [label: string, start: string][] => [
  [t('Voice note'), 'voice.'],
  [t('Picture'), 'picture.'],
  [t('Video'), 'video.'],
  ...[1, 2].flatMap((count): [string, string][] => {
    const word = (kind: FileKind) => countFiles(count, kind).replace(/\d\s*/, '')
    return [
      [word('audio'), 'voice.'],
      [word('image'), 'picture.'],
      [word('video'), 'video.'],
    ]
  }),
]

/** The start of a line that the text of every poll has. */
const FIRST_OPTION = '1️⃣ '
const pollLabel = (question: string) => t('Poll: {question}', { question })

const namesOf = ({ name }: Attachment): string[] =>
  isUnnamed(name) ? labels().flatMap(([label, start]) => (name.startsWith(start) ? label : [])) : [name]

export interface Result extends Pick<MessageEntry, 'id' | 'key' | 'sender' | 'at'> {
  chat: Conversation
  excerpt: string
}

export class Finder {
  results: Result[] = []
  /** The search is `paused` when a page of results is full and there may be more. */
  state: 'searching' | 'paused' | 'done' = 'searching'
  failure?: unknown
  readonly #query: string
  readonly #controller = new AbortController()
  readonly #stream: AsyncGenerator<SearchResult | MessageEntry, void>
  /** The conversations whose results may be outdated. */
  readonly #changed = new Set<Conversation>()
  #reviewing = false

  constructor(
    private readonly session: Pick<Session, 'me' | 'withNames'>,
    people: Person[],
    private readonly chat: Conversation | undefined,
    query: string,
    private readonly onChange: () => void,
  ) {
    // The mark of a style can stand between a word and its punctuation.
    this.#query = query.replace(/(?<=[\p{L}\p{N}])[,.;:!?]+(?!\S)/gu, '')
    this.#stream = (chat ?? session.me).search(this.#query, {
      people,
      labels: { ...Object.fromEntries(labels()), [pollLabel('')]: FIRST_OPTION },
      signal: this.#controller.signal,
    })
  }

  /** Starts the search, and returns a function that stops it. */
  start(): () => void {
    const review = (chat: Conversation) => void this.#review(chat)
    const stops = [this.session.me.on('timeline', review), this.session.me.on('forgotten', review)]
    void this.more()
    return () => {
      this.#controller.abort()
      for (const stop of stops) stop()
    }
  }

  async more(): Promise<void> {
    this.state = 'searching'
    this.onChange()
    try {
      for (let count = 0; count < PAGE; count++) {
        const { value } = await this.#stream.next()
        const chat = value && 'entry' in value ? value.conversation : this.chat
        if (!value || !chat) return
        const result = this.#toResult(chat, 'entry' in value ? value.entry : value)
        if (result) this.results = [...this.results, result]
        this.onChange()
      }
      this.state = 'paused'
    } catch (error) {
      this.failure = error
    } finally {
      if (this.state === 'searching') this.state = 'done'
      this.onChange()
    }
  }

  /** Keeps a text from staying on the screen after it was deleted or edited, or has expired. */
  async #review(changed: Conversation): Promise<void> {
    this.#changed.add(changed)
    if (this.#reviewing) return
    this.#reviewing = true
    for (const chat of this.#changed) {
      this.#changed.delete(chat)
      for (const shown of this.results.filter(result => result.chat === chat)) {
        if (this.#controller.signal.aborted) return
        const entry = await chat.entry(shown.id).catch(() => undefined)
        const current = entry && this.#toResult(chat, entry)
        if (current?.excerpt === shown.excerpt) continue
        this.results = this.results.flatMap(result => (result === shown ? (current ?? []) : result))
        this.onChange()
      }
    }
    this.#reviewing = false
  }

  #toResult(chat: Conversation, entry: MessageEntry): Result | undefined {
    const { id, key, sender, at, text, files, poll } = entry
    // The text as it was written still has the handles that the user may have searched for.
    for (const candidate of [
      unstyled(this.session.withNames(entry).text),
      unstyled(text),
      text,
      ...files.flatMap(namesOf),
      poll ? pollLabel(poll.question) : '',
    ]) {
      const [match] = matchesIn(candidate, this.#query)
      if (match) return { chat, id, key, sender, at, excerpt: plain(around(candidate, match)) }
    }
    return undefined
  }
}
