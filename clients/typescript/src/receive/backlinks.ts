import { equal } from '../base/bytes.js'
import { meaningOf } from '../content/meaning.js'
import type { Leaf } from '../mls/engine.js'
import { shortKey, type Header } from '../mls/header.js'
import { openBacklink, shortId } from '../protection/backlink.js'
import { noteHeard } from '../messages/heard.js'
import type { Patch } from '../state/patch.js'
import type { Mark } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { precedes, skipNumbers } from '../messages/trail.js'

/** Returns the patch for the backlink of a message that the device has just decrypted, in its current epoch. */
export async function followBacklink(
  { registration, signer }: TaskContext,
  state: State,
  { sender: from, data }: { sender: Leaf; data: Uint8Array },
  { seq, createdAt }: Mark,
  header?: Header,
): Promise<Patch> {
  const { group } = state.current
  // The device drops a repetition that claims to be older than itself, so that one has not arrived.
  if (!group || !header?.sealedBacklink || (header.firstSent ?? Infinity) < registration.since) return []
  const backlink = await openBacklink(group, header.sealedBacklink)
  if (!backlink) return []
  if (equal(from.signatureKey, signer.signatureKey)) return skipNumbers(state.current, backlink.number + 1)
  const join = header.joins?.findLast(({ key }) => key === shortKey(signer))
  if (join) backlink.earlier = backlink.earlier.filter(sent => !precedes(sent, join))
  const isRepetition = header.firstSent !== undefined
  const { kind, target = '' } = meaningOf({ data, createdAt, typed: header.reportTag && true }, 0)
  const edited = kind === 'edit' ? shortId(target) : undefined
  return noteHeard(state.current, { from, backlink, seq, epoch: group.epoch, isRepetition, edited }, state.now())
}
