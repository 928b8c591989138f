export { Catbird, type Events } from './client/catbird.js'
export type { Draft } from './content/compose.js'
export type { Typed } from './content/meaning.js'
export type { Conversation } from './client/conversation.js'
export type * from './mls/engine.js'
export { CatbirdError, type ClientErrorCode, type ErrorCode } from './base/errors.js'
export type { Attachment } from './content/attachment.js'
export type { UploadOptions } from './files/files.js'
export type { TransferOptions } from './files/transfer.js'
export * from './model/identity.js'
export { indexedDBStore, memoryStore, type OpenStore, type Store } from './store/store.js'
export type { LastMessage, MessageEntry, Timeline, TimelineEntry, TimelineOptions } from './timeline/types.js'
export { tsMls } from './mls/tsmls.js'
export type {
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
  Gap,
  MemberDevice,
  Message,
  NewDevice,
  Options,
} from './model/types.js'
