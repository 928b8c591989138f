// The messages that this device has sent, which its next ones name, and the deletions that take them off that list.
import { fromBase64 } from '../base/bytes.js'
import { idOf, meaningOf } from '../content/meaning.js'
import { purgeIn, purgePrefix } from '../content/purge.js'
import { MAX_JOINS, shortKey, type Join } from '../mls/header.js'
import { BACKLINK_PLACES, shortId, type Earlier, type Backlink } from '../protection/backlink.js'
import type { Deletion, Trail } from '../state/messagefields.js'
import { patchTrails, type Patch } from '../state/patch.js'
import type { Item, Queued, Snapshot } from '../state/snapshot.js'
import { isNeverPlain } from '../state/standing.js'
import { withTimer } from './timers.js'

/** A device keeps more than a backlink names, because deletions bring older ones back into it. */
const MAX_LASTING = 24
const MAX_DISAPPEARING = 8
/** Disappearing messages leave these places of a backlink to the others. */
const LASTING_PLACES = 4
const MAX_DELETIONS = 500
/** A message that disappears this soon is not missed, because devices know the server's time only roughly. */
const EXPIRY_MARGIN_MS = 30_000
/** The largest messages leave no room for a backlink within the server's limit. */
const MAX_BYTES_WITH_BACKLINK = (10 << 20) - 512

type Content = Pick<Item, 'sender' | 'data' | 'typed' | 'byAdmin' | 'createdAt'>

function deletionsIn(item: Content, epoch = 0): Deletion[] {
  const { kind, target } = meaningOf(item, 0)
  if (kind !== 'deletion' || target === undefined) return []
  const purge = purgeIn(target)
  if (purge) return item.byAdmin ? [{ prefix: purge.prefix, epoch }] : []
  return [{ target: shortId(target), ...(!item.byAdmin && { by: item.sender }) }]
}

type ShortIds = Pick<Earlier, 'subject' | 'alias' | 'parent'>

/** Returns the subject and the parent of a message, as in a backlink. */
export function shortIdsOf(item: Item, convoId: string): ShortIds {
  const { kind, target = '' } = meaningOf(item, 0)
  return {
    subject: shortId(kind === 'edit' ? target : idOf(item, convoId)),
    parent: kind === 'reaction' ? shortId(target) : 0,
  }
}

export const hasSubject = ({ subject, alias }: ShortIds, target: number) => target === subject || target === alias

/** A reaction goes with its parent, whose author a device that lacks the parent cannot know. */
export const isDeleted = (ids: ShortIds & { epoch?: number }, author: string, deletions: readonly Deletion[] = []) =>
  deletions.some(deletion => {
    if ('prefix' in deletion) return (ids.epoch ?? Infinity) < deletion.epoch && deletion.prefix === purgePrefix(author)
    const { target, by = author } = deletion
    return (hasSubject(ids, target) && by === author) || (ids.parent > 0 && target === ids.parent)
  })

export const hasDisappeared = ({ expires }: Earlier, now: number) =>
  expires > 0 && expires * 1000 <= now + EXPIRY_MARGIN_MS

/** Returns the disappearing messages, the one that stays longest last. Those that go sooner cannot vouch for it. */
const byExpiry = <T extends Earlier>(sent: readonly T[]) =>
  sent.filter(other => other.expires > 0).sort((a, b) => a.expires - b.expires)

const trailOf = ({ trail }: Snapshot): Trail => trail ?? { next: Date.now(), stored: [] }

const withTrail = (before: Snapshot, fields: Partial<Trail>) =>
  patchTrails({ trail: { ...trailOf(before), ...fields } })

/** Returns the backlink for a message that is encrypted now, and the patch that reserves its number. */
export function backlinkFor(
  before: Snapshot,
  change: Queued,
  message: Content,
  now: number,
): [Backlink | undefined, Patch] {
  const { next, attempt, stored } = trailOf(before)
  const isNew = change.kind === 'send'
  const known = isNew ? attempt?.key === change.key && attempt : stored.find(({ key }) => key === change.key)
  if ((!isNew && !known) || message.data.length > MAX_BYTES_WITH_BACKLINK) return [undefined, []]
  const number = known ? known.number : next
  const deletions = deletionsIn(message)
  const owed = stored.filter(
    other => other.number < number && !hasDisappeared(other, now) && !isDeleted(other, message.sender, deletions),
  )
  const lasting = owed.filter(other => other.expires === 0).slice(-LASTING_PLACES)
  const others = [...owed.filter(other => other.expires === 0 && !lasting.includes(other)), ...byExpiry(owed)]
  const earlier = [...others, ...lasting].slice(-BACKLINK_PLACES)
  const epoch = before.group?.epoch ?? 0
  const reserved = { next: Math.max(next, number + 1), attempt: { key: change.key, number, epoch } }
  return [{ number, earlier }, isNew ? withTrail(before, reserved) : []]
}

/** Returns the patch for a message of this device that the server has stored. It must follow that of noteDeletion. */
export function noteSent(before: Snapshot, key: string, item: Item): Patch {
  const { attempt, stored } = trailOf(before)
  if (attempt?.key !== key) return []
  const { expiresAt } = meaningOf(withTimer(before, item), 0)
  const sent = {
    ...attempt,
    ...shortIdsOf(item, before.info.id),
    expires: expiresAt === undefined ? 0 : Math.floor(Date.parse(expiresAt) / 1000),
  }
  const deletions = deletionsIn(item)
  const all = [...stored, ...(isDeleted(sent, item.sender, before.deletions) ? [] : [sent])].filter(
    other => !isDeleted(other, item.sender, deletions),
  )
  const kept = [
    ...all.filter(other => other.expires === 0).slice(-MAX_LASTING),
    ...byExpiry(all).slice(-MAX_DISAPPEARING),
  ]
  return withTrail(before, { attempt: undefined, stored: all.filter(other => kept.includes(other)) })
}

export const addDeletions = ({ deletions = [] }: Snapshot, added: Deletion[]) =>
  patchTrails({ deletions: [...deletions, ...added].slice(-MAX_DELETIONS) })

/** Returns the patch for a message that is being stored, if it is a deletion. `self` is this device's account. */
export function noteDeletion(before: Snapshot, item: Item, self: string): Patch {
  // The server names the admin of a plain group, and does not say who it was when the deletion was sent.
  const mayBeAdmin = !isNeverPlain(before) && !before.info.direct && before.info.directWith === undefined
  const counted = mayBeAdmin ? { ...item, byAdmin: true as const } : item
  const added = deletionsIn(counted, before.group?.epoch)
  if (added.length === 0) return []
  const own = deletionsIn(counted, before.group?.epoch ?? Infinity) // A former member has sent everything before.
  return [
    addDeletions(before, added),
    withTrail(before, { stored: trailOf(before).stored.filter(sent => !isDeleted(sent, self, own)) }),
  ]
}

/** A copy of this device's store may have used the numbers before `next`. */
export const skipNumbers = (before: Snapshot, next: number) =>
  withTrail(before, { next: Math.max(trailOf(before).next, next) })

/** A restore has lost epochs. Their numbers are used again, and no longer say who could read a message. */
export const forgetEpochs = (before: Snapshot) =>
  withTrail(before, { stored: trailOf(before).stored.map(sent => ({ ...sent, epoch: 0 })) })

export const precedes = (sent: Earlier, join: Pick<Join, 'epoch'>) => sent.epoch > 0 && sent.epoch < join.epoch

/** A device whose store is restored from a copy has no other proof that it was out of the group. */
export const joinsFor = ({ spans }: Snapshot, { earlier }: Backlink): Join[] =>
  spans
    .flatMap(({ key = '', epoch = 0 }) =>
      earlier.some(sent => precedes(sent, { epoch }))
        ? { key: shortKey({ signatureKey: fromBase64(key) }), epoch }
        : [],
    )
    .sort((a, b) => a.epoch - b.epoch)
    .slice(-MAX_JOINS)
