// The rare combinations of docs/typescript.md in which a message appears late, or stays held.
// The limits of the proof of membership are in docs/security.md.
import type { Ledger, Sent, Span, View } from './ledger.js'

/** Returns when the conversation became protected, if it was plain when the message was sent. */
function upgradeAfter({ breakable, protectedAt }: Ledger, { convo, from }: Sent): number | undefined {
  const at = protectedAt.get(convo) ?? 0
  return breakable.has(convo) && from < at ? at : undefined
}

/** A device that was offline during an upgrade can show its own account's messages first. */
export function mayFollowOwn(ledger: Ledger, m: Sent, overtaker: Sent, { device, account }: View): boolean {
  const upgrade = upgradeAfter(ledger, m) ?? Infinity
  const isReadAfter = m.readers?.some(reader => reader.device === device && reader.at > upgrade) === true
  return isReadAfter && overtaker.account === account && m.account !== account
}

/** A device cannot recognize its message in a tombstone. It learns the position when it repeats the send. */
export function mayFollowDeletion(m: Sent, { device }: View): boolean {
  return m.device === device && (m.deletedAt ?? Infinity) < m.to
}

/** A second restore has lost what kept `m` from being repeated after the first, and `overtaker`, which was already read. */
export function mayFollowSecondRestore({ causes }: Ledger, m: Sent, overtaker: Sent, { device, gaps }: View): boolean {
  const readAt = ({ readers }: Sent) => readers?.find(reader => reader.device === device)?.at ?? NaN
  const restores = causes.filter(cause => cause.kind === 'restore')
  const first = restores.find(({ from, to }) => from <= m.to && m.from <= to)
  const isSecond = ({ from, to }: Span) =>
    from > (first?.to ?? Infinity) && from < overtaker.to && readAt(overtaker) < to && to < readAt(m)
  return gaps.some(gap => gap.reason === 'restored') && restores.some(isSecond)
}

/** Reports whether the device has read, before the time `to`, something that was sent after the time `from`. */
function hasReadBetween({ sent }: Ledger, { convo, device }: View, from: number, to: number): boolean {
  const isRead = ({ readers = [] }: Sent) => readers.some(r => r.device === device && r.at < to)
  return [...sent.values()].some(m => m.convo === convo && m.from > from && isRead(m))
}

/** The device has removed the sender before it had read that the sender had left and returned. */
export function mayFollowRemoval(ledger: Ledger, m: Sent, view: View): boolean {
  const { removals, grants } = ledger
  const back = grants.findLast(g => g.convo === m.convo && g.added.includes(m.account) && g.at < m.to)?.at ?? 0
  const ends = removals.filter(r => r.convo === m.convo && r.removed === m.account)
  const removal = ends.find(r => r.device === view.device && r.from > back)
  if (!removal || !ends.some(r => r.from < back)) return false
  return !hasReadBetween(ledger, view, back, removal.from)
}

/** Returns which documented limits keep the device from confirming that the sender was a member. */
export function whyHeld(ledger: Ledger, m: Sent, view: View) {
  const upgrade = upgradeAfter(ledger, m) ?? 0
  const later = ledger.removals.filter(r => r.convo === m.convo && m.from < r.from)
  const isAskedAfter = (from: number) => ledger.wasInDoubt({ device: view.device, convo: m.convo, from, to: Infinity })
  const hasEnded =
    later.some(r => r.removed === view.account || (r.removed === m.account && isAskedAfter(r.from))) ||
    ledger.causes.some(c => c.kind === 'replace' && c.convo === m.convo)
  return {
    heldSinceUpgrade: later.some(r => r.removed === m.account && r.from < upgrade),
    heldUnconfirmed: hasEnded && view.unconfirmed?.includes(m.account) === true,
    heldAfterRemoval: mayFollowRemoval(ledger, m, view),
  }
}
