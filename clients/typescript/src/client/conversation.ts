import { CallOrder } from '../atproto/callorder.js'
import { checkAppUrl } from '../atproto/chatlink.js'
import type { Handles } from '../atproto/handles.js'
import { formatJoinLink } from '../atproto/joinlink.js'
import { Deferred } from '../base/async.js'
import { hasBinaryBlobs } from '../base/binary.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, fromData, hasCode, ignore, toError } from '../base/errors.js'
import { MAX_AT_ONCE } from '../catchup/audience.js'
import {
  checkDraft,
  checkEmoji,
  checkMessageId,
  checkText,
  checkTimer,
  composeMessage,
  limitedBy,
  type Draft,
} from '../content/compose.js'
import { checkCustom } from '../content/custom.js'
import { checkMentions } from '../content/mentions.js'
import type { Backend } from '../device/operations.js'
import {
  discardUpload,
  download,
  downloadBytes,
  stage,
  upload,
  type FileGateway,
  type UploadOptions,
} from '../files/files.js'
import type { FileRef } from '../files/ref.js'
import type { TransferOptions } from '../files/transfer.js'
import { timerRefused } from '../messages/timers.js'
import { MAX_ADDED } from '../model/batches.js'
import {
  checkChangeId,
  checkContent,
  checkCount,
  checkDid,
  checkDids,
  checkPolicy,
  checkProfile,
} from '../model/input.js'
import type { JoinRequest, SharedLink } from '../model/joining.js'
import type { InvitationPreview } from '../model/preview.js'
import type { Intent } from '../model/changes.js'
import type {
  Attachment,
  ConversationInfo,
  Custom,
  FileUsage,
  MemberDevice,
  Message,
  Policy,
  CopyOffer,
  ProfileChange,
} from '../model/types.js'
import { mayPost, maySetTimer } from '../protection/extras.js'
import { checkReason, checkShownText } from '../timeline/reports.js'
import type { Action, Departure, MessageEntry, Timeline, TimelineOptions } from '../timeline/types.js'
import { TimelineWindow } from '../timeline/window.js'
import { toForward, toPostAnew } from './forward.js'
import { toMessage } from './message.js'
import { followPreview } from './preview.js'
import { search, type SearchOptions } from './search.js'
import type { UnknownFields } from './unknownfields.js'

const TYPING_INTERVAL_MS = 2000
/** As many as can ask to join through one link. */
const MAX_HANDLES = 100

export interface WriteOptions {
  /** Called once the device has stored the change, also offline. Keep what the user has typed until then. */
  onStored?: () => void
}

/** @internal */
export interface Owner {
  did: string
  call: Backend['call']
  gateway: FileGateway
  handles: Handles
  unknownFields: UnknownFields
  conversation(id: string): Conversation
  report(error: CatbirdError, conversation: Conversation): void
}

/**
 * An encrypted conversation. A method that alters it for others, except accept(), is a *change*. The client stores a
 * change, and sends it exactly once, in order, even after a crash. Its promise resolves when the server has stored it,
 * so it stays pending while the device is offline. The class is exported only as a type.
 */
export class Conversation {
  readonly #owner: Owner
  readonly #readers = new Set<() => void>()
  readonly #timelines = new Set<() => void>()
  readonly #storing = new Set<(changeId: string) => void>()
  readonly #order = new CallOrder()
  #info: ConversationInfo
  #closed?: CatbirdError
  #lastTyping = 0
  /** The value of the latest setTimer() call, until that call settles. */
  #timer?: { seconds: number }

  /** @internal */
  constructor(owner: Owner, info: ConversationInfo) {
    this.#owner = owner
    this.#info = info
  }

  get id(): string {
    return this.#info.id
  }

  /** The current properties. The client emits `change` when they change. */
  get info(): Readonly<ConversationInfo> {
    return this.#info
  }

  /** Sends raw bytes, which leave no failed entry. `id` works as for post(). */
  async send(content: string | Uint8Array, options: WriteOptions & { id?: string } = {}): Promise<void> {
    this.#lastTyping = 0
    const id = checkChangeId(options.id ?? randomId())
    if (this.#isReadOnly) await this.#refuseUnlessRepeated(id)
    await this.#write(id, options, () => this.#change({ kind: 'send', data: checkContent(content) }, id))
  }

  /**
   * Sends a message, and returns its id. Until it is sent, timelines show it as pending. If it is refused, the call
   * rejects, and the message stays as a failed entry. To repeat the call safely after a crash, pass your own `id`: if
   * one of the last 200 changes has it, the call returns that change's outcome.
   */
  post(draft: string | Draft, options: WriteOptions & { id?: string } = {}): Promise<string> {
    return this.#post(draft, options)
  }

  async #post(draft: string | Draft, options: WriteOptions & { id?: string }, supersedes?: string): Promise<string> {
    const { did, gateway, call, unknownFields } = this.#owner
    const { files = [], ...rest } = this.#timed(checkDraft(draft, this.id))
    for (const error of [
      ...unknownFields.errorsFor('draft', draft),
      ...unknownFields.errorsFor('postOptions', options),
    ])
      this.#owner.report(error, this)
    this.#lastTyping = 0
    const id = checkChangeId(options.id ?? randomId())
    if (this.#isReadOnly) await this.#refuseUnlessRepeated(id)
    const named = options.id !== undefined
    const compose = (known: Attachment[], quoted?: MessageEntry) =>
      composeMessage({ did, convoId: this.id }, { ...rest, files: known, repliesTo: quoted?.sender })
    const reserved: FileRef[] = []
    const staged = files.every(file => 'url' in file && !('data' in file))
      ? (files as Attachment[])
      : stage(gateway, this.id, files, reserved)
    const quoted = rest.replyTo === undefined ? undefined : this.entry(rest.replyTo)
    const message =
      Array.isArray(staged) && !quoted
        ? compose(staged)
        : gateway.lifetime.saving(Promise.all([staged, quoted]).then(known => compose(...known)))
    try {
      return await this.#write(id, options, () =>
        this.#order.run(message, composed => call('post', this.id, id, composed, named, supersedes)),
      )
    } catch (error) {
      const earlier = named && hasCode(error, 'StoreFull') && (await call('earlierPost', this.id, id))
      if (earlier) return earlier
      throw error
    } finally {
      // If this fails, the reservation ends by itself.
      if (reserved.length > 0) await call('unreserveFiles', reserved).catch(() => undefined)
    }
  }

  /** Whether the account may not post. False for an ended conversation, which refuses messages with another error. */
  get #isReadOnly(): boolean {
    return this.#info.status !== 'removed' && !this.#info.replacedBy && !mayPost(this.#info, this.#owner.did)
  }

  /** Throws NotAuthorized unless the call repeats an earlier one, in which case it sends nothing new. */
  async #refuseUnlessRepeated(id: string): Promise<void> {
    if (!(await this.#owner.call('remembers', this.id, id)))
      throw new CatbirdError('NotAuthorized', 'only admins can write in this group')
  }

  /**
   * Posts a message's latest text and its files in the conversation `to`, without naming the author, and returns the
   * new id. With `file`, it posts only the file at that index. It sends nothing if a file is gone. Videos, and pictures
   * without a preview, lose their metadata. If that fails, it throws PictureUnreadable or VideoUnreadable, unless you
   * pass `keepMetadata`.
   */
  async forward(
    id: string,
    to: Conversation,
    {
      file: index,
      keepMetadata,
      ...options
    }: WriteOptions & { id?: string; file?: number; keepMetadata?: boolean } = {},
  ): Promise<string> {
    if (!(to instanceof Conversation)) throw new CatbirdError('InvalidRequest', 'forward() needs a conversation')
    const read = (file: Attachment) => (hasBinaryBlobs() ? this.download(file) : this.downloadBytes(file))
    return to.post(await toForward(await this.entry(id), read, { index, keepMetadata }), options)
  }

  /** Replaces the text of one of your messages. Its files stay, and so do `custom` and `mentions` unless you pass them. */
  async edit(
    id: string,
    text: string,
    options: WriteOptions & { custom?: Custom; mentions?: string[] } = {},
  ): Promise<void> {
    const custom = options.custom && checkCustom(options.custom)
    const mentions = options.mentions && checkMentions(options.mentions)
    for (const error of this.#owner.unknownFields.errorsFor('editOptions', options)) this.#owner.report(error, this)
    const [action, changeId] = [
      { kind: 'edit', target: checkMessageId(id), text: checkText(text), custom, mentions } as const,
      randomId(),
    ]
    await this.#write(`${changeId}/0`, options, () => this.#act(action, changeId))
  }

  /**
   * Deletes your message, or as an admin any message, from the server and from every device that returns within a year.
   * An unsent message is canceled. After you have left, you can still delete 100 of your own.
   */
  async delete(id: string): Promise<void> {
    await this.#act({ kind: 'delete', target: checkMessageId(id) })
  }

  /** Returns the ids of the messages of a member or a former member, newest first, without deleted ones. */
  async messagesOf(did: string): Promise<string[]> {
    return this.#owner.call('messagesOf', this.id, await this.#owner.handles.toDid(did))
  }

  /** Deletes a member's messages that this device has. For a former member, it deletes all, and their reactions. */
  deleteMessagesOf(did: string): Promise<void> {
    const dids = this.#owner.handles.toDids([did], 1)
    return this.#order.run(dids, ([found = '']) => this.#owner.call('purge', this.id, randomId(), found, false))
  }

  /**
   * Returns the former members that the timeline shows, the latest first. With `among`, it returns only those accounts,
   * and if you may add members, asks the server about the ones that this device has not seen leave.
   */
  async departures(among?: string[]): Promise<Departure[]> {
    const dids = among && (await this.#owner.handles.toDids(among, MAX_HANDLES))
    const seen = await this.#owner.call('departures', this.id)
    if (!dids) return seen
    const unseen = [...new Set(dids)].filter(did => !seen.some(one => one.did === did))
    const former = await this.#owner.call('formerMembers', this.id, unseen)
    return [...seen.filter(({ did }) => dids.includes(did)), ...former.map(did => ({ did }))]
  }

  /**
   * Returns the members who joined after a message, or nobody if the group shares it with them anyway. Warn the user
   * before an edit: they receive the edited text, and only an honest app discards it.
   */
  async newcomers(id: string): Promise<string[]> {
    return this.#owner.call('newcomers', this.id, checkMessageId(id))
  }

  /** Returns the members who have yet to accept their invitation, according to the server. */
  invitees(): Promise<string[]> {
    return this.#owner.call('invitees', this.id)
  }

  /** Makes everybody's later messages disappear after this many seconds. 0 turns that off. See maySetTimer(). */
  async setTimer(seconds: number): Promise<void> {
    const timer = { seconds: checkTimer(seconds) }
    // The next post() takes its expiry from this call, without waiting for the outcome.
    if (this.#info.status === 'active' && !maySetTimer(this.#info, this.#owner.did)) throw timerRefused()
    this.#timer = timer
    try {
      await this.#order.run(timer, () => this.#owner.call('setTimer', this.id, randomId(), timer.seconds))
    } finally {
      if (this.#timer === timer) this.#timer = undefined
    }
  }

  /** Adds a reaction to a message. */
  async react(id: string, emoji: string): Promise<void> {
    await this.#act({ kind: 'react', target: checkMessageId(id), emoji: checkEmoji(emoji) })
  }

  /** Takes back a reaction. */
  async unreact(id: string, emoji: string): Promise<void> {
    await this.#act({ kind: 'unreact', target: checkMessageId(id), emoji: checkEmoji(emoji) })
  }

  /** Like newcomers(), but returns nobody for a message that the device lacks. */
  async joinedWithout(id: string): Promise<string[]> {
    return (await this.newcomers(id).catch(ignore('MessageNotFound'))) ?? []
  }

  /**
   * Posts one of your messages, or forwards a pinned one, as a new message, and returns its id. Its pin moves too, if
   * you may change the profile. An open poll must be yours: it is closed, and the new one starts without votes. The
   * old message changes only once the new one is sent.
   */
  async postAnew(id: string): Promise<string> {
    const old = checkMessageId(id)
    const entry = await this.entry(old)
    const mayMovePin = this.#info.pins?.includes(old) && maySetTimer(this.#info, this.#owner.did)
    const isOpenPoll = entry?.poll && !entry.poll.closed
    if (entry && !entry.own && (!mayMovePin || isOpenPoll))
      throw new CatbirdError('NotAuthorized', 'only the author can post a message anew')
    return this.#post(await toPostAnew(entry, file => this.downloadBytes(file)), {}, entry?.id)
  }

  /** Casts or withdraws a vote for an option of a poll, counted from 0. In a `single` poll, it replaces earlier votes. */
  async vote(id: string, option: number, chosen = true): Promise<void> {
    await this.#act({ kind: 'vote', target: checkMessageId(id), option, chosen })
  }

  /** Returns false if the device may lack votes. For an open poll, it first waits up to 10 seconds to catch up. */
  async hasAllVotes(id: string): Promise<boolean> {
    return this.#owner.call('hasAllVotes', this.id, checkMessageId(id))
  }

  /** Returns the members who can bring this device the votes of an open poll with shareHistory(). */
  async sharersOf(id: string): Promise<string[]> {
    return this.#owner.call('sharersOf', this.id, checkMessageId(id))
  }

  /** Reports whether the device has messages here that no member would send again if it were lost. */
  needsBackup(): Promise<boolean> {
    return this.#owner.call('needsBackup', this.id)
  }

  /**
   * Closes your poll with an edit, which appends `heading`, and the count if the device has all votes. An admin can
   * also close a poll whose author has left. A closed poll cannot be edited.
   */
  async closePoll(id: string, heading = ''): Promise<void> {
    await this.#act({ kind: 'close', target: checkMessageId(id), heading: checkText(heading) })
  }

  /** Pins a sent message for everybody, as a change of the profile. A sixth pin takes the place of the oldest. */
  async pin(id: string): Promise<void> {
    const change = this.entry(id).then((entry): Intent => {
      if (entry?.status === 'sent' && !entry.deleted) return { kind: 'configure', profile: { pin: entry.id } }
      throw new CatbirdError('MessageNotFound', 'the message is gone, unsent, or not on this device')
    })
    await this.#change(change)
  }

  /** Returns the pins that count toward the five: `info.pins` without the messages that were deleted or have expired. */
  activePins(): Promise<string[]> {
    return this.#owner.call('activePins', this.id)
  }

  /** Unpins a message for everybody. */
  async unpin(id: string): Promise<void> {
    await this.#change({ kind: 'configure', profile: { unpin: [checkMessageId(id)] } })
  }

  /**
   * Reveals a message to the operator, with its edits and files, or with `reaction` that reaction to it. `reason` has
   * up to 2,000 characters. Pass the `text` that the user saw, which is sent if the message has since been erased. It
   * needs the network. After InvalidReport, suggest that the user block the sender.
   */
  async report(
    id: string,
    { reason, text, reaction }: { reason?: string; text?: string; reaction?: { sender: string; emoji: string } } = {},
  ): Promise<void> {
    const reacted = reaction && { sender: checkDid(reaction.sender), emoji: checkEmoji(reaction.emoji) }
    const target = checkMessageId(id)
    await this.#owner.call('reportMessage', this.id, target, checkReason(reason), checkShownText(text), reacted)
  }

  /** Sends a failed message again. It keeps its id. */
  async retry(id: string): Promise<void> {
    await this.#act({ kind: 'retry', target: checkMessageId(id) })
  }

  /** Removes a failed message. */
  async discard(id: string): Promise<void> {
    await this.#act({ kind: 'discard', target: checkMessageId(id) })
  }

  /** In a group, returns the offer for these messages of yours, or for those that members may lack. */
  async offerAgain(ids?: string[]): Promise<CopyOffer> {
    return this.#owner.call('offerAgain', this.id, ids && checkMessageIds(ids))
  }

  /**
   * In a group, silently sends copies of the `ids` of an offer. In a direct conversation, sends copies of the messages
   * that `info.toSendAgain` counts. It stops with NotAuthorized if somebody has joined since one of the messages.
   */
  async sendAgain(offer?: Pick<CopyOffer, 'ids' | 'newcomers'>): Promise<void> {
    const isGroup = this.#info.directWith === undefined
    if (!offer && !this.#info.direct)
      throw new CatbirdError('InvalidRequest', 'in a group, pass the result of offerAgain()')
    const chosen = offer && isGroup ? Promise.resolve({ ids: checkMessageIds(offer.ids) }) : this.offerAgain()
    await this.#change(chosen.then(({ ids }) => ({ kind: 'sendAgain' as const, ids })))
  }

  /** Ends the offer in `info.toSendAgain` or `info.mayLack` on this device, or only for these messages. */
  async skipSendAgain(ids?: string[]): Promise<void> {
    // If an app uses this method as a click handler, `ids` is the click event.
    await this.#owner.call('skipSendAgain', this.id, Array.isArray(ids) ? checkMessageIds(ids) : undefined)
  }

  /**
   * Shares the history with accounts that are already members, by default those in `info.toShareWith`. Only an admin
   * can name others. It needs the network, and resolves to false if this device has nothing to share.
   */
  async shareHistory(dids: string[] = this.#info.toShareWith ?? []): Promise<boolean> {
    if (!Array.isArray(dids)) throw new CatbirdError('InvalidRequest', 'shareHistory() needs a list of accounts')
    const found = await this.#owner.handles.toDids(dids, MAX_ADDED + this.#info.members.length)
    return found.length > 0 && this.#owner.call('shareHistory', this.id, [...new Set(found)])
  }

  /** Empties `info.toShareWith` on this device. */
  skipShareHistory(): Promise<void> {
    return this.#owner.call('skipShareHistory', this.id)
  }

  /** In a group with `history`, returns the pins that new members do not get. postAnew() makes one shareable. */
  unsharedPins(): Promise<string[]> {
    return this.#owner.call('unsharedPins', this.id)
  }

  /** Returns the newest entries, which stay up to date until you call close() on the result. */
  timeline(options: TimelineOptions = {}): Promise<Timeline> {
    return TimelineWindow.open(
      {
        read: query => this.#owner.call('timeline', this.id, query),
        watchers: this.#timelines,
        report: error => this.#owner.report(toError(error), this),
      },
      options,
    )
  }

  /** Returns a message as the timeline shows it, or undefined if the device lacks it or it has expired. */
  async entry(id: string): Promise<MessageEntry | undefined> {
    return this.#owner.call('entry', this.id, checkMessageId(id))
  }

  /** Yields the messages of the timeline that have all words of the query, newest first. */
  async *search(query: string, options: SearchOptions = {}): AsyncGenerator<MessageEntry, void> {
    for await (const { entry } of search(this.#owner.call, query, options, this.id)) yield entry
  }

  /** Erases the messages of the conversation and its predecessors from this device. Pending ones are still sent. */
  clearHistory(): Promise<void> {
    return this.#owner.call('clearHistory', this.id)
  }

  /**
   * Deletes the conversation and its predecessors from this device, with their messages and files. It must have ended:
   * call leave() first. The client emits `forgotten`. Other devices keep the conversation.
   */
  forget(): Promise<void> {
    return this.#order.run(this.id, id => this.#owner.call('forget', id))
  }

  /**
   * Yields the stored messages, skipping the first `from`, and then new ones, including your own.
   * It ends when the conversation is removed or replaced and holds no message, the client closes, or the signal aborts.
   */
  async *messages({ from = 0, signal }: { from?: number; signal?: AbortSignal } = {}): AsyncGenerator<Message, void> {
    checkCount('from', from)
    let changed = new Deferred()
    const wake = () => changed.resolve()
    this.#readers.add(wake)
    signal?.addEventListener('abort', wake)
    try {
      while (!signal?.aborted && !this.#closed) {
        if (from < this.#info.messageCount) {
          const page = await this.#owner.call('stored', this.id, from).catch(ignore('Closed', 'ConvoNotFound'))
          for (const message of page ?? []) {
            if (signal?.aborted) return
            yield toMessage(message, this.id, from++)
          }
        } else if ((this.#info.status === 'removed' || this.#info.status === 'replaced') && !this.#info.held) {
          return
        } else {
          changed = new Deferred()
          await changed.promise
        }
      }
      if (this.#closed && this.#closed.code !== 'Closed') throw this.#closed
    } finally {
      this.#readers.delete(wake)
      signal?.removeEventListener('abort', wake)
    }
  }

  /**
   * Yields the first messages of a direct invitation whenever they change, and an empty list after your answer. The
   * sender cannot tell. It polls every 3 seconds, so abort it when it is hidden.
   */
  preview({ signal }: { signal?: AbortSignal } = {}): AsyncGenerator<InvitationPreview, void> {
    const isOpen = () => {
      const { direct, accepted, status } = this.#info
      return direct && !accepted && status !== 'removed' && status !== 'replaced' && !this.#closed
    }
    const read = (knownSeq?: number) => this.#owner.call('preview', this.id, knownSeq)
    return followPreview({ read, isOpen, readers: this.#readers }, signal)
  }

  /** Uploads a file ahead of its message, and waits out an outage. Pass the result to post() within a day. */
  async upload(file: Blob | Uint8Array, options: UploadOptions = {}): Promise<Attachment> {
    const { replacedBy } = this.#info
    if (replacedBy) throw new CatbirdError('ConvoReplaced', `the conversation was replaced by ${replacedBy}`)
    return upload(this.#owner.gateway, this.id, { ...options, data: file }, options)
  }

  /** Deletes a result of upload() and frees its quota, unless a sent message has it. */
  discardUpload(file: Attachment): Promise<void> {
    return discardUpload(this.#owner.gateway, file)
  }

  /**
   * Returns a file from the device, or else fetches and keeps it. It tries eight times, and then throws a temporary
   * error. Also expect UploadNotFound and FileDamaged.
   */
  download(file: Attachment, options: TransferOptions = {}): Promise<Blob> {
    return download(this.#owner.gateway, file, options)
  }

  /** Like download(), but returns bytes. Use it in React Native, whose Blob cannot hold a file. */
  downloadBytes(file: Attachment, options: TransferOptions = {}): Promise<Uint8Array<ArrayBuffer>> {
    return downloadBytes(this.#owner.gateway, file, options)
  }

  /** Returns how much space the files of the conversation and its predecessors use on this device. */
  fileUsage(): Promise<FileUsage> {
    return this.#owner.call('fileUsage', this.id)
  }

  /** Like Catbird.freeFiles, for the conversation and its predecessors. */
  freeFiles(): Promise<void> {
    return this.#owner.call('freeFiles', this.id)
  }

  /** Adds up to 50 accounts with all their devices. Existing members are skipped. */
  async add(...dids: string[]): Promise<void> {
    if (dids.some(did => Array.isArray(did)))
      throw new CatbirdError('InvalidRequest', 'pass accounts as separate arguments, not as an array: add(...accounts)')
    const { members } = this.#info
    await this.#changeFor(dids, found => ({ kind: 'add', dids: checkDids(found, MAX_ADDED, members) }))
  }

  /**
   * Returns this device's invitation link to the app at `appUrl`, if you may add members. The link lasts 30 days, and a
   * new one takes its place in its last week.
   */
  async link(appUrl: string): Promise<SharedLink> {
    checkAppUrl(appUrl)
    const { secret, expiresAt, full } = await this.#owner.call('link', this.id)
    const url = formatJoinLink(appUrl, { creator: this.#owner.did, secret, name: this.#info.name })
    return { url, expiresAt: new Date(expiresAt).toISOString(), ...(full && { full }) }
  }

  /** Ends the account's links to this conversation, with their requests. With `all`, also other admins' links. */
  turnOffLinks(options?: { all?: boolean }): Promise<void> {
    return this.#owner.call('turnOffLinks', this.id, options?.all === true)
  }

  /** Like Catbird.joinRequests, for this conversation. */
  async requests(options?: { all?: boolean }): Promise<JoinRequest[]> {
    return (await this.#owner.call('joinRequests', options?.all === true)).filter(({ convoId }) => convoId === this.id)
  }

  /**
   * Adds those of the accounts that have asked, except former members. Returns the error of each account that cannot be
   * added now, such as NotAuthorized. Pass `{ all: true }` first to include requests through other admins' links.
   */
  async letIn(...args: string[] | [options: { all?: boolean }, ...dids: string[]]): Promise<Map<string, CatbirdError>> {
    const options = args[0]?.constructor === Object ? (args[0] as { all?: boolean }) : undefined
    const dids = this.#owner.handles.toDids(args.slice(options ? 1 : 0), MAX_HANDLES)
    const leftOut = await this.#order.run(dids, found => {
      const unique = [...new Set(found.map(did => checkDid(did)))]
      return this.#owner.call('letIn', this.id, randomId(), unique, options?.all === true)
    })
    const failures = new Map(leftOut.map(({ did, error }) => [did, fromData(error)]))
    // The server deletes the links of a member who may no longer add people, so the call above tried to add nobody.
    const { policy, admins, members } = this.#info
    if (policy?.add === 'admins' && !admins.includes(this.#owner.did))
      for (const did of (await dids).filter(did => !members.includes(did)))
        failures.set(did, new CatbirdError('NotAuthorized', 'only admins can add people to this conversation'))
    return failures
  }

  /** Takes a request off the list. The account is not told, and cannot ask again with that link. */
  async refuse(did: string): Promise<void> {
    await this.#owner.call('refuse', this.id, await this.#owner.handles.toDid(did))
  }

  /** For an invitation, returns the inviter that the server names, and the name in the link. Neither is verified. */
  async claims(): Promise<{ inviter?: string; name?: string }> {
    const { call } = this.#owner
    const [inviter, name] = await Promise.all([call('inviter', this.id), call('linkName', this.id)])
    return { inviter, name }
  }

  /** For a direct invitation, returns a group in which this device has verified the sender as a member. */
  async sharedGroup(): Promise<Conversation | undefined> {
    const id = await this.#owner.call('sharedGroup', this.id)
    return id === undefined ? undefined : this.#owner.conversation(id)
  }

  /**
   * Removes an account, ahead of queued messages and even in a broken group. With `deleteMessages`, an admin also
   * deletes all that it has written, even what this device lacks.
   */
  async remove(did: string, options?: { deleteMessages?: boolean }): Promise<void> {
    const deletes = options?.deleteMessages === true
    if (deletes && !this.#info.admins.includes(this.#owner.did))
      throw new CatbirdError('NotAuthorized', 'only an admin can delete the messages of others')
    await this.#order.run(this.#owner.handles.toDids([did]), ([found = '']) => {
      const { call, did: self } = this.#owner
      const id = randomId()
      if (found !== self)
        return call('change', this.id, {
          kind: 'remove',
          id,
          did: found,
          next: deletes ? [{ kind: 'purge', did: found }] : [],
        })
      return deletes ? call('purge', this.id, id, self, true) : call('change', this.id, { kind: 'leave', id })
    })
  }

  /**
   * Sends the queued messages, and leaves with all devices of the account. Stored messages stay readable. If no other
   * admin has a device in use, an admin first appoints the member who wrote last.
   */
  leave(): Promise<void> {
    return this.#change({ kind: 'leave' })
  }

  /** Stops the push notifications of this conversation on all devices of the account. It needs the network. */
  async mute({ exceptMentions = false }: { exceptMentions?: boolean } = {}): Promise<void> {
    // A new message has brought this conversation out of the archive, and muting it would archive it again.
    const hasReturned = this.#info.archivedAt !== undefined && !this.#info.archived
    await Promise.all([hasReturned && this.unarchive(), this.#owner.call('mute', this.id, true, exceptMentions)])
  }

  /** Sets `info.archived` on all devices of the account. It needs the network. */
  archive(): Promise<void> {
    return this.#owner.call('archive', this.id, true)
  }

  /** Clears `info.archived` on all devices of the account. */
  unarchive(): Promise<void> {
    return this.#owner.call('archive', this.id, false)
  }

  /** Resumes the push notifications. */
  unmute(): Promise<void> {
    return this.#owner.call('mute', this.id, false)
  }

  /** Accepts an invitation, as post() and send() also do. Until then, other changes throw NotAccepted. */
  accept(): Promise<void> {
    return this.#owner.call('accept', this.id)
  }

  /** Declines an invitation. With `block`, the account that has sent it cannot invite this one again. */
  async decline({ block = false }: { block?: boolean } = {}): Promise<void> {
    // A program that declines strangers must not leave its conversations when it gets a new device.
    if (this.#info.acceptedElsewhere)
      throw new CatbirdError('InvalidRequest', 'the account has accepted on another device; call leave() to leave')
    await this.#change({ kind: 'leave', ...(block && { block }) })
  }

  /** Changes the profile of a protected conversation. */
  async setProfile(profile: ProfileChange): Promise<void> {
    await this.#change({ kind: 'configure', profile: checkProfile(profile) })
  }

  /** As an admin, changes who may add, remove, or change the profile. */
  async setPolicy(policy: Partial<Policy>): Promise<void> {
    await this.#change({ kind: 'configure', policy: checkPolicy(policy) })
  }

  /** Makes a member who has accepted the conversation an admin. */
  async appoint(did: string): Promise<void> {
    await this.#changeFor([did], ([found]) => ({ kind: 'configure', appoint: checkDid(found) }))
  }

  /** Ends an admin's role, unless it is the last one. */
  async dismiss(did: string): Promise<void> {
    await this.#changeFor([did], ([found]) => ({ kind: 'configure', dismiss: checkDid(found) }))
  }

  /** Accepts what the user has seen in `info.unconfirmed`, on this device. Pass the value that the app has shown. */
  async approve(shown = this.#info.unconfirmed): Promise<void> {
    if (!shown) return
    const { members, admins, permissions } = shown
    if (![members, admins, permissions].every(list => Array.isArray(list)))
      throw new CatbirdError('InvalidRequest', 'pass the value of info.unconfirmed')
    await this.#owner.call('approve', this.id, { members, admins, permissions })
  }

  /** Replaces this device's encryption keys in the group now. The client also does that weekly, if there are new messages. */
  updateKeys(): Promise<void> {
    return this.#change({ kind: 'updateKeys' })
  }

  /**
   * As an admin, moves all members except `without` to a new conversation, the *successor*, and makes this one
   * read-only. You become the successor's only admin. Throws ConvoReplaced if it is already replaced.
   */
  async replace({ without = [] }: { without?: string[] } = {}): Promise<Conversation> {
    if (!Array.isArray(without)) throw new CatbirdError('InvalidRequest', 'without must be a list of DIDs')
    const [successor, wasProtected] = [randomId(), this.#info.protected]
    try {
      await this.#changeFor(without, found => ({ kind: 'replace', successor, without: found }))
    } catch (error) {
      // The successor was created plain, and the group has become protected since.
      if (hasCode(error, 'InvalidRequest') && !wasProtected && this.#info.protected) return this.replace({ without })
      throw error
    }
    return this.#owner.conversation(successor)
  }

  /** Returns the devices of an account that messages are encrypted to. */
  async devices(did: string): Promise<MemberDevice[]> {
    return this.#owner.call('memberDevices', this.id, await this.#owner.handles.toDid(did))
  }

  /** Returns 60 digits that are the same for both accounts if they see the same devices and keys of each other. */
  async safetyNumber(did: string): Promise<string> {
    return this.#owner.call('safetyNumber', this.id, await this.#owner.handles.toDid(did))
  }

  /**
   * Marks the messages up to `seq` as read, by default all. With `seenMentions`, only these ids leave
   * `info.unreadMentions` on this device. Await it before close(). Offline, it throws, but `info.unread` drops, and the
   * account's other devices follow after the next connect.
   */
  async markRead(seq?: number, { seenMentions }: { seenMentions?: string[] } = {}): Promise<void> {
    const seen = seenMentions && checkMessageIds(seenMentions)
    await this.#owner.call('markRead', this.id, seq === undefined ? seq : checkCount('seq', seq), seen)
  }

  /** Shows others that the user is typing. Call it on every keystroke: it sends at most every two seconds. */
  typing(): void {
    if (Date.now() - this.#lastTyping < TYPING_INTERVAL_MS) return
    this.#lastTyping = Date.now()
    this.#owner.call('typing', this.id).catch(() => {}) // Indicators may be lost.
  }

  /** @internal */
  update(info: ConversationInfo, closed?: CatbirdError): void {
    this.#info = info
    this.#closed = closed
    for (const wake of this.#readers) wake()
  }

  /** @internal */
  entriesChanged(): void {
    for (const wake of this.#timelines) wake()
  }

  #timed<D extends Pick<Draft, 'expiresIn'>>(draft: D): D {
    return { ...draft, expiresIn: limitedBy(this.#timer?.seconds ?? this.#info.timer, draft.expiresIn) }
  }

  /** @internal */
  changeStored(changeId: string): void {
    for (const notify of this.#storing) notify(changeId)
  }

  /** Runs `call`, and calls `onStored` once: when the change is stored, or else when `call` succeeds. */
  async #write<T>(id: string, { onStored }: WriteOptions, call: () => Promise<T>): Promise<T> {
    if (onStored === undefined) return call()
    if (typeof onStored !== 'function') throw new CatbirdError('InvalidRequest', 'onStored must be a function')
    const notify = (changeId: string) => {
      if (changeId === id && this.#storing.delete(notify)) queueMicrotask(onStored)
    }
    this.#storing.add(notify)
    try {
      const result = await call()
      notify(id)
      return result
    } finally {
      this.#storing.delete(notify)
    }
  }

  #act(action: Action, changeId = randomId()): Promise<void> {
    return this.#order.run(action, () => this.#owner.call('act', this.id, changeId, action))
  }

  #change(intent: Intent | Promise<Intent>, id = randomId()): Promise<void> {
    return this.#order.run(intent, known => this.#owner.call('change', this.id, { ...known, id }))
  }

  #changeFor(accounts: unknown[], toIntent: (dids: string[]) => Intent): Promise<void> {
    const dids = this.#owner.handles.toDids(accounts, MAX_ADDED + this.#info.members.length)
    return this.#change(dids instanceof Promise ? dids.then(toIntent) : toIntent(dids))
  }
}

function checkMessageIds(ids: string[]): string[] {
  if (!Array.isArray(ids) || ids.length > MAX_AT_ONCE)
    throw new CatbirdError('InvalidRequest', `ids must be a list of at most ${String(MAX_AT_ONCE)} messages`)
  return [...new Set(ids.map(id => checkMessageId(id)))]
}
