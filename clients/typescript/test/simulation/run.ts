import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from '../support/cluster.js'
import { actions, createGroup, refusals, replaceGroup, send, type Action } from './actions.js'
import { disagreements } from './agreement.js'
import { archivedTexts, archiveProblems, importedTexts, moveHistory } from './archives.js'
import { copyActions, copyProblems } from './copies.js'
import { decideElsewhere } from './decisions.js'
import { doubts } from './doubts.js'
import { endConversations, recallCreators } from './endings.js'
import { faults as allFaults, type End } from './faults.js'
import { fileProblems } from './files.js'
import type { Hostile } from './hostile.js'
import { lackProblems } from './lacks.js'
import type { View } from './ledger.js'
import { DAY_MS, everydayFaults, everydayStories } from './month.js'
import { pinActions, pinProblems } from './pins.js'
import { ask, isPoll, pollActions, pollProblems } from './polls.js'
import { postActions } from './posts.js'
import type { Random } from './random.js'
import { playScenes } from './scenes.js'
import { addLatecomer, shareActions } from './shares.js'
import type { Steps } from './steps.js'
import { stories as allStories } from './stories.js'
import { reasonsIn } from './tally.js'
import { timelineProblems } from './timelines.js'
import { withdrawalProblems } from './withdrawals.js'
import { World } from './world.js'

// Most steps wait for their call, unless it makes no progress. Other calls overlap with the next steps.
const STEP_MS = 1500
const IDLE_MS = 120
const SETTLE_MS = Number(process.env.SETTLE_MS ?? 60_000)
// Replaces the seed's choice of faults and stories.
const FAULTS = process.env.FAULTS?.split(',').filter(Boolean)
const STORIES = process.env.STORIES?.split(',').filter(Boolean)

const clubActions = [...pollActions, ...pinActions, ...copyActions, ...shareActions]

type Listed = { id: string; replacedBy?: string }

/** Runs one seed, and throws a report with all steps if the promise is broken. Returns the ledger and the views. */
export async function simulate(cluster: Cluster, seed: number, steps: number, untold: string[] = []) {
  const world = new World(cluster, seed)
  try {
    await populate(world)
    await play(world, steps, untold)
    await finishCalls(world)
    await recallCreators(world, problems => until(world, problems))
    if (world.hostile) await expel(world, world.hostile)
    const views = await settle(world)
    if (seed % 4 === 3) await decideElsewhere(world, problems => until(world, problems), !untold.includes('oldRelease'))
    await addLatecomer(world, problems => until(world, problems))
    await playScenes(world, problems => until(world, problems))
    await endConversations(world, problems => until(world, problems))
    world.tally.excuses = [...world.ledger.excuses.applied, ...reasonsIn(world.tally)]
    const imports = world.archives.filter(archive => archive.attempt?.resolved).length
    return {
      ledger: world.ledger,
      views,
      kind: world.isOrdinary ? 'an ordinary month' : world.kind,
      attacks: world.hostile?.successes,
      imports,
      tally: world.tally,
    }
  } catch (error) {
    throw new Error(report(world, error), { cause: error })
  } finally {
    const devices = [...world.devices, ...(world.veteran?.isOutdated ? [world.veteran] : [])]
    for (const device of devices) device.link.close()
    await Promise.all(devices.map(device => device.close()))
  }
}

async function populate(world: World): Promise<void> {
  const founders = world.accounts.slice(0, 3)
  const [creator] = [...founders, founders[1]!].map(account => world.install(account))
  await until(world, () => world.devices.filter(d => !d.client).map(d => `${d.name} does not open`))
  await world.hostile?.register()
  await createGroup(world, creator!, founders.slice(1), world.hostile && [world.hostile.mallory])
  for (const chat of creator!.client!.conversations()) await ask(world, creator!, chat, world.seed % 3 === 0)
  await world.tend()
}

async function play(world: World, steps: number, untold: string[]): Promise<void> {
  // Each run has only some kinds of faults. With all of them, almost any gap would have a cause.
  const choose = world.random('faults')
  const [faults, stories] = world.isOrdinary ? [everydayFaults, everydayStories] : [allFaults, allStories]
  const kinds = FAULTS ?? Object.keys(faults).filter(() => choose.chance(0.35) || world.isOrdinary)
  for (const kind of kinds) if (!(kind in faults)) throw new Error(`unknown fault ${kind}`)
  const plots = STORIES ?? Object.keys(stories).filter(plot => !untold.includes(plot) && choose.chance(0.7))
  for (const plot of plots) if (!(plot in stories)) throw new Error(`unknown story ${plot}`)
  world.note(`${world.kind}, with the faults: ${kinds.join(', ')}; and the stories: ${plots.join(', ')}`)
  const told = new Set<Steps>()
  const lasting: { name: string; until: number; end: End }[] = []
  const endFaults = async (step: number) => {
    for (const fault of lasting.filter(f => f.until <= step)) {
      lasting.splice(lasting.indexOf(fault), 1)
      world.note(`${fault.name} ends`)
      await fault.end()
    }
  }
  for (let step = 0; step < steps; step++) {
    const random = world.random(`step ${step}`)
    world.step = step
    for (const { clock } of world.isOrdinary ? world.devices : []) clock.offsetMs += DAY_MS
    if (world.kind === 'upgraded' && step === Math.floor(steps / 3)) turnOnProtection(world)
    const attack = world.hostile && random.chance(0.5) ? world.hostile.attack() : undefined
    const kind = random.chance(0.45) && random.pick(kinds)
    if (kind) {
      const device = random.pick(world.remaining)!
      const name = `${kind} (${device.name})`
      world.note(name)
      const end = await faults[kind]!(world, device, random)
      if (end) lasting.push({ name, until: step + random.between(2, 10), end })
    }
    const call = (random.chance(0.35) && random.pick(actions)!(world, random)) || send(world, random)
    if (random.chance(0.8)) await whileBusy(world, call)
    await post(world, world.random(`post ${step}`), postActions)
    await post(world, world.random(`club ${step}`), clubActions)
    const moving = moveHistory(world, world.random(`archive ${step}`))
    if (moving) await whileBusy(world, moving)
    const chance = world.random(`story ${String(step)}`)
    const plot = chance.chance(0.35) && chance.pick(plots)
    if (plot) told.add(stories[plot]!(world, chance))
    await advance(told)
    await attack
    await endFaults(step)
    await world.tend()
  }
  world.step = Infinity
  await endFaults(Infinity)
  while (told.size > 0) await advance(told).then(() => world.tend())
}

/** Takes the next step of each story. */
async function advance(told: Set<Steps>): Promise<void> {
  for (const story of told) {
    const { done, value } = story.next()
    if (done) told.delete(story)
    else if (value) await Promise.race([value, sleep(STEP_MS)])
  }
}

async function post(world: World, random: Random, choices: Action[]): Promise<void> {
  const call = random.chance(0.7) ? random.pick(choices)!(world, random) : undefined
  if (call && random.chance(0.7)) await whileBusy(world, call)
}

function turnOnProtection(world: World): void {
  world.note('the apps turn protection on')
  world.protection = 'preferred'
  for (const device of world.devices) void device.close()
}

async function whileBusy(world: World, call: Promise<unknown> | undefined): Promise<void> {
  const done = call?.then(() => true)
  for (let waited = 0, before = -1; waited < STEP_MS && before !== world.responses; waited += IDLE_MS) {
    before = world.responses
    if (await Promise.race([sleep(IDLE_MS, false), ...(done ? [done] : [])])) return
  }
}

async function finishCalls(world: World): Promise<void> {
  world.note('all faults have ended')
  for (const device of world.devices.filter(d => d.retired)) {
    device.running = false
    device.abandonSends()
    await device.close()
  }
  await until(world, () => unfinished(world))
}

/** Checks that the others can go on beside a hostile member, and then gets rid of it while it keeps trying. */
async function expel(world: World, hostile: Hostile): Promise<void> {
  const isProtected = world.kind === 'protected'
  if (isProtected) await exchangeMessages(world)
  await hostile.during(async () => {
    if (isProtected) await sendEverywhere(world, false)
    for (const id of await world.writableBy(hostile.mallory)) await removeFrom(world, id, hostile)
  })
}

async function removeFrom(world: World, id: string, { accounts, accomplice }: Hostile): Promise<void> {
  const members = []
  for (const device of world.remaining) if (await world.isMember(device.account, id)) members.push(device)
  const admin = members.find(device => device.chat(id)?.info.admins.includes(device.account.did))
  const device = admin ?? members[0]
  const chat = device?.chat(id)
  if (!device || !chat) return
  world.consent.give(device.account, id)
  for (const account of admin ? accounts : []) {
    if (!(await world.isMember(account, id))) continue
    const isRefusal = refusals(world, device, chat)
    // A user who is asked about the accomplice may remove it first.
    const mayFail = (code: string) =>
      (code === 'TargetNotMember' && account === accomplice) || (code !== 'GroupBroken' && isRefusal(code))
    void world.call(device, `removes ${account.name} from ${id}`, mayFail, () => chat.remove(account.did))
    await until(world, () => unfinished(world))
  }
  // A plain group may be broken for good. Mallory stays in a protected one if she has succeeded the last admin.
  if (chat.info.protected) return
  // The ledger does not know the successor from a call that was interrupted.
  const listed = [...new Set(members.map(({ account }) => account))]
  const deviceless = world.accounts.filter(account => world.devicesOf(account).length === 0)
  if (!world.groups.has(id)) world.addGroup(id, device, listed, world.ledger.now(), deviceless)
  void replaceGroup(
    world,
    device,
    world.groups.get(id)!,
    chat,
    accounts.map(account => account.did),
  )
  await until(world, () => unfinished(world))
}

/** Checks the ledger, and that all devices agree. */
async function settle(world: World): Promise<View[]> {
  await exchangeMessages(world)
  await until(world, () => disagreements(world))
  await until(world, () => fileProblems(world)) // The next check downloads the files.
  await until(world, () => timelineProblems(world))
  await until(world, () => archiveProblems(world))
  await until(world, () => withdrawalProblems(world))
  await until(world, () => lackProblems(world))
  await until(world, () => pollProblems(world))
  await until(world, () => pinProblems(world))
  await until(world, () => copyProblems(world))
  return collectViews(world)
}

/** Waits until the devices have caught up, sends fresh messages between all of them, and checks the ledger. */
async function exchangeMessages(world: World): Promise<void> {
  for (const message of world.ledger.sent.values()) message.fresh = false
  // A device has repaired a conversation by the time it can send there. Repairs may change the members.
  let listed = await listConversations(world)
  for (let before = ''; before !== JSON.stringify([...listed]); listed = await listConversations(world)) {
    before = JSON.stringify([...listed])
    await until(world, () => doubts(world))
    await sendEverywhere(world, false)
    if ((await doubts(world)).length === 0) continue
    await until(world, () => doubts(world))
    before = '' // The devices that were kept out have to join again.
  }
  await sendEverywhere(world, true)
  await until(world, async () => [...world.problems, ...world.ledger.check(await collectViews(world))])
}

function unfinished(world: World): string[] {
  return [
    ...world.remaining.filter(d => !d.client?.online).map(d => `${d.name} is not online`),
    ...[...world.calls].map(call => `${call.name}: no result`),
    ...[...world.ledger.sent.values()].filter(m => m.outcome === 'pending').map(m => `${m.device}: ${m.text} is stuck`),
  ]
}

/** Returns each account's conversations, according to the server. */
async function listConversations(world: World): Promise<Map<string, Listed[]>> {
  const listed = new Map<string, Listed[]>()
  for (const { name, did } of world.accounts) {
    const { conversations } = await world.cluster.call<{ conversations: Listed[] }>(did, 'getConvos', {})
    listed.set(
      name,
      conversations.map(({ id, replacedBy }) => ({ id, replacedBy })).sort((a, b) => a.id.localeCompare(b.id)),
    )
  }
  return listed
}

async function sendEverywhere(world: World, fresh: boolean): Promise<void> {
  const targets = async () => {
    const listed = await listConversations(world)
    return world.remaining.flatMap(device =>
      listed.get(device.account.name)!.flatMap(({ id, replacedBy }) => (replacedBy ? [] : [{ device, id }])),
    )
  }
  await until(world, async () =>
    (await targets()).flatMap(({ device, id }) => {
      const status = device.chat(id)?.info.status
      return status === 'active' ? [] : [`${device.name} in ${id}: the status is ${status}`]
    }),
  )
  for (const { device, id } of await targets()) void device.send(id, fresh)
  await until(world, () => unfinished(world))
}

function isContinued(listed: Listed[], convo: string): boolean {
  const next = listed.find(({ id }) => id === listed.find(c => c.id === convo)?.replacedBy)
  return next !== undefined && (!next.replacedBy || isContinued(listed, next.id))
}

async function collectViews(world: World): Promise<View[]> {
  const listed = await listConversations(world)
  const ids = new Set([...world.ledger.sent.values()].map(m => m.convo))
  const imported = await importedTexts(world)
  return world.remaining.flatMap(device =>
    [...ids].map(convo => ({
      convo,
      device: device.name,
      account: device.account.name,
      installedAt: device.installedAt,
      known: Boolean(device.chat(convo)),
      member: listed.get(device.account.name)!.some(c => c.id === convo),
      continued: isContinued(listed.get(device.account.name)!, convo),
      messages: (device.shown.get(convo) ?? []).filter(
        m =>
          m.sender !== world.hostile?.mallory.did &&
          ![...world.guests.values()].some(({ account }) => account.did === m.sender) &&
          !m.erased &&
          !isPoll(m) &&
          (m.typed?.kind ?? 'message') === 'message',
      ),
      gaps: device.gaps(convo),
      held: device.chat(convo)?.info.held,
      unconfirmed: world.accounts
        .filter(({ did }) => device.traffic.of(convo).doubted.has(did))
        .map(({ name }) => name),
      imported: imported.get(device),
      archived: archivedTexts(world, device),
    })),
  )
}

/** Waits until `problems` returns none, and throws them if they stop getting fewer. */
async function until(world: World, problems: () => string[] | Promise<string[]>): Promise<void> {
  let fewest = Infinity
  let deadline = 0
  for (let pause = 20; ; pause = Math.min(1.5 * pause, 1000)) {
    await world.tend()
    const found = await problems()
    world.ledger.excuses.endRound(found.length === 0)
    if (found.length === 0) return
    if (found.length < fewest) [fewest, deadline] = [found.length, Date.now() + SETTLE_MS]
    if (Date.now() > deadline) throw new Error([...new Set([...world.problems, ...found])].join('\n'))
    await sleep(pause)
  }
}

function report(world: World, error: unknown): string {
  const failure = ['', `Seed ${world.seed} failed. Repeat it with make test STEP=simulation SEED=${world.seed}`, error]
  let text = [...world.steps, ...failure].join('\n')
  for (const [i, id] of [...world.groups.keys()].entries()) text = text.replaceAll(id, `chat${i + 1}`)
  for (const { did, name } of world.everybody) text = text.replaceAll(did, name)
  return text
}
