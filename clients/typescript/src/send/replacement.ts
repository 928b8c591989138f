import { randomId } from '../base/bytes.js'
import { CatbirdError, ignore, toError } from '../base/errors.js'
import { compose, composeDeletion } from '../content/compose.js'
import { meaningOf } from '../content/meaning.js'
import { decodeContent } from '../content/mimi.js'
import { erasedEntries } from '../messages/duplicates.js'
import { inBatches } from '../model/batches.js'
import type { Change } from '../model/changes.js'
import { both, minus } from '../protection/extension.js'
import { membersIn } from '../protection/grants.js'
import { extrasOf } from '../protection/profile.js'
import { noteSuccessor, successorOf, trustedFrom } from '../state/chain.js'
import { lackedHashIn, shownProfile } from '../state/profiles.js'
import type { Outgoing, Queued, Snapshot } from '../state/snapshot.js'
import { basisOf, isNeverPlain } from '../state/standing.js'
import type { State, StateView } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Host } from './host.js'

/**
 * Returns the hash of the profile if the device lacks the profile. A device that has no keys, or has never been in the
 * protected group, returns a random hash, so that the members keep showing the profile that they have.
 */
function lackedHash(snapshot: Snapshot, self: string): string | undefined {
  const { group, lastProfileHash, profile, info } = snapshot
  const isUnknown = !group || (isNeverPlain(snapshot) && !group.extension && lastProfileHash === undefined)
  if (isUnknown && !profile && info.directWith === undefined) return randomId() + randomId()
  return lackedHashIn(snapshot, self)
}

/**
 * Creates the successor, stores the replacement, and adds the members. The members come last, so that a caller who
 * loses a race for the replacement has invited nobody.
 */
export async function replace(
  context: TaskContext,
  state: State,
  device: Host,
  { id, successor, without = [] }: Extract<Queued, { kind: 'replace' }>,
): Promise<void> {
  const change = (next: Change) => context.wait(() => device.change(successor, next))
  const { info } = state.current
  const { name, description, picture, policy, directWith } = info
  // The successor of a plain conversation starts plain, because its members may have older devices.
  const protect = isNeverPlain(state.current) || state.current.guarded === true
  const members = minus(
    protect ? both(info.members, membersIn(basisOf(state.current, context.signer.did))) : info.members,
    without,
  )
  const extras = extrasOf(shownProfile(state.current, context.signer.did))
  await change({
    kind: 'create',
    id,
    name,
    dids: [],
    protect,
    directWith,
    replaces: state.id,
    ...(protect && {
      description,
      picture,
      extras,
      policy,
      profileHash: lackedHash(state.current, context.signer.did),
    }),
  })
  const store = () => context.api.call('replaceConvo', { convoId: state.id, newConvoId: successor, idempotencyKey: id })
  try {
    if (successorOf(state.current) !== successor && !(await store().catch(ignore('ConvoNotFound')))) {
      // A restore may have lost the successor. This change waits until the successor has been created again.
      await change({ kind: 'updateKeys', id: randomId() })
      await store()
    }
  } catch (error) {
    if (!toError(error).temporary) await change({ kind: 'leave', id: `${id}-leave` })
    throw error
  }
  await state.ensure(noteSuccessor(successor))
  for (const dids of inBatches(members)) {
    // The old conversation is read-only by now, so every member must be added. Members without a
    // welcome join by an external commit.
    const add = { kind: 'add', dids, allowMissing: true } as const
    await change({ ...add, id: randomId() }).catch(() => change({ ...add, id: randomId(), withoutWelcome: true }))
  }
  // The server passes `archivedAt` on only for members who are added later, which excludes this account.
  if (info.muted && info.archivedAt !== undefined)
    await context.api.call('archiveConvo', { convoId: successor }).catch(() => undefined)
}

/**
 * Reports whether a change that was still queued at the replacement moves to the successor. Edits, deletions and timers
 * do, because they would otherwise be lost silently. A message becomes a failed entry that the user can retry.
 */
export async function movesOn(context: TaskContext, change: Outgoing): Promise<boolean> {
  if (!change.typed) return false
  const { kind, target = '' } = meaningOf({ data: change.data, typed: true, createdAt: '' }, 0)
  if (kind === 'edit') return (await context.wait(async () => context.messages.index?.has(target))) === true
  return kind === 'deletion' || kind === 'timer'
}

/** Returns the conversation's successor, that one's successor, and so on, as far as the device has them. */
export const successorsOf = ({ id, current }: StateView, { snapshotOf }: Host): Snapshot[] =>
  trustedFrom(successorOf(current), other => (other === id ? undefined : snapshotOf(other)))

/**
 * After a restore has undone the replacement, returns this device's deletions in the successors whose targets are in
 * this conversation, as changes to send here.
 */
export async function moveBack({ signer }: TaskContext, state: State, host: Host): Promise<Queued[]> {
  const changes: Queued[] = []
  for (const { info, stamped = [] } of successorsOf(state, host)) {
    for (const position of stamped) {
      const { sending, createdAt } = (await host.messagesOf(info.id)?.read(position)) ?? {}
      const { deletes, erasesElsewhere = [], purges } = sending ?? {}
      if (deletes === undefined || (!purges && erasesElsewhere.every(({ convoId }) => convoId !== state.id))) continue
      const deletion = composeDeletion(
        { did: signer.did, convoId: state.id },
        { replaces: deletes },
        { erasesElsewhere, purges },
      )
      changes.push({ kind: 'send', id: randomId(), key: randomId(), lostAt: createdAt, ...deletion })
    }
  }
  return changes
}

/** Sends a change for which movesOn() is true in the successor. Sending it twice does no harm. */
export async function moveOn(
  context: TaskContext,
  state: State,
  device: Host,
  { data, typed: { erases = [], ...typed } = {} }: Outgoing,
): Promise<void> {
  const successor = successorOf(state.current)
  if (successor === undefined) throw new CatbirdError('ConvoNotFound', 'the successor is not known yet')
  const erasesElsewhere = await erasedEntries(context.records, context.messages, { ...typed, erases })
  const author = { did: context.signer.did, convoId: successor }
  const moved = compose(author, decodeContent(data), { ...typed, erasesElsewhere })
  await context.wait(() => device.change(successor, { kind: 'send', id: randomId(), ...moved }))
}
