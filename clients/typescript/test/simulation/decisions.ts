// What an admin decides holds, although the deciding device is new, and its app closes at a random request.
import * as current from '@catbird/client'
import type { Catbird, Conversation } from '@catbird/client'
import { Deferred } from '../../src/base/async.js'
import { importClient, releasedUrl } from '../support/released.js'
import type { Account } from './account.js'
import { inRealTime } from './clock.js'
import type { Until } from './endings.js'
import { Guest } from './guest.js'
import type { World } from './world.js'

const APP = 'https://chat.example.org/'
const MAX_REQUESTS = 10

/** A device outside the ledger. */
class App {
  client!: Catbird
  readonly #store = current.memoryStore()
  /** Once this many further requests have reached the server, the last response and all later requests are lost. */
  #left = Infinity
  #cut = new Deferred()

  constructor(
    private readonly world: World,
    readonly account: Account,
    private readonly deviceId: string,
    private readonly release = current,
  ) {}

  async open(): Promise<this> {
    const { cluster, everybody } = this.world
    const { did } = this.account
    this.#left = Infinity
    this.client = await this.release.Catbird.open({
      service: cluster.url,
      did,
      deviceId: this.deviceId,
      token: () => cluster.token(did),
      identity: this.account.identity(everybody),
      store: this.#store,
      fetch: async (url, init) => {
        const left = this.#left--
        const response = left > 0 ? await fetch(url, init) : undefined
        if (response && left > 1) return response
        this.#cut.resolve()
        throw new TypeError('offline')
      },
    })
    return this
  }

  /** Closes the app during an action, and opens it again. */
  async interrupt(what: string, action: () => Promise<unknown>): Promise<void> {
    this.#left = this.world.random(what).between(0, MAX_REQUESTS)
    this.#cut = new Deferred()
    this.world.note(`the ${this.account.name} ${what}, and closes the app after ${String(this.#left)} requests`)
    const outcome = action().catch((error: unknown) => {
      if ((error as { code?: string }).code !== 'Closed') throw error
    })
    await Promise.race([this.#cut.promise, outcome])
    await this.client.close()
    await outcome
    await this.open()
  }
}

async function textsIn(chat: Conversation): Promise<string[]> {
  const timeline = await chat.timeline({ limit: 100 })
  timeline.close()
  return timeline.entries.flatMap(entry => (entry.kind === 'message' && !entry.deleted ? entry.text : []))
}

/** With `hasVeteran`, one member runs the previous release. Call it once everything has settled. */
export function decideElsewhere(world: World, until: Until, hasVeteran: boolean): Promise<void> {
  return inRealTime(async () => {
    const apps: App[] = []
    const install = async (of: string | Account, deviceId = 'laptop', release = current) => {
      const app = new App(world, typeof of === 'string' ? new Guest(world, of).account : of, deviceId, release)
      apps.push(await app.open())
      return app
    }
    try {
      await play(world, until, install, hasVeteran ? await importClient(releasedUrl()) : current)
    } finally {
      await Promise.all(apps.map(app => app.client.close()))
    }
  })
}

type Install = (of: string | Account, deviceId?: string, release?: typeof current) => Promise<App>

async function play(world: World, until: Until, install: Install, release: typeof current): Promise<void> {
  const [founder, deputy, spammer] = [await install('founder'), await install('deputy'), await install('spammer')]
  const witness = await install('witness', 'laptop', release)
  const { id } = await founder.client.create({ members: [deputy.account.did, witness.account.did] })
  const chatOf = (app: App, convoId = id) => app.client.conversation(convoId)
  const expect = (what: string, holds: () => unknown) => until(async () => ((await holds()) ? [] : [what]))
  const isInvited = (app: App, convoId = id) =>
    expect(`the ${app.account.name} is not in the group`, () =>
      app.client.conversations().some(({ info }) => info.id === convoId && info.status === 'active'),
    )
  const join = (app: App) => isInvited(app).then(() => chatOf(app).accept())

  /** `effects` says which parts of the action have happened. If none has, the user tries again. */
  async function decide(app: App, what: string, action: () => Promise<unknown>, effects: () => Promise<boolean[]>) {
    await app.interrupt(what, action)
    await app.client.gateway.call('windUp')
    if (!(await effects()).includes(true)) await action()
    const done = await effects()
    if (done.includes(false)) throw new Error(`the ${app.account.name} ${what} only in part: ${done.join()}`)
    world.tally.judged.push('interrupted decisions')
  }

  await Promise.all([deputy, witness].map(join))
  const { url } = await chatOf(founder).link(APP)
  await spammer.client.askToJoin(url)
  const phone = await install(founder.account, 'phone')
  await join(phone)
  await founder.client.close()
  await chatOf(phone).appoint(deputy.account.did)
  await phone.client.close()
  const requests = (app: App) => chatOf(app).requests({ all: true })
  await expect('the new admin sees no request', async () => (await requests(deputy)).length === 1)
  const spam = spammer.account.did
  const isMember = (app: App) => chatOf(app).info.members.includes(spam)
  await decide(
    deputy,
    'lets a visitor in',
    () => chatOf(deputy).letIn({ all: true }, spam),
    async () => [isMember(deputy)],
  )
  await join(spammer)

  const old = await chatOf(deputy).post(current.newPoll({ question: 'Day?', options: ['Fri', 'Sat'] }))
  await chatOf(deputy).pin(old)
  await expect('the witness lacks the poll', () => chatOf(witness).entry(old))
  await chatOf(witness).vote(old, 1)
  const replaced = async (app: App) => {
    const [newest, ...others] = await chatOf(app).messagesOf(deputy.account.did)
    const totals = (await chatOf(app).entry(old))?.poll?.closed?.totals?.join()
    return [others.join() === old, totals === '0,1', newest !== old && chatOf(app).info.pins?.join() === newest]
  }
  await decide(
    deputy,
    'posts a pinned poll as new',
    () => chatOf(deputy).postAnew(old),
    () => replaced(deputy),
  )
  await expect('the witness lacks the new poll', async () => !(await replaced(witness)).includes(false))

  await chatOf(spammer).post('Spam')
  await expect('the deputy lacks the spam', async () => (await textsIn(chatOf(deputy))).includes('Spam'))
  const tablet = await install(deputy.account, 'tablet')
  await join(tablet)
  const hasPurged = async () => {
    type Page = { messages: { sender: string; messageType: string }[] }
    const { messages } = await world.cluster.call<Page>(witness.account.did, 'getMessages', { convoId: id, limit: 100 })
    return [!isMember(tablet), !messages.some(({ sender, messageType }) => sender === spam && messageType === 'app')]
  }
  await decide(tablet, 'removes a spammer', () => chatOf(tablet).remove(spam, { deleteMessages: true }), hasPurged)
  await chatOf(tablet).post('Done')
  for (const app of [deputy, witness]) {
    await expect('a device is behind', async () => (await textsIn(chatOf(app))).includes('Done'))
    const mayKeep = app === witness && release !== current
    if (
      isMember(app) ||
      chatOf(app).info.gaps.length > 0 ||
      (!mayKeep && (await textsIn(chatOf(app))).includes('Spam'))
    )
      throw new Error(`the ${app.account.name} shows the spammer, his message, or a gap`)
  }

  await spammer.client.askToJoin(url)
  const desktop = await install(deputy.account, 'desktop')
  await join(desktop)
  await expect('a new device misses the removal', async () => (await requests(desktop))[0]?.wasRemoved)

  const lure = await spammer.client.create({ members: [founder.account.did] })
  await isInvited(await founder.open(), lure.id)
  await decide(
    founder,
    'declines and blocks',
    () => chatOf(founder, lure.id).decline({ block: true }),
    async () => [chatOf(founder, lure.id).info.status === 'removed', (await founder.client.blocks()).includes(spam)],
  )
}
