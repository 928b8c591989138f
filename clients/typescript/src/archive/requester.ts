// The new device's side of a transfer.
import type { HistoryRequestView } from '../api/methods.gen.js'
import { CatbirdError } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import type { Catbird } from '../client/catbird.js'
import type { ConversationInfo } from '../model/types.js'
import { Container } from './format.js'
import { agree, commitmentTo, newKeyPair, type Agreement, type KeyPair, type Party } from './handshake.js'
import { ended, fetchRequest, listRequests, waitFor } from './mailbox.js'
import { exclusive, Note } from './notes.js'
import { deleteParts, downloader, openList, type PartList } from './parts.js'
import { store, verify, type Checkpoint } from './reader.js'
import type { HistoryOptions, OwnHistoryRequest, TransferSummary } from './types.js'

interface Asked extends Checkpoint {
  id: string
  keys: KeyPair
  /**
   * The answering device. It is stored before this device reveals its key and is never replaced, so that a malicious
   * server has only one attempt to match the code.
   */
  responder?: Party
  confirmed?: true
  list?: PartList
}

const noteOf = (me: Catbird) => new Note<Asked>(me, 'request')

/** Asks the account's other devices for their history. If this device has an open request, it returns that one. */
export function requestHistory(me: Catbird): Promise<OwnHistoryRequest> {
  return exclusive(me, 'request', async () => {
    const open = await findRequest(me)
    if (open) return open
    const keys = await newKeyPair()
    const asked = { id: commitmentTo(keys.publicKey), keys }
    await noteOf(me).set(asked)
    await me.gateway.call('createHistoryRequest', { requestId: asked.id, deviceId: me.deviceId })
    return new OwnRequest(me, asked, await fetchRequest(me, asked.id))
  })
}

/** Returns this device's open request, if it has one. Call it after a restart. */
export function ownHistoryRequest(me: Catbird): Promise<OwnHistoryRequest | undefined> {
  return exclusive(me, 'request', () => findRequest(me))
}

async function findRequest(me: Catbird): Promise<OwnRequest | undefined> {
  const asked = await noteOf(me).get()
  if (!asked) return undefined
  const view = (await listRequests(me)).find(request => request.requestId === asked.id)
  if (view) return new OwnRequest(me, asked, view)
  await forget(me, asked)
  return undefined
}

async function forget(me: Catbird, asked: Asked): Promise<void> {
  await deleteParts(me, asked.list?.parts ?? [])
  await noteOf(me).set(undefined)
}

/** Reports whether earlier messages are still missing. An import fills a `newDevice` gap or changes its reason. */
const lacksEarlier = ({ accepted, acceptedElsewhere, gaps }: ConversationInfo) =>
  acceptedElsewhere ?? (accepted && gaps.some(({ reason }) => reason === 'newDevice'))

class OwnRequest implements OwnHistoryRequest {
  readonly expiresAt: string
  confirmed: boolean
  readonly #me: Catbird
  readonly #id: string
  #summary?: TransferSummary

  constructor(me: Catbird, asked: Asked, view: HistoryRequestView) {
    this.#me = me
    this.#id = asked.id
    this.expiresAt = view.expiresAt
    this.confirmed = asked.confirmed === true
  }

  async code({ signal }: Pick<HistoryOptions, 'signal'> = {}) {
    const me = this.#me
    const answered = async () => {
      const { responderId, responderKey } = await fetchRequest(me, this.#id)
      return responderId && responderKey ? { deviceId: responderId, key: bytesOf(responderKey) } : undefined
    }
    const first = await waitFor(me, answered, { signal })
    const asked = await this.#update(({ responder = first }) => ({ responder }))
    const { code } = await this.#agree(asked)
    const key = { $bytes: asked.keys.publicKey }
    await me.gateway.call('updateHistoryRequest', { requestId: this.#id, deviceId: me.deviceId, key })
    return { code, deviceId: (asked.responder ?? first).deviceId }
  }

  confirm(options: HistoryOptions = {}): Promise<TransferSummary> {
    const run = async () => (this.#summary ??= await this.#receive(options))
    return exclusive(this.#me, `receive/${this.#id}`, run, options.signal)
  }

  async cancel(): Promise<void> {
    const me = this.#me
    const view = (await listRequests(me)).find(request => request.requestId === this.#id)
    await me.gateway.call('deleteHistoryRequest', { requestId: this.#id })
    await exclusive(me, 'request', async () => {
      const asked = await noteOf(me).get()
      if (asked?.id !== this.#id) return
      const list = asked.list ?? (view && (await this.#listIn(view, asked).catch(() => undefined)))
      await forget(me, { ...asked, list })
    })
  }

  async #receive(options: HistoryOptions): Promise<TransferSummary> {
    const me = this.#me
    const { secret } = await this.#agree(await this.#update(() => ({})))
    const asked = await this.#update(() => ({ confirmed: true }))
    this.confirmed = true
    const list = asked.list ?? (await this.#waitForList(asked, options))
    const archive = {
      container: await Container.create(secret, list.salt),
      read: downloader(me, list.parts, options.signal),
    }
    const save = async (change: Checkpoint) => {
      await this.#update(() => ({ list, ...change }))
    }
    const verified = await verify(me, archive, asked.verified, options, position => save({ verified: position }))
    const summary = await store(me, archive, { ...asked, verified }, options, position => save({ imported: position }))
    await me.catchUp() // A conversation has its gaps once the device has joined it.
    await this.cancel()
    return { ...summary, incomplete: me.inbox().flatMap(({ info }) => (lacksEarlier(info) ? [info.id] : [])) }
  }

  #waitForList(asked: Asked, { onProgress, signal }: HistoryOptions): Promise<PartList> {
    onProgress?.({ phase: 'waiting', done: 0, total: 0 })
    return waitFor(this.#me, async () => this.#listIn(await fetchRequest(this.#me, this.#id), asked), { signal })
  }

  async #listIn({ archive }: HistoryRequestView, asked: Asked): Promise<PartList | undefined> {
    return archive && openList((await this.#agree(asked)).listKey, bytesOf(archive))
  }

  async #agree({ keys, responder }: Asked): Promise<Agreement> {
    if (!responder) throw new CatbirdError('InvalidRequest', 'call code() first, and let the user compare the code')
    const { did, deviceId } = this.#me
    return agree(keys, responder.key, did, [{ deviceId, key: keys.publicKey }, responder])
  }

  /** Changes the stored request atomically, or throws TransferEnded if it was canceled. */
  #update(change: (asked: Asked) => Partial<Asked>): Promise<Asked> {
    const note = noteOf(this.#me)
    return exclusive(this.#me, 'request', async () => {
      const asked = await note.get()
      if (asked?.id !== this.#id) throw ended()
      const changed = { ...asked, ...change(asked) }
      await note.set(changed)
      return changed
    })
  }
}
