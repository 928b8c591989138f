// Routes each operation of a device to the component that carries it out.
import type { WorkerContext } from '../account/context.js'
import { findReachable } from '../account/invitees.js'
import type { Subscription } from '../account/subscription.js'
import type { WebPush } from '../account/webpush.js'
import { listBlocks } from '../api/blocks.js'
import { Serial } from '../base/serial.js'
import { CatbirdError } from '../base/errors.js'
import type { FileOperations } from '../files/files.js'
import { readPreview } from '../receive/preview.js'
import { skipRecipients } from '../state/sharing.js'
import { countUnsent } from '../state/unsent.js'
import { scanStarts } from '../timeline/search.js'
import type { Timelines } from '../timeline/timelines.js'
import type { TimelineOperations } from '../timeline/types.js'
import { sharedGroupOf } from '../trust/fellows.js'
import { devicesIn, safetyNumberIn } from '../trust/safety.js'
import type { Actors } from './actors.js'
import type { Directs } from './direct.js'
import { importMessages } from './imports.js'
import type { JoinLinks } from './joinlinks.js'
import type { Keeper } from './keeper.js'
import type { Listing } from './listing.js'
import type { Operations } from './operations.js'
import type { People } from './people.js'
import type { Purges } from './purges.js'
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
  purges: Purges
  push: WebPush
  shares: Shares
  subscription: Subscription
  timelines: Timelines
}

/** The caller awaits each result, so an operation may also return or throw at once. */
type Handlers<T> = {
  [M in keyof T]: T[M] extends (...args: infer A) => Promise<infer R> ? (...args: A) => R | Promise<R> : never
}

export const operationsOf = (components: Components): Handlers<Operations> => ({
  ...ofDevice(components),
  ...ofConversations(components),
  ...ofTimelines(components),
  ...ofFiles(components),
  ...ofLinks(components),
  ...ofAccount(components),
})

const ofDevice = ({ context, actors, listing, push, subscription, timelines }: Components) =>
  ({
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
    async loadInbox() {
      await context.connecting
      await listing.loaded()
    },
    async catchUp() {
      const behind = actors.all().filter(({ id, state: { stored } }) => {
        const listed = timelines.follower.histories.get(id)?.counted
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
    subscribePush: registration => push.subscribe(registration),
    unsubscribePush: () => push.unsubscribe(),
    pushSubscribed: () => push.isSubscribed(),
    testPush: () => push.test(),
    readNote: name => context.records.get(`notes/${name}`),
    writeNote: (name, value) =>
      value === undefined ? context.records.delete(`notes/${name}`) : context.records.set(`notes/${name}`, value),
  }) satisfies Partial<Handlers<Operations>>

function ofConversations({ context, actors, directs, listing, people, purges, shares, timelines }: Components) {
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
    change: (convoId, change) => actors.change(convoId, change),
    remembers(convoId, changeId) {
      const { outbox = [], finished = [] } = actors.snapshotOf(convoId) ?? {}
      return [...outbox, ...finished].some(change => change.id === changeId)
    },
    history: (convoId, from) => timelines.stored(convoId, from),
    async forget(convoId) {
      await actors.forgetting.forget(convoId)
      await people.prune()
    },
    accept: convoId => actors.get(convoId).accept(),
    async preview(convoId, knownSeq) {
      const actor = actors.get(convoId)
      // A plain invitation can read its log, but no event announces new messages.
      if (!actor.state.current.locked) await listing.fetch(convoId).then(() => actor.catchUp())
      return readPreview(context, actor.state.stored, knownSeq)
    },
    approve: (convoId, shown) => actors.get(convoId).approve(shown),
    skipSendAgain: (convoId, ids) => actors.get(convoId).skipSendAgain(ids),
    purge: (convoId, did, removes) => purges.start(convoId, did, removes),
    shareHistory: (convoId, dids) => shares.shareWith(convoId, dids),
    skipShareHistory: convoId => actors.get(convoId).update(() => skipRecipients()),
    unsharedPins: convoId => shares.unsharedPins(convoId),
    inviter: convoId => actors.get(convoId).inviter(),
    markRead: (convoId, seq, seen) => timelines.markRead(convoId, seq, seen),
    typing(convoId) {
      const { state, mayEncrypt } = actors.get(convoId)
      return sendTyping(context, state.current, mayEncrypt)
    },
    mute: (convoId, muted, exceptMentions) =>
      setPreference(muted ? 'muteConvo' : 'unmuteConvo', convoId, exceptMentions),
    archive: (convoId, archived) => setPreference(archived ? 'archiveConvo' : 'unarchiveConvo', convoId),
    direct: did => directs.find(did),
    async sharedGroup(convoId) {
      const all = actors.all().map(({ state }) => state.current)
      return (await sharedGroupOf(context, actors.get(convoId).state.current, all))?.info.id
    },
    memberDevices: (convoId, did) => devicesIn(context, actors.get(convoId).state.current, did),
    safetyNumber: (convoId, did) => safetyNumberIn(context, actors.get(convoId).state.current, did),
  } satisfies Partial<Handlers<Operations>>
}

function ofTimelines(components: Components): Handlers<TimelineOperations> {
  const { actors, timelines } = components
  return {
    post: (convoId, changeId, message, named) => timelines.post(convoId, changeId, message, named),
    earlierPost: (convoId, changeId) => timelines.earlierPost(convoId, changeId),
    async discardPost(convoId, changeId) {
      const { state, outbox } = actors.get(convoId)
      const failed = state.current.failed.find(change => change.id === changeId)
      if (failed) await outbox.discard(failed)
    },
    async act(convoId, changeId, action) {
      if (action.kind === 'close') action = { ...action, hasReadAll: await actors.get(convoId).readToEnd(true) }
      return timelines.act(convoId, changeId, action)
    },
    setTimer: (convoId, changeId, seconds) => timelines.setTimer(convoId, changeId, seconds),
    offerAgain: (convoId, ids) => timelines.offerAgain(convoId, ids),
    invitees: convoId => timelines.invitees(convoId),
    hasAllVotes: async (convoId, id) => timelines.hasAllVotes(convoId, id, await actors.get(convoId).readToEnd()),
    needsBackup: convoId => timelines.needsBackup(convoId),
    messagesOf: (convoId, did) => timelines.messagesOf(convoId, did),
    departures: convoId => timelines.departures(convoId),
    erasedPins: convoId => timelines.erasedPins(convoId),
    newcomers: (convoId, id) => timelines.newcomers(convoId, id),
    timeline(convoId, query) {
      actors.noteShown(convoId)
      return timelines.slice(convoId, query)
    },
    entry: (convoId, id) => timelines.entry(convoId, id),
    nextMessage: (all, busy, members) => timelines.cursors.next(all, busy, members),
    messageAfter: (message, all) => timelines.cursors.after(message, all),
    messageHandled: message => timelines.cursors.handled(message),
    reviewMembers: () => timelines.passages.review(),
    scanStarts: () => scanStarts(timelines.follower.histories.values()),
    scan: scan => timelines.scan(scan),
    reportMessage: (convoId, id, reason, text, reaction) => timelines.report(convoId, id, reason, text, reaction),
    clearHistory: convoId => timelines.clear(convoId),
    exportMessages: (convoId, cursor, disappearing) => timelines.export(convoId, cursor, disappearing),
    outline: ({ convoId }) => timelines.outline(convoId),
    exportBlock: ({ convoId, block: { from, until }, cursor = [from.page, from.position, 0, 0].join('.') }) =>
      timelines.export(convoId, cursor, false, until),
    importMessages: (conversation, messages) => importMessages(components, conversation, messages),
  }
}

const ofFiles = ({ keeper }: Components): Handlers<FileOperations> => ({
  keepFile: (file, bytes, reserveMs) => keeper.keep(file, bytes, reserveMs),
  readFile: (file, index, claim) => keeper.readPiece(file, index, claim),
  unreserveFiles: files => keeper.unreserve(files),
  fileUsage: convoId => keeper.usage(convoId),
  freeFiles: convoId => keeper.free(convoId),
})

const ofLinks = ({ links, shares }: Components) =>
  ({
    link: convoId => links.link(convoId),
    turnOffLinks: (convoId, all) => links.turnOff(convoId, all),
    joinRequests: all => links.requests(all),
    letIn: (convoId, changeId, dids, all) => shares.after(convoId, () => links.letIn(convoId, changeId, dids, all)),
    refuse: (convoId, did) => links.refuse(convoId, did),
    askToJoin: link => links.ask(link),
    ownJoinRequests: ended => links.asked(ended),
    formerMembers: (convoId, dids) => links.formerMembers(convoId, dids),
    privateService: () => links.privateService(),
    linkName: convoId => links.nameOf(convoId),
  }) satisfies Partial<Handlers<Operations>>

function ofAccount({ context, actors, directs, people }: Components) {
  const { api, registration } = context
  const blocks = new Serial()
  return {
    person: (did, refresh) => people.get(did, refresh),
    strangerName: did => people.strangerName(did),
    reachable: dids => findReachable(context, dids),
    async block(did) {
      await blocks.run(() => api.call('blockAccount', { did }))
      await directs.end(did)
    },
    async unblock(did) {
      await blocks.run(() => api.call('unblockAccount', { did }))
    },
    blocks: () => listBlocks(api),
    createUpload: input => (input.backupId ? api.background() : api).call('createUpload', input),
    getDownload: input => api.call('getDownload', input),
    async deleteUpload(input) {
      await api.call('deleteUpload', input)
    },
    async retention() {
      await api.session.accessToken()
      return api.session.retention
    },
    getBackups: input => api.call('getBackups', input),
    putBackup: input => api.background().call('putBackup', input),
    deleteBackup: input => api.call('deleteBackup', input),
    async createHistoryRequest(input) {
      await api.call('getDevices', {}) // Renews the session, which has the features.
      if (!api.session.features.includes('historyTransfer'))
        throw new CatbirdError('UploadsDisabled', 'the server cannot transfer history: it stores no files')
      await api.call('createHistoryRequest', input)
    },
    getHistoryRequests: () => api.call('getHistoryRequests', {}),
    async updateHistoryRequest(input) {
      await api.call('updateHistoryRequest', input)
    },
    async deleteHistoryRequest(input) {
      await api.call('deleteHistoryRequest', input)
    },
    devices: async () => (await registration.account.listDevices()).map(device => device.deviceId),
    listDevices: () => registration.account.listDevices(),
    async removeDevice(deviceId, retire = false) {
      try {
        await registration.removeDevice(deviceId, { retire })
      } finally {
        for (const actor of actors.all()) actor.doubtDevices()
      }
    },
  } satisfies Partial<Handlers<Operations>>
}
