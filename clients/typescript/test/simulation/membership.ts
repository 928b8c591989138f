import type { Account } from './account.js'
import type { Device } from './device.js'
import type { Period, Span } from './ledger.js'
import type { World } from './world.js'

const LAST_REQUEST_MS = 5000

/**
 * Tracks whether an account is in a conversation, and gives the ledger the periods in which that is certain.
 * It is uncertain from the call that changes it until the server shows the result.
 */
export class Membership {
  /** Undefined while the membership is uncertain. */
  period?: Period
  /** Set once an interrupted removal has also ended a later membership. */
  wasRemovedAgain = false
  #intended = false
  #calling = false
  #unknowable = false
  #doubts = 0
  #orphanedAt?: number
  readonly #changes: (Span & { by: Device })[] = []
  readonly #refused: (Span & { by: Device })[] = []

  constructor(
    private readonly world: World,
    private readonly convo: string,
    readonly account: Account,
  ) {
    this.#begin()
  }

  /** Records a call that adds or removes the account. `stored` resolves to false if the change was refused. */
  async change(by: Device, member: boolean, stored: Promise<boolean>, from = this.world.ledger.now()): Promise<void> {
    this.#doubt()
    this.#changes.push({ by, from, to: Infinity })
    this.#calling = true
    if (await stored) this.#intended = member
    else this.#refused.push({ ...this.#changes.pop()!, to: this.world.ledger.now() })
    this.#calling = false
  }

  /** Ends the uncertainty if the server shows the intended state. */
  async confirm(): Promise<void> {
    if (this.period || this.#calling || this.#unknowable) return
    const doubts = this.#doubts
    const member = await this.world.isMember(this.account, this.convo)
    if (doubts !== this.#doubts || this.period) return
    if (member !== this.#intended) return this.#dropIfOrphaned()
    const period = this.#begin()
    const change = this.#changes.at(-1)
    if (change?.to !== Infinity) return
    change.to = period.from
    for (const device of this.world.devices) {
      if (device.account === this.account && device.soundSince < change.from)
        period.devices.set(device.name, period.from)
    }
  }

  /** Records that a device reports the conversation as active. An older device may mean an earlier period. */
  joined(device: Device): void {
    const { period } = this
    if (period && period.from < device.installedAt && !period.devices.has(device.name))
      period.devices.set(device.name, this.world.ledger.now())
  }

  /** Records that the database goes back to the time `since`. Devices repeat the lost changes, in any order. */
  restored(since: number): void {
    const lost = this.#changes.filter(change => change.to > since)
    if (lost.length === 0) return
    this.#doubt()
    this.#unknowable ||= lost.length > 1
    for (const change of lost) change.to = Infinity
  }

  /** Records that a device's store goes back to the time `since`, when a change may have been in its queue. */
  rolledBack(device: Device, since: number): void {
    const queued = [...this.#changes, ...this.#refused] // The second attempt may succeed.
    if (queued.some(change => change.by === device && change.from < since && change.to > since)) this.giveUp()
  }

  /** Records a device's request that has ended the membership. It repeats that until it has committed the removal. */
  removedBy(device: Device): void {
    const { grants, removals } = this.world.ledger
    const { convo, account } = this
    const call = removals.findLast(r => r.device === device.name && r.convo === convo && r.removed === account.name)
    if (!call || call.done) return
    if (!grants.some(g => g.convo === convo && g.added.includes(account.name) && g.at > call.from)) return
    this.wasRemovedAgain = true
    this.giveUp()
  }

  /** Leaves the membership uncertain for the rest of the run. */
  giveUp(): void {
    this.#doubt()
    this.#unknowable = true
  }

  /** Nobody finishes or repeats the change of a device that is gone, but its last request may still arrive. */
  #dropIfOrphaned(): void {
    const { by, to } = this.#changes.at(-1) ?? {}
    if (!by?.retired || by.client || to !== Infinity || this.world.wasRestored) return
    if (Date.now() - (this.#orphanedAt ??= Date.now()) < LAST_REQUEST_MS) return
    this.#changes.pop()
    this.#intended = !this.#intended
    this.#doubt()
  }

  #doubt(): void {
    this.#orphanedAt = undefined
    this.#doubts++
    if (this.period) this.period.to = this.world.ledger.now()
    this.period = undefined
  }

  #begin(): Period {
    const { ledger } = this.world
    const span = { from: ledger.now(), to: Infinity }
    this.period = { convo: this.convo, account: this.account.name, member: this.#intended, ...span, devices: new Map() }
    this.period.invitedAt = this.#changes.at(-1)?.from
    ledger.periods.push(this.period)
    return this.period
  }
}
