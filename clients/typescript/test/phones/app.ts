// The app under test, which is the same in each runtime. It uses the packed client.
import { Catbird, repositoryIdentity, sqliteStore, type Conversation, type Events, type Options } from '@catbird/client'
import * as archive from '@catbird/client/archive'
import { optionsFor } from '@catbird/client/atproto'
import * as push from '@catbird/client/push'
import type { Host } from './host.js'
import type { Wire } from './wire.js'

declare const wire: Wire<Host>

let options: Options
let me: Catbird
let chat: Conversation
let receiver: push.PushReceiver
let request: archive.OwnHistoryRequest

function until<T>(event: keyof Events, find: () => T | undefined | false | Promise<T | undefined>): Promise<T> {
  return new Promise((resolve, reject) => {
    const check = async () => {
      const found = await find()
      if (!found) return
      off()
      resolve(found)
    }
    const off = me.on(event, () => check().catch(reject))
    check().catch(reject)
  })
}

const entryOf = (id: string) => until('timeline', () => chat.entry(id))
const fileOf = async (id: string) => (await entryOf(id)).files[0]!

const commands = {
  /** `pds` is also the PLC directory. */
  async open(service: string, pds: string, did: string, deviceId: string) {
    const identity = repositoryIdentity({
      plcDirectory: pds,
      allowLocalhost: true,
      putRecord: ({ repo, rkey, record }) => wire.call('putRecord', repo, rkey, record),
    })
    const store = sqliteStore('catbird.db', async name => {
      const id = await wire.call('openDatabase', name)
      return {
        query: (sql, parameters) => wire.call('query', id, sql, parameters),
        close: () => wire.call('closeDatabase', id),
      }
    })
    const storeKey = crypto.getRandomValues(new Uint8Array(32))
    const agent = { did, fetchHandler: () => Promise.reject(new Error('the test has its own tokens')) }
    const given = await optionsFor(agent, { service, deviceId, identity, storeKey, store })
    options = { ...given, token: () => wire.call('token', did) }
    await commands.reopen()
  },
  async reopen() {
    me = await Catbird.open(options)
    me.on('error', error => error.temporary || wire.call('log', `${error.code}: ${String(error.stack)}`))
    await until('online', () => me.online)
  },
  close: () => me.close(),
  reconnect: () => me.reconnect(),

  create: async (members: string[]) => (chat = await me.create({ name: 'Climbing', members })).id,
  async join(id: string) {
    chat = await until('change', () => me.conversations().find(c => c.id === id && c.info.status === 'active'))
    await chat.accept()
  },
  post: (text: string) => chat.post(text),
  react: (id: string, emoji: string) => chat.react(id, emoji),
  read: async (id: string) => (await entryOf(id)).text,
  async timeline() {
    const timeline = await chat.timeline()
    timeline.close()
    return timeline.entries.flatMap(entry => (entry.kind === 'message' ? [entry.text] : []))
  },
  async search(query: string) {
    const texts = []
    for await (const { entry } of me.search(query)) texts.push(entry.text)
    return texts
  },

  /** It overwrites the bytes at once, as an app that reuses a buffer does. */
  postFile(data: Uint8Array, name: string) {
    const posted = chat.post({ files: [{ data, name }] })
    data.fill(0)
    return posted
  },
  postBlob: async (text: string) => chat.post({ files: [await chat.upload(new Blob([text]))] }),
  forward: (id: string) => chat.forward(id, chat),
  download: async (id: string) => (await chat.download(await fileOf(id))).size,
  downloadBytes: async (id: string) => chat.downloadBytes(await fileOf(id)),

  async exportHistory() {
    const code = archive.newRecoveryCode()
    const chunks: Uint8Array[] = []
    const file = new WritableStream<Uint8Array>({ write: chunk => void chunks.push(chunk) })
    await archive.exportHistory(me, code, { files: true }).pipeTo(file)
    return { code, chunks }
  },
  exportToResponse: async () => (await new Response(archive.exportHistory(me, archive.newRecoveryCode())).blob()).size,
  importHistory: (bytes: Uint8Array, code: string) => archive.importHistory(me, bytes, code),
  /** Reads a stream of the kind that expo-file-system returns. */
  importStream(bytes: Uint8Array, code: string) {
    const start = (controller: ReadableByteStreamController) => {
      controller.enqueue(new Uint8Array(bytes))
      controller.close()
    }
    return archive.importHistory(me, () => new ReadableStream({ type: 'bytes', start }), code)
  },
  requestHistory: async () => void (request = await archive.requestHistory(me)),
  transferCode: async () => (await request.code()).code,
  confirmTransfer: () => request.confirm(),
  exportAccount: async () => new Response(await me.exportAccount()).text(),

  async newPushKeys() {
    receiver = await push.newPushReceiver()
    return receiver.keys
  },
  subscribePush: async (endpoint: string) =>
    me.subscribePush({ endpoint, keys: receiver.keys }, { serverKey: await me.pushKey() }),
  async readPush(body: string) {
    const decrypted = await push.decryptPush(receiver, body)
    return decrypted && push.readPush(options, decrypted)
  },

  verify(did: string) {
    const lookup = { get: async () => undefined, set: async () => {} }
    return options.identity.verify({ did, deviceId: 'laptop', signatureKey: new Uint8Array(32) }, lookup)
  },
}

export type Commands = typeof commands

Object.assign(wire.functions, commands)
void wire.call('ready')
