// Decides whether a device may have missed a vote or an edit. Both are silent, and the server lists who has sent each
// entry and whether it is silent. So a gap of plain messages hides neither.
import type { Caller } from '../api/api.js'
import type { MessageRow } from '../content/fold.js'
import type { Follower } from '../messages/follower.js'
import { gapsOf, gapVersion } from '../messages/gaps.js'
import type { Scrollback } from '../messages/scrollback.js'
import { MAIN } from '../messages/rows.js'
import type { Missing } from '../state/messagefields.js'
import type { Item } from '../state/snapshot.js'
import { lastHeldKeysOf } from '../trust/holds.js'

const MAX_GAPS = 20
const MAX_ENTRIES = 500

/** What the server lists in a gap: the last `seq` that it does not account for, and each account's last silent entry. */
interface Listed {
  unknown: number
  silent: Map<string, number>
}

/** The entry of the log after which the device must have everything, and when a share has brought it up to there. */
interface Start {
  seq: number
  sharedAt?: string
}

const listings = new WeakMap<Scrollback, Map<string, Listed>>()

/** It is valid until the index changes. */
export class Missed {
  /** The gaps that have counted only because the server has not been asked about them. */
  readonly unlisted = new Map<string, { owner: Scrollback; gap: Missing }>()
  readonly #gaps = new Map<Scrollback, Missing[]>()
  /** How far back the rows have been searched for the account's last departure. */
  readonly #searched = new Map<Scrollback, number>()

  constructor(private readonly scrollback: Scrollback) {}

  /** Reports whether the device has all reactions to a message. A copy, or a share without them, has brought none. */
  async hasAllReactions(owner: Scrollback, row: MessageRow): Promise<boolean> {
    if (row.erased || this.scrollback.snapshot.info.status !== 'active') return false
    const { firstSent, sharedBy, votesUpTo } = (await owner.contents.read(row.source)) ?? {}
    const seq = row.allVotes?.seq ?? votesUpTo ?? ((sharedBy ?? firstSent) === undefined ? row.source.seq : undefined)
    return seq !== undefined && this.#hasAll(owner, row, { seq, sharedAt: row.allVotes?.at })
  }

  /** Reports whether the device has all edits of a message. Authors repeat those that a restore has lost. */
  hasAllEdits(row: MessageRow): Promise<boolean> {
    const { seq = row.source.seq, at } = row.shared ?? {}
    return this.#hasAll(this.scrollback, row, { seq, sharedAt: at }, row.sender)
  }

  async #hasAll(owner: Scrollback, { source }: MessageRow, start: Start, sender?: string): Promise<boolean> {
    // An archive does not say when its account was out of the group.
    const isShared = source.seq === 0 || start.seq !== source.seq
    if (source.offset !== undefined && !isShared && joinedAt(owner) > Date.parse(source.at)) return false
    const chain = this.scrollback.chain()
    for (const later of chain.slice(0, chain.indexOf(owner) + 1)) {
      const seq = later === owner ? start.seq : 0
      // A restored server uses the seqs again.
      const isLost = (gap: Missing) =>
        later === owner && source.offset === undefined ? gap.position > source.position : gap.toSeq > seq
      const gaps = this.#gaps.get(later) ?? gapsOf(later.snapshot)
      this.#gaps.set(later, gaps)
      const hiding = gaps.filter(gap =>
        gap.reason === 'restored' ? sender === undefined && isLost(gap) : this.#mayHide(later, gap, seq, sender),
      )
      if (hiding.length > 0 || (await holdsAny(later, source.at, sender))) return false
      // No gap shows the messages between two memberships.
      if ((await this.#leftAt(later, source.at)) > (start.sharedAt ?? '')) return false
    }
    return true
  }

  #mayHide(owner: Scrollback, gap: Missing, after: number, sender?: string): boolean {
    if (gap.toSeq <= after) return false
    if (gap.reason === 'withheld') return sender === undefined || sender === gap.sender
    const listed = listings.get(owner)?.get(gapVersion(gap))
    if (!listed) this.unlisted.set(owner.id + gapVersion(gap), { owner, gap })
    const { unknown = gap.toSeq, silent = [] } = listed ?? {}
    return unknown > after || [...silent].some(([did, seq]) => seq > after && did === (sender ?? did))
  }

  /** Returns when the account last left, if that was after the time `since`, and otherwise ''. */
  async #leftAt(owner: Scrollback, since: string): Promise<string> {
    const { rows, did } = owner
    for await (const { index, row } of rows.walk(MAIN, this.#searched.get(owner) ?? rows.count(MAIN) - 1, -1)) {
      this.#searched.set(owner, index)
      if (row.kind === 'message' && row.source.at <= since) break
      if (row.kind === 'left' && row.did === did) return row.at > since ? row.at : ''
    }
    return ''
  }
}

/** Returns when the account's present membership began, or 0 if the device does not know. */
function joinedAt({ snapshot, did }: Scrollback): number {
  const self = snapshot.knownMembers?.members.find(member => member.did === did)
  return self ? Date.parse(self.joinedAt) : 0
}

async function holdsAny({ snapshot, records }: Scrollback, since: string, sender?: string): Promise<boolean> {
  const holds = snapshot.holds.filter(hold => hold.sender.did === (sender ?? hold.sender.did))
  const last = await Promise.all(lastHeldKeysOf({ ...snapshot, holds }).map(key => records.get<Item>(key)))
  return last.some(item => !item || item.createdAt >= since)
}

async function listGap(api: Caller, convoId: string, { fromSeq, toSeq }: Missing): Promise<Listed> {
  const start = Math.max(fromSeq, toSeq + 1 - MAX_ENTRIES)
  const [seen, silent] = [new Set<number>(), new Map<string, number>()]
  for (let sinceSeq = start - 1; sinceSeq < toSeq;) {
    const query = { convoId, sinceSeq, limit: Math.min(100, toSeq - sinceSeq), markRead: false, deleted: true }
    const { messages, deleted = [] } = await api.call('getMessages', query, 1)
    for (const entry of messages) if (entry.silent && entry.seq <= toSeq) silent.set(entry.sender, entry.seq)
    for (const { seq } of [...messages, ...deleted]) seen.add(seq)
    const last = Math.max(...seen)
    sinceSeq = last > sinceSeq ? last : toSeq
  }
  let unknown = toSeq
  while (unknown >= start && seen.has(unknown)) unknown--
  return { unknown: unknown < fromSeq ? 0 : unknown, silent }
}

/** Runs `work` on the index. If a gap has mattered, it asks the server what that gap has, and runs `work` again. */
export async function readWithGaps<T>(
  api: Caller,
  follower: Follower,
  scrollback: Scrollback,
  work: (missed: Missed) => Promise<T>,
): Promise<T> {
  const missed = new Missed(scrollback)
  const result = await follower.read(scrollback, () => work(missed))
  if (missed.unlisted.size === 0) return result
  for (const { owner, gap } of [...missed.unlisted.values()].slice(-MAX_GAPS)) {
    const listed = await listGap(api, owner.id, gap).catch(() => undefined)
    if (!listed) continue // The gap may then hide anything.
    const present = new Set(gapsOf(owner.snapshot).map(gapVersion))
    const kept = [...(listings.get(owner) ?? [])].filter(([version]) => present.has(version))
    listings.set(owner, new Map(kept).set(gapVersion(gap), listed))
  }
  return follower.read(scrollback, () => work(new Missed(scrollback)))
}
