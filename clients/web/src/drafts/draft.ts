// What the user is about to send. It outlives the composer, so it stays while another conversation is open.
import type { Catbird, Conversation, MessageEntry } from '@catbird/client'
import { countFiles } from '../text/summary.js'
import { t } from '../text/translate.js'
import { toast } from '../ui/index.js'
import { kindOf, type Attached } from './attached.js'
import { Attachments, FILES_CHANNEL } from './attachments.js'
import { Field, joinLines } from './field.js'
import { explainTooLarge, maxFileBytes } from './filelimit.js'
import { deleteFilesUnder, draftsWithFiles } from './filestore.js'
import { mayEdit } from './newcomers.js'

const MAX_FILES = 32
const MAX_TEXT_LENGTH = 65_536

const drafts = new WeakMap<Conversation, Draft>()
/** The latest draft for each key in localStorage. */
const shared = new Map<string, Draft>()
const watchers = new Set<(key: string) => void>()
const prefixOf = (did: string) => `catbird.draft/${did}/`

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

// Another tab has changed a draft. A tab that kept its own copy would overwrite that, or send it again.
addEventListener('storage', ({ key }) => {
  shared.get(key ?? '')?.reload()
  announce(key ?? '')
})
new BroadcastChannel(FILES_CHANNEL).onmessage = ({ data }: MessageEvent<string>) => {
  void shared.get(data)?.reloadFiles()
  announce(data)
}

addEventListener('beforeunload', event => {
  if ([...shared.values()].some(draft => !draft.isSaved)) event.preventDefault()
})

/** Returns the text of each of the account's drafts, or else the number of its files, by the id of its conversation. */
export async function listDrafts(did: string): Promise<Map<string, string>> {
  const prefix = prefixOf(did)
  const files = await draftsWithFiles(prefix)
  const texts = Object.keys(localStorage).filter(key => key.startsWith(prefix))
  const drafts = new Map<string, string>()
  for (const key of new Set([...texts, ...files])) {
    const { text, editedText } = load(key)
    const written = [editedText, text].find((one): one is string => typeof one === 'string' && one.trim() !== '')
    const count = files.filter(other => other === key).length
    if (written ?? count) drafts.set(key.slice(prefix.length), written ?? countFiles(count))
  }
  return drafts
}

/** Reports whether this tab is sending a draft, whose files it may still be preparing. */
export const isBeingSent = (did: string, convoId: string): boolean =>
  shared.get(prefixOf(did) + convoId)?.shownFiles.some(file => file.isSending) ?? false

/** Reports each conversation whose draft any tab has stored anew. It returns a function that stops. */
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
  localStorage.removeItem(prefixOf(did) + chat.id)
  shared.delete(prefixOf(did) + chat.id)
  deleteFilesUnder(`${prefixOf(did)}${chat.id}/`).catch(console.warn)
}

/** Reports whether a reload would lose a part of a draft. */
export const hasFragileDraft = (): boolean => [...shared.values()].some(draft => draft.isFragile)

interface Edit {
  entry: MessageEntry
  text: string
}

export class Draft {
  replyTo?: MessageEntry
  /** While a message is edited, the text of the new message waits. */
  editing?: Edit
  /** The edit that the client is about to store. */
  #sentEdit?: Edit
  readonly #files: Attachments
  /** The messages that the client is about to store. */
  #posting = 0
  #isUnsaved = false
  readonly #field = new Field()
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
    // Release 0.3 has stored a timer here.
    if (!load(this.#key).expiresIn) return
    toast(t('The timer is now a setting of the whole conversation. Set it again to make messages disappear.'))
    this.#save()
  }

  /** Takes what is stored in the browser. */
  reload(): void {
    const { text } = load(this.#key)
    this.#field.unstored = typeof text === 'string' ? text : ''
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
    const unsent = earlier.#field.text
    const { editing } = earlier
    if (unsent === '' && !editing && !earlier.replyTo) return
    this.#field.text = joinLines(unsent, this.#field.text)
    this.replyTo ??= earlier.replyTo
    if (editing) {
      this.#interruptEdit()
      this.editing = editing
      earlier.editing = undefined
    }
    earlier.#field.text = ''
    earlier.replyTo = undefined
    earlier.#save()
    this.#save()
  }

  get text(): string {
    return this.editing?.text ?? this.#field.text
  }

  /** The texts of the messages that the client is about to store. */
  get sending(): string {
    return this.#field.sending
  }

  /** The files of the next message. */
  get files(): Attached[] {
    return this.#files.unsent
  }

  /** Also has the files of messages that the client is about to store. */
  get shownFiles(): Attached[] {
    return this.#files.all
  }

  get isEmpty(): boolean {
    return this.text.trim() === '' && (this.editing?.entry.files ?? this.files).length === 0
  }

  /** Says why a file keeps the message from being sent, until the user decides. */
  get fileProblem(): string | undefined {
    return this.editing ? undefined : this.files.find(file => file.problem)?.problem
  }

  /** Whether the browser has stored the text and the files. */
  get isSaved(): boolean {
    return this.#files.isSaved && !this.#isUnsaved
  }

  get isFragile(): boolean {
    return this.replyTo !== undefined || this.#posting > 0 || !this.isSaved
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  write(text: string): void {
    if (this.editing) this.editing = { entry: this.editing.entry, text }
    else this.#field.text = text
    this.#save()
  }

  reply(entry: MessageEntry): void {
    this.#interruptEdit()
    this.replyTo = entry
    this.#save()
  }

  /** Reads the message that is being answered or edited again. If it is gone, the text becomes a plain message. */
  async updateQuote(): Promise<void> {
    const edited = this.editing?.entry
    const isGone = edited && ((await this.chat.entry(edited.id))?.deleted ?? true)
    if (isGone && this.editing?.entry === edited) {
      this.#interruptEdit()
      this.#save()
    }
    const quoted = this.replyTo
    const entry = quoted && (await this.chat.entry(quoted.id))
    if (this.replyTo !== quoted || (entry?.text === quoted?.text && !entry?.deleted)) return
    this.replyTo = entry?.deleted ? undefined : entry
    this.#changed()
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
    if (editing && editing.text !== editing.entry.text) this.#keepEdit(editing.text)
  }

  #keepEdit(text: string): void {
    this.#field.text = joinLines(this.#field.text, text)
    toast(t('Your edit was not saved. Its text is in the message field.'))
  }

  /** Ends the edit, or else the reply. */
  cancel(): void {
    if (this.editing) this.editing = undefined
    else this.replyTo = undefined
    this.#save()
  }

  discard(): void {
    for (const file of this.files) this.detach(file)
    this.write('')
  }

  attach(chosen: File[]): void {
    // A picture or a video may still become small enough.
    const refused = chosen.filter(file => file.size > maxFileBytes && kindOf(file) === 'other')
    if (refused.length > 0) toast(refused.map(({ name, size }) => explainTooLarge(name, size)).join(' '))
    const files = chosen.filter(file => !refused.includes(file))
    const room = Math.max(0, MAX_FILES - this.files.length)
    if (files.length > room) toast(t('A message can have at most {max} files.', { max: MAX_FILES }))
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
  submit(): boolean {
    if (this.isEmpty || this.fileProblem) return false
    const problem = this.#problem()
    if (problem) toast(problem)
    else void (this.editing ? this.#submitEdit(this.editing) : this.#post())
    return !problem
  }

  #problem(): string | undefined {
    if (this.text.length > MAX_TEXT_LENGTH)
      return t('A message can have at most {max, number} characters. Send this text as a file.', {
        max: MAX_TEXT_LENGTH,
      })
    return undefined
  }

  async #submitEdit(editing: Edit): Promise<void> {
    if (!(await mayEdit(this.chat, editing)) || this.editing !== editing) return
    const settle = () => {
      if (this.#sentEdit === editing) this.#sentEdit = undefined
      this.#save()
    }
    this.#sentEdit = editing
    this.cancel()
    try {
      await this.chat.edit(editing.entry.id, tidy(editing.text), { onStored: settle })
    } catch (error) {
      toast(error)
      this.#resume(editing)
    }
    settle()
  }

  /** Brings back an edit that has failed. It does not take the field from somebody who has typed on. */
  #resume(failed: Edit): void {
    if (this.editing ?? this.#field.text) this.#keepEdit(failed.text)
    else this.editing = failed
  }

  async #post(): Promise<void> {
    const { replyTo, files } = this
    const text = this.#field.text
    const settle = this.#field.send()
    const progress = { stored: false }
    const onStored = () => {
      progress.stored = true
      this.#posting--
      settle(true)
      this.#files.remove(files)
      this.#save()
    }
    this.#posting++
    this.replyTo = undefined
    for (const file of files) file.isSending = true
    this.#changed()
    try {
      // A text must not overtake pictures that are still being prepared.
      const turn = this.#lastTurn.then(() => Promise.all(files.map(file => file.toSend())))
      this.#lastTurn = turn.catch(() => undefined)
      await this.chat.post({ text: tidy(text), replyTo: replyTo?.id, files: await turn }, { onStored })
    } catch (error) {
      if (progress.stored) return // The timeline has the message.
      toast(error)
      this.#posting--
      this.replyTo ??= replyTo
      for (const file of files) file.isSending = false
      settle(false)
      this.#save()
    }
  }

  #save(): void {
    const edit = [this.editing, this.#sentEdit].find(one => one && one.text !== one.entry.text)
    const own = { editedId: edit?.entry.id, editedText: edit?.text }
    const { editedId, editedText } = (edit ?? this.#hasSavedEdit) ? own : load(this.#key)
    const saved = { text: this.#field.unstored, editedId, editedText }
    this.#hasSavedEdit = edit !== undefined
    try {
      if (saved.text || editedId) localStorage.setItem(this.#key, JSON.stringify(saved))
      else localStorage.removeItem(this.#key)
      this.#isUnsaved = false
    } catch {
      this.#isUnsaved = true // Without storage, the draft lasts until the page is closed.
    }
    announce(this.#key)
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
