// The old device's side of a transfer.
import type { HistoryRequestView } from '../api/methods.gen.js'
import { equal } from '../base/bytes.js'
import { CatbirdError, hasCode, toError } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import { concat } from '../base/tls.js'
import type { Catbird } from '../client/catbird.js'
import { ensureAnswer, findAnswer, refreshAnswers, updateAnswer, type Answer, type Upload } from './answers.js'
import { Container, newSalt } from './format.js'
import { agree, commitmentTo, tampered, type Agreement } from './handshake.js'
import { fetchRequest, waitFor } from './mailbox.js'
import { exclusive } from './notes.js'
import { deleteParts, sealList, uploadParts } from './parts.js'
import type { ExportOptions, HistoryOptions, HistoryRequest } from './types.js'
import { startWriting, writeNext } from './writer.js'

const WATCH_POLL_MS = 300_000
// A part covers a sixteenth of what came before it, within these uncompressed sizes. An interruption then costs
// little, and a large archive still has few parts.
const MIN_PART_SIZE = 512 << 10
const MAX_PART_SIZE = 8 << 20

/** Returns the open requests of the account's other devices, without those that another device has answered. */
export async function historyRequests(me: Catbird): Promise<HistoryRequest[]> {
  const { views, open } = await refreshAnswers(me)
  return views.flatMap(view => {
    const answer = open.find(({ id }) => id === view.requestId)
    const free = view.responderId === undefined || (answer && view.responderId === me.deviceId)
    return free && view.deviceId !== me.deviceId ? [new OtherRequest(me, view, answer)] : []
  })
}

/** Reports historyRequests() at first and after each change, until you call the result or `onError` is called. */
export function watchHistoryRequests(
  me: Catbird,
  listener: (requests: HistoryRequest[]) => void,
  onError?: (error: CatbirdError) => void,
): () => void {
  const stop = new AbortController()
  let shown: string | undefined
  const check = async () => {
    const requests = await historyRequests(me)
    const state = JSON.stringify(requests.map(request => [request.id, request.status]))
    if (state === shown) return undefined
    shown = state
    queueMicrotask(() => {
      if (!stop.signal.aborted) listener(requests)
    })
    return undefined
  }
  waitFor(me, check, { signal: stop.signal, pollMs: WATCH_POLL_MS, limitMs: Infinity }).catch((error: unknown) => {
    if (!stop.signal.aborted && !hasCode(error, 'Closed')) onError?.(toError(error))
  })
  return () => {
    stop.abort()
  }
}

class OtherRequest implements HistoryRequest {
  readonly id: string
  readonly deviceId: string
  readonly createdAt: string
  readonly expiresAt: string
  readonly status: HistoryRequest['status']
  readonly #me: Catbird

  constructor(me: Catbird, view: HistoryRequestView, answer?: Answer) {
    this.#me = me
    this.id = view.requestId
    this.deviceId = answer?.requesterId ?? view.deviceId
    this.createdAt = view.createdAt
    this.expiresAt = view.expiresAt
    if (answer?.upload) this.status = view.archive ? 'sent' : 'approved'
    else this.status = answer ? 'comparing' : 'new'
  }

  async code({ signal }: Pick<HistoryOptions, 'signal'> = {}): Promise<string> {
    const me = this.#me
    await fetchRequest(me, this.id, signal)
    const { publicKey } = (await ensureAnswer(me, this.id, this.deviceId)).keys
    const key = { $bytes: publicKey }
    await me.gateway.call('updateHistoryRequest', { requestId: this.id, deviceId: me.deviceId, key })
    const revealed = async () => {
      const { responderKey, requesterKey } = await fetchRequest(me, this.id)
      if (!responderKey || !equal(bytesOf(responderKey), publicKey))
        throw new CatbirdError('TransferEnded', 'another device has answered the request')
      return requesterKey && bytesOf(requesterKey)
    }
    const requesterKey = await waitFor(me, revealed, { signal })
    if (commitmentTo(requesterKey) !== this.id) throw tampered('the key of the new device was replaced')
    return (await this.#agree(await updateAnswer(me, this.id, { requesterKey }))).code
  }

  approve(options: ExportOptions = {}): Promise<void> {
    return exclusive(this.#me, `send/${this.id}`, () => this.#send(options), options.signal)
  }

  async reject(): Promise<void> {
    await this.#me.gateway.call('deleteHistoryRequest', { requestId: this.id })
    await refreshAnswers(this.#me)
  }

  async #send(options: ExportOptions): Promise<void> {
    const me = this.#me
    const answer = await findAnswer(me, this.id)
    let upload = answer?.upload ?? { salt: newSalt(), parts: [], files: options.files }
    try {
      await fetchRequest(me, this.id, options.signal)
      const { secret, listKey } = await this.#agree(answer)
      await updateAnswer(me, this.id, { upload })
      const container = await Container.create(secret, upload.salt)
      while (!upload.position?.ended) {
        upload = await uploadNext(me, container, upload, options)
        await updateAnswer(me, this.id, { upload })
        await fetchRequest(me, this.id, options.signal)
      }
      const archive = { $bytes: await sealList(listKey, { salt: upload.salt, parts: upload.parts }) }
      await me.gateway.call('updateHistoryRequest', { requestId: this.id, deviceId: me.deviceId, archive })
    } catch (error) {
      if (hasCode(error, 'TransferEnded')) await deleteParts(me, upload.parts)
      throw error
    }
  }

  async #agree(answer: Answer | undefined): Promise<Agreement> {
    if (!answer?.requesterKey)
      throw new CatbirdError('InvalidRequest', 'call code() first, and let the user compare the code')
    const { keys, requesterId, requesterKey } = answer
    const { did, deviceId } = this.#me
    return agree(keys, requesterKey, did, [
      { deviceId: requesterId, key: requesterKey },
      { deviceId, key: keys.publicKey },
    ])
  }
}

async function uploadNext(me: Catbird, container: Container, upload: Upload, options: HistoryOptions): Promise<Upload> {
  let position = upload.position ?? (await startWriting(me, { ...options, files: upload.files }, true))
  const end = position.size + Math.min(Math.max(position.size / 16, MIN_PART_SIZE), MAX_PART_SIZE)
  const chunks: Uint8Array[] = []
  while (!position.ended && position.size < end) {
    const next = await writeNext(me, container, position, options)
    chunks.push(next.bytes)
    position = next.position
  }
  return { ...upload, position, parts: await uploadParts(me, upload.parts, concat(chunks), options.signal) }
}
