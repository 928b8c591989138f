// Routes each operation of a device to the component that carries it out.
import type { WorkerContext } from '../account/context.js'
import { findReachable } from '../account/invitees.js'
import type { Subscription } from '../account/subscription.js'
import type { WebPush } from '../account/webpush.js'
import { listBlocks } from '../api/blocks.js'
import type { Input } from '../api/http.js'
import { Serial } from '../base/serial.js'
import { CatbirdError } from '../base/errors.js'
import type { FileOperations } from '../files/files.js'
import type { Block } from '../messages/blocks.js'
import type { PushRegistration } from '../model/push.js'
import type { Change } from '../model/changes.js'
import type { ArchivedConversation } from '../model/internal.js'
import type { Unconfirmed } from '../model/types.js'
import { readPreview } from '../receive/preview.js'
import { skipRecipients } from '../state/sharing.js'
import { purgedUntil } from '../state/steps.js'
import { countUnsent } from '../state/unsent.js'
import { scanStarts } from '../timeline/search.js'
import type { Timelines } from '../timeline/timelines.js'
import type { Action, Archived, Handled, Query } from '../timeline/types.js'
import { sharedGroupOf } from '../trust/fellows.js'
import { devicesIn, safetyNumberIn } from '../trust/safety.js'
import type { Actors } from './actors.js'
import type { Directs } from './direct.js'
import { importMessages } from './imports.js'
import type { JoinLinks } from './joinlinks.js'
import type { Keeper } from './keeper.js'
import type { Listing } from './listing.js'
import type { People } from './people.js'
import type { Shares } from './shares.js'
import { sendTyping } from './typing.js'

export interface Components {
  context: WorkerContext
  actors: Actors
  directs: Directs
  keeper: Keeper
  links: JoinLinks
  listing: Listing
  people: People
  push: WebPush
  shares: Shares
  subscription: Subscription
  timelines: Timelines
}

/** Returns the table of operations, from which their types derive. An operation may also return or throw at once. */
export const operationsOf = (components: Components) => ({
  ...ofDevice(components),
  ...ofConversations(components),
  ...ofTimelines(components),
  ...ofFiles(components),
  ...ofLinks(components),
  ...ofAccount(components),
})

const ofDevice = ({ context, actors, listing, push, subscription, timelines }: Components) => ({
  /** Emits the state of the connection and of all conversations. */
  announce() {
    for (const actor of actors.all()) actor.state.announce()
    for (const { id: convoId } of actors.all()) context.emit({ kind: 'timeline', convoId })
    context.emit({ kind: 'online', online: context.online })
    const { signedOut, removed } = context.api.session
    context.emit({ kind: 'signedOut', signedOut, removed })
  },
  reconnect() {
    subscription.restart()
  },
  /** Waits until all conversations that the server lists have been announced to the app. */
  async loadInbox() {
    await context.connecting
    await listing.loaded()
  },
  /** Waits until the device has read what the server has listed, but not for long. */
  async catchUp() {
    const behind = actors.all().filter(({ id, state: { stored } }) => {
      const listed = timelines.follower.scrollbacks.get(id)?.counted
      return listed && (listed.lastSeq > stored.seq || !stored.group)
    })
    await Promise.all(behind.map(actor => actor.catchUpAndJoin()))
  },
  async countUnsent() {
    await context.lifetime.saved()
    return actors.all().reduce((sum, { state }) => sum + countUnsent(state.current), 0)
  },
  windUp: () => actors.windUp(),
  async sendDeletions() {
    await context.lifetime.saved()
    await Promise.all(actors.all().map(actor => actor.deletionsSent()))
  },
  pushKey: () => push.key(),
  subscribePush: (registration: PushRegistration) => push.subscribe(registration),
  unsubscribePush: () => push.unsubscribe(),
  pushSubscribed: () => push.isSubscribed(),
  testPush: () => push.test(),
  /** Notes hold the state of transfers, imports and the backup. Writing undefined deletes one. */
  readNote: (name: string) => context.records.get(`notes/${name}`),
  writeNote: (name: string, value: unknown) =>
    value === undefined ? context.records.delete(`notes/${name}`) : context.records.set(`notes/${name}`, value),
})

function ofConversations({ context, actors, directs, listing, people, shares, timelines }: Components) {
  // Concurrent requests could overtake each other.
  const preferences = new Serial()
  async function setPreference(
    method: `${'' | 'un'}${'mute' | 'archive'}Convo`,
    convoId: string,
    exceptMentions = false,
  ) {
    await preferences.run(() => context.api.call(method, { convoId, ...(exceptMentions && { exceptMentions }) }))
    await listing.fetch(convoId)
  }
  return {
    change: (convoId: string, change: Change) => actors.change(convoId, change),
    /** Reports whether a change is queued, or its outcome is still known. */
    remembers(convoId: string, changeId: string) {
      const { outbox = [], finished = [] } = actors.snapshotOf(convoId) ?? {}
      return [...outbox, ...finished].some(change => change.id === changeId)
    },
    stored: (convoId: string, from: number) => timelines.stored(convoId, from),
    async forget(convoId: string) {
      await actors.forgetting.forget(convoId)
      await people.prune()
    },
    accept: (convoId: string) => actors.get(convoId).accept(),
    /** Returns undefined if the log still ends at `knownSeq`. */
    async preview(convoId: string, knownSeq?: number) {
      const actor = actors.get(convoId)
      // A plain invitation can read its log, but no event announces new messages.
      if (!actor.state.current.locked) await listing.fetch(convoId).then(() => actor.catchUp())
      return readPreview(context, actor.state.stored, knownSeq)
    },
    approve: (convoId: string, shown: Unconfirmed) => actors.get(convoId).approve(shown),
    skipSendAgain: (convoId: string, ids?: string[]) => actors.get(convoId).skipSendAgain(ids),
    /** Deletes what an account has written so far. With `leaves`, this account then leaves. */
    purge(convoId: string, id: string, did: string, leaves: boolean) {
      const { state } = actors.get(convoId)
      const until = purgedUntil(state.current, state.now())
      return actors.change(convoId, { kind: 'purge', id, did, until, next: leaves ? [{ kind: 'leave' }] : [] })
    },
    shareHistory: (convoId: string, dids: string[]) => shares.shareWith(convoId, dids),
    skipShareHistory: (convoId: string) => actors.get(convoId).update(() => skipRecipients()),
    unsharedPins: (convoId: string) => shares.unsharedPins(convoId),
    inviter: (convoId: string) => actors.get(convoId).inviter(),
    markRead: timelines.markRead.bind(timelines),
    typing(convoId: string) {
      const { state, mayEncrypt } = actors.get(convoId)
      return sendTyping(context, state.current, mayEncrypt)
    },
    mute: (convoId: string, muted: boolean, exceptMentions?: boolean) =>
      setPreference(muted ? 'muteConvo' : 'unmuteConvo', convoId, exceptMentions),
    archive: (convoId: string, archived: boolean) =>
      setPreference(archived ? 'archiveConvo' : 'unarchiveConvo', convoId),
    direct: (did: string) => directs.find(did),
    /** Returns the id of a group that the sender of a direct invitation is in. */
    async sharedGroup(convoId: string) {
      const all = actors.all().map(({ state }) => state.current)
      return (await sharedGroupOf(context, actors.get(convoId).state.current, all))?.info.id
    },
    memberDevices: (convoId: string, did: string) => devicesIn(context, actors.get(convoId).state.current, did),
    safetyNumber: (convoId: string, did: string) => safetyNumberIn(context, actors.get(convoId).state.current, did),
  }
}

function ofTimelines(components: Components) {
  const { actors, timelines } = components
  return {
    ...timelines.queries(),
    post: timelines.post.bind(timelines),
    earlierPost: timelines.earlierPost.bind(timelines),
    async discardPost(convoId: string, changeId: string) {
      const { state, outbox } = actors.get(convoId)
      const failed = state.current.failed.find(change => change.id === changeId)
      if (failed) await outbox.discard(failed)
    },
    async act(convoId: string, changeId: string, action: Action) {
      if (action.kind === 'close') {
        const isRead = await actors.get(convoId).readToEnd(true)
        action = { ...action, hasReadAll: await timelines.hasAllVotes(convoId, action.target, isRead) }
      }
      return timelines.act(convoId, changeId, action)
    },
    setTimer: timelines.setTimer.bind(timelines),
    activePins: timelines.activePins.bind(timelines),
    invitees: timelines.invitees.bind(timelines),
    hasAllVotes: async (convoId: string, id: string) =>
      timelines.hasAllVotes(convoId, id, await actors.get(convoId).readToEnd()),
    newcomers: timelines.newcomers.bind(timelines),
    timeline(convoId: string, query: Query) {
      actors.noteShown(convoId)
      return timelines.slice(convoId, query)
    },
    /** Skips the conversations in `busy`. After undefined, an event `info` says when to ask again. */
    nextMessage: (all: boolean, busy?: string[], members?: boolean) => timelines.cursors.next(all, busy, members),
    messageAfter: (message: Handled, all: boolean) => timelines.cursors.after(message, all),
    messageHandled: (message: Handled) => timelines.cursors.handled(message),
    reviewMembers: () => timelines.passages.review(),
    scanStarts: () => scanStarts(timelines.follower.scrollbacks.values()),
    scan: timelines.scan.bind(timelines),
    reportMessage: timelines.report.bind(timelines),
    clearHistory: timelines.clear.bind(timelines),
    exportMessages: timelines.export.bind(timelines),
    // These two take the id in an object, so that the conversation does not count as viewed.
    outline: ({ convoId }: { convoId: string }) => timelines.outline(convoId),
    exportBlock({ convoId, block: { from, until }, cursor }: { convoId: string; block: Block; cursor?: string }) {
      return timelines.export(convoId, cursor ?? [from.page, from.position, 0, 0].join('.'), false, until)
    },
    importMessages: (conversation: ArchivedConversation, messages: Archived[]) =>
      importMessages(components, conversation, messages),
  }
}

const ofFiles = ({ keeper }: Components): FileOperations => ({
  keepFile: (file, bytes, reserveMs) => keeper.keep(file, bytes, reserveMs),
  readFile: (file, index, claim) => keeper.readPiece(file, index, claim),
  unreserveFiles: files => keeper.unreserve(files),
  fileUsage: convoId => keeper.usage(convoId),
  freeFiles: convoId => keeper.free(convoId),
})

const ofLinks = ({ actors, links, shares }: Components) => ({
  link: (convoId: string) => links.link(convoId),
  turnOffLinks: (convoId: string, all?: boolean) => links.turnOff(convoId, all),
  joinRequests: (all?: boolean) => links.requests(all),
  /** Returns the accounts that could not be added. */
  async letIn(convoId: string, id: string, dids: string[], all: boolean) {
    const { state } = actors.get(convoId)
    // With `asOf`, an account is not added if the device reads its removal after this point.
    const asOf = { time: state.current.rosterLog?.now ?? 0, present: [] }
    await shares.after(convoId, () => actors.change(convoId, { kind: 'letIn', id, dids, all, asOf }))
    return state.current.finished.find(change => change.id === id)?.leftOut ?? []
  },
  refuse: (convoId: string, did: string) => links.refuse(convoId, did),
  askToJoin: links.ask.bind(links),
  withdrawJoinRequest: links.withdraw.bind(links),
  ownJoinRequests: (ended?: boolean) => links.asked(ended),
  formerMembers: (convoId: string, dids: string[]) => links.formerMembers(convoId, dids),
  privateService: () => links.privateService(),
  linkName: (convoId: string) => links.nameOf(convoId),
})

function ofAccount({ context, actors, directs, people }: Components) {
  const { api, registration } = context
  const blocks = new Serial()
  return {
    person: (did: string, refresh?: boolean) => people.get(did, refresh),
    strangerName: (did: string) => people.strangerName(did),
    reachable: (dids: string[]) => findReachable(context, dids),
    async block(did: string) {
      await blocks.run(() => api.call('blockAccount', { did }))
      await directs.end(did)
    },
    async unblock(did: string) {
      await blocks.run(() => api.call('unblockAccount', { did }))
    },
    blocks: () => listBlocks(api),
    createUpload: (input: Input<'createUpload'>) =>
      (input.backupId ? api.background() : api).call('createUpload', input),
    getDownload: (input: Input<'getDownload'>) => api.call('getDownload', input),
    deleteUpload: (input: Input<'deleteUpload'>) => api.call('deleteUpload', input),
    async retention() {
      await api.session.accessToken()
      return api.session.retention
    },
    getBackups: (input: Input<'getBackups'>) => api.call('getBackups', input),
    putBackup: (input: Input<'putBackup'>) => api.background().call('putBackup', input),
    deleteBackup: (input: Input<'deleteBackup'>) => api.call('deleteBackup', input),
    async createHistoryRequest(input: Input<'createHistoryRequest'>) {
      await api.call('getDevices', {}) // Renews the session, which has the features.
      if (!api.session.features.includes('historyTransfer'))
        throw new CatbirdError('UploadsDisabled', 'the server cannot transfer history: it stores no files')
      await api.call('createHistoryRequest', input)
    },
    getHistoryRequests: () => api.call('getHistoryRequests', {}),
    updateHistoryRequest: (input: Input<'updateHistoryRequest'>) => api.call('updateHistoryRequest', input),
    deleteHistoryRequest: (input: Input<'deleteHistoryRequest'>) => api.call('deleteHistoryRequest', input),
    devices: async () => (await registration.account.listDevices()).map(device => device.deviceId),
    listDevices: () => registration.account.listDevices(),
    async removeDevice(deviceId: string, retire = false) {
      try {
        await registration.removeDevice(deviceId, { retire })
      } finally {
        for (const actor of actors.all()) actor.doubtDevices()
      }
    },
  }
}
