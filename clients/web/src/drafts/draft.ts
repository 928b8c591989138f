// What the user is about to send. It outlives the composer, so it stays while another conversation is open.
import { MAX_FILES, MAX_MENTIONS, type Catbird, type Conversation, type MessageEntry } from '@catbird/client'
import { codeOf } from '../text/errors.js'
import { explainFiles } from '../text/fileerrors.js'
import { countFiles } from '../text/summary.js'
import { t } from '../text/translate.js'
import { toast } from '../ui/index.js'
import { kindOf, type Attached } from './attached.js'
import { Attachments, FILES_CHANNEL } from './attachments.js'
import { explainTooLarge, maxFileBytes } from './filelimit.js'
import { deleteFilesUnder, draftsWithFiles } from './filestore.js'
import { mayEdit } from './newcomers.js'
import { toPollDraft, wordPoll, type PollDraft } from './poll.js'
import { dropSent, keepSent, SENT, sentFrom, type Sent } from './sent.js'

const MAX_ATTACHED = 10 * MAX_FILES
const MAX_TEXT_LENGTH = 65_536

const drafts = new WeakMap<Conversation, Draft>()
/** The latest draft for each key in localStorage. */
const shared = new Map<string, Draft>()
const watchers = new Set<(key: string) => void>()
const prefixOf = (did: string) => `catbird.draft/${did}/`
export const joinLines = (...texts: string[]) => texts.filter(Boolean).join('\n')

function load(key: string): Record<string, unknown> {
  try {
    return { ...(JSON.parse(localStorage.getItem(key) ?? '{}') as object) }
  } catch {
    return {} // The storage is disabled or damaged.
  }
}

function announce(key: string): void {
  for (const watcher of watchers) watcher(key)
}

// Another tab has changed a draft. A tab that kept its own version would overwrite that, or send it again.
addEventListener('storage', event => {
  const key = event.key?.replace(SENT, '') ?? ''
  shared.get(key)?.reload()
  announce(key)
})
new BroadcastChannel(FILES_CHANNEL).onmessage = ({ data }: MessageEvent<string>) => {
  void shared.get(data)?.reloadFiles()
  announce(data)
}

addEventListener('beforeunload', event => {
  if ([...shared.values()].some(draft => !draft.isSaved)) event.preventDefault()
})

/** Returns a preview of each draft by conversation id: its text, or otherwise the number of its files. */
export async function listDrafts(did: string): Promise<Map<string, string>> {
  const prefix = prefixOf(did)
  const files = await draftsWithFiles(prefix)
  const texts = Object.keys(localStorage).filter(key => key.startsWith(prefix))
  const drafts = new Map<string, string>()
  for (const key of new Set([...texts, ...files])) {
    const { text, editedText, poll } = load(key)
    const written = [editedText, ...sentFrom(key).map(sent => sent.text), text, wordPoll(toPollDraft(poll))].find(
      (one): one is string => typeof one === 'string' && one.trim() !== '',
    )
    const count = files.filter(other => other === key).length
    if (written ?? count) drafts.set(key.slice(prefix.length), written ?? countFiles(count))
  }
  return drafts
}

/** Reports whether the files of a sent message are still being prepared. */
export const isBeingSent = (did: string, convoId: string): boolean =>
  sentFrom(prefixOf(did) + convoId).some(({ files }) => files.length > 0)

/** Calls `listener` whenever any tab stores a conversation's draft. Returns a function that stops watching. */
export function watchDrafts(did: string, listener: (convoId: string) => void): () => void {
  const watcher = (key: string) => {
    if (key.startsWith(prefixOf(did))) listener(key.slice(prefixOf(did).length))
  }
  watchers.add(watcher)
  return () => void watchers.delete(watcher)
}

/** Deletes the account's drafts from this browser. */
export async function forgetDrafts(did: string): Promise<void> {
  for (const key of Object.keys(localStorage)) if (key.startsWith(prefixOf(did))) localStorage.removeItem(key)
  for (const key of shared.keys()) if (key.startsWith(prefixOf(did))) shared.delete(key)
  await deleteFilesUnder(prefixOf(did))
}

/** Deletes the draft of a conversation that the device has forgotten. */
export function forgetDraft(chat: Conversation, did: string): void {
  for (const part of ['', SENT]) localStorage.removeItem(prefixOf(did) + chat.id + part)
  shared.delete(prefixOf(did) + chat.id)
  deleteFilesUnder(`${prefixOf(did)}${chat.id}/`).catch(console.warn)
}

/** Reports whether a reload would lose a part of a draft, or interrupt its sending. */
export const hasFragileDraft = (): boolean => [...shared.values()].some(draft => draft.isFragile)

interface Edit {
  entry: MessageEntry
  text: string
}

export class Draft {
  #text = ''
  #replyId?: string
  #poll?: PollDraft
  /** The message that the draft replies to, once it has been loaded. */
  #quoted?: MessageEntry
  /** The edit in progress. The text of the new message is kept until the edit ends. */
  editing?: Edit
  /** A recording is stored only when it ends. */
  isRecording = false
  /** The edit that the client is about to store. */
  #sentEdit?: Edit
  readonly #files: Attachments
  #isUnsaved = false
  readonly #key: string
  #lastTurn: Promise<unknown> = Promise.resolve()
  /** Whether the stored edit is this tab's. */
  #hasSavedEdit = false
  readonly #listeners = new Set<() => void>()

  constructor(
    private readonly chat: Conversation,
    did: string,
  ) {
    this.#key = prefixOf(did) + chat.id
    this.#files = new Attachments(this.#key, () => {
      this.#changed()
    })
    shared.set(this.#key, this)
    this.reload()
    this.#resumeEdit().catch(() => undefined)
    for (const sent of sentFrom(this.#key)) void this.#deliver(sent)
    // Release 0.3 stored a timer in the draft.
    if (!load(this.#key).expiresIn) return
    toast(t('The timer is now a setting of the whole conversation. Set it again to make messages disappear.'))
    this.#save()
  }

  /** Loads the draft from the browser's storage. */
  reload(): void {
    const { text, replyTo, poll } = load(this.#key)
    this.#poll = toPollDraft(poll)
    this.#text = typeof text === 'string' ? text : ''
    this.#replyId = typeof replyTo === 'string' ? replyTo : undefined
    this.updateQuote().catch(() => undefined)
    this.#changed()
  }

  reloadFiles(): Promise<void> {
    return this.#files.reload()
  }

  async #resumeEdit(): Promise<void> {
    const { editedId, editedText } = load(this.#key)
    if (typeof editedId !== 'string' || typeof editedText !== 'string') return
    const entry = await this.chat.entry(editedId)
    if (this.editing) return
    if (entry && !entry.deleted) this.editing = { entry, text: editedText }
    else this.#keepEdit(editedText)
    this.#hasSavedEdit = true
    this.#save()
  }

  /** Takes over the draft of the conversation that this one replaces. */
  inherit(earlier: Draft): void {
    void this.#files.inherit(earlier.#files)
    const unsent = earlier.#text
    const { editing } = earlier
    if (unsent === '' && !editing && !earlier.#replyId && !earlier.#poll) return
    this.#poll ??= earlier.#poll
    this.#text = joinLines(unsent, this.#text)
    this.#replyId ??= earlier.#replyId
    this.updateQuote().catch(() => undefined)
    if (editing) {
      this.#interruptEdit()
      this.editing = editing
      earlier.editing = undefined
    }
    earlier.#text = ''
    earlier.#replyId = earlier.#poll = undefined
    earlier.#save()
    this.#save()
  }

  get replyTo(): MessageEntry | undefined {
    return this.#quoted?.id === this.#replyId ? this.#quoted : undefined
  }

  get text(): string {
    return this.editing?.text ?? this.#text
  }

  /** The poll that the user has begun. It is kept apart from the text, and is sent as its own message. */
  get poll(): PollDraft | undefined {
    return this.#poll
  }

  /** The texts of the messages that the client is about to store. */
  get sending(): string {
    return joinLines(...sentFrom(this.#key).map(({ text }) => text))
  }

  /** The files of the next message. */
  get files(): Attached[] {
    return this.#files.unsent
  }

  /** Like `files`, but includes the files of messages that the client is about to store. */
  get shownFiles(): Attached[] {
    return this.#files.all
  }

  get isEmpty(): boolean {
    return this.text.trim() === '' && (this.editing?.entry.files ?? this.files).length === 0
  }

  /** Why a file blocks the sending of the message until the user decides what to do with it. */
  get fileProblem(): string | undefined {
    return this.editing ? undefined : this.files.find(file => file.problem)?.problem
  }

  /** Whether the browser has stored the text and the files. */
  get isSaved(): boolean {
    return this.#files.isSaved && !this.#isUnsaved && !this.isRecording
  }

  get isFragile(): boolean {
    return sentFrom(this.#key).length > 0 || !this.isSaved
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  write(text: string): void {
    if (this.editing) this.editing = { entry: this.editing.entry, text }
    else this.#text = text
    this.#save()
  }

  writePoll(poll: PollDraft | undefined): void {
    this.#poll = toPollDraft(poll)
    this.#save()
  }

  reply(entry: MessageEntry): void {
    this.#interruptEdit()
    this.#quote(entry)
    this.#save()
  }

  /** Reloads the message that is being answered or edited. If it is gone, the draft becomes an ordinary message. */
  async updateQuote(): Promise<void> {
    const edited = this.editing?.entry
    const isGone = edited && ((await this.chat.entry(edited.id))?.deleted ?? true)
    if (isGone && this.editing?.entry === edited) {
      this.#interruptEdit()
      this.#save()
    }
    const id = this.#replyId
    const entry = id === undefined ? undefined : await this.chat.entry(id)
    if (id === undefined || id !== this.#replyId) return
    if (!entry || entry.deleted) {
      this.#replyId = undefined
      this.#save()
    } else if (entry.text !== this.replyTo?.text) {
      this.#quote(entry)
      this.#changed()
    }
  }

  #quote(entry: MessageEntry): void {
    this.#replyId = entry.id
    this.#quoted = entry
  }

  edit(entry: MessageEntry): void {
    if (this.editing?.entry.id === entry.id) return
    this.#interruptEdit()
    this.editing = { entry, text: entry.text }
    this.#save()
  }

  /** Ends an edit that the user has neither saved nor canceled. */
  #interruptEdit(): void {
    const { editing } = this
    this.editing = undefined
    if (editing && editing.text !== editing.entry.text) this.#keepEdit(editing.text, editing.entry)
  }

  /** Moves the text of an edit to the draft, unless it would outlive a disappearing message there. */
  #keepEdit(text: string, entry?: MessageEntry): void {
    if (!entry?.expiresAt) this.#text = joinLines(this.#text, text)
    toast(
      entry?.expiresAt
        ? t('Your edit was not saved.')
        : t('Your edit was not saved. Its text is in the message field.'),
    )
  }

  /** Ends the edit, or else the reply. */
  cancel(): void {
    if (this.editing) this.editing = undefined
    else this.#replyId = undefined
    this.#save()
  }

  discard(): void {
    for (const file of this.files) this.detach(file)
    this.#poll = undefined
    this.write('')
  }

  attach(chosen: File[]): void {
    // A picture or a video may still become small enough.
    const refused = chosen.filter(file => file.size > maxFileBytes && kindOf(file) === 'other')
    if (refused.length > 0) toast(refused.map(({ name, size }) => explainTooLarge(name, size)).join(' '))
    const files = chosen.filter(file => !refused.includes(file))
    const room = Math.max(0, MAX_ATTACHED - this.files.length)
    if (files.length > room) toast(t('You can send at most {max} files at once.', { max: MAX_ATTACHED }))
    for (const file of files.slice(0, room)) this.#files.add(file)
  }

  sendAsFile(file: Attached, chosen: boolean): void {
    file.asFile = chosen
    this.#files.save(file)
  }

  detach(file: Attached): void {
    file.cancel()
    this.#files.remove([file])
  }

  /** Sends the message or the edit. It returns false if the draft is not ready. */
  submit(mentions: string[] = []): boolean {
    if (this.isEmpty || this.fileProblem) return false
    const problem = this.#problem(mentions)
    if (problem) toast(problem)
    else if (this.editing) void this.#submitEdit(this.editing, mentions)
    else this.#post(mentions)
    return !problem
  }

  #problem(mentions: string[]): string | undefined {
    if (mentions.length > MAX_MENTIONS) return t('A message can mention at most {max} people.', { max: MAX_MENTIONS })
    if (this.text.length > MAX_TEXT_LENGTH)
      return t('A message can have at most {max, number} characters. Send this text as a file.', {
        max: MAX_TEXT_LENGTH,
      })
    return undefined
  }

  async #submitEdit(editing: Edit, mentions: string[]): Promise<void> {
    if (!(await mayEdit(this.chat, editing)) || this.editing !== editing) return
    const settle = () => {
      if (this.#sentEdit === editing) this.#sentEdit = undefined
      this.#save()
    }
    this.#sentEdit = editing
    this.cancel()
    try {
      const { entry, text } = editing
      await this.chat.edit(entry.id, tidy(text), { ...(text !== entry.text && { mentions }), onStored: settle })
    } catch (error) {
      toast(error)
      this.#resume(editing)
    }
    settle()
  }

  /** Reopens an edit that has failed. If the user has typed something else since, the field keeps that text. */
  #resume(failed: Edit): void {
    if (this.editing ?? this.#text) this.#keepEdit(failed.text, failed.entry)
    else this.editing = failed
  }

  #post(mentions: string[]): void {
    const files = this.files.map(({ id }) => id)
    const next = () => ({ id: crypto.randomUUID(), text: '', files: files.splice(0, MAX_FILES) })
    // The files that do not fit follow in further messages.
    const messages: Sent[] = [{ ...next(), text: this.#text, replyTo: this.#replyId, mentions }]
    while (files.length > 0) messages.push(next())
    for (const sent of messages) keepSent(this.#key, sent)
    this.#text = ''
    this.#replyId = undefined
    this.#save()
    for (const sent of messages) void this.#deliver(sent)
  }

  /** Hands a sent message to the client. If that fails, it is a draft again. */
  async #deliver(sent: Sent): Promise<void> {
    const { id, text, replyTo, mentions } = sent
    const attached = () => this.#files.all.filter(file => sent.files.includes(file.id))
    const onStored = () => {
      dropSent(this.#key, sent)
      this.#files.remove(attached())
      this.#save()
    }
    const prepare = async () => {
      if (attached().length < sent.files.length) await this.#files.loaded
      if (attached().length < sent.files.length)
        throw new Error(t('A message was not sent, because it lacks a file. It is a draft again.'))
      return Promise.all(attached().map(file => file.toSend()))
    }
    try {
      // A text must not overtake pictures that are still being prepared.
      const turn = this.#lastTurn.then(prepare)
      this.#lastTurn = turn.catch(() => undefined)
      await this.chat.post({ text: tidy(text), replyTo, mentions, files: await turn }, { id, onStored })
      onStored() // Another tab may have stored the message.
    } catch (error) {
      // After Closed, the next client sends the message. If dropSent() finds nothing, this or another tab has already
      // handled it.
      if (codeOf(error) === 'Closed' || !dropSent(this.#key, sent)) return
      toast(
        explainFiles(
          error,
          attached().map(({ file }) => file),
        ),
      )
      this.#text = joinLines(text, this.#text)
      this.#replyId ??= replyTo
      this.#save()
      await this.updateQuote().catch(() => undefined)
    }
  }

  #save(): void {
    const edit = [this.editing, this.#sentEdit].find(one => one && one.text !== one.entry.text && !one.entry.expiresAt)
    const own = { editedId: edit?.entry.id, editedText: edit?.text }
    const { editedId, editedText } = (edit ?? this.#hasSavedEdit) ? own : load(this.#key)
    const saved = { text: this.#text, replyTo: this.#replyId, poll: this.#poll, editedId, editedText }
    this.#hasSavedEdit = edit !== undefined
    try {
      if (saved.text || saved.replyTo || saved.poll || editedId) localStorage.setItem(this.#key, JSON.stringify(saved))
      else localStorage.removeItem(this.#key)
      this.#isUnsaved = false
    } catch {
      this.#isUnsaved = true // Without storage, the draft lasts until the page is closed.
    }
    announce(this.#key)
    this.#changed()
  }

  #changed(): void {
    const sending = sentFrom(this.#key).flatMap(({ files }) => files)
    for (const file of this.#files.all) file.isSending = sending.includes(file.id)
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

/**
 * Returns a conversation's draft, and takes over the draft of its predecessor. Each call looks for a predecessor,
 * because the device can learn of a successor before it learns which conversation was replaced.
 */
export function draftOf(chat: Conversation, me: Catbird): Draft {
  const draft = findDraft(chat, me.did)
  const earlier = me.conversations().find(({ id, info }) => id === chat.info.replaces || info.replacedBy === chat.id)
  if (earlier && earlier !== chat) draft.inherit(findDraft(earlier, me.did))
  return draft
}

/** Resumes sending the messages that the user had submitted when the app was closed. */
export function resumeSending(me: Catbird): void {
  for (const chat of me.conversations()) if (sentFrom(prefixOf(me.did) + chat.id).length > 0) findDraft(chat, me.did)
}
