import { storedDeviceId } from '../atproto/deviceid.js'
import { Deferred, within } from '../base/async.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, fromData, toData, type ErrorData } from '../base/errors.js'
import type { DeviceEvent } from '../model/internal.js'
import type { Options } from '../model/types.js'
import { Device } from './device.js'
import { Election, fenced } from './election.js'
import type { Backend, Operations, Result } from './operations.js'

const MAX_CALLS = 1000
// Longer than the other tab can need to register a device on a slow connection.
const ANNOUNCE_TIMEOUT_MS = 300_000
const RELEASE_TIMEOUT_MS = 5000
const PING_INTERVAL_MS = 500
// Pings are counted instead of time, so that a tab that was itself frozen does not take the leader for dead.
const MIN_UNANSWERED_PINGS = 4
const MAX_UNANSWERED_PINGS = 128

type Call = {
  kind: 'call'
  id: string
  method: keyof Operations
  args: Parameters<Operations[keyof Operations]>
  /** The change that a leader has stored for this call. */
  stored?: { convoId: string; changeId: string }
}
type Request = Call | { kind: 'ping' }
type Report =
  | { kind: 'result'; id: string; value?: unknown; error?: ErrorData }
  | { kind: 'event'; event: DeviceEvent }
  | { kind: 'elected' }
  | { kind: 'pong' }
/** Each leader has a higher `term` than the one before. withoutTabs() sends none, because its packet is for every term. */
type Packet = (Request | Report) & { term?: number }

/** One turn of this tab as the leader. */
type Turn = { term: number; ended: AbortSignal; device?: Device }

const channelName = (name: string, { did, deviceId }: Options) => `${name}/${did}#${deviceId}`

/** Stops the device in all tabs, and runs `work` once they have released the store, or have failed to respond. */
export async function withoutTabs(name: string, options: Options, reason: CatbirdError, work: () => Promise<void>) {
  const channel = new BroadcastChannel(channelName(name, options))
  channel.postMessage({ kind: 'event', event: { kind: 'failed', error: toData(reason) } } satisfies Packet)
  channel.close()
  const signal = AbortSignal.timeout(RELEASE_TIMEOUT_MS)
  await navigator.locks.request(channel.name, { signal }, work).catch((error: unknown) => {
    if (error !== signal.reason) throw error
    return navigator.locks.request(channel.name, { steal: true }, work)
  })
}

/** Reports whether a change belongs to the call. The id of an action's change has the suffix `/0`. */
function isChangeOf({ args }: Call, changeId: string): boolean {
  const given: unknown = args[1]
  const id = typeof given === 'object' && given !== null && 'id' in given ? given.id : given
  return typeof id === 'string' && (changeId === id || changeId === `${id}/0`)
}

/**
 * Runs a call, unless its change was stored so long ago that the device has forgotten the outcome, as when a tab was
 * frozen. Repeating such a call would apply it twice.
 */
async function execute(device: Device, { method, args, stored }: Call): Promise<unknown> {
  if (stored && !(await device.call('remembers', stored.convoId, stored.changeId)))
    throw new CatbirdError('OutcomeUnknown', 'another tab has finished the change')
  return device.call(method, ...args)
}

/**
 * Shares a device between browser tabs. The tab that holds a Web Lock runs the device, and the
 * others call it through a BroadcastChannel. When that tab closes or stops responding, another
 * one gets the lock, and all tabs repeat their pending calls.
 */
export class SharedDevice implements Backend {
  readonly #channel: BroadcastChannel
  readonly #calls = new Map<string, { call: Call; result: Deferred<unknown> }>()
  readonly #election: Election
  readonly #released: Promise<unknown>
  readonly #pings?: ReturnType<typeof setInterval>
  #closed?: CatbirdError
  #turn?: Turn
  #term = 0
  #unanswered = 0
  /**
   * How many pings may stay unanswered. It doubles with each takeover, or tabs that are only slow would interrupt each
   * other's start forever. It starts over when the user switches tabs, which is when a browser freezes one.
   */
  #patience = MIN_UNANSWERED_PINGS
  readonly #resetPatience = () => (this.#patience = MIN_UNANSWERED_PINGS)
  readonly #page = typeof document === 'undefined' ? undefined : document
  /** Whether any tab has opened the device for this one. */
  #wasOpen = false
  /** Events go into the channel only if another tab may listen. A tab that starts later calls announce. */
  #hasOthers = false

  constructor(
    name: string,
    options: Options,
    private readonly emit: (event: DeviceEvent) => void,
  ) {
    const { preempts = false } = options.store
    // The identity is part of the name, so that no tab acts as another account by mistake.
    this.#channel = new BroadcastChannel(channelName(name, options))
    this.#channel.onmessage = ({ data }) => {
      this.#hasOthers = true
      this.#receive(data)
    }
    this.#election = new Election(this.#channel.name, preempts, ended => this.#lead(name, options, ended))
    this.#released = this.#election.run().catch(error => {
      if (!this.#closed) this.#receive({ kind: 'event', event: { kind: 'failed', error: toData(error) } })
    })
    if (preempts) this.#pings = setInterval(() => this.#checkLeader(), PING_INTERVAL_MS)
    this.#page?.addEventListener('visibilitychange', this.#resetPatience)
  }

  async call<M extends keyof Operations>(method: M, ...args: Parameters<Operations[M]>): Promise<Result<M>> {
    if (this.#closed) throw this.#closed
    if (!this.#leading?.device && this.#calls.size >= MAX_CALLS)
      throw new CatbirdError('QueueFull', 'too many calls are waiting for another tab', { temporary: true })
    const call: Call = { kind: 'call', id: randomId(), method, args }
    const result = new Deferred<unknown>()
    this.#calls.set(call.id, { call, result })
    this.#submit(call, result)
    const locked = () =>
      Promise.reject(new CatbirdError('StoreLocked', 'another tab holds the store, and does not respond'))
    const answer = method === 'announce' ? within<unknown>(ANNOUNCE_TIMEOUT_MS, result.promise, locked) : result.promise
    const value = await answer.finally(() => this.#calls.delete(call.id))
    this.#wasOpen = true
    return value as Result<M>
  }

  async close(): Promise<void> {
    this.#stop(new CatbirdError('Closed', 'the client is closed'))
    await this.#released
  }

  get #leading(): Turn | undefined {
    return this.#turn?.ended.aborted ? undefined : this.#turn
  }

  #stop(reason: CatbirdError): void {
    this.#closed ??= reason
    clearInterval(this.#pings)
    this.#page?.removeEventListener('visibilitychange', this.#resetPatience)
    this.#election.stop()
    this.#channel.close()
    for (const { result } of this.#calls.values()) result.reject(reason)
  }

  /** Pings the leader, and takes over if it stays silent. A hidden tab without pending calls does neither. */
  #checkLeader(): void {
    const isIdle = this.#page?.hidden === true && this.#calls.size === 0
    if (isIdle || this.#leading) {
      this.#unanswered = 0
    } else if (this.#unanswered++ < this.#patience) {
      this.#request({ kind: 'ping' })
    } else {
      this.#unanswered = 0
      void this.#election.takeOver().then(taken => {
        if (taken) this.#patience = Math.min(2 * this.#patience, MAX_UNANSWERED_PINGS)
      })
    }
  }

  async #lead(name: string, options: Options, ended: AbortSignal): Promise<void> {
    this.#term = Math.max(this.#term + 1, Date.now())
    const turn: Turn = (this.#turn = { term: this.#term, ended })
    if (this.#hasOthers || (await this.#election.hasOthers())) this.#hasOthers = true
    this.#report(turn, { kind: 'event', event: { kind: 'online', online: false } }) // The last leader's connection is gone.
    // A tab that was frozen during a sign-out must not register the device again.
    if (this.#wasOpen && (await storedDeviceId(options)) !== options.deviceId)
      throw new CatbirdError('SignedOut', 'the store of this device was erased')
    if (ended.aborted) return
    const guarded = fenced(options, () => ended.aborted || this.#election.resign())
    const emit = (event: DeviceEvent) => {
      // Once the device is open, it announces all conversations.
      if (turn.device || (event.kind !== 'info' && event.kind !== 'timeline'))
        this.#report(turn, { kind: 'event', event })
    }
    const open = () => Device.open(guarded, emit)
    // The fence, or else this second lock, keeps two accounts from claiming an empty store concurrently.
    const device = await (options.store.preempts ? open() : navigator.locks.request(name, { signal: ended }, open))
    try {
      turn.device = device
      // A new term starts once the device is open. A call with this term shows that its tab has repeated earlier calls.
      if (!ended.aborted) turn.term = ++this.#term
      const willAnnounce = [...this.#calls.values()].some(({ call }) => call.method === 'announce')
      this.#report(turn, { kind: 'elected' })
      if (!willAnnounce) await device.call('announce')
      if (!ended.aborted) await new Promise(resolve => ended.addEventListener('abort', resolve))
    } finally {
      await device.close()
    }
  }

  #submit(call: Call, result: Deferred<unknown>): void {
    const turn = this.#leading
    if (!turn?.device) return this.#request(call)
    // If this tab stops leading, the error is ignored, because the next leader answers the call.
    execute(turn.device, call).then(result.resolve, error => turn.ended.aborted || result.reject(error))
  }

  #request(request: Request): void {
    if (!this.#closed) this.#channel.postMessage({ ...request, term: this.#term } satisfies Packet)
  }

  /** Sends a packet to all tabs, including this one. */
  #report({ term, ended }: Turn, report: Report): void {
    if (ended.aborted) return
    if (this.#hasOthers || report.kind !== 'event') this.#channel.postMessage({ ...report, term } satisfies Packet)
    this.#receive(report)
  }

  #receive(packet: Packet): void {
    const { term = this.#term } = packet
    if (term > this.#term) {
      this.#term = term
      this.#unanswered = 0
      this.#election.resign()
      if (this.#wasOpen && packet.kind !== 'elected') this.#repeat() // This tab may have missed the election.
    }
    // A call from an old term is dropped, and its tab repeats it in order after its earlier calls. `announce` is
    // answered anyway: a new tab has no earlier calls, and learns the term from the answer.
    if (packet.kind === 'call' && term < this.#term && packet.method !== 'announce') return
    if (packet.kind === 'call' || packet.kind === 'ping') this.#answer(packet)
    else if (term === this.#term) this.#follow(packet) // A thawed leader may report its old state.
  }

  #answer(request: Request): void {
    const turn = this.#leading
    // The pong is sent from a timer, because Chromium delivers messages to a frozen tab, but runs none of its timers.
    if (turn && request.kind === 'ping') setTimeout(() => this.#report(turn, { kind: 'pong' }))
    if (!turn?.device || request.kind === 'ping') return
    execute(turn.device, request).then(
      value => this.#report(turn, { kind: 'result', id: request.id, value }),
      error => this.#report(turn, { kind: 'result', id: request.id, error: toData(error) }),
    )
  }

  #follow(report: Report): void {
    switch (report.kind) {
      case 'pong':
        this.#unanswered = 0
        break
      case 'result': {
        const result = this.#calls.get(report.id)?.result
        if (report.error) result?.reject(fromData(report.error))
        else result?.resolve(report.value)
        break
      }
      case 'event': {
        const { event } = report
        if (event.kind === 'failed') this.#stop(fromData(event.error))
        if (event.kind === 'stored')
          for (const { call } of this.#calls.values())
            if (call.args[0] === event.convoId && isChangeOf(call, event.changeId)) call.stored = event
        this.emit(event)
        break
      }
      case 'elected':
        this.#repeat()
    }
  }

  #repeat(): void {
    for (const { call, result } of this.#calls.values()) this.#submit(call, result)
  }
}
