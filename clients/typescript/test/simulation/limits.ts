// The rare combinations of docs/typescript.md in which a message appears late, or stays held.
import type { Ledger, Sent, View } from './ledger.js'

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

/** Its sender has left before an upgrade, or was unconfirmed in a conversation that is now replaced. */
export function mayStayHeld(ledger: Ledger, m: Sent, { unconfirmed = [] }: View): boolean {
  const upgrade = upgradeAfter(ledger, m) ?? 0
  return (
    ledger.removals.some(r => r.convo === m.convo && r.removed === m.account && m.from < r.from && r.from < upgrade) ||
    (unconfirmed.includes(m.account) && ledger.causes.some(c => c.kind === 'replace' && c.convo === m.convo))
  )
}
