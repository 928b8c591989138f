import type { Member } from '../api/api.js'
import { Task } from '../base/async.js'
import { equal, fromBase64 } from '../base/bytes.js'
import type { DeviceKey } from '../mls/engine.js'
import type { NewDevice } from '../model/types.js'
import { AccountRecords, forMany } from '../store/accountrecords.js'
import type { Context } from './context.js'
import { fingerprint, nameOf } from './lookups.js'
import { Rechecks } from './rechecks.js'

const MAX_SEEN_PER_ACCOUNT = 200

type Seen = Omit<NewDevice, 'did'>

/** What this device knows about the devices of an account. */
interface Known {
  /** The ids in the server's latest list, and how often that list has changed. */
  listed?: string[]
  version: number
  /** The latest time at which one of them was installed. It may have a new key since, under its old id. */
  installedAt?: string
  /** The devices that were announced, or that the account had from the start. */
  seen: Seen[]
}

const idsOf = (devices: { deviceId: string }[]) => devices.map(device => device.deviceId).sort()
const lastInstalled = (devices: Member['devices'] = []) =>
  devices
    .flatMap(device => device.installedAt ?? [])
    .sort()
    .at(-1)
const firstKnown = (listed: string[] | undefined): Known => ({
  listed,
  version: 0,
  seen: (listed ?? []).map(deviceId => ({ deviceId })),
})

function hasSeen({ seen }: Known, { deviceId, signatureKey: key }: Seen): boolean {
  return seen.some(s => s.deviceId === deviceId && (!key || (s.signatureKey && equal(s.signatureKey, key))))
}

/** Follows the devices of this account and of members. It announces new ones, and has changed accounts verified again. */
export class Directory {
  readonly rechecks: Rechecks
  /** Fetches the devices of this account, including those that have joined no conversation. */
  readonly refreshOwn: Task
  readonly #accounts: AccountRecords<Known>
  /** The lists that are being stored, so that many conversations cause one request. */
  readonly #updating = new Set<string>()
  #isStopped = false

  constructor(private readonly context: Omit<Context, 'directory'>) {
    this.#accounts = new AccountRecords(context.records, 'devices')
    this.rechecks = new Rechecks(context)
    this.refreshOwn = new Task(
      () => this.#refreshOwn(),
      error => {
        context.report(error)
      },
    )
  }

  stop(): void {
    this.#isStopped = true
    this.rechecks.stop()
    this.refreshOwn.stop()
  }

  /** Takes note of the server's list of an account's devices. New ones are announced in the background. */
  async noteListed(did: string, devices: Member['devices']): Promise<void> {
    const listed = idsOf(devices)
    const installedAt = lastInstalled(devices)
    await this.#accounts.update(did, known => {
      if (!known) return { ...firstKnown(listed), installedAt }
      if (installedAt === undefined || installedAt <= (known.installedAt ?? '')) return known
      if (JSON.stringify(known.listed) === JSON.stringify(listed)) this.rechecks.request(did, installedAt)
      return { ...known, installedAt }
    })
    const known = await this.#accounts.get(did)
    const change = JSON.stringify([did, known?.version, listed])
    if (!known || JSON.stringify(known.listed) === JSON.stringify(listed) || this.#updating.has(change)) return
    this.rechecks.request(did, change)
    this.#updating.add(change)
    const added = listed.filter(id => !known.listed?.includes(id))
    void this.#announceListed(did, added)
      .then(() => this.#accounts.update(did, (now = known) => ({ ...now, listed, version: now.version + 1 })))
      .catch((error: unknown) => {
        this.context.report(error)
      })
      .finally(() => this.#updating.delete(change))
  }

  /** Takes note of the leaves that a group has gained and lost. `members` is called if an account is unknown. */
  async noteLeaves(
    added: DeviceKey[],
    removed: DeviceKey[],
    members: (did: string) => Promise<Member | undefined>,
  ): Promise<void> {
    if (this.#isStopped) return // A notification announces no device, and would read a record for each member.
    for (const leaf of removed) this.rechecks.request(leaf.did, `removed ${fingerprint(leaf)}`)
    const byAccount = new Map<string, DeviceKey[]>()
    for (const leaf of added) byAccount.set(leaf.did, [...(byAccount.get(leaf.did) ?? []), leaf])
    await forMany([...byAccount], async ([did, leaves]) => {
      const known = await this.#accounts.get(did)
      const unseen = leaves.filter(leaf => known && !hasSeen(known, leaf))
      const member = known ? undefined : await members(did)
      const first = { ...firstKnown(member && idsOf(member.devices)), installedAt: lastInstalled(member?.devices) }
      const announced = await this.#see(did, leaves, first)
      for (const leaf of unseen) if (announced.includes(leaf)) this.rechecks.request(did, `added ${fingerprint(leaf)}`)
    })
  }

  async #refreshOwn(): Promise<void> {
    const { api, signer } = this.context
    const { devices } = await api.background().call('getDevices', {})
    await this.noteListed(signer.did, devices)
    // A device that registers under an id that is in use does not change the list.
    const others = idsOf(devices).filter(id => id !== signer.deviceId)
    for (const device of await this.#announceListed(signer.did, others))
      this.rechecks.request(signer.did, `added ${String(device.signatureKey)}`)
  }

  async #announceListed(did: string, ids: string[]): Promise<Seen[]> {
    if (ids.length === 0) return []
    const keys = await this.#publishedKeys(did)
    const devices = ids.map(deviceId => keys.find(key => nameOf(key) === nameOf({ did, deviceId })) ?? { deviceId })
    return this.#see(did, devices, firstKnown(ids))
  }

  /** Returns the keys in an account's key packages. A device without a readable one is announced without its key. */
  async #publishedKeys(did: string): Promise<DeviceKey[]> {
    const { api, engine } = this.context
    const found = await api
      .background()
      .call('getKeyPackages', { dids: [did], cipherSuite: engine.cipherSuite }, 2)
      .catch(() => undefined)
    return (found?.keyPackages ?? []).flatMap(({ deviceId, keyPackage }) => {
      try {
        const owner = engine.keyPackageOwner(fromBase64(keyPackage))
        return owner.deviceId === deviceId ? [owner] : []
      } catch {
        return []
      }
    })
  }

  /** Announces and returns the devices that are new. If the account is unknown, none is, and it starts as `first`. */
  async #see(did: string, devices: Seen[], first: Known): Promise<Seen[]> {
    const { signer } = this.context
    const announced: Seen[] = []
    await this.#accounts.update(did, before => {
      let known = before ?? first
      for (const device of devices) {
        const { deviceId, signatureKey } = device
        const isSelf =
          nameOf({ did, deviceId }) === nameOf(signer) &&
          equal(signatureKey ?? signer.signatureKey, signer.signatureKey)
        if (isSelf || hasSeen(known, device)) continue
        // The first key of a device that is known only by its id causes no event.
        const others = known.seen.filter(s => s.deviceId !== deviceId || s.signatureKey)
        if (before && others.length === known.seen.length) {
          announced.push(device)
          // The event comes before the write, so that a crash repeats it instead of losing it.
          this.context.emit({ kind: 'device', device: { did, deviceId, signatureKey: signatureKey?.slice() } })
        }
        known = { ...known, seen: [...others, { deviceId, signatureKey }].slice(-MAX_SEEN_PER_ACCOUNT) }
      }
      return known
    })
    return announced
  }
}
