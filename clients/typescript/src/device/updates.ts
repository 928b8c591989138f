// Requests one page of getUpdates, and sorts its answers by conversation. See docs/api.md.
import type { WorkerContext } from '../account/context.js'
import { isWorthRepeating, MAX_ATTEMPTS } from '../api/api.js'
import { toError } from '../base/errors.js'
import type { Listed } from '../send/invitation.js'
import type { Known } from './known.js'

/** How many conversations one request names. That many take about 90 kB. */
const MAX_KNOWN = 500

export interface Updates {
  asOf: Listed['asOf']
  /** The new and the changed conversations. Those with the latest messages come first. */
  changed: Listed[]
  unchanged: Known[]
  cursor?: string
}

/** Returns the conversations after `cursor` whose logs the device can continue, in the order of their ids. */
type Describe = (cursor: string, limit: number) => Known[]

/** The first page also checks the device's registration. */
export async function fetchUpdates(context: WorkerContext, describe: Describe, cursor?: string): Promise<Updates> {
  // An interruption outdates the earlier attempts, so each one has its own `asOf`.
  for (let attempt = 1; ; attempt++) {
    try {
      return await request(context, describe, cursor)
    } catch (cause) {
      context.lifetime.throwIfEnded()
      const error = toError(cause)
      if (attempt >= MAX_ATTEMPTS || !isWorthRepeating(error)) throw error
      await context.api.pause(error, attempt)
    }
  }
}

async function request(context: WorkerContext, describe: Describe, cursor?: string): Promise<Updates> {
  const { api, engine, registration, signer } = context
  const known = describe(cursor ?? '', MAX_KNOWN)
  const input = {
    deviceId: signer.deviceId,
    cipherSuite: engine.cipherSuite,
    known: known.map(({ sent }) => sent),
    cursor,
    until: known[MAX_KNOWN - 1]?.sent.convoId,
  }
  const asOf = { interruptions: api.interruptions, time: performance.now() }
  const answer = api.bundle?.expect()
  const page = await (cursor ? api.background() : api).call('getUpdates', input, 1).catch((error: unknown) => {
    answer?.()
    throw error
  })
  answer?.(page.deviceState)
  if (page.deviceState) await registration.observe(page.deviceState.getDevices)

  const rest = new Map(known.map(one => [one.sent.convoId, one]))
  const logs = new Map(page.logs.map(log => [log.convoId, log.page]))
  const changed = page.conversations.map((view): Listed => {
    const [log, sinceSeq] = [logs.get(view.id), (rest.get(view.id)?.sent.lastSeq ?? 0) - 1]
    rest.delete(view.id)
    return { view, asOf, ahead: log && { page: log, sinceSeq, interruptions: asOf.interruptions } }
  })
  for (const id of page.unlisted) rest.delete(id)
  const activeAt = ({ view }: Listed) => Date.parse(view.lastMessageAt ?? view.createdAt)
  return {
    asOf,
    changed: changed.sort((a, b) => activeAt(b) - activeAt(a)),
    unchanged: [...rest.values()].filter(({ sent }) => !page.cursor || sent.convoId <= page.cursor),
    cursor: page.cursor,
  }
}
