// Exports and deletes an account. Both use a session of their own, because the deletion ends the device.
import { withAccount } from './account.js'
import type { AccountOptions } from './types.js'

/** Returns the server's records of the account, one JSON object per line. */
export function exportAccount(options: AccountOptions): Promise<Blob> {
  return withAccount(options, async (_, api) => {
    const parts: Blob[] = []
    let cursor: string | undefined
    do {
      const page = await api.call('exportAccount', { limit: 100, cursor })
      parts.push(new Blob(page.records.map(record => `${JSON.stringify(record)}\n`)))
      cursor = page.cursor
    } while (cursor)
    return new Blob(parts, { type: 'application/x-ndjson' })
  })
}

/** Deletes an account. After a failure, run() continues with what is left to do. */
export class AccountDeletion {
  /** The devices whose records are still published. The server lists none after the deletion. */
  readonly #published = new Set<string>()
  #deleted = false

  constructor(private readonly options: AccountOptions & { deviceId: string }) {}

  /** `onDeleted` runs between the deletion at the server and that of the records, which may fail. */
  run(onDeleted: () => Promise<void>): Promise<void> {
    return withAccount(this.options, async (account, api) => {
      if (!this.#deleted) {
        for (const { deviceId } of [this.options, ...(await account.listDevices())]) this.#published.add(deviceId)
        await api.call('deleteAccount', { confirm: `delete ${this.options.did.replace(/#.*/, '')}` })
        this.#deleted = true
      }
      await onDeleted()
      for (const deviceId of this.#published) {
        await account.unpublish(deviceId)
        this.#published.delete(deviceId)
      }
    })
  }
}
