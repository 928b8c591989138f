// Finds the members' devices that lack a leaf, so that a sender can add them before its message. Otherwise they would
// get nothing until their apps are opened. See docs/protocol.md.
import { fetchKeyPackages } from '../account/invitees.js'
import { nameOf } from '../account/lookups.js'
import { within } from '../base/async.js'
import { BoundedMap } from '../base/boundedmap.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Group } from '../mls/engine.js'
import { accountsOf, both } from '../protection/extension.js'
import { membersIn } from '../protection/grants.js'
import type { Pending, Queued } from '../state/snapshot.js'
import type { Guard } from '../trust/guard.js'
import type { ServerList } from '../trust/serverlist.js'

const PATIENCE_MS = 3000
/** The lookups end this long before the deadline, so that one slow PDS does not keep the other devices out. */
const CHECKS_MS = 500
const MAX_BACKOFF_MS = 300_000
/** The pause before a device is added again. Members who disagree about its key would add and remove it in turns. */
const REST_MS = 3_600_000
const MAX_DEVICES = 50
const MAX_REMEMBERED = 2000

export const addsBack = (pending?: Pending) =>
  pending?.request.method === 'addMembers' && pending.request.input.didList.length === 0

export class AddBack {
  readonly #tried = new BoundedMap<string, { failures: number; dueAt: number }>(MAX_REMEMBERED)
  #message = { key: '', deadline: 0 }
  /** The devices that the latest commit adds. */
  #added: string[] = []

  constructor(
    private readonly context: TaskContext,
    private readonly serverList: ServerList,
    private readonly guard: Guard,
  ) {}

  /** Reports whether find() should run before this change. It needs no request. */
  isDue(group: Group, change: Queued): boolean {
    if (change.kind !== 'send' || change.typed?.silent || !group.extension) return false
    if (this.#absent(group).length === 0) return false
    if (this.#message.key !== change.key) this.#message = { key: change.key, deadline: performance.now() + PATIENCE_MS }
    return performance.now() < this.#message.deadline - CHECKS_MS && !this.guard.objection('invitation')
  }

  /** Returns verified key packages, if there are any. */
  async find(group: Group) {
    const { context, guard, serverList } = this
    const { deadline } = this.#message
    serverList.invalidate() // No event says that an invitee has accepted.
    if ((await serverList.unlisted(group)).length + serverList.departed(group).length > 0) return undefined
    const absent = this.#absent(group).slice(0, MAX_DEVICES)
    const names = absent.map(nameOf)
    this.#backOff(names)
    const dids = both(both(accountsOf(absent), membersIn(guard.roster.granted)), serverList.present)
    if (dids.length === 0) return undefined
    const only = { names, deadline: deadline - CHECKS_MS }
    const invitees = { dids, only, required: [], group, remove: [], protect: true, skipUnverified: true }
    const found = await context.wait(device =>
      within(Math.max(0, deadline - performance.now()), fetchKeyPackages(device, invitees)).catch(() => undefined),
    )
    // The user may have removed somebody in the meantime.
    if (!found?.messages.length || guard.objection('invitation')) return undefined
    this.#added = found.owners.map(nameOf)
    this.#postpone(REST_MS)
    return found
  }

  /** Records that the server refused the commit. After a conflict with another commit, a retry is allowed at once. */
  refused(isConflict: boolean): void {
    if (isConflict) this.#postpone(0)
    else this.#backOff(this.#added)
  }

  #absent(group: Group) {
    return this.serverList
      .absent(group)
      .filter(device => (this.#tried.get(nameOf(device))?.dueAt ?? 0) <= performance.now())
  }

  #postpone(ms: number): void {
    for (const name of this.#added)
      this.#tried.set(name, { failures: 0, ...this.#tried.get(name), dueAt: performance.now() + ms })
  }

  #backOff(names: string[]): void {
    for (const name of names) {
      const { failures = 0 } = this.#tried.get(name) ?? {}
      const dueAt = performance.now() + Math.min(PATIENCE_MS * 2 ** failures, MAX_BACKOFF_MS)
      this.#tried.set(name, { failures: failures + 1, dueAt })
    }
  }
}
