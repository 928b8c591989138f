// Some intents depend on the conversation at the time when their turn comes. Each is then replaced by the steps that
// carry it out.
import { ignore } from '../base/errors.js'
import { settleLacks } from '../catchup/audience.js'
import { findOwn } from '../catchup/resend.js'
import { composePurge } from '../content/purge.js'
import type { Scrollback } from '../messages/scrollback.js'
import { inBatches } from '../model/batches.js'
import type { Intent } from '../model/changes.js'
import { both } from '../protection/extension.js'
import { maySetTimer } from '../protection/extras.js'
import type { Of } from '../send/requests/parts.js'
import type { Queued } from '../state/snapshot.js'
import { plan } from '../timeline/actions.js'
import { messagesOf } from '../timeline/former.js'
import type { Action } from '../timeline/types.js'
import { View } from '../timeline/view.js'
import type { Parts } from './parts.js'

/** Returns undefined for a change that is a request itself. */
export function stepsOf(parts: Parts, change: Queued): Promise<Intent[]> | undefined {
  switch (change.kind) {
    case 'letIn':
      return letIn(parts, change)
    case 'supersede':
      return supersede(parts, change)
    case 'purge':
      return purge(parts, change)
    case 'delete':
      return deleteFirst(parts, change)
    default:
      return undefined
  }
}

async function letIn({ context, host, log, state }: Parts, { dids, all, asOf }: Of<'letIn'>): Promise<Intent[]> {
  const asking = both(dids, await context.wait(() => host.newcomersTo(state.id, all)))
  if (asking.length < dids.length) {
    // The log may say why: somebody else has let them in, or the right to add has ended.
    log.doubt()
    await log.catchUp()
  }
  return inBatches(asking).map(batch => ({ kind: 'add', dids: batch, asOf, each: true }))
}

async function supersede(parts: Parts, { supersedes: old = '', messageId }: Queued): Promise<Intent[]> {
  const { log, state } = parts
  log.doubt()
  await log.catchUp()
  const own = await read(parts, scrollback => findOwn(scrollback, old))
  if (own) await state.ensure(settleLacks(state.current, own.versions))
  const isOpen = await read(parts, async scrollback => {
    const view = new View(scrollback)
    const message = await view.find(old)
    const folded = message && (await view.stateOf(message))
    return folded && !folded.thread.closing
  })
  const steps = isOpen ? await sendsFor(parts, { kind: 'close', target: old, heading: '', hasReadAll: log.isRead }) : []
  const { info } = state.current
  const movesPin = info.pins?.includes(old) && maySetTimer(info, state.self)
  return movesPin ? [...steps, { kind: 'configure', profile: { pin: messageId, unpin: [old] } }] : steps
}

/** An admin deletes all of a former member with one purge. The messages of anybody else get a deletion each. */
async function purge(parts: Parts, { did, until = 0, removed }: Of<'purge'>): Promise<Intent[]> {
  const { id: convoId, current, self } = parts.state
  const { admins, members } = current.info
  if (removed || (admins.includes(self) && !members.includes(did)))
    return [{ kind: 'send', ...composePurge({ did: self, convoId }, did, until) }]
  return [{ kind: 'delete', ids: (await read(parts, scrollback => messagesOf(scrollback, did, until))) ?? [] }]
}

async function deleteFirst(parts: Parts, { ids: [target, ...ids] }: Of<'delete'>): Promise<Intent[]> {
  return target === undefined ? [] : [...(await sendsFor(parts, { kind: 'delete', target })), { kind: 'delete', ids }]
}

/** Returns no step if the message is gone. */
async function sendsFor(parts: Parts, action: Action): Promise<Intent[]> {
  const planned = await read(parts, async scrollback => {
    const view = new View(scrollback)
    const message = await view.find(action.target, false)
    return message && plan(scrollback, view, message, action, parts.state.now()).catch(ignore('MessageNotFound'))
  })
  return planned?.map(composed => ({ kind: 'send', ...composed })) ?? []
}

const read = <T>({ context }: Parts, work: (scrollback: Scrollback) => Promise<T>) =>
  context.wait(async () => context.messages.index?.read(work))
