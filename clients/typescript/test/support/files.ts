import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import type { Attachment, Conversation, MessageEntry, Store } from '@catbird/client'
import { Deferred } from '../../src/base/async.js'
import { copyableStore, methodOf } from './clients.js'
import { messagesIn, when } from './timeline.js'

const PATIENCE = Number(process.env.PATIENCE ?? 60_000)

export const photo = (size = 2000, name = 'photo.png') => new File([randomBytes(size)], name, { type: 'image/png' })

export async function assertContent(chat: Conversation, file: Attachment | undefined, expected: Blob): Promise<void> {
  assert.ok(file)
  const [found, wanted] = [await (await chat.download(file)).arrayBuffer(), await expected.arrayBuffer()]
  assert.ok(Buffer.from(found).equals(Buffer.from(wanted)), 'the content differs')
}

/** Returns a store that refuses the writes for which `fits` returns false. Its `until` checks after each change. */
export function limitedStore(fits: (key: string, value: Uint8Array) => boolean | Promise<boolean> = () => true) {
  const inner = copyableStore()
  let changed = new Deferred()
  const notify = () => {
    changed.resolve()
    changed = new Deferred()
  }
  const open: Store['open'] = async () => {
    const opened = await inner.open()
    return {
      ...opened,
      async set(key, value) {
        if (!(await fits(key, value))) throw new Error('the disk is full')
        await opened.set(key, value).then(notify)
      },
      delete: key => opened.delete(key).then(notify),
    }
  }
  return {
    ...inner,
    open,
    /** The keys of the records that concern files. */
    fileKeys: () => [...inner.values.keys()].filter(key => /^files?\//.test(key)),
    async until(condition: () => unknown): Promise<void> {
      const timeout = new Deferred()
      const timer = setTimeout(timeout.reject, PATIENCE, new Error(`timed out waiting for ${String(condition)}`))
      for (let next = changed; !(await condition()); next = changed) await Promise.race([next.promise, timeout.promise])
      clearTimeout(timer)
    },
  }
}

export type LimitedStore = ReturnType<typeof limitedStore>

export const keeps = (store: LimitedStore, chat: Pick<Conversation, 'fileUsage'>, files: number) =>
  store.until(async () => (await chat.fileUsage()).files === files)

/** A network that can be cut, and whose transfers can be held up. */
export class Network {
  offline = false
  /** The methods of the calls and transfers so far. */
  readonly calls: string[] = []
  before: (method: string, init: RequestInit) => unknown = () => undefined

  readonly fetch: typeof fetch = async (url, init = {}) => {
    const method = String(url).includes('/blobs/') ? (init.method ?? 'GET') : String(methodOf(url))
    this.calls.push(method)
    await this.before(method, init)
    if (this.offline) throw new TypeError('the device is offline')
    return fetch(url, init)
  }

  /** Holds up the requests with this method, until `release` is called. */
  hold(held: string) {
    const [reached, released] = [new Deferred<RequestInit>(), new Deferred()]
    this.before = (method, init) => method === held && (reached.resolve(init), released.promise)
    return { reached: reached.promise, release: () => released.resolve() }
  }

  count(method: string): number {
    return this.calls.filter(call => call === method).length
  }
}

/** Waits for a message in the timeline. */
export async function entryWhere(chat: Conversation, fits: (entry: MessageEntry) => unknown): Promise<MessageEntry> {
  const timeline = await chat.timeline()
  await when(timeline, () => messagesIn(timeline).some(fits))
  timeline.close()
  return messagesIn(timeline).find(fits)!
}
