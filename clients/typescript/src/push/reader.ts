import type { WorkerContext } from '../account/context.js'
import type { ConvoView, Entry } from '../api/api.js'
import { backoff, type Lifetime } from '../base/async.js'
import { importKey, type Key } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import type { Actor } from '../device/actor.js'
import { isSuccessor, ReplacementChecker, MAX_PREDECESSORS } from '../device/replacements.js'
import { tsMls } from '../mls/tsmls.js'
import type { UnverifiedMessage } from '../model/preview.js'
import type { ConversationInfo, Options } from '../model/types.js'
import { hasStarted } from '../protection/roster.js'
import { beforeAnchor, pageInput } from '../receive/log.js'
import { readPreview } from '../receive/preview.js'
import type { Item } from '../state/snapshot.js'
import { isEstablished, isNeverPlain, rosterIn, shownInfo } from '../state/standing.js'
import { replayJournal } from '../store/journal.js'
import { Records, type OpenStore } from '../store/store.js'
import type { Groups } from '../trust/expected.js'
import { sharedGroupOf } from '../trust/fellows.js'
import { StoppedActors } from './actors.js'
import { entriesOf, isCurrentFor, isOvertaken, timeIfFresh } from './carried.js'
import { Checkpoint } from './checkpoint.js'
import type { Push, PushLog } from './payload.js'
import type { PushStore } from './pushstore.js'
import type { ReadOnlyApi } from './readonlyapi.js'
import { openContext } from './visit.js'
import { StoreView } from './view.js'

/** A verified message, with its conversation and the messages that follow it, oldest first. */
export interface Found {
  info: ConversationInfo
  item: Item
  later: Item[]
  unread: number
  /** The account has read or muted the conversation. */
  settled: boolean
  /** The conversation is unread, and muted except for mentions. */
  awaitsMention: boolean
}

/** A conversation that the account has not accepted. */
export interface Invited {
  info: ConversationInfo
  inviter: string
  first?: UnverifiedMessage
  /** The name of a group that the inviter is in. */
  sharedGroup?: string
}

/** A conversation that people ask to join, or that the account has `joined` without being asked. */
export interface Requested {
  info: ConversationInfo
  joined?: true
}

/** An accepted conversation that lacks the wanted message. */
export interface Missing {
  unread: number
}

/**
 * `invitation` is like `messageOrInvitation`, for a push that need not name a message. `unread` is the latest unread
 * message.
 */
export type Wanted = 'message' | 'messageOrInvitation' | 'invitation' | 'unread' | 'name'
/** A webhook has only the first two fields. */
export type Pushed = Pick<Push, 'convoId' | 'seq'> & Partial<Pick<Push, 'unread' | 'at' | 'log'>>
interface OnServer {
  convo: ConvoView
  entry?: Entry
}
type Result = Found | Invited | Requested | Missing | undefined

/** Reading these records together saves a transaction for each. */
const ALWAYS_READ = [
  'version',
  'migrated',
  'device',
  'registered',
  'registration',
  'withdrawals',
  'retiring',
  'keyPackages',
]

/** How far back from the end of the log to look for the latest message. */
const MAX_SEARCHED = 100

/** Signals that the attempt must be repeated, usually because the app changed the store while it was being read. */
const RETRY = Symbol()

/**
 * Finds one message with the same code that the app uses to read the log, but on a view of the store.
 *
 * No background task runs, so nothing is encrypted and nothing is sent. The app later reads the same entries itself.
 */
export class Reader {
  #hasAccepted = false
  #onServer?: OnServer | Missing
  #checkpoint?: Checkpoint
  /** Whether to start from the checkpoint. Cleared if that did not find the message, as after a server restore. */
  #resumes = true
  /** The log entries that the push carries. Cleared if they were not enough to find the message. */
  #carried?: PushLog
  private readonly convoId: string
  private readonly seq: number

  constructor(
    private readonly options: Options,
    private readonly api: ReadOnlyApi,
    private readonly lifetime: Lifetime,
    private readonly push: Pushed,
    private readonly wanted: Wanted,
    private readonly pushStore?: PushStore,
  ) {
    this.convoId = push.convoId
    this.seq = push.seq
    this.#carried = push.log
  }

  async find(store: Pick<OpenStore, 'get'>): Promise<Result> {
    const { storeKey } = this.options
    const key = storeKey instanceof Uint8Array ? await importKey(storeKey) : storeKey
    const options = { ...this.options, engine: this.options.engine ?? (await tsMls()) }
    for (let attempt = 0; ; attempt++) {
      const view = new StoreView(store)
      const records = new Records(view, this.lifetime, key)
      const found = await this.#attempt(options, records, view, key).catch(
        async (error: unknown): Promise<typeof RETRY> => {
          if (this.lifetime.reason || !(await this.#deservesRetry(view))) throw error
          return RETRY
        },
      )
      if (found !== RETRY) return found
      await this.lifetime.sleep(backoff(attempt, 1000) / 10)
      this.lifetime.throwIfEnded()
    }
  }

  async #attempt(options: Options, records: Records, view: StoreView, storeKey?: Key): Promise<Result | typeof RETRY> {
    // The journal is read first, so that isStale() rereads it first, and detects every transaction of the app.
    await replayJournal(view)
    await view.getAll([...ALWAYS_READ, `conversation/${this.convoId}`])
    const context = await openContext(options, this.lifetime, records, this.api)
    const actors = new StoppedActors(context)
    if (this.wanted === 'name') return { info: (await actors.load(this.convoId)).state.current.info }
    const { pushStore } = this
    this.#checkpoint =
      pushStore && (await Checkpoint.open({ pushStore, view, records, storeKey }, this.convoId, this.seq))
    if (this.#resumes) await this.#checkpoint?.restore()
    if (this.#carried) {
      const found = await this.#readCarried(this.#carried, context, actors, view)
      if (!found) this.#carried = undefined
      return found ?? RETRY
    }
    const onServer = (this.#onServer ??= await this.#askServer(actors))
    if (!onServer || 'unread' in onServer) return onServer

    const actor = await actors.load(this.convoId)
    await context.keyPackages.load()
    if (await view.isStale()) return RETRY

    if (!onServer.entry) {
      await actor.observe(this.#listed(onServer.convo), false, this.#groups(context, actors))
      const info = shownInfo(actor.state.current, options.did)
      if (onServer.convo.accepted) return info.accepted && !info.direct ? { info, joined: true } : undefined
      if (info.accepted && !this.#hasAccepted) {
        this.#hasAccepted = true
        this.#onServer = undefined
        return RETRY
      }
      if (this.wanted === 'message') return undefined
      const shared = await sharedGroupOf(context, actor.state.current, actors.stored())
      return { ...(await invitationIn(context, actor, onServer.convo)), sharedGroup: shared?.info.name }
    }
    await this.#observe(context, actors, onServer.convo)
    await actor.readOnly(onServer.entry.sender, this.#checkpoint?.beforeEntry)
    const found = await findItem(actor, onServer.entry)
    // The app may have used the welcome in the meantime. Then the store has the keys, and a retry finds the message.
    if (!found) return (await this.#deservesRetry(view)) ? RETRY : undefined
    const { muted = false, exceptMentions = false, unreadCount: unread } = onServer.convo
    return { ...found, unread, settled: muted || unread === 0, awaitsMention: exceptMentions && unread > 0 }
  }

  /** Reads the message from the push, without a request. Only the right keys decrypt it, so a restore does no harm. */
  async #readCarried(
    log: PushLog,
    context: WorkerContext,
    actors: StoppedActors,
    view: StoreView,
  ): Promise<Found | typeof RETRY | undefined> {
    const { push, pushStore, seq } = this
    const { records } = context
    const [now, isLate] = await Promise.all([
      timeIfFresh(push, records, pushStore),
      isOvertaken(push, records, pushStore),
    ])
    const entries = entriesOf(log)
    const at = entries.findIndex(entry => entry.seq === seq)
    const entry = entries[at]
    if (now === undefined || isLate || !entry) return undefined
    this.api.session.clock.set(now)
    const actor = await actors.load(this.convoId)
    if (await view.isStale()) return RETRY
    if (!isCurrentFor(log, actor.state.current, this.options.did)) return undefined

    const isNew = actor.state.current.seq < seq
    const isRead = await actor.readPushed(entry.sender, entries.slice(0, at + 1))
    if (!isRead || !(await findItem(actor, entry))) return undefined
    if (isNew) await this.#checkpoint?.saveBehind(entry)
    const edits = entries.slice(at + 1)
    if (edits.length > 0 && !(await actor.readPushed(entry.sender, edits))) return undefined
    const found = await findItem(actor, entry)
    const isMuted = log.exceptMentions === true
    return found && { ...found, unread: push.unread ?? 0, settled: isMuted, awaitsMention: isMuted }
  }

  async #deservesRetry(view: StoreView): Promise<boolean> {
    if (this.#carried) {
      this.#carried = undefined
      return true
    }
    if (!this.#resumes || !this.#checkpoint?.isRestored) return view.isStale()
    this.#resumes = false
    return true
  }

  /** Merges an entry of getConvos as the app does, with what a roster can start from: a predecessor, or a bookmark. */
  async #observe(context: WorkerContext, actors: StoppedActors, view: ConvoView, depth = 0): Promise<Actor> {
    const actor = await actors.load(view.id)
    const { current } = actor.state
    const lacksRoster = (view.protected ?? isNeverPlain(current)) && !hasStarted(rosterIn(current, context.signer.did))
    const inherits = lacksRoster && (actor.isNew || isSuccessor(view.replaces, actor)) && depth < MAX_PREDECESSORS
    const before = inherits && view.replaces !== undefined ? await this.#getConvo(view.replaces) : undefined
    const predecessor = before && (await this.#observe(context, actors, before, depth + 1))
    if (predecessor?.state.current.info.accepted) await predecessor.readOnly('')
    await actor.loadBookmark(view)
    const neighbors = await new ReplacementChecker(context, actors).check(actor, view)
    const carriesConsent = actors.find(neighbors.replaces)?.state.current.info.accepted
    await actor.observe(
      this.#listed({ ...view, ...neighbors }),
      carriesConsent,
      depth === 0 ? this.#groups(context, actors) : undefined,
    )
    return actor
  }

  #groups(context: WorkerContext, actors: StoppedActors): Groups {
    return {
      all: () => actors.stored(),
      read: async convoId => {
        const view = await this.#getConvo(convoId)
        const actor = view && (await this.#observe(context, actors, view, 1))
        if (actor?.state.current.info.accepted) await actor.readOnly('')
        return view && actor && { view, snapshot: actor.state.current }
      },
    }
  }

  #listed(view: ConvoView) {
    return { view, asOf: { interruptions: this.api.interruptions, time: performance.now() } }
  }

  /** Returns undefined if the account cannot read the conversation. An invitation has no entry. */
  async #askServer(actors: StoppedActors): Promise<OnServer | Missing | undefined> {
    const { api, convoId, seq } = this
    const ahead = await this.#readAhead(actors)
    let convo = ahead?.convo ?? (await this.#getConvo(convoId))
    if (convo && !convo.accepted && (await this.#inheritsConsent(convo, actors))) {
      await api.call('acceptConvo', { convoId }).catch(ignore('NotMember', 'ConvoReplaced'))
      convo = await this.#getConvo(convoId)
    }
    if (!convo?.accepted) return convo && { convo }
    if (this.wanted === 'invitation') return { convo, entry: await this.#latestMessage(convo) }
    const missing = { unread: convo.unreadCount }
    if (this.wanted === 'unread') {
      const entry = missing.unread > 0 && (await this.#latestMessage(convo))
      return entry ? { convo, entry } : missing
    }
    if (seq === 0) return undefined
    const page = ahead?.messages.some(entry => entry.seq === seq)
      ? ahead
      : await api
          .call('getMessages', { convoId, sinceSeq: seq - 1, limit: 1, markRead: false })
          .catch(ignore('NotMember', 'NotAccepted', 'ConvoNotFound'))
    const entry = page?.messages.find(entry => entry.seq === seq && entry.messageType === 'app')
    return entry ? { convo, entry } : page && missing
  }

  /** Returns the latest message to show. The server sends an invitee only one push, however many messages follow. */
  async #latestMessage({ id: convoId, lastSeq }: ConvoView): Promise<Entry | undefined> {
    const sinceSeq = Math.max(this.seq - 1, lastSeq - MAX_SEARCHED, 0)
    const page = await this.api
      .call('getMessages', { convoId, sinceSeq, limit: MAX_SEARCHED, markRead: false })
      .catch(ignore('NotMember', 'NotAccepted', 'ConvoNotFound'))
    return page?.messages.findLast(e => e.messageType === 'app' && !e.silent && e.sender !== this.options.did)
  }

  /** Fetches the next page together with the conversation. Usually, no other request is needed for the message. */
  async #readAhead(actors: StoppedActors) {
    const { current } = (await actors.load(this.convoId)).state
    if (!isEstablished(current, this.options.did) || this.seq === 0) return undefined
    const page = await this.api
      .readAhead(pageInput(this.convoId, beforeAnchor(current)))
      .catch(ignore('NotMember', 'NotAccepted', 'ConvoNotFound'))
    // The page's conversation has no member list. That list is needed after a new invitation or a change of protection.
    return page?.convo?.accepted && page.convo.protected === current.guarded ? page : undefined
  }

  async #getConvo(convoId: string): Promise<ConvoView | undefined> {
    const { conversations } = await this.api.call('getConvos', { convoId })
    return conversations.find(({ id }) => id === convoId)
  }

  /** Reports whether the store has an accepted predecessor, in which case the app would accept without asking. */
  async #inheritsConsent({ replaces }: ConvoView, actors: StoppedActors): Promise<boolean> {
    for (let depth = 0; replaces !== undefined && depth < MAX_PREDECESSORS; depth++) {
      const { state } = await actors.load(replaces)
      if (state.current.info.accepted) return true
      replaces = (await this.#getConvo(replaces))?.replaces
    }
    return false
  }
}

async function invitationIn(context: WorkerContext, actor: Actor, { members, creator }: ConvoView): Promise<Invited> {
  const { info, locked } = actor.state.current
  const addedBy = members?.find(({ did }) => did === context.signer.did)?.addedBy
  // A plain conversation holds its messages, so read them. The empty sender means that no account is looked up.
  if (info.direct && !locked) await actor.readOnly('')
  const preview = await readPreview(context, actor.state.current)
  return { info, inviter: info.invitedBy ?? addedBy ?? creator, first: preview?.messages[0] }
}

/** Searches from the newest message. A seq alone is ambiguous, because a restored server uses it again. */
async function findItem(
  { state, messages }: Actor,
  { seq, createdAt }: Entry,
): Promise<Pick<Found, 'info' | 'item' | 'later'> | undefined> {
  const later: Item[] = []
  for (let position = state.current.info.messageCount - 1; position >= 0; position--) {
    const item = await messages.read(position)
    if (item.seq === seq && item.createdAt === createdAt)
      return { info: state.current.info, item, later: later.reverse() }
    if (item.createdAt < createdAt && item.seq < seq && !item.late) break
    later.push(item)
  }
  return undefined
}
