import type { Input, Output } from '../api/http.js'
import type { FileOperations } from '../files/files.js'
import type { JoinLink, JoinRequest, OwnJoinRequest, PrivateService } from '../model/joining.js'
import type { Person } from '../model/person.js'
import type { Previewed } from '../model/preview.js'
import type { PushOutcome, PushRegistration } from '../model/push.js'
import type { Change, DeviceInfo, MemberDevice, Retention, Unconfirmed } from '../model/types.js'
import type { Item } from '../state/snapshot.js'
import type { TimelineOperations } from '../timeline/types.js'

/** The operations of a device. Each can be repeated safely when another tab takes over. */
export interface Operations extends TimelineOperations, FileOperations {
  /** Emits the state of the connection and of all conversations. */
  announce(): Promise<void>
  reconnect(): Promise<void>
  /** Waits until all conversations that the server lists have been announced to the app. */
  loadInbox(): Promise<void>
  /** Waits until the device has read what the server has listed, but not for long. */
  catchUp(): Promise<void>
  change(convoId: string, change: Change): Promise<void>
  /** Reports whether a change is queued, or its outcome is still known. */
  remembers(convoId: string, changeId: string): Promise<boolean>
  history(convoId: string, from: number): Promise<Item[]>
  forget(convoId: string): Promise<void>
  accept(convoId: string): Promise<void>
  /** Returns undefined if the log still ends at `knownSeq`. */
  preview(convoId: string, knownSeq?: number): Promise<Previewed | undefined>
  person(did: string, refresh?: boolean): Promise<Person>
  strangerName(did: string): Promise<string | undefined>
  approve(convoId: string, shown: Unconfirmed): Promise<void>
  skipSendAgain(convoId: string, ids?: string[]): Promise<void>
  /** Deletes the messages of an account. With `removes`, its removal has just been queued. */
  purge(convoId: string, did: string, removes: boolean): Promise<void>
  shareHistory(convoId: string, dids: string[]): Promise<boolean>
  skipShareHistory(convoId: string): Promise<void>
  unsharedPins(convoId: string): Promise<string[]>
  countUnsent(): Promise<number>
  /** Finishes the queued changes, and stores the bookmarks that are not due yet. */
  windUp(): Promise<void>
  /** Waits for the queued deletions, for as long as they make progress. */
  sendDeletions(): Promise<void>
  /** Returns the account that has added this one, according to the server. */
  inviter(convoId: string): Promise<string | undefined>
  markRead(convoId: string, seq?: number, seen?: string[]): Promise<void>
  typing(convoId: string): Promise<void>
  createUpload(input: Input<'createUpload'>): Promise<Output<'createUpload'>>
  getDownload(input: Input<'getDownload'>): Promise<Output<'getDownload'>>
  deleteUpload(input: Input<'deleteUpload'>): Promise<void>
  retention(): Promise<Retention | undefined>
  getBackups(input: Input<'getBackups'>): Promise<Output<'getBackups'>>
  putBackup(input: Input<'putBackup'>): Promise<unknown>
  deleteBackup(input: Input<'deleteBackup'>): Promise<unknown>
  block(did: string): Promise<void>
  unblock(did: string): Promise<void>
  blocks(): Promise<string[]>
  mute(convoId: string, muted: boolean, exceptMentions?: boolean): Promise<void>
  archive(convoId: string, archived: boolean): Promise<void>
  pushKey(): Promise<string>
  subscribePush(registration: PushRegistration): Promise<void>
  unsubscribePush(): Promise<void>
  pushSubscribed(): Promise<boolean>
  testPush(): Promise<PushOutcome>
  /** Returns the id of the direct conversation with an account. */
  direct(did: string): Promise<string>
  reachable(dids: string[]): Promise<string[]>
  /** Returns the id of a group that the sender of a direct invitation is in. */
  sharedGroup(convoId: string): Promise<string | undefined>
  link(convoId: string): Promise<{ secret: string; expiresAt: number; full?: true }>
  turnOffLinks(convoId: string, all?: boolean): Promise<void>
  joinRequests(all?: boolean): Promise<JoinRequest[]>
  letIn(convoId: string, changeId: string, dids: string[], all?: boolean): Promise<void>
  refuse(convoId: string, did: string): Promise<void>
  askToJoin(link: JoinLink): Promise<string | undefined>
  /** Returns those of the accounts that the server or the roster has as former members. */
  formerMembers(convoId: string, dids: string[]): Promise<string[]>
  privateService(): Promise<PrivateService | undefined>
  linkName(convoId: string): Promise<string | undefined>
  ownJoinRequests(ended?: boolean): Promise<OwnJoinRequest[]>
  createHistoryRequest(input: Input<'createHistoryRequest'>): Promise<void>
  getHistoryRequests(): Promise<Output<'getHistoryRequests'>>
  updateHistoryRequest(input: Input<'updateHistoryRequest'>): Promise<void>
  deleteHistoryRequest(input: Input<'deleteHistoryRequest'>): Promise<void>
  /** Notes hold the state of transfers, imports and the backup. Writing undefined deletes one. */
  readNote(name: string): Promise<unknown>
  writeNote(name: string, value: unknown): Promise<void>
  devices(): Promise<string[]>
  listDevices(): Promise<DeviceInfo[]>
  removeDevice(deviceId: string, retire?: boolean): Promise<void>
  memberDevices(convoId: string, did: string): Promise<MemberDevice[]>
  safetyNumber(convoId: string, did: string): Promise<string>
}

export type Result<M extends keyof Operations> = Awaited<ReturnType<Operations[M]>>

/** A device in this process or in another tab. */
export interface Backend {
  call<M extends keyof Operations>(method: M, ...args: Parameters<Operations[M]>): Promise<Result<M>>
  close(): Promise<void>
}
