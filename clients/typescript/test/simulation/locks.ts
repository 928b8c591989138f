// The Web Locks of one simulated browser. Those of Node cannot tell tabs apart.
import { abortable, Deferred } from '../../src/base/async.js'
import { currentClock, type Clock } from './clock.js'

type Lock = { name: string; clientId: string; granted: Deferred; stolen: Deferred<never> }

const navigators = new WeakMap<Clock, object>()
const original = globalThis.navigator
const navigator = () => navigators.get(currentClock()!) ?? original

export class Locks {
  /** The first of each queue holds the lock. */
  readonly #queues = new Map<string, Lock[]>()

  /** Provides `navigator.locks` to the code that runs with the clock. */
  offer(clock: Clock, clientId: string): void {
    const request = (name: string, options: LockOptions, work: () => unknown) =>
      this.#request(clock, { name, clientId, granted: new Deferred(), stolen: new Deferred() }, options, work)
    const query = () =>
      clock.awake().then(() => ({ held: [...this.#queues.values()].flatMap(([first]) => first ?? []) }))
    navigators.set(clock, { locks: { request, query } })
    Object.defineProperty(globalThis, 'navigator', { configurable: true, get: navigator })
  }

  async #request(clock: Clock, lock: Lock, { mode, steal, signal }: LockOptions, work: () => unknown) {
    // Nobody asks for the client's shared lock exclusively, so each tab can have a queue of its own.
    const key = mode === 'shared' ? `${lock.name} ${lock.clientId}` : lock.name
    const queue = this.#queues.get(key) ?? []
    this.#queues.set(key, queue)
    if (steal) queue.splice(0, 1, lock)[0]?.stolen.reject(new DOMException('the lock was stolen', 'AbortError'))
    else queue.push(lock)
    queue[0]?.granted.resolve()
    try {
      await abortable(lock.granted.promise, signal)
      await clock.awake()
      return await Promise.race([work(), lock.stolen.promise])
    } finally {
      if (queue.includes(lock)) queue.splice(queue.indexOf(lock), 1)
      queue[0]?.granted.resolve()
      await clock.awake()
    }
  }
}
