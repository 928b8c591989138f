// Fetches the commits since a bookmark, and verifies their signatures and signers. See docs/protocol.md.
import type { Context } from '../account/context.js'
import { fingerprint, publicPart } from '../account/lookups.js'
import { backoff, within, type Task } from '../base/async.js'
import { fromBase64 } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { DeviceKey } from '../mls/engine.js'
import { hashOfContext, type SignedEpoch } from '../protection/bookmark.js'
import { readCharter } from '../protection/extension.js'
import { changesOf, grantsOf } from '../protection/grants.js'
import type { Path } from '../protection/retrace.js'

const MAX_COMMITS = 2000
const LOOKUP_PATIENCE_MS = 10_000
const MAX_RETRY_MS = 600_000
const UNAVAILABLE = ['PublicStateNotFound', 'NotMember', 'NotAccepted', 'ConvoNotFound']

/** Fetches the path from a bookmark once, and again with a backoff while a request or a lookup fails. */
export class Paths {
  #last?: { occasion: string; failures: number; retryAt: number }

  constructor(
    private readonly context: TaskContext,
    private readonly convoId: string,
    private readonly task: Task,
  ) {}

  /** Whether another attempt may prove more. */
  get isIncomplete(): boolean {
    return (this.#last?.retryAt ?? Infinity) < Infinity
  }

  /** Returns the path from `start` to the epoch `end`, if an attempt is due. A new `rejoinedAt` makes one due. */
  async fetch(start: SignedEpoch, end: number, rejoinedAt?: number): Promise<Path | undefined> {
    const { context, convoId } = this
    const occasion = JSON.stringify([start.hash, rejoinedAt])
    const last = (this.#last = this.#last?.occasion === occasion ? this.#last : { occasion, failures: 0, retryAt: 0 })
    let path: Path | undefined
    if (performance.now() >= last.retryAt) {
      let isComplete = false
      try {
        path = await context.wait(device => fetchPath(device, convoId, start, end).catch(ignore(...UNAVAILABLE)))
        isComplete = path?.commits.every(({ by, verified }) => !by || verified !== undefined) ?? true
      } catch (error) {
        if (context.lifetime.reason) throw error
        context.report(error, convoId)
      }
      last.retryAt = isComplete ? Infinity : performance.now() + backoff(last.failures++ + 3, MAX_RETRY_MS)
    }
    if (this.isIncomplete) this.task.wakeWithin(last.retryAt - performance.now())
    return path
  }
}

/**
 * Returns the commits since the bookmark's state, or undefined if the server lacks that state. The path stops before
 * the first commit that does not follow from the previous ones.
 */
async function fetchPath(context: Context, convoId: string, start: SignedEpoch, end: number) {
  const { api, engine } = context
  if (!engine.observe || !engine.follow || start.epoch >= end) return undefined
  const found = await api.background(convoId).call('getPublicState', { convoId, epoch: start.epoch })
  const groupContext = fromBase64(found.groupContext)
  if (hashOfContext(groupContext) !== start.hash) return undefined
  const parts = { ratchetTree: fromBase64(found.ratchetTree), confirmationTag: fromBase64(found.confirmationTag) }
  let state = await engine.observe({ groupContext, ...parts }).catch(() => undefined)
  let path: Path | undefined
  for await (const message of commitsIn(context, convoId, start.epoch + 1, Math.min(end, start.epoch + MAX_COMMITS))) {
    const followed = state && (await engine.follow(state, message).catch(() => undefined))
    const [from, to] = followed ? [readCharter(followed.before), readCharter(followed.after)] : []
    if (!followed || !from || !to) break
    const { gained, lost } = changesOf(from, to)
    const by = followed.sender && gained.length > 0 ? publicPart(followed.sender) : undefined
    path ??= { state: grantsOf(from), commits: [] }
    if (gained.length + lost.length > 0) path.commits.push({ kind: 'commit', gained, lost, by })
    state = followed.state
  }
  return path && withVerdicts(context, convoId, path)
}

async function* commitsIn({ api }: Context, convoId: string, fromEpoch: number, toEpoch: number) {
  while (fromEpoch <= toEpoch) {
    const { commits } = await api.background(convoId).call('getCommits', { convoId, fromEpoch, toEpoch })
    if (commits.length === 0) return
    for (const { commitData } of commits.slice(0, toEpoch - fromEpoch + 1)) yield bytesOf(commitData)
    fromEpoch += commits.length
  }
}

/** Leaves `verified` out where a lookup fails or is slow. */
async function withVerdicts({ api, lookups }: Context, convoId: string, { state, commits }: Path): Promise<Path> {
  const signers = new Map(commits.flatMap(({ by }) => (by ? [[fingerprint(by), by] as const] : [])))
  const verdicts = new Map<string, boolean>()
  let isOver = false
  const lookUp = async ([name, key]: [string, DeviceKey]) => {
    const turn = api.pace.lookup(convoId)
    try {
      await turn.ready
      if (!isOver) verdicts.set(name, await lookups.hasSigned(key))
    } finally {
      turn.end()
    }
  }
  await within<unknown>(LOOKUP_PATIENCE_MS, Promise.allSettled([...signers].map(lookUp)), () => (isOver = true))
  return { state, commits: commits.map(c => ({ ...c, verified: c.by && verdicts.get(fingerprint(c.by)) })) }
}
