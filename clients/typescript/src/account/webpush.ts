import type { Caller } from '../api/api.js'
import { Task } from '../base/async.js'
import { hasCode, ignore } from '../base/errors.js'
import { Serial } from '../base/serial.js'
import type { PushOutcome, PushRegistration } from '../model/push.js'
import type { Options } from '../model/types.js'
import type { Context } from './context.js'
import { putSubscription, renewSubscription } from './pushregistration.js'

const RECORD = 'push'

/** `ended` stays in the store, because a restore can bring the subscription back. */
type Stored = PushRegistration | 'ended' | undefined

/** Keeps the device's push subscription on the server in the state that the user last chose. */
export class WebPush {
  /** Must be woken after each connect, which is when the server's key or its database may have changed. */
  readonly task = new Task(
    () => this.#repair(),
    error => {
      this.context.report(error)
    },
  )
  readonly #queue = new Serial()
  #changes = 0

  constructor(
    private readonly context: Context,
    private readonly renew: Options['renewPush'],
  ) {}

  async key(api: Caller = this.context.api): Promise<string> {
    return (await api.call('getPushKey', {})).serverKey
  }

  async isSubscribed(): Promise<boolean> {
    return typeof (await this.context.records.get<Stored>(RECORD)) === 'object'
  }

  subscribe(registration: PushRegistration): Promise<void> {
    return this.#change(() => this.#put(this.context.api, registration))
  }

  /** Requests a test notification. The request is not retried, because a retry could notify twice. */
  async test(): Promise<PushOutcome> {
    const { api, signer } = this.context
    const { outcome } = await api.call('testPush', { deviceId: signer.deviceId }, 1)
    return outcome === 'sent' || outcome === 'refused' || outcome === 'gone' ? outcome : 'failed'
  }

  /** Ends the subscription. If the device is offline or the request fails, the server's record is deleted later. */
  unsubscribe(): Promise<void> {
    return this.#change(async () => {
      const { api, online, records } = this.context
      await records.set(RECORD, 'ended' satisfies Stored)
      const isDone =
        online &&
        (await this.#delete(api).then(
          () => true,
          () => false,
        ))
      if (!isDone && this.context.online) this.task.wake()
    })
  }

  async #repair(): Promise<void> {
    const api = this.context.api.background()
    await this.#queue.run(() => undefined)
    const changes = this.#changes
    const stored = await this.context.records.get<Stored>(RECORD)
    if (stored === undefined) return
    const next = stored === 'ended' ? stored : await this.#renewed(api, stored).catch(ignore('PushUnavailable'))
    await this.#inTurn(async () => {
      if (next === undefined || changes !== this.#changes) return
      await (next === 'ended' ? this.#delete(api) : this.#register(api, next))
    })
  }

  async #renewed(api: Caller, stored: PushRegistration): Promise<PushRegistration> {
    const { renew } = this
    if (!renew) return stored
    const serverKey = await this.key(api)
    try {
      return await renewSubscription(this.context, renew, { ...stored, serverKey })
    } catch (error) {
      // The user may have withdrawn the permission, so trying again before the next connect would not help.
      this.context.report(error)
      return stored
    }
  }

  async #register(api: Caller, registration: PushRegistration): Promise<void> {
    const { records } = this.context
    try {
      await this.#put(api, registration)
    } catch (error) {
      if (hasCode(error, 'PushUnavailable')) return
      if (!hasCode(error, 'PushKeyChanged', 'InvalidRequest', 'PushEnded')) throw error
      // With renewPush, the next connect can still succeed.
      if (!this.renew) await records.set(RECORD, 'ended' satisfies Stored)
      this.context.report(error)
    }
  }

  async #put(api: Caller, registration: PushRegistration): Promise<void> {
    const { context, renew } = this
    const isStored = await context.api.bundle?.hasPush(registration)
    await context.records.set(
      RECORD,
      isStored ? registration : await putSubscription(context, api, registration, renew),
    )
  }

  async #delete(api: Caller): Promise<void> {
    await api.call('deletePushSubscription', { deviceId: this.context.signer.deviceId })
  }

  #change(work: () => Promise<void>): Promise<void> {
    this.#changes++
    return this.#inTurn(work)
  }

  /** Concurrent requests could overtake each other, so each waits for the one before. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    return this.#queue.run(work)
  }
}
