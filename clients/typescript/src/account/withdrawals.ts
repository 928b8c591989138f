import { Task } from '../base/async.js'
import { toError } from '../base/errors.js'
import type { RemoveDeviceOptions } from '../model/types.js'
import type { Account } from './account.js'
import type { Context } from './context.js'

const MAX_PENDING = 100

/** Deletes or retires the keys of the devices that this one has removed, even after a failure or a restart. */
export class Withdrawals {
  readonly task = new Task(
    () => this.#withdrawAll(),
    error => {
      this.context.report(error)
    },
  )
  /** The ids of the devices that may be removed and still have a record. */
  #pending: string[] = []
  /** Those of them whose key is to be retired. */
  #retiring: string[] = []
  readonly #removing = new Set<string>()

  constructor(
    private readonly context: Pick<Context, 'records' | 'report'>,
    private readonly account: Account,
  ) {}

  async load(): Promise<void> {
    this.#pending = (await this.context.records.get<string[]>('withdrawals')) ?? []
    this.#retiring = (await this.context.records.get<string[]>('retiring')) ?? []
  }

  /** Runs `remove`, which removes a device and its record. If it fails halfway, the task withdraws the key. */
  async track(
    deviceId: string,
    how: RemoveDeviceOptions,
    remove: (how: RemoveDeviceOptions) => Promise<void>,
  ): Promise<void> {
    this.#removing.add(deviceId)
    try {
      // A device that was reported as stolen stays so.
      const retire = how.retire === true && (!this.#pending.includes(deviceId) || this.#retiring.includes(deviceId))
      const others = this.#without(deviceId).filter(id => this.#retiring.includes(id))
      this.#retiring = retire ? [...others, deviceId] : others
      await this.context.records.set('retiring', this.#retiring)
      await this.#save([...this.#without(deviceId), deviceId].slice(-MAX_PENDING))
      await remove({ retire })
      await this.#save(this.#without(deviceId))
    } finally {
      this.#removing.delete(deviceId)
      this.task.wake()
    }
  }

  async #withdrawAll(): Promise<void> {
    for (const deviceId of this.#pending) {
      try {
        // A listed device was not removed after all, or has registered again.
        const listed = (await this.account.listDevices()).some(device => device.deviceId === deviceId)
        if (this.#removing.has(deviceId)) continue
        if (!listed) await this.account.unpublish(deviceId, { retire: this.#retiring.includes(deviceId) }, 1)
        await this.#save(this.#without(deviceId))
      } catch (error) {
        if (toError(error).temporary) throw error
        this.context.report(error)
      }
    }
  }

  #without(deviceId: string): string[] {
    return this.#pending.filter(id => id !== deviceId)
  }

  #save(pending: string[]): Promise<void> {
    this.#pending = pending
    return this.context.records.set('withdrawals', pending)
  }
}
