import { Task } from '../base/async.js'
import { equal, fromBase64, randomId, sha256, toBase64 } from '../base/bytes.js'
import { Serial } from '../base/serial.js'
import type { Joined, KeyPackage } from '../mls/engine.js'
import type { Context } from './context.js'
import { nameOf } from './lookups.js'

const SUPPLY = 10
const RENEW_BEFORE_MS = 30 * 86_400_000
// Private keys are kept after the server has dropped their package, because a welcome for it may still be waiting.
const MAX_RETIRED = 50

type Stored = KeyPackage & { hash: string; lastResort: boolean }

/**
 * Keeps the server supplied with this device's key packages, and holds their private keys.
 *
 * Packages that invitations have used are replaced only once the user accepts an invitation. Anybody can watch the
 * supply, so an earlier upload would show a stranger that the device has come online. If the supply runs out in the
 * meantime, the server hands out the last-resort package.
 */
export class KeyPackages {
  readonly refill = new Task(
    () => this.#refill(),
    error => this.context.report(error),
  )
  stored: Stored[] = []
  /** The number of packages that the supply is known to lack. */
  #used = 0
  #due = { check: false, topUp: false }
  /** The hashes of the packages last known to be on the server. Any other package is already counted as used. */
  #offered = new Set<string>()
  readonly #valid = new WeakSet<Stored>()
  readonly #queue = new Serial()
  /** Whether the server lists the device with another name, or with none. */
  #isMisnamed = false
  #opened?: { welcome: string; joined: Promise<Joined & { used: Stored }> }

  constructor(
    private readonly context: Context,
    private readonly deviceName?: string,
  ) {}

  async load(): Promise<void> {
    this.stored = (await this.context.records.get('keyPackages')) ?? []
  }

  /** Reports whether the device has packages, and created all of them at `time` or later. */
  areAllSince(time: number): boolean {
    const { engine } = this.context
    return this.stored.length > 0 && this.stored.every(k => (engine.keyPackageCreatedAt?.(k.message) ?? 0) >= time)
  }

  /** Records the device name that the server lists. If it is wrong, the next publish() uploads the right one. */
  noteListedName(name?: string): void {
    this.#isMisnamed = this.deviceName !== undefined && name !== this.deviceName
  }

  /** Calls publish() in the background. */
  check(): void {
    this.#due.check = true
    this.refill.wake()
  }

  /** Replaces the used packages in the background. */
  topUp(): void {
    this.#due.topUp = true
    this.refill.wake()
  }

  /** Compares the server's packages with the stored ones, and replaces faulty and old ones. */
  publish(): Promise<void> {
    return this.#inTurn(async () => {
      const { api, signer } = this.context
      const { keyPackages: listed } = await api.background().call('listKeyPackages', { deviceId: signer.deviceId })
      let replace = false
      for (const { keyPackageHash } of listed) replace ||= !(await this.#isValid(keyPackageHash))
      const usable = replace ? [] : listed.filter(k => Date.parse(k.expires) > api.session.now() + RENEW_BEFORE_MS)
      this.#offered = new Set(usable.map(k => k.keyPackageHash))
      const dropped = this.stored.filter(s => !listed.some(k => k.keyPackageHash === s.hash)).slice(0, -MAX_RETIRED)
      this.stored = this.stored.filter(s => !dropped.includes(s))
      const lacking = SUPPLY - usable.filter(k => !k.lastResort).length
      const needsLastResort = !usable.some(k => k.lastResort)
      const renew = needsLastResort || usable.length < listed.length
      this.#used = renew ? 0 : lacking
      if (renew) await this.#upload(lacking, needsLastResort, replace)
      else if (this.#isMisnamed) await this.#upload(0, false, false)
    })
  }

  /**
   * Opens a welcome in base64. Opening verifies every leaf, so the result is cached until the invitation is accepted.
   */
  open(welcome: string): Promise<Joined & { used: Stored }> {
    const join = () => this.context.engine.join(fromBase64(welcome), this.stored)
    this.#opened = { welcome, joined: this.#opened?.welcome === welcome ? this.#opened.joined.catch(join) : join() }
    return this.#opened.joined
  }

  /** Deletes the private keys of a package that was used to join, unless it is a last-resort package. */
  async consume(hash: string): Promise<void> {
    this.#opened = undefined
    const used = this.stored.find(k => k.hash === hash)
    if (!used) return
    if (used.lastResort) return this.check()
    await this.#save(this.stored.filter(k => k !== used))
    if (this.#offered.delete(hash)) this.#used++
  }

  async #refill(): Promise<void> {
    const { check, topUp } = this.#due
    this.#due = { check: false, topUp: false }
    try {
      if (check) await this.publish()
      if (topUp) await this.#inTurn(() => this.#upload(this.#takeUsed(), false, false))
    } catch (error) {
      this.#due = { check: true, topUp: topUp || this.#due.topUp }
      throw error
    }
  }

  #takeUsed(): number {
    const used = this.#used
    this.#used = 0
    return used
  }

  /** A package is faulty if its private key was lost, or if it was made with a wrong clock, identity or version. */
  async #isValid(hash: string): Promise<boolean> {
    const { api, engine, signer } = this.context
    const stored = this.stored.find(k => k.hash === hash)
    if (!stored) return false
    if (this.#valid.has(stored)) return true
    if (engine.supportsProtection?.(stored.message) === false) return false
    const now = api.session.now()
    for (const time of [now, now + RENEW_BEFORE_MS]) {
      if ((await engine.checkKeyPackages?.([stored.message], { now: time }))?.[0]) return false
    }
    const owner = engine.keyPackageOwner(stored.message)
    if (nameOf(owner) !== nameOf(signer) || !equal(owner.signatureKey, signer.signatureKey)) return false
    this.#valid.add(stored)
    return true
  }

  async #upload(count: number, lastResort: boolean, replace: boolean): Promise<void> {
    const { api, engine, signer } = this.context
    const created: Stored[] = []
    const create = async (lastResort: boolean) => {
      const keyPackage = await engine.createKeyPackage(signer, api.session.now())
      created.push({ ...keyPackage, lastResort, hash: await sha256(keyPackage.message) })
    }
    while (created.length < count) await create(false)
    if (lastResort) await create(true)
    if (created.length === 0 && !this.#isMisnamed) return

    for (const keyPackage of created) {
      this.#valid.add(keyPackage)
      this.#offered.add(keyPackage.hash)
    }
    await this.#save([...this.stored, ...created])
    const keyPackages = created.map(k => ({
      keyPackage: toBase64(k.message),
      cipherSuite: engine.cipherSuite,
      lastResort: k.lastResort,
    }))
    await api.call('publishKeyPackages', {
      deviceId: signer.deviceId,
      deviceName: this.deviceName,
      keyPackages,
      replace,
      idempotencyKey: randomId(),
    })
    this.#isMisnamed = false
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    return this.#queue.run(work)
  }

  #save(stored: Stored[]): Promise<void> {
    this.stored = stored
    return this.context.records.set('keyPackages', stored)
  }
}
