import type { Api } from '../api/api.js'
import type { Lifetime } from '../base/async.js'
import type { KeptFiles } from '../files/kept.js'
import type { Uploader } from '../files/uploader.js'
import type { Engine, Signer } from '../mls/engine.js'
import type { DeviceEvent } from '../model/internal.js'
import type { Protection } from '../model/types.js'
import type { Records } from '../store/store.js'
import type { Directory } from './directory.js'
import type { KeyPackages } from './keypackages.js'
import type { Lookups } from './lookups.js'
import type { Registration } from './registration.js'

/** The dependencies that all components of a device share. */
export interface Context {
  api: Api
  engine: Engine
  lifetime: Lifetime
  records: Records
  files: KeptFiles
  uploader: Uploader
  signer: Signer
  /** Whether the device is connected and receives live events. */
  online: boolean
  /** Set just after the device starts. Resolves when the device has connected, or has failed to connect. */
  connecting?: Promise<void>
  lookups: Lookups
  directory: Directory
  protection: Protection
  acceptSubgroups: boolean
  emit(event: DeviceEvent): void
  /** Emits an error event for a failure in background work. */
  report(error: unknown, convoId?: string): void
}

/** The dependencies of a conversation. */
export interface WorkerContext extends Context {
  keyPackages: KeyPackages
  registration: Registration
}
