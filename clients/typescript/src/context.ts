import type { Api } from './api.js'
import type { Lifetime } from './async.js'
import type { DeviceKey, Engine, Signer } from './engine.js'
import type { Records } from './store.js'
import type { DeviceEvent } from './types.js'

/** What the parts of a device share. */
export interface Context {
  api: Api
  engine: Engine
  lifetime: Lifetime
  records: Records
  signer: Signer
  /** Whether live events arrive. */
  online: boolean
  /** Calls Identity.verify. Throws IdentityUnavailable. */
  verify(device: DeviceKey): Promise<boolean>
  emit(event: DeviceEvent): void
  /** Emits an error of background work. */
  report(error: unknown, convoId?: string): void
}
