import { backoff, within } from '../base/async.js'
import { BoundedMap } from '../base/boundedmap.js'
import { equal, toBase64 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { DeviceKey } from '../mls/engine.js'
import { HostPaused, IDENTITY_TIMEOUT_MS, type Identity, type IdentityStore } from '../model/identity.js'
import type { Context } from './context.js'
import { standingOf, Verdicts, type Standing } from './verdicts.js'

/** How long a lookup may delay a conversation. */
export const PATIENCE_MS = 3000
const MAX_RETRY_MS = 60_000
/** The random delay after a host's pause, so that devices that share an IP address do not all retry at once. */
const SPREAD_MS = 5000
/** The names of the errors with which fetch fails without a response. */
const UNANSWERED = ['AbortError', 'TimeoutError', 'TypeError']
const MAX_FAILED = 10_000
/** A new device joins all conversations of its account within a short time, and they share one lookup. */
const SHARED_MS = 60_000
/** How long a rejection is reused. The time is short because a device can repair its own record. */
export const REJECTION_VALID_MS = 10_000

export const nameOf = ({ did, deviceId }: Omit<DeviceKey, 'signatureKey'>) => `${did}#${deviceId}`
export const fingerprint = (device: DeviceKey) => `${nameOf(device)} ${toBase64(device.signatureKey)}`

export const untrusted = (device: DeviceKey) =>
  new CatbirdError('UntrustedDevice', `the key of ${JSON.stringify(nameOf(device))} is not trusted`)

/** Returns a clone without the private key, for the app's Identity. */
export const publicPart = ({ did, deviceId, signatureKey }: DeviceKey): DeviceKey => ({
  did,
  deviceId,
  signatureKey: signatureKey.slice(),
})

interface Lookup {
  result: Promise<Standing>
  startedAt: number
  failures: number
  /** Callers share `result` until this time. */
  retryAt: number
  /** Whether the host answered the last attempt with an error other than a rate limit. */
  isRefused?: boolean
}

/** Calls Identity.verify for all conversations: once at a time for each key, and with backoff after a failure. */
export class Lookups {
  readonly verdicts: Verdicts
  readonly #lookups = new BoundedMap<string, Lookup>(MAX_FAILED)
  /** When keys were last rejected, oldest first. */
  readonly #rejectedAt = new BoundedMap<string, number>(MAX_FAILED)
  readonly #isHostBusy = new BoundedMap<string, () => boolean>(MAX_FAILED)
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

  /**
   * Reports whether the key is the device's current one, or throws IdentityUnavailable. A failed lookup or a rejected
   * key also causes an error event.
   */
  async verify(device: DeviceKey): Promise<boolean> {
    return (await this.#lookUp(device).result) === 'current'
  }

  /** Like verify, but a key that was current at its last lookup stays so while lookups fail or are slow. */
  async isCurrent(device: DeviceKey): Promise<boolean> {
    const answer = this.verify(device)
    return (await this.#promptly(device, answer)) ?? ((await this.verdicts.find(device))?.verified === true || answer)
  }

  /** Reports whether the key's lookup has failed or is slow, and no earlier one has retired or rejected the key. */
  async isFailing(device: DeviceKey): Promise<boolean> {
    const key = fingerprint(device)
    const lookup = this.#lookups.get(key)
    if (!lookup || (lookup.failures === 0 && performance.now() < lookup.startedAt + PATIENCE_MS)) return false
    return !this.#rejectedAt.has(key) && (await this.verdicts.find(device))?.verified !== false
  }

  /** Reports whether the last answer for a key of the account has retired or rejected it. */
  async isWithdrawn(did: string, signatureKey: Uint8Array): Promise<boolean> {
    const verdict = (await this.verdicts.of(did)).find(known => equal(known.signatureKey, signatureKey))
    const suffix = ` ${toBase64(signatureKey)}`
    return verdict ? !verdict.verified : [...this.#rejectedAt.keys()].some(key => key.endsWith(suffix))
  }

  /** Reports whether the key is current or retired, or throws IdentityUnavailable. It uses any recent answer. */
  async hasSigned(device: DeviceKey): Promise<boolean> {
    if (await this.recent(device)) return true
    const rejectedAt = this.#rejectedAt.get(fingerprint(device)) ?? -Infinity
    return performance.now() >= rejectedAt + REJECTION_VALID_MS && (await this.#lookUp(device).result) !== 'rejected'
  }

  /** Returns the standing of a key that a recent lookup has found to be current or retired. */
  async recent(device: DeviceKey): Promise<Standing | undefined> {
    const verdict = await this.verdicts.find(device)
    if (!verdict || Math.abs(Date.now() - verdict.checkedAt) >= SHARED_MS || verdict.dueAt <= Date.now())
      return undefined
    return verdict.verified || verdict.retired ? standingOf(verdict) : undefined
  }

  /**
   * Returns the standing of a key that has signed something, or throws IdentityUnavailable. A key that was current or
   * retired at its last lookup, and cannot be checked now, counts as retired.
   */
  async ofSender(device: DeviceKey): Promise<Standing> {
    if ((await this.recent(device)) === 'retired') return 'retired'
    try {
      return await this.#lookUp(device).result
    } catch (error) {
      if (await this.#wasGenuine(device)) return 'retired'
      throw error
    }
  }

  /** Like ofSender, but returns undefined if the lookup fails or is slow. */
  async ofSenderPromptly(device: DeviceKey): Promise<Standing | undefined> {
    const failures = this.#lookups.get(fingerprint(device))?.failures
    const standing = await this.#promptly(device, this.ofSender(device))
    return standing ?? (failures && (await this.#wasGenuine(device)) ? 'retired' : undefined)
  }

  /** Returns the milliseconds until a key whose lookup has failed is looked up again. */
  retryIn(device: DeviceKey): number {
    const retryAt = this.#lookups.get(fingerprint(device))?.retryAt ?? 0
    return Math.min(Math.max(0, retryAt - performance.now()), MAX_RETRY_MS)
  }

  /** Lets a failed lookup be repeated at once, and reports whether there was one. `anew` also shortens later pauses. */
  endBackoff(device: DeviceKey, anew = false): boolean {
    const lookup = this.#lookups.get(fingerprint(device))
    if (!lookup || lookup.retryAt === Infinity) return false
    lookup.retryAt = 0
    if (anew) lookup.failures = 1
    return true
  }

  /** Reports whether the key's lookup is running or has failed. */
  isOpen(device: DeviceKey): boolean {
    return this.#lookups.has(fingerprint(device))
  }

  /** Reports whether the key's lookup is delayed by a busy host that many accounts share, and not by the account. */
  isLimited(device: DeviceKey): boolean {
    const key = fingerprint(device)
    return !this.#lookups.get(key)?.isRefused && this.#isHostBusy.get(key)?.() === true
  }

  /** Calls Identity.verify without sharing or emitting the result. */
  async ask(device: DeviceKey): Promise<boolean> {
    return (await this.#ask(device)) === 'current'
  }

  /** Like ask, but stores the result for all conversations. */
  async askAndRecord(device: DeviceKey): Promise<Standing> {
    const standing = await this.#ask(device)
    await this.verdicts.record(device, standing)
    const key = fingerprint(device)
    this.#rejectedAt.delete(key)
    if (standing === 'rejected') this.#rejectedAt.set(key, performance.now())
    return standing
  }

  async #ask(device: DeviceKey): Promise<Standing> {
    let otherwise: Standing = 'rejected'
    const markRetired = () => {
      otherwise = 'retired'
    }
    const watchHost = (isBusy: () => boolean) => void this.#isHostBusy.set(fingerprint(device), isBusy)
    try {
      const verified = await this.context.lifetime.limit(IDENTITY_TIMEOUT_MS, () =>
        this.identity.verify(publicPart(device), { ...this.#store, markRetired, watchHost }),
      )
      return verified ? 'current' : otherwise
    } catch (cause) {
      const message = `cannot verify ${JSON.stringify(nameOf(device))}: ${String(cause)}`
      throw new CatbirdError('IdentityUnavailable', message, { cause, temporary: true })
    }
  }

  /** Returns undefined if `answer` fails, or once the key's lookups have taken PATIENCE_MS. */
  #promptly<T>(device: DeviceKey, answer: Promise<T>): Promise<T | undefined> {
    const startedAt = this.#lookups.get(fingerprint(device))?.startedAt ?? performance.now()
    const settled = answer.catch(() => undefined)
    return within(Math.max(0, startedAt + PATIENCE_MS - performance.now()), settled, () => undefined)
  }

  async #wasGenuine(device: DeviceKey): Promise<boolean> {
    const verdict = await this.verdicts.find(device)
    return verdict !== undefined && standingOf(verdict) !== 'rejected'
  }

  #lookUp(device: DeviceKey): Lookup {
    const key = fingerprint(device)
    const known = this.#lookups.get(key)
    if (known && performance.now() < known.retryAt) return known
    const lookup: Lookup = {
      result: this.askAndRecord(device),
      startedAt: performance.now(),
      failures: known?.failures ?? 0,
      retryAt: Infinity,
      isRefused: known?.isRefused,
    }
    // Keeping the first start time means that callers do not wait again for a key whose lookup has failed before.
    if (known) lookup.startedAt = known.startedAt
    this.#lookups.set(key, lookup)
    lookup.result.then(
      standing => {
        this.#lookups.delete(key)
        if (standing === 'rejected') this.context.report(untrusted(device))
      },
      (error: unknown) => {
        const { cause } = error as CatbirdError
        const pause = cause instanceof HostPaused ? cause : undefined
        lookup.failures++
        lookup.isRefused = !pause && !UNANSWERED.includes((Object(cause) as Error).name)
        const ms = pause ? pause.ms + Math.random() * SPREAD_MS : backoff(lookup.failures, MAX_RETRY_MS)
        lookup.retryAt = performance.now() + Math.min(ms, MAX_RETRY_MS)
        this.context.report(error)
      },
    )
    return lookup
  }
}
