import { Lifetime, within } from '../base/async.js'
import { importKey } from '../base/bytes.js'
import { Serial } from '../base/serial.js'
import type { Options } from '../model/types.js'
import { Records, type OpenStore, type Store } from '../store/store.js'

/** A notification must appear within seconds, also if the store hangs. */
const PATIENCE_MS = 1000

/** A store opens for one user at a time, and concurrent calls may each have their own object for it. */
const turns = new Serial()
/** Opening costs more than a record does. So a store that others can take over stays open while a call holds it. */
let kept: { name: string; opened: OpenStore } | undefined

async function closeKept(): Promise<void> {
  const closing = kept?.opened.close()
  kept = undefined
  await closing
}

/**
 * The records that background calls keep between their runs, in `options.pushStore` and under `storeKey`.
 * All of them can be fetched again, so one that cannot be read counts as missing, and a failed write is no error.
 */
export class PushStore {
  /** Names the device. A record of another one counts as missing. */
  readonly owner: string
  #isHeld = false

  private constructor(
    private readonly store: Store,
    private readonly options: Options,
  ) {
    this.owner = JSON.stringify([options.service, options.did, options.deviceId])
  }

  static of(options: Options): PushStore | undefined {
    return options.pushStore && new PushStore(options.pushStore, options)
  }

  /** Announces several uses. Call the result after the last one. */
  hold(): () => Promise<void> {
    this.#isHeld = true
    return () => {
      this.#isHeld = false
      return turns.run(() => within(PATIENCE_MS, closeKept()))
    }
  }

  async get<T>(key: string): Promise<T | undefined> {
    const stored = await this.#use(records => records.tryGet<{ owner: string; value: T }>(key))
    return stored?.owner === this.owner ? stored.value : undefined
  }

  /** Reports whether the value was stored. */
  async set(key: string, value: unknown): Promise<boolean> {
    return (await this.#use(records => records.set(key, { owner: this.owner, value }).then(() => true))) ?? false
  }

  #use<T>(work: (records: Records) => Promise<T>): Promise<T | undefined> {
    const run = async () => {
      const { storeKey } = this.options
      const key = storeKey instanceof Uint8Array ? await importKey(storeKey) : storeKey
      const { sharedName: name, preempts } = this.store
      if (kept?.name !== name) await closeKept()
      const opened = kept?.opened ?? (await this.store.open())
      if (kept?.opened === opened) kept = undefined
      try {
        const result = await work(new Records(opened, new Lifetime(), key))
        if (this.#isHeld && preempts && name !== undefined) kept ??= { name, opened }
        return result
      } finally {
        if (kept?.opened !== opened) await opened.close()
      }
    }
    return turns.run(() => within<T | undefined>(PATIENCE_MS, run(), () => undefined)).catch(() => undefined)
  }
}
