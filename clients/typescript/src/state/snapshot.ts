// The stored state of a conversation. Its fields form groups, and each group has one folder that changes it.
import type { Member, Request } from '../api/api.js'
import type { ErrorData } from '../base/errors.js'
import type { DeviceKey, Group } from '../mls/engine.js'
import type { Loss } from '../mls/header.js'
import type { AsOf, Change, Sending, Tracked } from '../model/changes.js'
import type { Covered, StoredMessage } from '../model/internal.js'
import type { ConversationInfo } from '../model/types.js'
import type { SignedEpoch } from '../protection/bookmark.js'
import type { Grant } from '../protection/grants.js'
import type { Stamped } from '../protection/notice.js'
import type { Seed } from '../protection/seed.js'
import type { EncodedProfile } from '../protection/profile.js'
import type { Proof } from '../protection/proof.js'
import type { RosterLog } from '../protection/rosterlog.js'
import type { Deletion, Heard, Hole, Lack, Missing, Span, Timer, Trail } from './messagefields.js'
import type { Rename } from './renames.js'
import type { Review, Stamp } from './review.js'

/** `forRejoined` is set if the server has the message, but a device that has rejoined after a restore could not read it. */
type Resend = Tracked & { kind: 'resend'; position: number; forRejoined?: boolean }

/** A change in the outbox. `key` is random; for a message, it is the id in its header. */
export type Queued = ((Change & { allowMissing?: boolean }) | Resend) & {
  key: string
  /** Set if the change is repeated because the server has lost it. It holds the original's createdAt. */
  lostAt?: string
  /** For a lost removal, the number of members that the device knew, including the ones that it had removed. */
  groupSize?: number
  /** Set if entries since this time have expired unread. A clone of the store may have sent the message among them. */
  mayRepeatSince?: number
  /** Set if the server may have stored the message, and members may have read it, before a restore lost it. */
  maybeLost?: true
  /** For a removal, whether the server was asked to end the membership without a commit. */
  eviction?: 'started' | 'done'
  /** Set if the user has deleted the message while the server may have stored it. It is not sent again. */
  canceled?: true
  /** For a message, when it was written. Once it is encrypted, this is no later than the time on the server's clock. */
  queuedAt?: number
  /** For a message, whether the group shared its history when it was written. */
  shareable?: true
  /** For an addition, the roster's time when the user asked for it, and the accounts that the state had then. */
  asOf?: AsOf
  /** The accounts that earlier steps could not add. */
  leftOut?: LeftOut[]
}

export type LeftOut = { did: string; error: ErrorData }

/** A message that the server does not have. `error` is set once it has failed, and `editOf` if it was an edit. */
export type Outgoing = Extract<Queued, { kind: 'send' }> & { error?: ErrorData; editOf?: string }

/** A request that the server may or may not have stored. */
export interface Pending {
  /** The request, unless it is sendMessage, which is built from `message` to store the ciphertext only once. */
  request: Request | { method: 'send'; epoch: number; idempotencyKey: string; sending?: Sending }
  /** The MLS message, by which the device recognizes its own entry in the log. */
  message: Uint8Array
  /** For a commit, the encoded group after it. */
  next?: Uint8Array
  /** The key of the change that the request carries. */
  completes?: string
  /** Whether the commit gives this device a new leaf key. */
  rotates?: boolean
  /** Whether the commit reports the loss that was due. */
  announces?: boolean
  /** Whether entries have expired since the request was prepared. The request's own entry may be among them. */
  mayHaveExpired?: boolean
  /** The tombstones of this account's messages since the request was prepared. One may be the request's own entry. */
  tombstones?: Mark[]
  /** The profile with which the commit protects the conversation. */
  profile?: EncodedProfile
  /** For a commit, the roster's time when it was signed. */
  signedAt?: number
  /** For a message, the members who cannot read it. */
  missedBy?: string[]
  partlyMissedBy?: string[]
  /** For a copy, the position of the message. */
  position?: number
}

/** Identifies an entry of the log, even after a restore, when the server uses its seq again. */
export type Mark = { seq: number; createdAt: string }

/** A message in the store. */
export interface Item extends StoredMessage {
  /** From the message's header. Missing in stores of version 1. */
  id?: string
  /** Set if this device has sent the message, with an id by which receivers recognize a repetition. */
  repeatable?: boolean
  /** Set if the message was held, so that it is stored after later ones. */
  late?: boolean
  /** Set if `data` is MIMI content whose report tag and sender were checked. */
  typed?: true
  /** Set if the sender of a typed message was an admin when this device read it. */
  byAdmin?: true
  /** Set for a timer whose sender could not edit the group in its epoch. The roles of past epochs are not kept. */
  unauthorized?: true
  /** For a typed message that this device has sent, the id of its change. */
  changeId?: string
  /** For a typed message that this device has sent, what a repetition needs. */
  sending?: Sending
  /** For a typed message that arrived as a repetition, the createdAt of the original in milliseconds. */
  firstSent?: number
  /** The conversation's timer when the message was sent, in seconds. */
  keptFor?: number
  /** Set if it was made from a notice, and so is no entry of the log. */
  fromNotice?: true
  /** For a deletion, its notice. It stays when `data` is erased. */
  stamped?: Stamped
  /** Why `data` is empty. */
  erased?: 'deleted' | 'expired' | 'cleared'
  /** The id by which other messages refer to this one. It is stored only where `data` may be gone. */
  messageId?: string
  /** For a held message whose sender is not proven yet, the `epochAt` of its epoch. */
  proofSince?: number
  /** The author's signature, without which the message cannot be shared. It is checked only by those who get a share. */
  proof?: Proof
  /** The account whose share brought this message. */
  sharedBy?: string
  /** For a shared poll, the seq up to which the sharer says that the share had every vote. */
  votesUpTo?: number
  /** Set if `data` is an edit, which takes the place of a first version that a share or a copy has left out. */
  standIn?: true
  /** For a deletion from an archive, which lacks the message itself, who had sent that message and when. */
  deletes?: { sender: string; createdAt: string }
}

/**
 * The held messages of a device that cannot be verified yet, or whose account is not in the roster. They are numbered
 * from `first` to `next` - 1.
 */
export type Hold = { id: string; sender: DeviceKey; first: number; next: number; since: number }

/** A loss that this device has detected. The lost entries that it had read are newer than the time `after`. */
export interface KnownLoss extends Loss {
  after: number
  /** Whether a commit must report the loss to the others. The field keeps the name under which stores have it. */
  notice: 'needless' | 'due' | 'sent'
  /** The position of the first lost message. */
  position?: number
  /** The createdAt of the last entry that has reported the loss, or with which this device has repeated a message. */
  handledAt?: string
  /** Set if it combines the losses of several restores. The device may have missed the end of each. */
  several?: boolean
}

/** How far the device has read the log and its welcomes. `receive/` owns it. */
export interface Position {
  /** The last processed entry of the log. */
  seq: number
  /**
   * The last entry that the device has read. It is before `seq` if the entries in between had expired.
   * A store of version 1 knows only its last message, which is `loose` if commits have followed it.
   */
  anchor?: Mark & { loose?: boolean }
  /** A welcome that is not confirmed yet, and the hash of the key package that opened it. */
  welcome?: { seq: number; keyPackage?: string }
  /** The hashes of the latest welcomes that were used. */
  usedWelcomes: readonly string[]
  /** In stores of version 1, the epoch of the last welcome that was used. */
  welcomeEpoch: number
  /** This device's latest changes of the members, with the messageCount at that time. */
  journal: readonly (Mark & { change: Change; position: number })[]
  /** The senders and ids of stored messages that the server has lost, and that may arrive again. */
  duplicates: readonly string[]
  /** The positions of deleted messages that the server may still have. */
  erasing?: readonly number[]
}

/** The MLS state. `state/` owns it: see epochs, rotation, tombstones and turnover. */
export interface Keys {
  group?: Group
  /** The commit that started the group's epoch. */
  epochStart?: Mark
  /** When the device last entered the group, and who signed its account's welcome. The MLS state keeps neither. */
  arrival?: { at?: string; inviter?: string }
  /** The accounts that have left, but that no commit has removed. They are found in a member list of the same epoch. */
  departed?: string[]
  /** The number of entries of this epoch that expired unread. */
  skipped: number
  /** The latest tombstones that the device has read instead of their messages. */
  tombstones?: readonly Mark[]
  /** What the device must do before it sends in this epoch: start a new epoch, or also replace its MLS state. */
  repair?: 'commit' | 'rejoin'
  /** When the leaf key must be replaced, by the device's clock. */
  rotateAt?: number
  /** The messageCount when the device last replaced its leaf key. */
  rotatedAt?: number
  /** Whether `rotateAt` has passed and was moved to a random later time. */
  postponed?: boolean
  /** The public state of the group, while the device has no keys or the epoch has proposals. */
  observed?: Uint8Array
  /** The profile's hash in the last protected state that the device has left. A restore can make the group plain. */
  lastProfileHash?: string
}

/** The data with which the device detects withheld messages. `messages/` owns it: see trail and heard. */
export interface Trails {
  trail?: Trail
  heard?: Heard
  /** The latest deletions that the device has stored. */
  deletions?: readonly Deletion[]
  /** The withheld messages that are reported as gaps. */
  holes?: readonly Hole[]
}

/** What the device has read, or has yet to read, of the server's notices. `state/` owns it: see review. */
export interface Noted {
  /** The `timerAt` of getConvos when the device last read the timers. Empty while a newcomer has yet to read them. */
  timersAt?: string
  /** The last `lateDeletionAt` of getConvos, or '' if the device has applied a notice since. */
  lateDeletionAt?: string
  /** Set while the device may lack a deletion or a timer. */
  missed?: Review
  /** Since when the device has read the notices as a former member, and when it does that next. */
  watched?: { since: number; next: number }
  hasImports?: true
  /** The positions of the latest messages that have `stamped`. */
  stamped?: readonly number[]
  /** The latest stamped notices from imported archives. */
  importedStamps?: readonly Stamp[]
  /** The former admins, with the messageCount when each role ended. In a protected group, only proven roles count. */
  formerAdmins?: readonly [did: string, position: number][]
}

/**
 * A member who was added or has a new device. The largest share that the member has received had `count` entries, and
 * covered the log up to `seq`.
 */
export interface Recipient {
  did: string
  /** The account that added the member. */
  by?: string
  seq: number
  count: number
  /**
   * With `owed`, this device has added the member, and must share. With `added`, the member waits for a share from `by`.
   * With `due`, this device must check what the member lacks. With `served`, the member has all that this device has.
   * With `offered`, the member is in `toShareWith`.
   */
  step: 'owed' | 'added' | 'due' | 'served' | 'offered'
  /** When the member was added or received its share, in milliseconds. */
  at: number
}

/** What the device has yet to send. `state/` owns it: see outbox, queue and sharing. */
export interface Queue {
  outbox: readonly Queued[]
  /** The changes that the server has lost. They are sent before the outbox. */
  redo: readonly Queued[]
  pending?: Pending
  /** The outcomes of the latest changes. */
  finished: readonly { id: string; error?: ErrorData; messageId?: string; leftOut?: LeftOut[] }[]
  /** The messages of post() that could not be sent, until the user retries or discards them. */
  failed: readonly Outgoing[]
  /** The latest new names of unsent messages and their files, oldest first. */
  renames?: readonly Rename[]
  /** The latest loss that this device has detected, and whether it must still tell the others. */
  loss?: KnownLoss
  /** The members for whom this device checks whether a share has given them all the messages that this device has. */
  recipients?: readonly Recipient[]
  /** The positions of the messages that announce a share for this device, until the device has stored the share. */
  unfetched?: readonly number[]
}

/**
 * A stored response of getMembers, so that the next request fetches only the changes. `tag` is the `membersTag` that
 * the server had listed before the request.
 */
export type KnownMembers = { members: Member[]; cursor?: string; tag?: string }

/** What the device has verified, and what waits for that. `trust/` owns it. */
export interface Evidence {
  /** The leaves that the Identity has accepted. */
  trusted: readonly string[]
  holds: readonly Hold[]
  /** Since when a message has been waiting for a leaf that cannot be verified. */
  blockedSince?: number
  knownMembers?: KnownMembers
  /** Set once the conversation is protected, and never cleared. */
  rosterLog?: RosterLog
  /** When the device entered its epoch, in the time of `rosterLog`. The server could manipulate an epoch number. */
  epochAt?: number
  /** The seed of the roster, until the roster has started. The field keeps the name under which stores have it. */
  offer?: Seed
  /** The grants of the account's bookmark, for as long as they can add to the roster. */
  vouched?: Grant[]
  /** The state in which that bookmark was signed. By now, the server may have a bookmark with other grants. */
  vouchedIn?: SignedEpoch
  /** When the user last changed the roster, in the time of `rosterLog`. */
  changedAt?: number
  /** The hashes of the last bookmark's roster and of its occasion (see occasionIn), and when the next one is due. */
  bookmarked?: { roster: string; occasion: string; dueAt?: number }
  profile?: EncodedProfile
  /** The profile of the group's state, until the roster allows showing it. */
  nextProfile?: EncodedProfile
  /** The profile from an archive or the predecessor. It counts as the group's only if their hashes agree. */
  spareProfile?: EncodedProfile
  /** The requests of other devices for the profile that nobody has answered, as in `asks` of a header. */
  asked?: number
}

/** The account's part in the conversation, as the server reports it. `state/` owns it: see membership and chain. */
export interface Membership {
  /** The account that the server last named as the creator. That account recreates the conversation after a restore. */
  creator?: string
  /** The accounts that the server lists, if they differ from `info.members`. To change them, patch `info.members`. */
  listed?: string[]
  /** The server's tag of a list that had the same accounts. Only the server can compute it. */
  membersTag?: string
  /** The leaves of devices that the server no longer lists. The next sender removes them. */
  unlisted?: string[]
  /** The successor that the device has followed. It stays when the server takes the link back. */
  successor?: string
  /** Set if the link to the predecessor only joins the two histories. The conversation then inherits nothing. */
  historyOnly?: true
  /** The joinedAt of the membership that this device has left. */
  left?: string
  /** The latest memberships that this device has ended without a commit. */
  evicted?: readonly [did: string, joinedAt: string][]
  /** The value of `seq` when the server last reported an accepted conversation as a new invitation. */
  acceptedUntil?: number
  /** Whether the account had accepted the membership that has ended last. It is missing until one has ended. */
  wasAccepted?: boolean
  /** Whether the account had accepted the conversation before a restore, which may have undone that. */
  lostConsent?: boolean
  /** Whether the server reports the conversation as protected. That proves nothing. */
  guarded?: boolean
  /** Whether the server refuses the log until the account accepts. */
  locked?: boolean
}

/** What follows from the stored and imported messages. `messages/` owns it: see gaps, coverage and timers. */
export interface Messages {
  /** The gaps of the device and of its archives. Their places and reasons cannot be reconstructed later. */
  missing?: readonly Missing[]
  /** The latest settings of the timer. The last one is in force. */
  timers?: readonly Timer[]
  /** The parts of the log that archives have filled. */
  imported?: readonly Covered[]
}

/** `catchup/` owns it. */
export interface Catchup {
  /** Who could read which messages. A later state of the group does not show that, and the server may lie. */
  spans: readonly Span[]
  /** What the user has yet to send again, or to decline. */
  lacking?: readonly Lack[]
}

/** Everything about a conversation except its messages. Only a Patch changes it, and each update is atomic. */
export type Snapshot = Readonly<
  Position &
    Keys &
    Trails &
    Noted &
    Queue &
    Evidence &
    Membership &
    Messages &
    Catchup & { info: Readonly<ConversationInfo> }
>

export function emptySnapshot(id: string): Snapshot {
  return {
    info: {
      id,
      name: '',
      description: '',
      protected: false,
      direct: false,
      members: [],
      admins: [],
      status: 'joining',
      accepted: false,
      messageCount: 0,
      held: 0,
      gaps: [],
      unread: 0,
      activeAt: new Date().toISOString(),
    },
    seq: 0,
    skipped: 0,
    welcomeEpoch: 0,
    outbox: [],
    finished: [],
    failed: [],
    trusted: [],
    holds: [],
    usedWelcomes: [],
    journal: [],
    redo: [],
    spans: [],
    duplicates: [],
  }
}
