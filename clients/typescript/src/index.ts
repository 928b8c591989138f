export { Catbird, type Events } from './catbird.js'
export type { Draft } from './content/compose.js'
export type { Typed } from './content/meaning.js'
export type { Conversation } from './conversation.js'
export type * from './engine.js'
export { CatbirdError, type ClientErrorCode, type ErrorCode } from './errors.js'
export type { Attachment } from './files/attachment.js'
export type { UploadOptions } from './files/files.js'
export type { TransferOptions } from './files/transfer.js'
export * from './identity.js'
export { indexedDBStore, memoryStore, type OpenStore, type Store } from './store.js'
export type { LastMessage, MessageEntry, Timeline, TimelineEntry, TimelineOptions } from './timeline/types.js'
export { tsMls } from './tsmls.js'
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
} from './types.js'
