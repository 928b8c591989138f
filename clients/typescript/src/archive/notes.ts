// What transfers and imports remember across restarts, in the device's store.
import { abortable } from '../base/async.js'
import type { Catbird } from '../client/catbird.js'

/** A value in the store. */
export class Note<T> {
  constructor(
    private readonly me: Catbird,
    private readonly name: string,
  ) {}

  async get(): Promise<T | undefined> {
    return (await this.me.gateway.call('readNote', this.name)) as T | undefined
  }

  /** Undefined deletes the value. */
  set(value: T | undefined): Promise<void> {
    return this.me.gateway.call('writeNote', this.name, value)
  }
}

const queues = new WeakMap<Catbird, Map<string, Promise<unknown>>>()

/** Runs `work` after earlier work with the same name on this device has ended, in any tab. */
export async function exclusive<T>(
  me: Catbird,
  name: string,
  work: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  signal?.throwIfAborted()
  const locks = (globalThis as { navigator?: Partial<Navigator> }).navigator?.locks
  if (locks) return await locks.request(`catbird-history/${me.did}#${me.deviceId}/${name}`, { signal }, work)

  const queue = queues.get(me) ?? new Map<string, Promise<unknown>>()
  queues.set(me, queue)
  const earlier = queue.get(name) ?? Promise.resolve()
  const result = abortable(earlier, signal).then(work)
  const ended = Promise.allSettled([earlier, result]).then(() => {
    if (queue.get(name) === ended) queue.delete(name)
  })
  queue.set(name, ended)
  return result
}
