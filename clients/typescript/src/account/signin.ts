import type { Kept, KeyHolder } from '../api/session.js'
import type { SessionKey } from '../api/tokens.js'
import { backoff, Task } from '../base/async.js'
import { CatbirdError, hasCode, ignore, toError } from '../base/errors.js'
import type { Engine, Signer } from '../mls/engine.js'
import type { Records } from '../store/store.js'
import type { Account } from './account.js'
import type { Context } from './context.js'

/** The service that has stored the device's key. The name comes from a service token, which needs a PDS session. */
const AUDIENCE = 'keyAudience'
/** The last session started with the device's key. A session from a service token has more rights and is not stored. */
const SESSION = 'session'
const ED25519_KEY_BYTES = 32
/** The longest pause between attempts to store the key. Each attempt uses up one of the account's sessions. */
const MAX_RETRY_MS = 1_200_000

/** Returns the key with which a device starts sessions, if the server has stored it. */
export async function loadSessionKey(records: Records, signer: Signer, engine: Engine) {
  const audience = await records.get<string>(AUDIENCE)
  return audience === undefined ? undefined : sessionKey(signer, engine, audience)
}

function sessionKey(signer: Signer, engine: Engine, audience: string): SessionKey | undefined {
  const sign = engine.sign?.bind(engine, signer)
  return sign && { did: signer.did, deviceId: signer.deviceId, audience, sign }
}

/** Throws if the device cannot sign its own tokens. */
export function checkCanSign({ signatureKey }: Signer, engine: Engine): void {
  if (!engine.sign || signatureKey.length !== ED25519_KEY_BYTES)
    throw new CatbirdError('InvalidRequest', 'staySignedIn needs an engine that has sign(), with Ed25519')
}

/**
 * Implements staySignedIn: while the PDS session works, it stores the device's key on the server for later sessions.
 */
export class SignIn implements KeyHolder {
  readonly task = new Task(
    () => this.#work(),
    () => undefined, // The connection reports the same failures.
  )
  key?: SessionKey
  #isKeyDue = false
  #attempts = 0

  constructor(
    private readonly context: Context,
    private readonly account: Account,
    readonly believesRemoval: () => boolean,
    readonly registeredAt: () => number,
  ) {}

  get signatureKey(): Uint8Array {
    return this.context.signer.signatureKey
  }

  /** Must be called after the device is registered, because the server stores keys only for registered devices. */
  async load(): Promise<void> {
    const { api, engine, records, signer } = this.context
    this.key = await loadSessionKey(records, signer, engine)
    api.session.holder = this
    api.session.tryFirst(await records.get<Kept>(SESSION))
  }

  keep(session: Kept): void {
    void this.context.records.trySet(SESSION, session).catch(() => undefined)
  }

  /** Asks the server to store the device's key. After a failure, it retries in the background. */
  async storeKey(): Promise<void> {
    this.#isKeyDue = true
    await this.context.api.session.signIn({ withKey: true }).catch(() => {
      this.#retry()
    })
  }

  async noteSignIn(audience: string, keyStored: boolean): Promise<void> {
    const { engine, records, signer } = this.context
    this.#isKeyDue = !keyStored
    if (!keyStored) {
      this.#retry()
      return
    }
    this.#attempts = 0
    await records.set(AUDIENCE, audience)
    this.key = sessionKey(signer, engine, audience)
    this.task.wake()
  }

  #retry(): void {
    this.task.wakeWithin(backoff(++this.#attempts, MAX_RETRY_MS))
  }

  async #work(): Promise<void> {
    try {
      await (this.#isKeyDue ? this.context.api.session.signIn({ withKey: true }) : this.#retireSignedOut())
    } catch (error) {
      if (this.#isKeyDue && (toError(error).temporary || hasCode(error, 'TokenUnavailable'))) this.#retry()
    }
  }

  /**
   * Retires the published keys of removed devices, because a device that signs out without a PDS session cannot retire
   * its own. Devices of another service have the status `unknown`, and keep their keys.
   */
  async #retireSignedOut(): Promise<void> {
    const { api, signer } = this.context
    for (const deviceId of await this.account.listPublished()) {
      if (deviceId === signer.deviceId) continue
      const found = await api.background().call('getDevices', { deviceId }, 2).catch(ignore('InvalidRequest'))
      if (found?.status === 'removed') await this.account.unpublish(deviceId, { retire: true })
    }
  }
}
