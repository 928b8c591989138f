// Exports and deletes an account. Both use a session of their own, because the deletion ends the device.
import type { Api } from '../api/api.js'
import type { Input, Output } from '../api/http.js'
import { refusesAccount, toError } from '../base/errors.js'
import type { AccountOptions } from '../model/types.js'
import { withAccount } from './account.js'

const END_OF_TIME = new Date('9999-12-31')

/** An account that is banned or inactive gets no session, but the server accepts its service tokens for these. */
async function call<M extends 'exportAccount' | 'deleteAccount'>(
  api: Api,
  method: M,
  input: Input<M>,
): Promise<Output<M>> {
  try {
    return await api.call(method, input)
  } catch (error) {
    const { code } = toError(error)
    if (api.refusal || !refusesAccount(code)) throw error
    api.refusal = code
    return api.call(method, input)
  }
}

async function* pagesOf(api: Api) {
  let cursor: string | undefined
  do {
    const page: Output<'exportAccount'> = await call(api, 'exportAccount', { limit: 100, cursor })
    yield page.records
    cursor = page.cursor
  } while (cursor)
}

/** Returns the server's records of the account, one JSON object per line. */
export function exportAccount(options: AccountOptions): Promise<Blob> {
  return withAccount(options, async (_, api) => {
    const parts: Blob[] = []
    for await (const records of pagesOf(api)) parts.push(new Blob(records.map(record => `${JSON.stringify(record)}\n`)))
    return new Blob(parts, { type: 'application/x-ndjson' })
  })
}

/** Reads the devices from the start of the export, because getDevices refuses a banned account. */
async function deviceIdsOf(api: Api, did: string): Promise<string[]> {
  const ids: string[] = []
  for await (const records of pagesOf(api)) {
    for (const record of records) {
      if (record.kind !== 'device') return ids
      if (record.did === did) ids.push(record.deviceId ?? '')
    }
  }
  return ids
}

/** Deletes an account. After a failure, run() continues with what is left to do. */
export class AccountDeletion {
  /** The devices whose records are still published. The server lists none after the deletion. */
  readonly #published = new Set<string>()
  #deleted = false

  constructor(private readonly options: AccountOptions & { deviceId?: string }) {}

  /** `onDeleted` runs between the deletion at the server and that of the records, which may fail. */
  run(onDeleted?: () => Promise<void>): Promise<void> {
    return withAccount(this.options, async (account, api) => {
      if (!this.#deleted) {
        for (const id of [this.options.deviceId ?? '', ...(await deviceIdsOf(api, this.options.did))])
          this.#published.add(id)
        await call(api, 'deleteAccount', { confirm: `delete ${this.options.did.replace(/#.*/, '')}` })
        this.#deleted = true
      }
      await onDeleted?.()
      if (api.refusal === 'AccountInactive') return // Its PDS neither serves nor deletes records.
      for (const deviceId of this.#published) {
        await account.unpublish(deviceId, { retire: false })
        this.#published.delete(deviceId)
      }
      await account.deleteRetired(END_OF_TIME)
    })
  }
}
