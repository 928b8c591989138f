import { Api } from '../api/api.js'
import { backoff, Lifetime } from '../base/async.js'
import { CatbirdError, forApp, toError } from '../base/errors.js'
import { IDENTITY_TIMEOUT_MS } from '../model/identity.js'
import { checkAccountOptions } from '../model/input.js'
import { toLabel } from '../model/person.js'
import type { AccountOptions, DeviceInfo, RemoveDeviceOptions } from '../model/types.js'

const UNPUBLISH_ATTEMPTS = 3

/** Manages the devices of an account. It needs no registered device. */
export class Account {
  constructor(
    private readonly options: AccountOptions,
    private readonly api: Api,
    private readonly lifetime: Lifetime,
  ) {}

  async listDevices(): Promise<DeviceInfo[]> {
    const { devices } = await this.api.call('getDevices', {})
    return devices.map(({ name, ...device }) => ({ ...device, ...(toLabel(name) && { name: toLabel(name) }) }))
  }

  /** `onRemoved` runs between the removal at the server and that of the record, which may fail. */
  async removeDevice(
    deviceId: string,
    how: RemoveDeviceOptions,
    onRemoved?: (endedLinks: string[]) => Promise<void>,
  ): Promise<void> {
    // Without its key, no other device could verify the device's links, and so nobody would answer their requests.
    const { endedLinks = [] } = await this.api.call('removeDevice', { deviceId, endLinks: !how.retire })
    await onRemoved?.(endedLinks)
    await this.unpublish(deviceId, how)
  }

  async unpublish(deviceId: string, { retire }: RemoveDeviceOptions, attempts = UNPUBLISH_ATTEMPTS): Promise<void> {
    const { did, identity } = this.options
    if (deviceId === '') return
    for (let attempt = 1; ; attempt++) {
      try {
        await this.callIdentity(async () => identity?.unpublish?.({ did, deviceId, ...(retire && { retire }) }))
        return
      } catch (error) {
        if (attempt >= attempts || !toError(error).temporary) throw error
        await this.lifetime.sleep(backoff(attempt))
      }
    }
  }

  listPublished(): Promise<string[]> {
    const { did, identity } = this.options
    return this.callIdentity(async () => (await identity?.listPublished?.(did)) ?? [])
  }

  deleteRetired(before: Date): Promise<void> {
    const { did, identity } = this.options
    return this.callIdentity(async () => identity?.deleteRetired?.({ did, before }))
  }

  callIdentity<T>(call: () => Promise<T>): Promise<T> {
    return this.lifetime.limit(IDENTITY_TIMEOUT_MS, call).catch((error: unknown) => {
      throw toError(error, 'IdentityUnavailable', true)
    })
  }
}

/** Runs `work` with a session that belongs to no device. */
export async function withAccount<T>(
  given: AccountOptions,
  work: (account: Account, api: Api) => Promise<T>,
): Promise<T> {
  const options = checkAccountOptions(given)
  const lifetime = new Lifetime()
  const api = new Api(options, lifetime)
  try {
    return await work(new Account(options, api, lifetime), api)
  } catch (error) {
    throw forApp(error)
  } finally {
    lifetime.end(new CatbirdError('Closed', 'the call has ended'))
  }
}
