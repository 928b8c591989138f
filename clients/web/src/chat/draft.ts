// What the user is about to send. It outlives the composer, so it stays while another conversation is open.
import { CatbirdError, type Catbird, type Conversation, type MessageEntry } from '@catbird/client'
import { toast } from '../ui/index.js'
import { mayEdit } from './newcomers.js'

const MAX_FILES = 32
const MAX_TEXT_LENGTH = 65_536
/** After these errors, the timeline has no failed entry from which the user could retry. */
const NOT_QUEUED: string[] = ['QueueFull', 'InvalidRequest', 'StoreLocked', 'StoreFull']

const drafts = new WeakMap<Conversation, Draft>()
const prefixOf = (did: string) => `catbird.draft/${did}/`

function load(key: string): string {
  try {
    const { text, expiresIn } = JSON.parse(localStorage.getItem(key) ?? '{}') as Record<string, unknown>
    if (expiresIn) toast('The timer is now a setting of the whole conversation. Set it again to make messages disappear.')
    return typeof text === 'string' ? text : ''
  } catch {
    return '' // The storage is disabled or damaged.
  }
}

/** Deletes the account's unsent texts from this browser. */
export function forgetDrafts(did: string): void {
  for (const key of Object.keys(localStorage)) if (key.startsWith(prefixOf(did))) localStorage.removeItem(key)
}

export class Draft {
  replyTo?: MessageEntry
  /** While a message is edited, the text of the new message waits. */
  editing?: { entry: MessageEntry; text: string }
  files: File[] = []
  #text: string
  readonly #key: string
  readonly #listeners = new Set<() => void>()

  constructor(
    private readonly chat: Conversation,
    did: string,
  ) {
    this.#key = prefixOf(did) + chat.id
    this.#text = load(this.#key)
    this.#save() // It drops the timer that release 0.3 has stored here.
  }

  /** Takes over the text of the conversation that this one replaces. */
  inherit(earlier: Draft): void {
    if (earlier.#text === '') return
    this.#text = [earlier.#text, this.#text].filter(Boolean).join('\n')
    earlier.#text = ''
    earlier.#save()
    this.#save()
  }

  get text(): string {
    return this.editing?.text ?? this.#text
  }

  get isEmpty(): boolean {
    return this.text.trim() === '' && (this.editing?.entry.files ?? this.files).length === 0
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  write(text: string): void {
    if (this.editing) this.editing.text = text
    else this.#text = text
    this.#save()
  }

  reply(entry: MessageEntry): void {
    this.editing = undefined
    this.replyTo = entry
    this.#changed()
  }

  /** Reads the message that is being answered again. If it is gone, the reply becomes a plain message. */
  async updateQuote(): Promise<void> {
    const quoted = this.replyTo
    const entry = quoted && (await this.chat.entry(quoted.id))
    if (this.replyTo !== quoted || (entry?.text === quoted?.text && !entry?.deleted)) return
    this.replyTo = entry?.deleted ? undefined : entry
    this.#changed()
  }

  edit(entry: MessageEntry): void {
    this.editing = { entry, text: entry.text }
    this.#changed()
  }

  /** Ends the edit, or else the reply. */
  cancel(): void {
    if (this.editing) this.editing = undefined
    else this.replyTo = undefined
    this.#changed()
  }

  attach(files: File[]): void {
    const room = MAX_FILES - this.files.length
    if (files.length > room) toast(`A message can have at most ${String(MAX_FILES)} files.`)
    this.files = [...this.files, ...files.slice(0, room)]
    this.#changed()
  }

  detach(file: File): void {
    this.files = this.files.filter(other => other !== file)
    this.#changed()
  }

  /** Sends the message or the edit. It returns false if the draft is not ready. */
  submit(): boolean {
    if (this.isEmpty) return false
    const problem = this.#problem()
    if (problem) toast(problem)
    else void (this.editing ? this.#submitEdit(this.editing) : this.#post())
    return !problem
  }

  #problem(): string | undefined {
    if (this.text.length > MAX_TEXT_LENGTH)
      return `A message can have at most ${MAX_TEXT_LENGTH.toLocaleString()} characters. Send this text as a file.`
    return undefined
  }

  async #submitEdit(editing: NonNullable<Draft['editing']>): Promise<void> {
    if (!(await mayEdit(this.chat, editing)) || this.editing !== editing) return
    this.cancel()
    try {
      await this.chat.edit(editing.entry.id, tidy(editing.text))
    } catch (error) {
      toast(error)
      this.editing ??= editing
      this.#changed()
    }
  }

  async #post(): Promise<void> {
    const { text, replyTo, files } = this
    this.replyTo = undefined
    this.files = []
    this.write('')
    try {
      await this.chat.post({ text: tidy(text), replyTo: replyTo?.id, files })
    } catch (error) {
      if (error instanceof CatbirdError && !NOT_QUEUED.includes(error.code)) return
      toast(error)
      this.replyTo ??= replyTo
      this.files = [...files, ...this.files]
      this.#text = [text, this.#text].filter(Boolean).join('\n')
      this.#save()
    }
  }

  #save(): void {
    const saved = { text: this.#text.slice(0, MAX_TEXT_LENGTH) }
    try {
      if (saved.text) localStorage.setItem(this.#key, JSON.stringify(saved))
      else localStorage.removeItem(this.#key)
    } catch {
      // Without storage, the draft lasts until the page is closed.
    }
    this.#changed()
  }

  #changed(): void {
    for (const listener of this.#listeners) listener()
  }
}

/** Removes blank lines and spaces around a text, but keeps the indentation of several lines. */
function tidy(text: string): string {
  const trimmed = text.trim()
  return trimmed.includes('\n') ? text.trimEnd().replace(/^\s*\n/, '') : trimmed
}

function findDraft(chat: Conversation, did: string): Draft {
  let draft = drafts.get(chat)
  if (!draft) drafts.set(chat, (draft = new Draft(chat, did)))
  return draft
}

/** Returns a conversation's draft. A successor can be known before its link, so each call looks for a predecessor. */
export function draftOf(chat: Conversation, me: Catbird): Draft {
  const draft = findDraft(chat, me.did)
  const earlier = me.conversations().find(({ id, info }) => id === chat.info.replaces || info.replacedBy === chat.id)
  if (earlier && earlier !== chat) draft.inherit(findDraft(earlier, me.did))
  return draft
}
