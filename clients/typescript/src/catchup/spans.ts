// The one record of who could read which messages. Repetitions, copies and offers all ask it.
import { toBase64 } from '../base/bytes.js'
import type { Group, Leaf } from '../mls/engine.js'
import type { Header } from '../mls/header.js'
import { accountsOf, minus, union } from '../protection/extension.js'
import { listedIn } from '../state/info.js'
import type { Span } from '../state/messagefields.js'
import type { Snapshot } from '../state/snapshot.js'
import { accountsIn, removedIn } from '../state/turnover.js'

const MAX_ENDED = 250

export const holderOf = ({ did, key = '' }: Pick<Span, 'did' | 'key'>) => `${did} ${key}`
export const holderOfLeaf = ({ did, signatureKey }: Leaf) => holderOf({ did, key: toBase64(signatureKey) })

/** Returns the spans that have not ended, by holderOf(). */
export const openSpans = (spans: readonly Span[]) =>
  new Map(spans.flatMap(span => (span.to === undefined ? [[holderOf(span), span]] : [])))

/** Returns the spans of the other members. */
export const membersIn = ({ spans }: Snapshot) => spans.filter(({ key }) => key === undefined)

/** Returns the accounts that had a leaf in the device's last epoch. */
export const withLeaves = ({ spans }: Snapshot) => accountsOf(spans.filter(({ key, to }) => key && to === undefined))

/** Returns the leaves of the group that could not read the message at `position` when it was sent. */
export function unableToRead({ group, spans }: Snapshot, position: number): Leaf[] {
  const able = new Set(spans.filter(({ from, to = Infinity }) => from <= position && position < to).map(holderOf))
  return group?.peers.filter(leaf => !able.has(holderOfLeaf(leaf))) ?? []
}

/** Returns a test of whether an account stays a member. A plain group does not list the members without a leaf. */
function staysIn(before: Snapshot, next: Group, self: string, commit?: Header): (did: string) => boolean {
  const members = new Set(accountsIn(next, self))
  const leaves = new Set(next.peers.map(holderOfLeaf))
  const losing = accountsOf(before.group?.peers.filter(leaf => !leaves.has(holderOfLeaf(leaf))) ?? [])
  const mayStay = (did: string) =>
    commit?.removed
      ? did !== removedIn(commit) && !losing.includes(did)
      : commit !== undefined && (commit.isDrop === true || commit.isExternalCommit === true || losing.length === 0)
  return did => members.has(did) || (!next.extension && mayStay(did))
}

/** Returns the spans in the next epoch. `commit` is missing if the device enters the group, and may have missed epochs. */
export function spansAfter(before: Snapshot, next: Group, self: string, commit?: Header): readonly Span[] {
  const { anchor, group, info, redo, seq, spans } = before
  const { directWith: partner, messageCount: now } = info
  // In a plain direct conversation, only the server's list shows that the partner has left.
  const hasLeft = partner !== undefined && !group?.extension && !listedIn(before).includes(partner)
  if (commit && next.peers === group?.peers && !removedIn(commit) && !hasLeft) return spans
  const members = minus(union(accountsIn(next, self), partner && !next.extension ? [partner] : []), [self])
  const open = openSpans([
    ...members.map(did => ({ did, from: now, ...((group ?? now > 0) && { seq }) })),
    ...next.peers.map(({ did, signatureKey }) => ({
      ...{ did, key: toBase64(signatureKey), from: now },
      ...(commit && { epoch: next.epoch }),
    })),
  ])
  const stays = staysIn(before, next, self, commit)
  const ended: Span[] = []
  for (const span of spans) {
    const { did, key, from, to } = span
    const later = open.get(holderOf(span))
    if (later && to === undefined) {
      if (key) open.set(holderOf(span), commit ? span : { ...span, epoch: undefined })
      else if (!hasLeft || did !== partner) open.set(holderOf(span), span)
    } else if (key && (stays(did) || redo.length > 0)) {
      // A restore can undo an addition. The account then still gets the repetitions of what it could read.
      const owed = stays(did) ? (span.owed ?? (to === undefined ? now : undefined)) : undefined
      if (later && owed !== undefined) Object.assign(later, { owed, backAt: anchor?.createdAt ?? '' })
      ended.push({ did, key, from, to: to ?? now, owed: later ? undefined : owed })
    }
  }
  const kept = ended.filter(({ from, to, owed }) => from !== to || owed !== undefined)
  return [...(redo.length > 0 ? kept : kept.slice(-MAX_ENDED)), ...open.values()]
}
