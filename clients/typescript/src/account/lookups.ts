import { backoff, within } from '../base/async.js'
import { toBase64 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { DeviceKey } from '../mls/engine.js'
import { IDENTITY_TIMEOUT_MS, type Identity, type IdentityStore } from '../model/identity.js'
import type { Context } from './context.js'
import { Verdicts } from './verdicts.js'

/** How long a lookup may delay a conversation. */
export const PATIENCE_MS = 3000
const MAX_RETRY_MS = 60_000
const MAX_FAILED = 10_000

export const nameOf = ({ did, deviceId }: Omit<DeviceKey, 'signatureKey'>) => `${did}#${deviceId}`
export const fingerprint = (device: DeviceKey) => `${nameOf(device)} ${toBase64(device.signatureKey)}`

export const untrusted = (device: DeviceKey) =>
  new CatbirdError('UntrustedDevice', `the key of ${JSON.stringify(nameOf(device))} is not trusted`)

/** Returns a copy without the private key, for the app's Identity. */
export const publicPart = ({ did, deviceId, signatureKey }: DeviceKey): DeviceKey => ({
  did,
  deviceId,
  signatureKey: signatureKey.slice(),
})

interface Lookup {
  result: Promise<boolean>
  startedAt: number
  failures: number
  /** Until then, callers share this result. */
  retryAt: number
}

/** Calls Identity.verify for all conversations: once at a time for each key, and with backoff after a failure. */
export class Lookups {
  readonly verdicts: Verdicts
  readonly #lookups = new Map<string, Lookup>()
  readonly #store: IdentityStore

  constructor(
    private readonly identity: Identity,
    private readonly context: Pick<Context, 'lifetime' | 'records' | 'report'>,
  ) {
    this.verdicts = new Verdicts(context.records)
    this.#store = {
      get: key => context.records.get(`identity/${key}`),
      set: (key, value) => context.records.set(`identity/${key}`, value),
    }
  }

  /** Reports whether the key belongs to the device, or throws IdentityUnavailable. Emits both kinds of failure. */
  verify(device: DeviceKey): Promise<boolean> {
    return this.#lookUp(device).result
  }

  /** Like verify, but returns undefined if the lookup fails or is slow. */
  verifyPromptly(device: DeviceKey): Promise<boolean | undefined> {
    const { result, startedAt } = this.#lookUp(device)
    const answer = result.catch(() => undefined)
    return within(Math.max(0, startedAt + PATIENCE_MS - performance.now()), answer, () => undefined)
  }

  /** Returns the milliseconds until a key whose lookup has failed is looked up again. */
  retryIn(device: DeviceKey): number {
    const retryAt = this.#lookups.get(fingerprint(device))?.retryAt ?? 0
    return Math.min(Math.max(0, retryAt - performance.now()), MAX_RETRY_MS)
  }

  /** Reports whether the key's lookup is running or has failed. */
  isOpen(device: DeviceKey): boolean {
    return this.#lookups.has(fingerprint(device))
  }

  /** Calls Identity.verify without sharing or emitting the result. */
  async ask(device: DeviceKey): Promise<boolean> {
    try {
      return await this.context.lifetime.limit(IDENTITY_TIMEOUT_MS, () =>
        this.identity.verify(publicPart(device), this.#store),
      )
    } catch (cause) {
      const message = `cannot verify ${JSON.stringify(nameOf(device))}: ${String(cause)}`
      throw new CatbirdError('IdentityUnavailable', message, { cause, temporary: true })
    }
  }

  /** Like ask, but stores the result for all conversations. */
  async askAndRecord(device: DeviceKey): Promise<boolean> {
    const verified = await this.ask(device)
    await this.verdicts.record(device, verified)
    return verified
  }

  #lookUp(device: DeviceKey): Lookup {
    const key = fingerprint(device)
    const known = this.#lookups.get(key)
    if (known && performance.now() < known.retryAt) return known
    const lookup = {
      result: this.askAndRecord(device),
      startedAt: performance.now(),
      failures: known?.failures ?? 0,
      retryAt: Infinity,
    }
    // A key that has failed before is not worth waiting for.
    if (known) lookup.startedAt = known.startedAt
    this.#lookups.delete(key)
    this.#lookups.set(key, lookup)
    if (this.#lookups.size > MAX_FAILED) this.#lookups.delete(this.#lookups.keys().next().value ?? key)
    lookup.result.then(
      trusted => {
        this.#lookups.delete(key)
        if (!trusted) this.context.report(untrusted(device))
      },
      (error: unknown) => {
        lookup.retryAt = performance.now() + backoff(++lookup.failures, MAX_RETRY_MS)
        this.context.report(error)
      },
    )
    return lookup
  }
}
