import { Deferred, within } from '../base/async.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, fromData, toData, type ErrorData } from '../base/errors.js'
import type { DeviceEvent, Options } from '../model/types.js'
import { Device } from './device.js'
import type { Backend, Operations, Result } from './operations.js'

const MAX_CALLS = 1000
// Longer than the other tab can need to register a device on a slow connection.
const ANNOUNCE_TIMEOUT_MS = 300_000
const RELEASE_TIMEOUT_MS = 5000

type Call = { kind: 'call'; id: string; method: keyof Operations; args: Parameters<Operations[keyof Operations]> }
type Packet =
  | Call
  | { kind: 'result'; id: string; value?: unknown; error?: ErrorData }
  | { kind: 'event'; event: DeviceEvent }
  | { kind: 'elected' }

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

/**
 * Shares a device between browser tabs. The tab that holds a Web Lock runs the device, and the
 * others call it through a BroadcastChannel. When that tab closes, another one gets the lock,
 * and all tabs repeat their pending calls.
 */
export class SharedDevice implements Backend {
  readonly #channel: BroadcastChannel
  readonly #calls = new Map<string, { call: Call; result: Deferred<unknown> }>()
  readonly #closing = new AbortController()
  readonly #released: Promise<unknown>
  #device?: Device

  constructor(
    name: string,
    options: Options,
    private readonly emit: (event: DeviceEvent) => void,
  ) {
    // The identity is part of the name, so that no tab acts as another account by mistake.
    this.#channel = new BroadcastChannel(channelName(name, options))
    this.#channel.onmessage = ({ data }) => this.#receive(data)
    this.#released = navigator.locks
      .request(this.#channel.name, { signal: this.#closing.signal }, () => this.#lead(name, options))
      .catch(error => {
        if (!this.#closing.signal.aborted)
          this.#receive({ kind: 'event', event: { kind: 'failed', error: toData(error) } })
      })
  }

  async call<M extends keyof Operations>(method: M, ...args: Parameters<Operations[M]>): Promise<Result<M>> {
    this.#closing.signal.throwIfAborted()
    if (this.#device) return this.#device.call(method, ...args)
    if (this.#calls.size >= MAX_CALLS)
      throw new CatbirdError('QueueFull', 'too many calls are waiting for another tab', { temporary: true })
    const call: Call = { kind: 'call', id: randomId(), method, args }
    const result = new Deferred<unknown>()
    this.#calls.set(call.id, { call, result })
    this.#broadcast(call)
    const locked = () =>
      Promise.reject(new CatbirdError('StoreLocked', 'another tab holds the store, and does not respond'))
    const answer = method === 'announce' ? within<unknown>(ANNOUNCE_TIMEOUT_MS, result.promise, locked) : result.promise
    return answer.finally(() => this.#calls.delete(call.id)) as Promise<Result<M>>
  }

  async close(): Promise<void> {
    this.#stop(new CatbirdError('Closed', 'the client is closed'))
    await this.#released
  }

  #stop(reason: CatbirdError): void {
    this.#closing.abort(reason)
    this.#channel.close()
    for (const { result } of this.#calls.values()) result.reject(reason)
  }

  async #lead(name: string, options: Options): Promise<void> {
    const { signal } = this.#closing
    this.#broadcast({ kind: 'event', event: { kind: 'online', online: false } }) // The last leader's connection is gone.
    // This second lock keeps two accounts from claiming an empty store concurrently.
    this.#device = await navigator.locks.request(name, { signal }, () =>
      Device.open(options, event => this.#broadcast({ kind: 'event', event })),
    )
    this.#broadcast({ kind: 'elected' })
    await this.#device.announce()
    if (!signal.aborted) await new Promise(resolve => signal.addEventListener('abort', resolve))
    await this.#device.close()
  }

  /** Sends a packet to all tabs, including this one. */
  #broadcast(packet: Packet): void {
    if (this.#closing.signal.aborted) return
    this.#channel.postMessage(packet)
    this.#receive(packet)
  }

  #receive(packet: Packet): void {
    switch (packet.kind) {
      case 'call':
        this.#device?.call(packet.method, ...packet.args).then(
          value => this.#broadcast({ kind: 'result', id: packet.id, value }),
          error => this.#broadcast({ kind: 'result', id: packet.id, error: toData(error) }),
        )
        break
      case 'result': {
        const result = this.#calls.get(packet.id)?.result
        if (packet.error) result?.reject(fromData(packet.error))
        else result?.resolve(packet.value)
        break
      }
      case 'event':
        if (packet.event.kind === 'failed') this.#stop(fromData(packet.event.error))
        this.emit(packet.event)
        break
      case 'elected':
        for (const { call } of this.#calls.values()) this.#broadcast(call)
    }
  }
}
