import { equal } from '../base/bytes.js'
import type { DeviceKey } from '../mls/engine.js'
import { AccountRecords } from '../store/accountrecords.js'
import type { Records } from '../store/store.js'

const HOUR_MS = 3_600_000
const MAX_KEYS_PER_ACCOUNT = 64

/** Messages are encrypted only to a current key. What a retired key has signed stays valid. */
export type Standing = 'current' | 'retired' | 'rejected'

/** The Identity's latest answer for a key that was current or retired at least once. Times are by the device's clock. */
export interface Verdict extends DeviceKey {
  /** Whether the key is current. */
  verified: boolean
  retired?: boolean
  checkedAt: number
  /** When the key must be looked up again. */
  dueAt: number
}

export const standingOf = ({ verified, retired }: Verdict): Standing =>
  verified ? 'current' : retired ? 'retired' : 'rejected'

const isFor = (device: DeviceKey) => (verdict: Verdict) =>
  verdict.deviceId === device.deviceId && equal(verdict.signatureKey, device.signatureKey)

/** Stores the results of lookups for all conversations. */
export class Verdicts {
  /** Increases whenever a key that was current is retired or rejected. */
  revocations = 0
  /** Called after that. */
  onRevoked?: (device: DeviceKey) => void
  readonly #accounts: AccountRecords<Verdict[]>

  constructor(records: Records) {
    this.#accounts = new AccountRecords(records, 'verdicts')
  }

  async of(did: string): Promise<Verdict[]> {
    return (await this.#accounts.get(did)) ?? []
  }

  async find(device: DeviceKey): Promise<Verdict | undefined> {
    return (await this.of(device.did)).find(isFor(device))
  }

  /** Stores the result of a lookup. The next one is due at a random time, so that those of a large group spread out. */
  async record(device: DeviceKey, standing: Standing): Promise<void> {
    const before = await this.find(device)
    if (standing === 'rejected' && !before) return
    const [verified, retired] = [standing === 'current', standing === 'retired']
    const checkedAt = Date.now()
    await this.put(device, { verified, retired, checkedAt, dueAt: checkedAt + (12 + 11 * Math.random()) * HOUR_MS })
    if (verified || !before?.verified) return
    this.revocations++
    this.onRevoked?.(device)
  }

  /** Changes a verdict. A key without one counts as accepted at an unknown time. */
  put(device: DeviceKey, changes: Partial<Omit<Verdict, keyof DeviceKey>>): Promise<void> {
    const { did, deviceId, signatureKey } = device
    return this.#accounts.update(did, (all = []) => {
      const before = all.find(isFor(device))
      const verdict = { did, deviceId, signatureKey, verified: true, checkedAt: 0, dueAt: 0, ...before, ...changes }
      return [...all.filter(other => other !== before), verdict].slice(-MAX_KEYS_PER_ACCOUNT)
    })
  }
}
