import type { Devices } from '../api/api.js'
import { Deferred, Task, within } from '../base/async.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, hasCode, toError } from '../base/errors.js'
import type { Options, RemoveDeviceOptions } from '../model/types.js'
import { Account } from './account.js'
import type { Context } from './context.js'
import { expireRetiredKeys } from './expiry.js'
import type { KeyPackages } from './keypackages.js'
import { PATIENCE_MS, publicPart } from './lookups.js'
import { checkCanSign, SignIn } from './signin.js'
import { Withdrawals } from './withdrawals.js'

const MAX_DEVICES = 10
const MAX_REMOVALS = 20
const REMEMBER_REMOVALS_MS = 30 * 86_400_000

interface Stored {
  /** When the device registered, by the server's clock. It is 0 in stores of version 1. */
  since: number
  /** Whether a server that records removals has listed the device. */
  tracked: boolean
  /** When an earlier device with this id was removed. A restore can bring that removal back. */
  predecessorRemovedAt?: string
  /** The devices that this one has removed, so that it can repeat a removal that the server has lost. */
  removals: { deviceId: string; registeredAt?: string; at: number }[]
}

/** Registers the device with the server and its Identity, and keeps both in agreement with the store. */
export class Registration {
  readonly account: Account
  readonly withdrawals: Withdrawals
  readonly expiry: Task
  /** Set with staySignedIn. */
  readonly signIn?: SignIn
  /** Publishes the device's key again if others could not verify it. */
  readonly repairRecord = new Task(
    () => this.#repairRecord(),
    error => {
      this.context.report(error)
    },
  )
  #stored: Stored = { since: 0, tracked: false, removals: [] }
  #recordChecked = new Deferred()

  constructor(
    private readonly context: Context,
    private readonly options: Options,
    private readonly keyPackages: KeyPackages,
  ) {
    this.account = new Account(options, context.api, context.lifetime)
    this.withdrawals = new Withdrawals(context, this.account)
    this.expiry = expireRetiredKeys(context, this.account)
    if (!options.staySignedIn) return
    checkCanSign(context.signer, context.engine)
    const believesRemoval = () => this.#stored.predecessorRemovedAt === undefined
    this.signIn = new SignIn(context, this.account, believesRemoval, () => this.since)
  }

  /** The device did not exist before this time, so it cannot miss earlier messages. */
  get since(): number {
    return this.#stored.since
  }

  /** Whether this device has recently removed another device. After a restore, check() repeats such removals. */
  get hasRemovals(): boolean {
    return this.#stored.removals.some(({ at }) => this.context.api.session.now() - at <= REMEMBER_REMOVALS_MS)
  }

  /** Loads the registration from the store, and registers the device if it is new. */
  async load(): Promise<void> {
    const { api, records, signer } = this.context
    this.#stored = (await records.get<Stored>('registration')) ?? this.#stored
    await this.withdrawals.load()
    const isNew = !(await records.get('registered'))
    if (isNew) await this.#register()
    // A removed device must not use a new session: publishing key packages would register it again.
    api.session.admit = async token =>
      this.#stopIfRemoved(await api.http.request('getDevices', { deviceId: signer.deviceId }, token))
    await this.signIn?.load()
    if (isNew) await this.signIn?.storeKey()
  }

  /**
   * Stops the device if it was removed. Repeats its registration, and its removals of others, if the server lost them.
   */
  async check(attempts?: number): Promise<void> {
    const { api, signer } = this.context
    const found = await api.call('getDevices', { deviceId: signer.deviceId }, attempts)
    await this.#stopIfRemoved(found)
    for (const { deviceId, registeredAt = '', at } of this.#stored.removals) {
      if (api.session.now() - at > REMEMBER_REMOVALS_MS) continue
      const listed = found.devices.find(device => device.deviceId === deviceId)
      const lost = listed
        ? found.status !== undefined && (listed.registeredAt ?? '') <= registeredAt
        : (await api.call('getDevices', { deviceId }, attempts)).status === 'unknown'
      if (!lost) continue
      // A device that stays signed in connects even if its PDS session has ended.
      await api.call('removeDevice', { deviceId }, attempts).catch((error: unknown) => {
        if (!this.signIn || !hasCode(error, 'SignedOut', 'TokenUnavailable', 'PdsTooOld')) throw error
        this.context.report(error)
      })
    }
    if (this.#isLost(found)) await this.#registerAgain()
  }

  /** Like check(), but uses the list of devices from another response, and repeats no removal. */
  async observe(found: Devices): Promise<void> {
    await this.#stopIfRemoved(found)
    if (this.#isLost(found)) await this.#registerAgain()
  }

  /** Waits briefly for the first check of the device's record, because others drop messages that they cannot verify. */
  async awaitRecord(): Promise<void> {
    await within(2 * PATIENCE_MS, this.#recordChecked.promise, () => {
      this.#recordChecked.resolve()
    })
  }

  /** Checks the device's record again, because other members remove a device whose record is wrong. */
  recheckRecord(): Promise<void> {
    this.#recordChecked = new Deferred()
    this.repairRecord.wake()
    return this.awaitRecord()
  }

  async removeDevice(deviceId: string, how: RemoveDeviceOptions): Promise<void> {
    const listed = (await this.account.listDevices()).find(device => device.deviceId === deviceId)
    const remember = async (convoIds: string[]) => {
      if (convoIds.length > 0) this.context.emit({ kind: 'linksEnded', convoIds })
      if (!listed) return
      const removal = { deviceId, registeredAt: listed.registeredAt, at: this.context.api.session.now() }
      const others = this.#stored.removals.filter(r => r.deviceId !== deviceId)
      await this.#save({ removals: [...others, removal].slice(-MAX_REMOVALS) })
    }
    await this.withdrawals.track(deviceId, how, how => this.account.removeDevice(deviceId, how, remember))
    this.context.directory.rechecks.request(this.context.signer.did, randomId())
  }

  // The record is published first, so that nobody receives a key package that cannot be verified.
  async #register(): Promise<void> {
    const { api, records, signer } = this.context
    const { devices, status, removedAt } = await api.call('getDevices', { deviceId: signer.deviceId })
    const known = devices.find(device => device.deviceId === signer.deviceId)
    if (!known && devices.length >= MAX_DEVICES) {
      const cure = 'list them with Catbird.listDevices, and remove one with Catbird.removeDevice'
      throw new CatbirdError('TooManyDevices', `the account already has ${String(devices.length)} devices: ${cure}`)
    }
    const registeredAt = known?.registeredAt ? Date.parse(known.registeredAt) : api.session.now()
    const since = this.#stored.tracked ? this.#stored.since : registeredAt
    await this.#publishRecord()
    await this.keyPackages.publish().catch(async (error: unknown) => {
      if (!known && !toError(error).temporary)
        await this.account.unpublish(signer.deviceId, { retire: true }).catch((cause: unknown) => {
          this.context.report(cause)
        })
      throw error
    })
    await this.context.directory.noteListed(signer.did, known ? devices : [...devices, signer])
    await this.#save({ since, tracked: status !== undefined, ...(removedAt && { predecessorRemovedAt: removedAt }) })
    await records.set('registered', true)
    this.#recordChecked.resolve()
  }

  /**
   * Registers the device after a restore. If the restore has also brought back a removed device and the account is
   * full, this device stops (unless it stays signed in), and the app must remove a device again.
   */
  async #registerAgain(): Promise<void> {
    const { lifetime, records } = this.context
    await this.keyPackages.publish().catch(async (error: unknown) => {
      if (this.signIn || !hasCode(error, 'TooManyDevices')) throw error
      await records.delete('registered')
      lifetime.end(toError(error))
      throw error
    })
    await this.signIn?.storeKey()
  }

  /** Returns whether the server has no record of this installation. */
  #isLost({ status, removedAt }: Devices): boolean {
    return status === 'unknown' || (removedAt !== undefined && removedAt <= (this.#stored.predecessorRemovedAt ?? ''))
  }

  /**
   * Reports whether the server would have a record of this device's removal. Servers of release 0.2 recorded no
   * removals, and a device of that release can tell its age only from its key packages.
   */
  #wouldShowRemoval({ removalsSince }: Devices): boolean {
    if (this.#stored.tracked) return true
    return removalsSince !== undefined && this.keyPackages.areAllSince(Date.parse(removalsSince))
  }

  async #stopIfRemoved(found: Devices): Promise<void> {
    const { devices, status } = found
    const { lifetime, signer } = this.context
    const listed = devices.some(device => device.deviceId === signer.deviceId)
    if (!listed && this.#isLost(found) && this.#wouldShowRemoval(found)) return
    const tracked = listed && status !== undefined
    if (tracked !== this.#stored.tracked) await this.#save({ tracked })
    this.keyPackages.noteListedName(devices.find(device => device.deviceId === signer.deviceId)?.name)
    if (listed) return
    if (this.signIn) throw this.context.api.session.noteRemoval(found.erasedAt)
    lifetime.end(new CatbirdError('DeviceRemoved', 'this device was removed from the account'))
    lifetime.throwIfEnded()
  }

  async #repairRecord(): Promise<void> {
    const { lookups, signer } = this.context
    const checked = this.#recordChecked
    try {
      if (!this.options.identity.publish || (await lookups.ask(signer))) return
      await this.check() // A removed device must not publish its key again.
      await this.#publishRecord()
    } catch (error) {
      if (toError(error).temporary && !hasCode(error, 'DeviceRemoved')) throw error
      this.context.report(error)
    } finally {
      checked.resolve()
    }
  }

  #publishRecord(): Promise<void> {
    return this.account.callIdentity(async () => this.options.identity.publish?.(publicPart(this.context.signer)))
  }

  #save(changes: Partial<Stored>): Promise<void> {
    this.#stored = { ...this.#stored, ...changes }
    return this.context.records.set('registration', this.#stored)
  }
}
