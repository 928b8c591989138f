import { setTimeout as sleep } from 'node:timers/promises'
import { Catbird, memoryStore, type Conversation, type Options } from '@catbird/client'
import { Account } from './account.js'
import { inRealTime } from './clock.js'
import { finish, PATIENCE, WAIT_MS, type Steps } from './steps.js'
import type { World } from './world.js'

/** An account that starts one conversation and goes away. The ledger does not judge its device. */
export class Guest {
  readonly account: Account
  client?: Catbird
  chat?: Conversation
  readonly #store = memoryStore()

  constructor(
    private readonly world: World,
    name: string,
  ) {
    this.account = new Account(name)
    world.everybody.push(this.account)
    world.guests.set(name, this)
  }

  async open(overrides: Partial<Options> = {}): Promise<Catbird> {
    const { cluster, protection, everybody } = this.world
    const { did } = this.account
    const [service, token, identity] = [cluster.url, () => cluster.token(did), this.account.identity(everybody)]
    const options = { service, did, deviceId: 'guest', token, identity, protection, store: this.#store }
    return (this.client = await Catbird.open({ ...options, ...overrides }))
  }

  async invite({ did: member }: Account): Promise<Conversation> {
    return (this.chat = await (await this.open()).create({ name: 'Climbing', members: [member] }))
  }

  async erase(convo: string): Promise<void> {
    const { cluster, ledger } = this.world
    ledger.causes.push({ kind: 'erasedFounder', convo })
    await this.client?.deleteAccount()
    while (!(await cluster.call(this.account.did, 'createSession', {}).catch(() => false))) await sleep(WAIT_MS)
  }

  /** Faults can keep the guest from getting anywhere. It then gives up. */
  *attempt(what: string, work: () => Promise<unknown>): Steps {
    const { world, account } = this
    world.note(`the ${account.name} ${what}`)
    const fail = (error: unknown) => world.trace(`the ${account.name} fails: ${String(error)}`)
    yield* finish(inRealTime(work).catch(fail), PATIENCE)
  }
}
