// Stores the roster on the server for the account's new devices, and reads it there. See docs/protocol.md.
import { sha256 } from '@noble/hashes/sha2.js'
import type { Context } from '../account/context.js'
import { fingerprint } from '../account/lookups.js'
import { Task } from '../base/async.js'
import { fromBase64, toBase64, toHex, toUtf8 } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { Serial } from '../base/serial.js'
import { concat } from '../base/tls.js'
import { encodeRoster, hashOfContext, openBookmark, signBookmark, type Vouched } from '../protection/bookmark.js'
import { hasStarted } from '../protection/roster.js'
import { formerMembers } from '../protection/writers.js'
import { hasSuccessor, inheritsFrom } from '../state/chain.js'
import { patchEvidence } from '../state/patch.js'
import type { Snapshot } from '../state/snapshot.js'
import { rosterIn } from '../state/standing.js'
import type { State } from '../state/state.js'

const MAX_DELAY_MS = 3_600_000
/** A longer roster is uploaded only if no other member has uploaded the same one. */
const MAX_INLINE_BYTES = 1024
/** Limits the commits that a new device has to verify. */
const EPOCHS_PER_BOOKMARK = 200
const NO_ACCESS = ['NotMember', 'ConvoNotFound', 'NotAccepted']

const hashOf = (bytes: Uint8Array) => toHex(sha256(bytes)).slice(0, 32)

/** Every member stores a bookmark, so a larger group waits longer to collect its changes. */
const delayFor = (grants: number) => Math.min(grants ** 2 * 50, MAX_DELAY_MS) * (0.5 + Math.random() / 2)

/** Returns the account's bookmark, if a device of the account has signed it. Throws if that cannot be checked now. */
export async function fetchBookmark(context: Context, convoId: string): Promise<Vouched | undefined> {
  const { api, engine, lookups, signer } = context
  const found = await api
    .background(convoId)
    .call('getBookmark', { convoId })
    .catch(ignore('BookmarkNotFound', ...NO_ACCESS))
  if (!found) return undefined
  const stored = { bookmark: fromBase64(found.bookmark), roster: fromBase64(found.roster) }
  const opened = await openBookmark(engine, { self: signer.did, convoId }, stored)
  return opened && (await lookups.hasSigned(opened.by)) ? opened : undefined
}

/** Signs the bookmarks of one conversation in the background, so that no change of the user waits for them. */
export class Bookmarks {
  readonly #task = new Task(
    () => this.save(false),
    error => {
      this.context.report(error, this.state.id)
    },
  )
  #reviewed: unknown[] = []
  readonly #saving = new Serial()

  constructor(
    private readonly context: Context,
    private readonly state: State,
  ) {}

  /** Call it after each step. */
  review(): void {
    const { rosterLog, group, info, loss } = this.state.current
    const sources = [
      rosterLog,
      group?.peers,
      group?.epoch,
      info.accepted,
      info.unconfirmed,
      loss?.until,
      this.context.online,
    ]
    if (!rosterLog || sources.every((source, i) => source === this.#reviewed[i])) return
    this.#reviewed = sources
    this.#task.wake()
  }

  stop(): void {
    this.#task.stop()
  }

  /** Stores a bookmark if one is due. With `early`, it does not wait for the delay that collects changes. */
  save(early: boolean): Promise<void> {
    return this.#saving.run(() => this.#save(early))
  }

  async #save(early: boolean): Promise<void> {
    const { api, engine, signer } = this.context
    const { current, id: convoId } = this.state
    const { bookmarked, group, info, observed } = current
    const roster = rosterIn(current, signer.did)
    if (!group || !info.accepted || hasSuccessor(current) || info.unconfirmed || !hasStarted(roster)) return
    if (!api.session.latest) return // The first connect causes another review.
    const bytes = encodeRoster({ grants: roster.granted, replaces: inheritsFrom(current) })
    const period = toUtf8(String(Math.floor(group.epoch / EPOCHS_PER_BOOKMARK)))
    const next = { roster: hashOf(concat([bytes, period])), occasion: occasionIn(current, signer.did) }
    if (bookmarked?.occasion === next.occasion) {
      if (bookmarked.roster === next.roster) return
      const dueAt = bookmarked.dueAt ?? Date.now() + delayFor(roster.granted.length)
      const wait = dueAt - Date.now()
      if (!early && wait > 0 && wait <= MAX_DELAY_MS) {
        if (bookmarked.dueAt === undefined) await this.#store({ ...bookmarked, dueAt })
        this.#task.wakeWithin(wait)
        return
      }
    }
    // With `observed`, the roster may have followed later commits than the group.
    const groupContext = observed ? undefined : group.encodeContext?.()
    const signedIn = groupContext && {
      epoch: group.epoch,
      hash: hashOfContext(groupContext),
      former: formerMembers(roster),
    }
    const bookmark = await signBookmark(engine, signer, convoId, bytes, signedIn)
    if (!bookmark) return
    const caller = early ? api : api.background(convoId)
    const put = (field: 'roster' | 'rosterHash', value: Uint8Array) =>
      caller.call('putBookmark', {
        convoId,
        bookmark: { $bytes: toBase64(bookmark) },
        [field]: { $bytes: toBase64(value) },
      })
    const upload = async () =>
      (bytes.length > MAX_INLINE_BYTES && (await put('rosterHash', sha256(bytes)).catch(ignore('BookmarkNotFound')))) ||
      put('roster', bytes)
    if (await upload().catch(ignore(...NO_ACCESS))) await this.#store(next)
  }

  #store(bookmarked: Snapshot['bookmarked']): Promise<void> {
    return this.state.mailbox.request(() => this.state.update(patchEvidence({ bookmarked })))
  }
}

/**
 * Returns a hash that changes when a bookmark is due at once: the user has changed something, or the server may lack a
 * usable bookmark.
 */
function occasionIn(snapshot: Snapshot, self: string): string {
  const { changedAt, group, loss, rosterLog } = snapshot
  const devices = group?.peers.filter(leaf => leaf.did === self).map(fingerprint)
  const occasion = [changedAt, devices?.sort(), inheritsFrom(snapshot), loss?.until, rosterLog?.rejoinedAt]
  return hashOf(toUtf8(JSON.stringify(occasion)))
}
