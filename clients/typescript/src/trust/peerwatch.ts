import type { Context } from '../account/context.js'
import { PATIENCE_MS } from '../account/lookups.js'
import type { Member } from '../api/api.js'
import { Deferred, within } from '../base/async.js'
import { equal } from '../base/bytes.js'
import type { DeviceKey, Leaf } from '../mls/engine.js'
import { forMany } from '../store/accountrecords.js'
import type { MemberList } from './memberlist.js'

/** In a group above this size, the first checks of the members would keep the store from showing the messages. */
const LARGE_GROUP = 100
const HEAD_START_MS = 1500

/** Returns the leaves of `a` that are not in `b`. */
function without(a: Leaf[], b: Leaf[]): Leaf[] {
  const byIndex = new Map(b.map(leaf => [leaf.index, leaf]))
  return a.filter(({ index, did, deviceId, signatureKey }) => {
    const other = byIndex.get(index)
    return other?.did !== did || other.deviceId !== deviceId || !equal(other.signatureKey, signatureKey)
  })
}

/** Reports the changes of one conversation's devices to the Directory, in order and in the background. */
export class PeerWatch {
  #members?: Member[]
  #reportedMembers?: Member[]
  #peers: Leaf[] = []
  #pending?: { done: Promise<void>; since: number }
  #headStart?: Deferred

  constructor(
    private readonly context: Context,
    private readonly convoId: string,
    private readonly list: MemberList,
  ) {}

  /** Keeps the server's list until the next report(). */
  setMembers(members: Member[]): void {
    this.#members = members
  }

  /** Reports whether the server's latest list lacks the device. */
  isUnlisted({ did, deviceId }: DeviceKey): boolean {
    return this.#members?.every(m => m.did !== did || m.devices.every(d => d.deviceId !== deviceId)) ?? false
  }

  report(peers = this.#peers): void {
    const { directory } = this.context
    const [before, members] = [this.#peers, this.#members]
    this.#peers = peers
    if (peers !== before) {
      const [added, removed] = [without(peers, before), without(before, peers)]
      if (added.length + removed.length > 0) this.#enqueue(() => directory.noteLeaves(added, removed, this.#finder()))
    }
    if (!members || members === this.#reportedMembers) return
    this.#reportedMembers = members
    this.#enqueue(() =>
      forMany(members, async ({ did, devices }) => {
        if (members === this.#members) await directory.noteListed(did, devices)
      }),
    )
  }

  /** Resolves when the checks of a large group may start: after the app's head start, or once a change needs them. */
  headStart(): Promise<void> | undefined {
    if (Math.max(this.#peers.length, this.#members?.length ?? 0) <= LARGE_GROUP) return undefined
    if (!this.#headStart) {
      this.#headStart = new Deferred()
      void this.context.lifetime.sleep(HEAD_START_MS).then(this.#headStart.resolve)
    }
    return this.#headStart.promise
  }

  /** Waits briefly for the reports, and for the lookups that they cause. */
  async settle(): Promise<void> {
    this.#headStart ??= new Deferred()
    this.#headStart.resolve()
    const pending = this.#pending
    const patience = (pending?.since ?? -Infinity) + PATIENCE_MS - performance.now()
    if (pending && patience > 0) await within(patience, pending.done, () => undefined)
    await this.context.directory.rechecks.settle(this.#peers)
  }

  /** Returns a function that finds a member. It fetches the list at most once. */
  #finder(): (did: string) => Promise<Member | undefined> {
    let fetched: Promise<{ members: Member[] } | undefined> | undefined
    const fetch = () => this.list.current(1).catch(() => undefined)
    return async did =>
      this.#members?.find(m => m.did === did) ?? (await (fetched ??= fetch()))?.members.find(m => m.did === did)
  }

  #enqueue(work: () => Promise<void>): void {
    const done: Promise<void> = (this.#pending?.done ?? this.headStart() ?? Promise.resolve())
      .then(work)
      .catch((error: unknown) => {
        this.context.report(error, this.convoId)
      })
      .finally(() => {
        if (this.#pending?.done === done) this.#pending = undefined
      })
    this.#pending = { done, since: performance.now() }
  }
}
