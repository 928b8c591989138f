// What a service worker does besides showing a push.
import type { WorkerContext } from '../account/context.js'
import { putSubscription, renewSubscription } from '../account/pushregistration.js'
import type { Api } from '../api/api.js'
import { importKey } from '../base/bytes.js'
import { CatbirdError, ignore } from '../base/errors.js'
import { checkOptions } from '../model/input.js'
import type { PushOptions } from '../model/push.js'
import type { Options } from '../model/types.js'
import { replayJournal } from '../store/journal.js'
import { Records } from '../store/store.js'
import { timeIfFresh } from './carried.js'
import type { SessionNeeds } from './keptsession.js'
import { parsePush, type Push } from './payload.js'
import type { PushStore } from './pushstore.js'
import type { ReadOnlyApi } from './readonlyapi.js'
import { StoreView } from './view.js'
import { DEFAULT_TIMEOUT_MS, openContext, visit } from './visit.js'

/** Proxies limit the length of a URL. */
const MAX_PER_REQUEST = 50

type Shown = Pick<Push, 'convoId' | 'seq' | 'at'> & { kind?: Push['kind'] | 'mention' }

function asDevice<T>(
  options: Options,
  limits: SessionNeeds & { timeoutMs: number },
  work: (device: WorkerContext, visit: { api: ReadOnlyApi; pushStore?: PushStore }) => Promise<T>,
): Promise<T> {
  return visit(options, limits, async ({ api, lifetime, store, pushStore }) => {
    const { storeKey } = options
    const key = storeKey instanceof Uint8Array ? await importKey(storeKey) : storeKey
    const view = new StoreView(store)
    await replayJournal(view)
    return work(await openContext(options, lifetime, new Records(view, lifetime, key), api), { api, pushStore })
  })
}

/** Starts a session, unless one has started since the push was sent. A session shows the server that pushes arrive. */
export const startSession = (options: Options, { at }: Push, timeoutMs: number): Promise<void> =>
  asDevice(options, { timeoutMs, startedAfter: at }, (_, { api }) => api.startSession())

/**
 * Returns the notifications whose conversation was read, muted or left, or whose message was deleted or has expired.
 * Pass the seq 0 for an invitation. A notification of the kind `request` is outdated once nobody asks to join. One of
 * the kind `mention` stays valid under a mute with `exceptMentions`. The call decrypts nothing, and writes nothing to
 * the store.
 *
 * A fresh `push` usually avoids the request, for the notifications that include the `at` of their own push.
 */
export async function findOutdated<T extends Shown>(
  options: Options,
  shown: readonly T[],
  { push, timeoutMs = DEFAULT_TIMEOUT_MS }: { push?: Push; timeoutMs?: number } = {},
): Promise<T[]> {
  return asDevice(checkOptions(options), { timeoutMs }, async ({ records, signer }, { api, pushStore }) => {
    const checked = parsePush(push)
    const isFresh = checked?.did === signer.did && (await timeIfFresh(checked, records, pushStore)) !== undefined
    const verdicts = shown.map(one => (isFresh ? isOutdatedBy(checked, one) : undefined))
    const open = shown.filter((_, i) => verdicts[i] === undefined)
    const [requests, others] = [open.filter(one => one.kind === 'request'), open.filter(one => one.kind !== 'request')]
    const outdated = (await Promise.all([findAnswered(api, requests), findSettled(api, others)])).flat()
    return shown.filter((one, i) => verdicts[i] ?? outdated.includes(one))
  })
}

/** Reports whether the push shows a notification to be outdated. Returns undefined if the server must be asked. */
function isOutdatedBy(push: Push, { at, convoId, kind }: Shown): boolean | undefined {
  const { unreadIn, mentionsIn = [] } = push
  if (!unreadIn || at === undefined || kind === 'request') return undefined
  if (at >= (push.at ?? 0)) return false
  const listed = kind === 'mention' ? [...unreadIn, ...mentionsIn] : unreadIn
  if (!listed.some(end => convoId.endsWith(end))) return true
  return push.kind === 'deletion' && push.convoId === convoId ? undefined : false
}

async function findAnswered(api: Api, shown: Shown[]): Promise<Shown[]> {
  if (shown.length === 0) return []
  const { links } = await api.call('getLinks', {})
  return shown.filter(({ convoId }) => !links.some(link => link.convoId === convoId && link.requests.length > 0))
}

async function findSettled(api: Api, shown: Shown[]): Promise<Shown[]> {
  const nameOf = ({ convoId, seq }: Shown) => `${String(seq)}:${convoId}`
  const settled: boolean[] = []
  for (let start = 0; start < shown.length; start += MAX_PER_REQUEST) {
    const some = shown.slice(start, start + MAX_PER_REQUEST)
    const { outdated } = await api.call('getOutdated', { notifications: some.map(nameOf) })
    const check = async (one: Shown) => (one.kind === 'mention' ? isSettled(api, one) : outdated.includes(nameOf(one)))
    settled.push(...(await Promise.all(some.map(check))))
  }
  return shown.filter((_, i) => settled[i])
}

/** Reports whether the notification of a mention is outdated. Unlike others, it stays valid under `exceptMentions`. */
async function isSettled(api: Api, { convoId, seq }: Shown): Promise<boolean> {
  const { conversations } = await api.call('getConvos', { convoId, members: false })
  const convo = conversations.find(({ id }) => id === convoId)
  if (!convo || (convo.muted && !convo.exceptMentions)) return true
  if (!convo.accepted) return false
  if (convo.unreadCount === 0 || seq === 0) return true
  const page = await api
    .call('getMessages', { convoId, sinceSeq: seq - 1, limit: 1, markRead: false })
    .catch(ignore('NotMember', 'ConvoNotFound'))
  return !page?.messages.some(entry => entry.seq === seq)
}

/** Registers the result of `options.renewPush`, whether or not the app is running. Call it on `pushsubscriptionchange`. */
export async function resubscribePush(
  options: Options,
  { url, maxSize, timeoutMs = DEFAULT_TIMEOUT_MS }: Omit<PushOptions, 'serverKey'> & { timeoutMs?: number } = {},
): Promise<void> {
  const checked = checkOptions(options)
  const { renewPush } = checked
  if (!renewPush) throw new CatbirdError('InvalidRequest', 'resubscribePush needs the option renewPush')
  await asDevice(checked, { timeoutMs }, async device => {
    const { serverKey } = await device.api.call('getPushKey', {})
    await putSubscription(
      device,
      device.api,
      await renewSubscription(device, renewPush, { serverKey, url, maxSize }),
      renewPush,
    )
  })
}
