import { Task } from '../base/async.js'
import { toError } from '../base/errors.js'
import type { Account } from './account.js'
import type { Context } from './context.js'

const MAX_PENDING = 100

/** Deletes the records of the devices that this one has removed, even after a failure or a restart. */
export class Withdrawals {
  readonly task = new Task(
    () => this.#withdrawAll(),
    error => {
      this.context.report(error)
    },
  )
  /** The ids of the devices that may be removed and still have a record. */
  #pending: string[] = []
  readonly #removing = new Set<string>()

  constructor(
    private readonly context: Pick<Context, 'records' | 'report'>,
    private readonly account: Account,
  ) {}

  async load(): Promise<void> {
    this.#pending = (await this.context.records.get<string[]>('withdrawals')) ?? []
  }

  /** Runs `remove`, which removes a device and its record. If it fails halfway, the task deletes the record. */
  async track(deviceId: string, remove: () => Promise<void>): Promise<void> {
    this.#removing.add(deviceId)
    try {
      await this.#save([...this.#without(deviceId), deviceId].slice(-MAX_PENDING))
      await remove()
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
        if (!listed) await this.account.unpublish(deviceId, 1)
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
