// The public types. Those that only the library uses are in changes.ts and internal.ts.
import type { Key } from '../base/bytes.js'
import type { Engine } from '../mls/engine.js'
import type { Store } from '../store/store.js'
import type { Identity } from './identity.js'
import type { PushSubscriptionData } from './push.js'

export interface Options {
  /** The URL of the server or its load balancer. */
  service: string
  /** The account. A handle does not work here, because it cannot be resolved offline. */
  did: string
  /** Names this installation within the account: 1 to 64 letters, digits, `_`, `.`, `~` or `-`. */
  deviceId: string
  /** Up to 64 characters, such as browserName(). Only the server and the account's own devices see it. */
  deviceName?: string
  /**
   * Returns a new service token for the method `lxm`, from com.atproto.server.getServiceAuth, within 30 seconds.
   * If the user is signed out, throw the PDS's error or a CatbirdError with the code SignedOut.
   */
  token(lxm: string): Promise<string>
  /**
   * The device signs in with its own key, and so outlasts the PDS session. Removing another device, exporting and
   * erasing then throw SignedOut until the user signs in. A removed device stays open for reading. It needs an identity
   * that publishes device records, and with openWithAgent a `handleResolver`. Default: false.
   */
  staySignedIn?: boolean
  /** Holds the keys and messages of this device. */
  store: Store
  /** An AES-GCM CryptoKey, or 32 random bytes, that encrypts the store. Pass the same one every time. */
  storeKey?: Key | Uint8Array
  /** A second store, which makes notifications faster. Pass it to Catbird.open too, so that signOut() erases it. */
  pushStore?: Store
  /** Checks that a device belongs to its account, usually repositoryIdentity(). */
  identity: Identity
  /** Default: tsMls(). */
  engine?: Engine
  /** Replaces the global `fetch`. */
  fetch?: typeof fetch
  /** Default: `required`, because a server can add readers to a plain conversation. */
  protection?: Protection
  /** Accepts a group whose inviter and members are all in one accepted group. Pass it to readPush too. */
  acceptSubgroups?: boolean
  /** Whether markRead() also tells the other members which messages were read. Default: false. */
  readReceipts?: boolean
  /** The size in bytes up to which the client fetches and keeps files by itself. 0 turns that off. Default: 10 MiB. */
  fetchFilesUpTo?: number
  /** The bytes that all those files may take. Further ones are left to download(). Default: 2 GiB. */
  fetchFilesTotal?: number
  /**
   * Returns the current Web Push subscription within 30 seconds; see subscribeInBrowser. A subscribed device calls it
   * after each connect, so that a new server key or an expired subscription does not end the notifications. `ended` is
   * an endpoint that no longer works, and must be replaced.
   */
  renewPush?: (serverKey: string, ended?: string) => Promise<PushSubscriptionData>
  /** @internal Whether `fetch` is only the default. Uploads can then use XMLHttpRequest, which reports their progress. */
  usesDefaultFetch?: boolean
}

/**
 * - `off`: creates only plain conversations, but takes part in protected ones.
 * - `preferred`: protects a conversation if all its devices support that, and also writes in plain ones.
 * - `required`: creates only protected ones. In a plain one, sending and adding throw NotProtected.
 * - `strict`: also leaves an invitation's members unconfirmed, unless another of your devices has verified them, or you
 *   call direct(), or accept() once this device has the group's keys.
 */
export type Protection = 'off' | 'preferred' | 'required' | 'strict'

export type Permission = 'members' | 'admins'

/**
 * Who may add and remove accounts, and change the profile. In a new group, members add, and admins do the rest, unless
 * the server has `REMOVE_POLICY=member`, with which members also remove. Only an admin removes an admin.
 */
export interface Policy {
  add: Permission
  remove: Permission
  profile: Permission
}

export interface Picture {
  /** image/png, image/jpeg or image/webp. */
  type: string
  /** At most 64 KiB. */
  data: Uint8Array
}

export interface Profile {
  name: string
  description: string
  picture?: Picture
}

/** Fields that are left out stay as they are. `null` removes the picture. */
export type ProfileChange = Partial<Omit<Profile, 'picture'>> & {
  picture?: Picture | null
  announce?: boolean
  history?: boolean
}

export interface CreateOptions extends Partial<Profile> {
  members?: string[]
  policy?: Partial<Policy>
  /** Whether new members can read earlier messages. Default: false. */
  history?: boolean
}

/** The members and rights that a group has, although this device did not see a member grant them. */
export interface Unconfirmed {
  /** While one of these has a device in the group, this device sends nothing. */
  members: string[]
  /** The device ignores their role. */
  admins: string[]
  /** The actions that are open to all members. */
  permissions: (keyof Policy)[]
}

/** Enough to manage an account without opening a device. Without `identity`, a removed key stays published. */
export type AccountOptions = Pick<Options, 'service' | 'did' | 'token' | 'fetch'> & Partial<Pick<Options, 'identity'>>

export interface DeviceInfo {
  /** Empty if the device's app has given none. */
  deviceId: string
  /** Its `deviceName`, which any device of the account can choose. */
  name?: string
  registeredAt?: string
  /** When the device last started a session. A connected device does that every hour. */
  lastSeenAt?: string
}

/** A device that this one had not seen before, or not with this key. */
export interface NewDevice {
  did: string
  deviceId: string
  /** Missing if the device has neither joined a conversation nor published a readable key package. */
  signatureKey?: Uint8Array
}

/** A device in a conversation's group. */
export interface MemberDevice {
  deviceId: string
  signatureKey: Uint8Array
  /** Whether the Identity has accepted the key at its latest lookup. */
  verified: boolean
}

export interface Message {
  /** Its place among the conversation's stored messages, from 0. It never changes, but differs between devices. */
  index: number
  /** The position in the conversation's log. The server uses numbers again after a restore from a backup. */
  seq: number
  /** The DID in the sender's verified MLS credential. */
  sender: string
  deviceId: string
  /** When the server received the message. */
  createdAt: string
  data: Uint8Array
  /** The text of a typed message, or else `data` decoded as UTF-8. */
  text: string
  /** The id for replies, reactions, edits and deletions. */
  id: string
  /** Set unless the message is from send(), or erased. */
  typed?: Typed
  /** Why `data` and `text` are empty. */
  erased?: 'deleted' | 'expired' | 'cleared'
  /** For a message of this account, the members who did not get it, because they had no device in the group. */
  missedBy?: string[]
  /** For a message of this device, the members who got it on only some devices, because another had not joined yet. */
  partlyMissedBy?: string[]
}

/** What a message says, without who has sent it, when, or in reply to what. */
export interface MessageContent {
  text: string
  files: Attachment[]
  custom?: Custom
  /** Set if the sender states that the message is forwarded. */
  forwarded?: true
  /** The DIDs of the accounts that the sender mentions; see findMentions(). */
  mentions?: string[]
}

/** What a typed message is. Its sender may have had no right to send it: entry() and `info.timer` show the effect. */
export interface Typed extends Omit<MessageContent, 'text'> {
  kind: 'message' | 'edit' | 'deletion' | 'reaction' | 'receipt' | 'timer' | 'unknown'
  /** The id of the message that it edits, deletes or reacts to. A deletion also takes back a reaction. */
  target?: string
  replyTo?: string
  /** For a timer, its seconds, or 0 if it is turned off. */
  timer?: number
  /** For a receipt, the ids of the messages that were read. */
  read?: string[]
  expiresAt?: string
}

/** Content of an app's own type. Other apps, previews and the search use the message's text instead. */
export interface Custom {
  /** A name under a domain of yours, in reverse order, such as `com.example.poll`. Up to 100 characters. */
  type: string
  /** JSON of up to 64 KiB and 32 levels. Any member can send any value, so check it. */
  value: unknown
}

/** How a picture or a video looks. It is part of the message, so an app can show it without the file. */
export interface Appearance {
  /** In pixels, up to 65,535, and only with `height`. The sender can lie, so limit the room that you reserve. */
  width?: number
  height?: number
  /** A still picture of at most 1,024 by 1,024 pixels. It needs the dimensions. */
  preview?: Picture
}

/** An encrypted file on the server, with the key to read it. `Conversation.upload` returns one. */
export interface Attachment extends Appearance {
  /** The file's permanent name, `catbird:CONVO_ID/UPLOAD_ID`. Pass the attachment to `Conversation.download`. */
  url: string
  /** A name under which the file can be saved: without directories and control characters. It may be empty. */
  name: string
  /** The sender's media type. A downloaded Blob has `application/octet-stream` if the type could run scripts. */
  type: string
  /** In bytes. download() never fetches more. */
  size: number
  description: string
  key: Uint8Array
  nonce: Uint8Array
  /** The hash of the encrypted file. */
  sha256: Uint8Array
}

/** A file for post(), with what a Blob cannot say. Each of its texts has up to 4,096 characters. */
export interface NewFile extends Appearance {
  data: Blob | Uint8Array
  /** Default: the name of a File. */
  name?: string
  /** Default: the type of a Blob, or else application/octet-stream. */
  type?: string
  /** A text for those who cannot see the file. */
  description?: string
}

/** How long the server keeps new messages and their files. 0 means forever. */
export interface Retention {
  seconds: number
  /** Less than `seconds` if the server deletes old ones early when it runs out of space. */
  minSeconds: number
}

/** The files that a device keeps. */
export interface FileUsage {
  files: number
  bytes: number
}

/** Messages that this device cannot show. An imported archive can fill a gap. */
export interface Gap {
  /**
   * Why the messages are missing.
   * - `expired`: the server deleted them before this device read them.
   * - `keysLost`: they were sent while this device did not have the group's keys. Copies can close this gap.
   * - `newDevice`: they were sent to the account before this device existed.
   * - `undecryptable`: they are damaged, or their key is gone.
   * - `untrusted`: the Identity rejected the sender's device.
   * - `unverified`: the sender's device or membership could not be verified for 30 days, or 10,000 of its messages were held.
   * - `restored`: the server was restored from a backup. The gap stays even if their senders repeat them.
   * - `withheld`: a later message of `sender` names them, but the server has not delivered them. The gap is taken
   *   back if they or their deletions arrive.
   */
  reason: 'expired' | 'keysLost' | 'newDevice' | 'undecryptable' | 'untrusted' | 'unverified' | 'restored' | 'withheld'
  /** For `withheld`, the account that has sent them. */
  sender?: string
  /** The first entry of the log that is affected. */
  fromSeq: number
  /** The last one. */
  toSeq: number
  /** For `newDevice`, when the last of them was sent, if that is known. */
  until?: string
  /** The number of stored messages that come before the gap. Show the gap there. */
  position: number
}

export interface ConversationInfo extends Profile {
  /** The conversation's id. */
  id: string
  /** Whether the members and roles are agreed inside MLS. Otherwise the server decides them, and can read the name. */
  protected: boolean
  /** The DIDs of the members. */
  members: string[]
  /** The DIDs of the admins. In a plain conversation, that is the creator. */
  admins: string[]
  /** Who may add, remove, and change the profile. Only a protected conversation has one. */
  policy?: Policy
  /** This device encrypts nothing to these members until there is proof or the user approves them. */
  unconfirmed?: Unconfirmed
  /** The members who have no device in the group. They do not get a message that is sent now. */
  unreachable?: string[]
  /** In a direct conversation, the number of messages that `sendAgain()` would send to the other account's new device. */
  toSendAgain?: number
  /** In a group, the members whose new devices may lack messages of this account. See `offerAgain()`. */
  mayLack?: string[]
  /** Set while the device lacks the current profile. It shows an earlier one or none, until a member passes it on. */
  profileMissing?: true
  /** The ids of the pinned messages, oldest first. The device may lack some. */
  pins?: string[]
  /** Set if the group is for announcements; see `mayPost()`. */
  announce?: true
  /** Set if new members can read earlier messages. Whoever adds a member then shares them. */
  history?: true
  /** The members who may lack messages that you can share as an admin or as their inviter. See shareHistory(). */
  toShareWith?: string[]
  /** Set until this device has sent the share for those whom it has added. It continues after the next open(). */
  sharing?: true
  /** Set for 14 days if this device has joined after messages that may be shared, until it has imported any. */
  awaitsShare?: true
  /** The seconds after which new messages disappear. A change of this device counts as soon as it is queued. */
  timer?: number
  /** The account that has set that timer. */
  timerSetBy?: string
  /**
   * What this device can do in the conversation.
   * - `joining`: it is not in the MLS group yet. Changes wait.
   * - `active`: it can send and receive, or accept the invitation.
   * - `broken`: it cannot join the group. Call `replace()`.
   * - `replaced`: it can only read. The conversation continues in `replacedBy`.
   * - `removed`: the account has left or was removed.
   */
  status: 'joining' | 'active' | 'broken' | 'replaced' | 'removed'
  /** False for an invitation, which shows no messages until `accept()` or `send()`. */
  accepted: boolean
  /**
   * The server reports the invitation as accepted, but this new device has no proof. Once `status` is no longer
   * `joining`, show the members, and call `accept()` if the user knows them. `decline()` is refused, because all
   * devices of the account would leave.
   */
  acceptedElsewhere?: true
  /** The account that has added this one. For a protected invitation, the signer of its welcome, if it has one. */
  invitedBy?: string
  /** The verified inviter, if this device has accepted because of `acceptSubgroups`. */
  acceptedFrom?: string
  /** Whether the conversation is from `direct()`, and has no third account. */
  direct: boolean
  /** The other account of a direct conversation, even if it has left. */
  directWith?: string
  /** The id of the successor, after `replace()`. */
  replacedBy?: string
  /** The id of the predecessor. */
  replaces?: string
  /** Set if the account gets no push notifications for the conversation. */
  muted?: true
  /** Set if mentions still notify while the conversation is muted. */
  exceptMentions?: true
  /** Set from `archive()` until `unarchive()` or, unless the conversation is muted, until its next message. */
  archived?: true
  /** When the account has last archived the conversation. Only `unarchive()` and `mute()` remove it. */
  archivedAt?: string
  /** The number of messages in this device's store. */
  messageCount: number
  /** The number of messages that appear once their sender's device can be verified, and its account is a proven member. */
  held: number
  /** Set while the device reads more than 20 missed entries, or a share of the history. */
  loading?: true
  /** The latest 100 gaps, oldest first. */
  gaps: Gap[]
  /** The number of pending messages, edits, deletions, reactions and votes. Failed ones do not count. */
  unsent?: number
  /** The newest message that is neither deleted nor expired. */
  lastMessage?: LastMessage
  /** The number of messages from other accounts that no device of this account has read, without edits and reactions. */
  unread: number
  /** The ids of the last 20 unseen messages that mention this account, oldest first. An edit can add a read one. */
  unreadMentions?: string[]
  /** When the newest message was sent, or the account has joined. */
  activeAt: string
}

/** Whether a device was removed on its own, or because its account was deleted. */
export type Removal = 'device' | 'account'

export type FileKind = 'image' | 'video' | 'audio'

/** A summary of a message. It contains no generated text, so that an app can show it in any language. */
export interface MessageSummary {
  /** The first 500 characters. */
  text: string
  /** The number of files. */
  files: number
  /** Set if all of them are of one kind. */
  fileKind?: FileKind
  /** Set for a poll, whose question is the first line of the text. */
  poll?: true
  /** The accounts that it mentions. */
  mentions?: string[]
}

export interface LastMessage extends MessageSummary {
  id: string
  sender: string
  at: string
  /** For a copy, when its sender says that it was first sent. */
  firstSentAt?: string
}

/** In a group, up to 20 of your messages from the last 14 days that members' new devices may lack. */
export interface CopyOffer {
  /** The ids of the messages that `sendAgain()` can send, oldest first. Nobody has joined since they were sent. */
  ids: string[]
  /** Those that only postAnew() can repeat, for example because somebody has joined since. None is a poll. */
  anew: string[]
  /** The members whose new devices may lack one of these messages. */
  mayLack: string[]
  /** The members who have joined since one of `anew`, and would read it if it were posted again. */
  newcomers: string[]
}

export interface RemoveDeviceOptions {
  /**
   * Keeps valid what the device has signed, so that offline members still get its messages, and its invitation links
   * keep working. Set it unless the device was lost or stolen. If you learn of that later, remove it again without.
   */
  retire?: boolean
}
