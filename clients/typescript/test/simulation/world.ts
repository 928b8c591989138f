import type { Cluster } from '../support/cluster.js'
import { Account } from './account.js'
import type { Archive } from './archives.js'
import { inRealTime } from './clock.js'
import { Consent } from './consent.js'
import type { Copied } from './copies.js'
import { codeOf, Device, INTERRUPTED } from './device.js'
import { Excuses, OF_A_MONTH } from './excuses.js'
import { Files } from './files.js'
import type { Guest } from './guest.js'
import { Hostile } from './hostile.js'
import type { Missed, Renaming } from './lacks.js'
import { Ledger, type Lasting } from './ledger.js'
import { Membership } from './membership.js'
import type { Pinning } from './pins.js'
import type { Asked } from './polls.js'
import type { Amendment } from './posts.js'
import { Random } from './random.js'
import type { Tally } from './tally.js'
import { Withdrawals } from './withdrawals.js'

/** `upgraded` starts like `plain`, and the apps turn protection on during the run. */
const KINDS = ['protected', 'plain', 'upgraded', 'protected'] as const

/** The seeds from this one on are ordinary months. */
export const FIRST_MONTH = 1001
/** How long, in real time, the requests and the cached results of a fault can outlast it. */
const AFTERMATH_MS = 5000

type Without<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never

export interface Group {
  id: string
  memberships: Map<Account, Membership>
  /** A device has called replace(). */
  replaced: boolean
}

/** The accounts, devices and conversations of one run. */
export class World {
  readonly ledger: Ledger
  /** Whether the run is an ordinary month. */
  readonly isOrdinary: boolean
  /** Dave has no device at first. */
  readonly accounts = ['alice', 'bob', 'carol', 'dave'].map(name => new Account(name))
  readonly kind: (typeof KINDS)[number]
  protection: 'off' | 'preferred' | 'required'
  /** Whether groups share their history. In the other runs, the setting is never on. */
  readonly mayShare: boolean
  readonly hostile?: Hostile
  /** The accounts, including hostile ones. */
  readonly everybody: Account[]
  /** By name. */
  readonly guests = new Map<string, Guest>()
  /** The device that has started with the previous release. It is one of `devices` once it is updated. */
  veteran?: Device
  /** The account that must have succeeded the only admin, by conversation. */
  readonly heirs = new Map<string, Account>()
  readonly consent = new Consent(this)
  /** The admins that a device has reported, by conversation and DID, and whether a restore has undone the role. */
  readonly admins = new Map<string, 'seen' | 'undone'>()
  /** The number of the current step. It is infinite after the last one. */
  step = 0
  readonly devices: Device[] = []
  readonly groups = new Map<string, Group>()
  /** The direct conversations, by the names of their accounts. */
  readonly directs = new Map<string, string>()
  readonly amendments: Amendment[] = []
  readonly withdrawals = new Withdrawals()
  readonly archives: Archive[] = []
  readonly renamings: Renaming[] = []
  readonly missed: Missed[] = []
  readonly polls: Asked[] = []
  readonly pinnings: Pinning[] = []
  readonly copied: Copied[] = []
  readonly files = new Files()
  readonly tally: Tally = { events: [], questions: [], excuses: [], judged: [] }
  /** Violations that the ledger does not check. */
  readonly problems: string[] = []
  /** The calls other than send() that have not returned. */
  readonly calls = new Set<{ device: Device; name: string }>()
  readonly steps: string[] = []
  /** The backup that will be restored. */
  backup?: string
  /** The number of successful requests of all devices. */
  responses = 0
  readonly #started = Date.now()
  readonly #lasting = new Set<{ cause: Lasting; isOver: () => unknown; overSince?: number }>()

  constructor(
    readonly cluster: Cluster,
    readonly seed: number,
  ) {
    this.isOrdinary = seed >= FIRST_MONTH
    this.ledger = new Ledger(new Excuses(this.isOrdinary ? OF_A_MONTH : undefined))
    this.kind = this.isOrdinary ? 'protected' : KINDS[seed % KINDS.length]!
    this.protection = this.kind === 'protected' ? 'required' : 'off'
    this.mayShare = !this.isOrdinary && this.kind !== 'plain' && seed % 8 < 4
    if ((seed % 5 === 0 && !this.isOrdinary) || process.env.ATTACKS) this.hostile = new Hostile(this)
    this.everybody = [...this.accounts, ...(this.hostile?.accounts ?? [])]
  }

  get wasRestored(): boolean {
    return this.ledger.causes.some(cause => cause.kind === 'restore')
  }

  mustBeProtected(convo: string): boolean {
    return this.kind === 'protected' || this.ledger.protectedAt.has(convo)
  }

  /** Returns the account's conversations that are not replaced, according to the server. */
  async writableBy({ did }: Pick<Account, 'did'>): Promise<string[]> {
    type Listed = { conversations: { id: string; replacedBy?: string }[] }
    const { conversations } = await this.cluster.call<Listed>(did, 'getConvos', {})
    return conversations.flatMap(({ id, replacedBy }) => (replacedBy ? [] : [id]))
  }

  /** Each use has its own sequence, so that timing changes as few choices as possible. */
  random(use: string): Random {
    return new Random(`${this.seed}/${use}`)
  }

  /** Records a step for the report of a failure. */
  note(step: string): void {
    this.steps.push(`${String(inRealTime(Date.now) - this.#started).padStart(6)} ms  ${step}`)
  }

  /** Records a consequence of a step. */
  trace(event: string): void {
    this.note(`    ${event}`)
  }

  /** Records that the device's record is deleted, and with it the retired keys of its deviceId. */
  loseKeys(kind: 'removedDevice' | 'deletedRecord', { account, deviceId }: Device): void {
    const hasKey = () => account.records.get(deviceId)?.signatureKey.$bytes
    for (const lost of this.devices.filter(device => device.account === account && device.deviceId === deviceId))
      this.begin({ kind, device: lost.name }, () => !lost.retired && hasKey())
  }

  /** Records a fault. It excuses nothing new once `isOver` has held for AFTERMATH_MS. */
  begin(fault: Without<Lasting, 'from' | 'to'>, isOver: () => unknown, from = this.ledger.now()): void {
    const cause = { ...fault, from, to: Infinity }
    this.ledger.causes.push(cause)
    this.#lasting.add({ cause, isOver })
  }

  /** Takes the account's PDS down, until its `pds` is 'up' again. */
  beginOutage(account: Account, state: 'unreachable' | 'deactivated'): void {
    account.pds = state
    this.begin({ kind: 'outage', account: account.name }, () => account.pds === 'up')
    // Only replace(), which no month has, goes on without a device that cannot be looked up.
    for (const device of this.isOrdinary ? [] : this.devicesOf(account)) device.impair()
  }

  /** The devices that have not been removed, signed out or wiped. */
  get remaining(): Device[] {
    return this.devices.filter(device => !device.retired)
  }

  devicesOf(account: Account): Device[] {
    return this.remaining.filter(device => device.account === account)
  }

  /** Counts an event that could make a device ask its user. Questions after a restore are counted apart. */
  count(event: string): void {
    if (this.protection !== 'off' && !this.wasRestored) this.tally.events.push(event)
  }

  /** With `deviceId`, the new device takes the place of an earlier one. */
  install(account: Account, deviceId?: string): Device {
    const name = account.name + String(this.devices.filter(d => d.account === account).length + 1)
    const device = new Device(this, account, name, deviceId ?? name)
    this.devices.push(device)
    this.note(`${device.name} is installed${deviceId ? ` as ${deviceId}` : ''}`)
    device.tend()
    return device
  }

  /** Records a conversation that `by` began to create at the time `from`. */
  addGroup(id: string, by: Device, members: Account[], from: number, uncertain: Account[] = []): void {
    const memberships = new Map(this.accounts.map(account => [account, new Membership(this, id, account)]))
    for (const account of uncertain) memberships.get(account)?.giveUp()
    for (const account of members) void memberships.get(account)!.change(by, true, Promise.resolve(true), from)
    this.groups.set(id, { id, memberships, replaced: false })
    this.trace(`${id} has ${members.map(account => account.name).join(', ')}`)
  }

  /**
   * Calls a client. Resolves to false if the change was refused, and to true if it is stored or will continue.
   * An error that `mayFail` does not accept is a problem.
   */
  async call(
    device: Device,
    name: string,
    mayFail: (code: string) => boolean,
    work: () => Promise<unknown>,
  ): Promise<boolean> {
    const call = { device, name: `${device.name} ${name}` }
    this.note(call.name)
    this.calls.add(call)
    try {
      await device.clock.run(work)
      this.trace(`${call.name}: resolved`)
      return true
    } catch (error) {
      const code = codeOf(error)
      this.trace(`${call.name}: ${error}`)
      if (INTERRUPTED.includes(code) || code === 'DeviceRemoved') return true
      if (!mayFail(code)) this.problems.push(`${call.name}: ${code}, ${error}`)
      return false
    } finally {
      this.calls.delete(call)
    }
  }

  /** Asks the server. */
  async isMember(account: Account, convoId: string): Promise<boolean> {
    try {
      return Boolean(await this.cluster.call(account.did, 'getMembers', { convoId }))
    } catch (error) {
      if (/NotMember|ConvoNotFound/.test(String(error))) return false
      throw error
    }
  }

  /** Records the roles that the restored database lacks. Devices show the roles that they have proof of for a while. */
  async noteRestoredRoles(): Promise<void> {
    type Listed = { members: { did: string; admin?: boolean }[] }
    for (const { did } of this.accounts) {
      for (const convoId of await this.writableBy({ did })) {
        if (!this.admins.has(`${convoId} ${did}`)) continue
        const listed = await this.cluster.call<Listed>(did, 'getMembers', { convoId }).catch(() => undefined)
        if (!listed?.members.some(m => m.did === did && m.admin)) this.admins.set(`${convoId} ${did}`, 'undone')
      }
    }
  }

  get memberships(): Membership[] {
    return [...this.groups.values()].flatMap(group => [...group.memberships.values()])
  }

  /** Lets the apps continue, and updates what is known about members. */
  async tend(): Promise<void> {
    for (const fault of this.#lasting) {
      fault.overSince = fault.isOver() ? (fault.overSince ?? Date.now()) : undefined
      if (Date.now() - (fault.overSince ?? Infinity) < AFTERMATH_MS) continue
      fault.cause.to = this.ledger.now()
      this.#lasting.delete(fault)
    }
    for (const device of this.devices) device.tend()
    await Promise.all(this.memberships.map(membership => membership.confirm()))
  }
}
