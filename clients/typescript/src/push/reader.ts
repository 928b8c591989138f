import type { WorkerContext } from '../account/context.js'
import type { Api, ConvoView, Entry } from '../api/api.js'
import { backoff, type Lifetime } from '../base/async.js'
import { importKey } from '../base/bytes.js'
import { CatbirdError, ignore } from '../base/errors.js'
import { Actor } from '../device/actor.js'
import { createContext } from '../device/open.js'
import { tsMls } from '../mls/tsmls.js'
import type { UnverifiedMessage } from '../model/preview.js'
import type { ConversationInfo, Options } from '../model/types.js'
import { readPreview } from '../receive/preview.js'
import type { Item } from '../state/snapshot.js'
import { Records, type OpenStore } from '../store/store.js'
import { StoreView } from './view.js'

/** A verified message, with its conversation and the messages that follow it, oldest first. */
export interface Found {
  info: ConversationInfo
  item: Item
  later: Item[]
  /** The account has read or muted the conversation. */
  settled: boolean
}

/** A conversation that the account has not accepted. */
export interface Invited {
  info: ConversationInfo
  inviter: string
  first?: UnverifiedMessage
}

/** The view was changed while it was being read. */
const RETRY = Symbol()
/** The server notifies a member across this many replacements. */
const MAX_PREDECESSORS = 8

const refuse = () => Promise.reject(new CatbirdError('Unexpected', 'a notification must not change a conversation'))
const NO_DEVICE = { change: refuse, reportLoss: refuse, refetch: () => undefined, stateOf: () => undefined }

/**
 * Finds one message with the same code that the app uses to read the log, but on a view of the store.
 *
 * No background task runs, so nothing is encrypted and nothing is sent. The app later reads the same entries itself.
 */
export class Reader {
  #onServer?: Promise<{ convo: ConvoView; entry?: Entry } | undefined>

  constructor(
    private readonly options: Options,
    private readonly api: Api,
    private readonly lifetime: Lifetime,
    private readonly convoId: string,
    private readonly seq: number,
    private readonly withInvitation: boolean,
  ) {}

  async find(store: Pick<OpenStore, 'get'>): Promise<Found | Invited | undefined> {
    const { storeKey } = this.options
    const key = storeKey instanceof Uint8Array ? await importKey(storeKey) : storeKey
    const options = { ...this.options, engine: this.options.engine ?? (await tsMls()) }
    for (let attempt = 0; ; attempt++) {
      const view = new StoreView(store)
      const records = new Records(view, this.lifetime, key)
      const found = await this.#attempt(options, records, view).catch(async (error: unknown): Promise<typeof RETRY> => {
        if (this.lifetime.reason || !(await view.isStale())) throw error
        return RETRY
      })
      if (found !== RETRY) return found
      await this.lifetime.sleep(backoff(attempt, 1000) / 10)
      this.lifetime.throwIfEnded()
    }
  }

  async #attempt(
    options: Options,
    records: Records,
    view: StoreView,
  ): Promise<Found | Invited | undefined | typeof RETRY> {
    const context = await this.#openContext(options, records)
    const onServer = await (this.#onServer ??= this.#askServer(context))
    if (!onServer) return undefined

    const actor = await load(context, this.convoId)
    await context.keyPackages.load()
    if (await view.isStale()) return RETRY

    const asOf = { interruptions: this.api.interruptions, time: performance.now() }
    await actor.observe({ view: onServer.convo, asOf })
    if (!onServer.entry) return invitationIn(context, actor, onServer.convo)
    await actor.readOnly(onServer.entry.sender)
    const found = await findItem(actor, onServer.entry)
    // The app may have used the welcome in the meantime. Then the store has the keys.
    if (!found) return (await view.isStale()) ? RETRY : undefined
    return { ...found, settled: onServer.convo.muted === true || onServer.convo.unreadCount === 0 }
  }

  async #openContext(options: Options, records: Records): Promise<WorkerContext> {
    const context = await createContext(options, this.lifetime, records, () => undefined, this.api)
    context.directory.stop()
    context.keyPackages.refill.stop()
    if (!(await records.get('registered')))
      throw new CatbirdError('StoreFailed', 'the store has no device: pass the same store as to Catbird.open')
    await context.registration.load()
    return context
  }

  /** Returns undefined if the server no longer has the message. An invitation has no entry. */
  async #askServer(context: WorkerContext) {
    const { api, convoId, seq } = this
    let convo = await this.#getConvo(convoId)
    if (convo && !convo.accepted && (await this.#inheritsConsent(convo, context))) {
      await api.call('acceptConvo', { convoId }).catch(ignore('NotMember', 'ConvoReplaced'))
      convo = await this.#getConvo(convoId)
    }
    if (!convo?.accepted) return convo && this.withInvitation ? { convo } : undefined
    if (seq === 0) return undefined
    const page = await api
      .call('getMessages', { convoId, sinceSeq: seq - 1, limit: 1, markRead: false })
      .catch(ignore('NotMember', 'NotAccepted', 'ConvoNotFound'))
    const entry = page?.messages.find(entry => entry.seq === seq && entry.messageType === 'app')
    return entry && { convo, entry }
  }

  async #getConvo(convoId: string): Promise<ConvoView | undefined> {
    const { conversations } = await this.api.call('getConvos', { convoId })
    return conversations.find(({ id }) => id === convoId)
  }

  /** Reports whether the store has an accepted predecessor, in which case the app would accept without asking. */
  async #inheritsConsent({ replaces }: ConvoView, context: WorkerContext): Promise<boolean> {
    for (let depth = 0; replaces !== undefined && depth < MAX_PREDECESSORS; depth++) {
      const { state } = await load(context, replaces)
      if (state.current.info.accepted) return true
      replaces = (await this.#getConvo(replaces))?.replaces
    }
    return false
  }
}

async function load(context: WorkerContext, convoId: string): Promise<Actor> {
  const actor = new Actor(context, NO_DEVICE, convoId)
  actor.stop()
  await actor.load()
  return actor
}

async function invitationIn(context: WorkerContext, actor: Actor, { members, creator }: ConvoView): Promise<Invited> {
  const { info, locked } = actor.state.current
  const addedBy = members?.find(({ did }) => did === context.signer.did)?.addedBy
  // A plain conversation holds its messages. Without a sender to verify, reading them looks up nobody.
  if (info.direct && !locked) await actor.readOnly('')
  const preview = await readPreview(context, actor.state.current)
  return { info, inviter: info.invitedBy ?? addedBy ?? creator, first: preview?.messages[0] }
}

/** Searches from the newest message. A seq alone is ambiguous, because a restored server uses it again. */
async function findItem({ state }: Actor, { seq, createdAt }: Entry): Promise<Omit<Found, 'settled'> | undefined> {
  const later: Item[] = []
  for (let position = state.current.info.messageCount - 1; position >= 0; position--) {
    const item = await state.readMessage(position)
    if (item.seq === seq && item.createdAt === createdAt)
      return { info: state.current.info, item, later: later.reverse() }
    if (item.createdAt < createdAt && item.seq < seq && !item.late) break
    later.push(item)
  }
  return undefined
}
