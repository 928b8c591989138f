import { Deferred, within } from '../base/async.js'
import { sha256, toUtf8 } from '../base/bytes.js'
import type { Input, Method, Output } from './http.js'

/** How long the answers are used. The time is short because no event reports another device's blocks and backups. */
const VALID_MS = 10_000
/** How long a query waits for the first connect, and for the getUpdates response that follows a connect. */
const CONNECT_PATIENCE_MS = 5000
const PAGE_SIZE = 100

/** The procedures and events that change none of the answers. */
const UNRELATED_CALLS: Method[] = [
  'commit',
  'getUpdates',
  'putBookmark',
  'putNotice',
  'sendEphemeral',
  'sendMessage',
  'updateRead',
]
const UNRELATED_EVENTS = ['bookmark', 'changed', 'ephemeral', 'heartbeat', 'message', 'read']

type State = Output<'getDeviceState'>
type Bundled = keyof State & Method

const canonical = (input: object) => JSON.stringify(input, Object.keys(input).sort())

/**
 * Answers the queries that follow a connect from the device state in the connect's getUpdates response. That request
 * starts after the subscription, so every later change causes an event, which discards the state. A change that this
 * device makes also discards it.
 */
export class Bundle {
  /** The input of each query for which the state has the output. */
  readonly #inputs: { [M in Bundled]: Input<M> }
  readonly #firstEvent = new Deferred()
  #current?: { state: Deferred<State | undefined>; since: number }

  constructor({ did, deviceId, cipherSuite }: { did: string; deviceId: string; cipherSuite: string }) {
    this.#inputs = {
      getBackups: {},
      getBlocks: { limit: PAGE_SIZE },
      getDevices: {},
      getHistoryRequests: {},
      getKeyPackages: { dids: [did], cipherSuite },
      getLinks: {},
      getPushKey: {},
      getWelcomes: { deviceId, former: true, limit: PAGE_SIZE },
      listKeyPackages: { deviceId },
    }
  }

  /** Must be called before anything else reacts to the event. */
  noteEvent(kind: string): void {
    if (!UNRELATED_EVENTS.includes(kind)) this.#end()
    if (kind === 'ready') this.#current = { state: new Deferred(), since: Date.now() }
    this.#firstEvent.resolve()
  }

  /** Must be called after each attempt of a procedure. */
  noteChange(method: Method): void {
    if (!UNRELATED_CALLS.includes(method)) this.#end()
  }

  /**
   * Must be called before getUpdates is sent. Returns a function that takes the state from the response. If the
   * function gets no state, each query is sent separately.
   */
  expect(): ((state?: State) => void) | undefined {
    return this.#current?.state.resolve
  }

  /** Returns undefined if the query must be sent. */
  async answer<M extends Method>(method: M, input: Input<M>): Promise<Output<M> | undefined> {
    if (!(method in this.#inputs) || canonical(input) !== canonical(this.#inputs[method as Bundled])) return undefined
    if (method === 'getDevices' || method === 'getHistoryRequests') await this.#awaitConnect()
    return (await this.#state())?.[method as Bundled] as Output<M> | undefined
  }

  /** Reports whether the server is known to have this push subscription. */
  async hasPush({
    endpoint,
    p256dh,
    auth,
    serverKey,
    url = '',
    maxSize,
  }: Omit<Input<'putPushSubscription'>, 'deviceId'>) {
    const keys = [p256dh, auth, serverKey].map(key => key.replaceAll('=', ''))
    return (
      (await sha256(toUtf8([endpoint, ...keys, url, ...(maxSize ? [maxSize] : [])].join('\n')))) ===
      (await this.#state())?.pushDigest
    )
  }

  #end(): void {
    this.#current?.state.resolve(undefined)
    this.#current = undefined
  }

  #awaitConnect(): Promise<void> {
    return within(CONNECT_PATIENCE_MS, this.#firstEvent.promise, () => {
      this.#firstEvent.resolve()
    })
  }

  async #state(): Promise<State | undefined> {
    // Only the wall clock runs while the device sleeps.
    if (this.#current && Math.abs(Date.now() - this.#current.since) > VALID_MS) this.#end()
    const current = this.#current
    const state = current && (await within(CONNECT_PATIENCE_MS, current.state.promise, () => undefined))
    return current === this.#current ? state : undefined
  }
}
