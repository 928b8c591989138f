export { routeInLink } from './atproto/applink.js'
export { accountInLink, chatLink } from './atproto/chatlink.js'
export { readJoinLink } from './atproto/joinlink.js'
export { checkLink } from './client/checklink.js'
export { repositoryIdentity, type DeviceRecord, type RepositoryOptions } from './atproto/repository.js'
export { Catbird, type Events, type SearchResult } from './client/catbird.js'
export type { HandlerOptions, MemberHandler, MessageHandler } from './client/handler.js'
export { inviteEach } from './client/inviteeach.js'
export type { NewMessage, NewMessageOptions } from './client/incoming.js'
export type { MemberEvent } from './client/members.js'
export type { SearchOptions } from './client/search.js'
export { MAX_FILES } from './content/attachment.js'
export { findMatches, type Match } from './content/match.js'
export { findMentions, MAX_MENTIONS, showsMention, type Mention } from './content/mentions.js'
export { countVotes, newPoll, readPoll, totalsOf, type NewPoll, type Poll } from './content/poll.js'
export { MAX_POLL_LINE, MAX_POLL_OPTIONS } from './content/poll.js'
export { may } from './protection/extension.js'
export { MAX_PINS, mayPost, maySetTimer } from './protection/extras.js'
export { summarize } from './content/summary.js'
export type { Draft } from './content/compose.js'
export { emojiKey } from './content/emoji.js'
export type { Conversation, WriteOptions } from './client/conversation.js'
export { subscribeInBrowser } from './client/pushmanager.js'
export type * from './mls/engine.js'
export { CatbirdError, type ClientErrorCode, type ErrorCode } from './base/errors.js'
export { mediaKindOf, type MediaKind } from './media/kind.js'
export { removeMetadata } from './media/metadata.js'
export {
  prepareGroupPicture,
  preparePicture,
  prepareProfilePicture,
  prepareVideo,
  type PreparedFile,
} from './media/prepare.js'
export type { UploadOptions } from './files/files.js'
export type { TransferOptions } from './files/transfer.js'
export { trustOnFirstUse, type Identity, type IdentityLookup, type IdentityStore } from './model/identity.js'
export { browserName, readBrowserName } from './model/browsername.js'
export type { JoinLink, JoinRequest, LinkStatus, OwnJoinRequest, PrivateService, SharedLink } from './model/joining.js'
export { toDisplayName, type Person, type PublicProfile } from './model/person.js'
export type { InvitationPreview, UnverifiedMessage } from './model/preview.js'
export type { PushOptions, PushOutcome, PushSubscriptionData } from './model/push.js'
export { indexedDBStore } from './store/indexeddb.js'
export { sqliteStore, type SqliteConnection, type SqliteDriver } from './store/sqlite.js'
export { memoryStore, type OpenStore, type Store } from './store/store.js'
export type { Departure, MessageEntry, Timeline, TimelineEntry, TimelineOptions } from './timeline/types.js'
export { tsMls } from './mls/tsmls.js'
export type {
  Appearance,
  Attachment,
  Custom,
  FileUsage,
  Retention,
  FileKind,
  LastMessage,
  MessageContent,
  MessageSummary,
  NewFile,
  Typed,
  CopyOffer,
  CreateOptions,
  Permission,
  Picture,
  Policy,
  Profile,
  ProfileChange,
  Protection,
  Unconfirmed,
  AccountOptions,
  ConversationInfo,
  DeviceInfo,
  RemoveDeviceOptions,
  Gap,
  MemberDevice,
  Message,
  NewDevice,
  Options,
} from './model/types.js'
