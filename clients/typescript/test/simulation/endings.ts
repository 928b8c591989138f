// How conversations end and age. Absences happen during a run. The rest destroys what the ledger checks, so it comes
// last, on the stores that the faults have left.
import type { Conversation } from '@catbird/client'
import type { Account } from './account.js'
import { inRealTime } from './clock.js'
import { codeOf, type Device } from './device.js'
import { Guest } from './guest.js'
import type { Random } from './random.js'
import { finish, pause, waitFor, type Steps } from './steps.js'
import type { World } from './world.js'

/** Waits until there are no problems. */
export type Until = (problems: () => string[] | Promise<string[]>) => Promise<void>

const MONTH_MS = 30 * 86_400_000

const unless = (holds: unknown, problem: string) => (holds ? [] : [problem])

function* whileAbsent(world: World, random: Random, devices: Device[], steps: Steps): Steps {
  const names = devices.map(({ name }) => name).join(', ')
  world.note(`${names}: away for a year`)
  world.count('absence')
  let isBack = false
  for (const device of devices) {
    world.begin({ kind: 'absence', device: device.name }, () => isBack && device.client?.online)
    device.running = false
  }
  const close = () => Promise.all(devices.map(device => device.close()))
  const age = ({ account, deviceId }: Device) => world.cluster.age(account.did, deviceId, random.between(366, 800))
  yield* finish(close().then(() => Promise.all(devices.map(age))))
  yield* steps
  world.note(`${names}: back`)
  yield close() // A fault may have started one, and no session lasts a year.
  isBack = true
  for (const device of devices) device.running = !device.retired
}

/** A device is not seen for more than a year. When it returns, nobody may be asked anything. */
export function* absence(world: World, random: Random): Steps {
  const device = random.pick(world.remaining.filter(d => d.client))
  if (device) yield* whileAbsent(world, random, [device], pause(random.between(2, 8)))
}

async function isActive({ cluster }: World, { did }: Account): Promise<boolean> {
  const { devices } = await cluster.call<{ devices: { lastSeenAt?: string }[] }>(did, 'getDevices', {})
  return devices.some(({ lastSeenAt = '' }) => Date.now() - Date.parse(lastSeenAt) < MONTH_MS)
}

/** The only admin leaves or erases its account, while the next member in line has not been seen for a year. */
export function* succession(world: World, random: Random): Steps {
  const accounts = world.remaining.flatMap(({ client, account }) => (client ? [account] : []))
  const absent = random.pick(accounts)
  const heir = random.pick(accounts.filter(account => account !== absent))
  if (!absent || !heir || world.guests.has('founder')) return
  const founder = new Guest(world, 'founder')
  const invite = async () => {
    const created = await founder.invite(absent)
    for (const { name } of [absent, heir])
      world.ledger.grants.push({ device: 'founder', convo: created.id, added: [name], at: world.ledger.now() })
    await created.add(heir.did)
  }
  yield* founder.attempt(`invites ${absent.name}, and then ${heir.name}`, invite)
  const { chat } = founder
  const hasAccepted = ({ name }: Account) => world.ledger.accepted.some(a => a.account === name && a.convo === chat?.id)
  yield* waitFor(() => hasAccepted(absent) && hasAccepted(heir))
  // Faults and other stories can bring a device back, or take one away.
  const isClear = async () => hasAccepted(heir) && (await isActive(world, heir)) && !(await isActive(world, absent))
  const erases = random.chance(0.5)
  const go = async () => {
    const wasClear = await isClear()
    await (erases ? founder.erase(chat!.id) : chat!.leave())
    if (!wasClear || !(await isClear())) return
    world.trace(`${heir.name} must succeed in ${chat!.id}`)
    world.heirs.set(chat!.id, heir)
  }
  const devices = world.devices.filter(({ account }) => account === absent)
  if (chat) yield* whileAbsent(world, random, devices, founder.attempt(erases ? 'deletes its account' : 'leaves', go))
  yield founder.client?.close()
}

/** A restore can bring back a guest as the creator of a plain group. The upgrade that it has lost waits for that guest. */
export async function recallCreators(world: World, until: Until): Promise<void> {
  for (const guest of world.wasRestored ? world.guests.values() : []) {
    const { account, chat } = guest
    if (!chat || !world.ledger.protectedAt.has(chat.id) || world.ledger.hasErasedFounder(chat.id)) continue
    const isAwaited = async () => {
      type Listed = { conversations: { id: string; protected?: boolean }[] }
      const { conversations } = await world.cluster.call<Listed>(account.did, 'getConvos', {})
      return conversations.some(view => view.id === chat.id && !view.protected)
    }
    if (!(await isAwaited())) continue
    world.note(`the ${account.name} opens its app again`)
    await guest.client?.close()
    const client = await inRealTime(() => guest.open())
    const problems = async () => unless(!(await isAwaited()), `the ${account.name} keeps ${chat.id} plain`)
    await until(problems).finally(() => client.close())
  }
}

/** Ends a direct conversation by a block or by deleting an account, and then makes a device forget what has ended. */
export async function endConversations(world: World, until: Until): Promise<void> {
  const random = world.random('endings')
  const device = random.pick(world.remaining)!
  const other = random.pick(world.remaining.filter(({ account }) => account !== device.account))
  if (other) await (random.chance(0.5) ? block : comeBack)(world, until, device, other)
  await forget(world, until, device)
  await until(() => world.problems)
}

async function must(world: World, device: Device, what: string, work: () => Promise<unknown>): Promise<void> {
  if (!(await world.call(device, what, () => false, work))) throw new Error(world.problems.join('\n'))
}

async function direct(world: World, device: Device, other: Device): Promise<Conversation> {
  let chat: Conversation | undefined
  world.consent.giveDirect(device.account, other.account)
  await must(world, device, `writes to ${other.account.name}`, async () => {
    chat = await device.client!.direct(other.account.did)
    await chat.post('hello')
  })
  return chat!
}

async function checkRefused(world: World, device: Device, chat: Conversation): Promise<void> {
  const outcome = await device.clock.run(() => chat.post('anybody?')).then(() => 'resolved', codeOf)
  if (outcome !== 'TargetNotMember') world.problems.push(`${device.name} in ${chat.id}: a post to nobody is ${outcome}`)
}

async function block(world: World, until: Until, device: Device, other: Device): Promise<void> {
  const chat = await direct(world, other, device)
  await direct(world, device, other)
  const regret = { text: '<regret after a block>', id: '' }
  await must(world, other, `posts ${regret.text}`, async () => (regret.id = await chat.post(regret.text)))
  await until(() => unless(device.hasText(regret.text), `${device.name} lacks ${regret.text}`))
  await must(world, device, `blocks ${other.account.name}`, () => device.client!.block(other.account.did))
  const isOpen = (d: Device) => d.client?.inbox().some(({ id }) => id === chat.id) !== false
  await until(() => [
    ...world.devicesOf(device.account).flatMap(d => unless(!isOpen(d), `${d.name} still has the blocked ${chat.id}`)),
    ...unless(chat.info.members.length === 1, `${other.name} still has a partner in ${chat.id}`),
  ])
  await checkRefused(world, other, chat)
  await must(world, other, `deletes ${regret.text}`, () => chat.delete(regret.id))
  await until(() => unless(!device.hasText(regret.text), `${device.name} has the deleted ${regret.text}`))
}

async function comeBack(world: World, until: Until, device: Device, other: Device): Promise<void> {
  const { account } = other
  await direct(world, other, device)
  const old = await direct(world, device, other)
  const former = world.devicesOf(account)
  for (const gone of former) {
    gone.retire()
    gone.running = false
    world.loseKeys('deletedRecord', gone)
  }
  await must(world, other, 'deletes its account', () => other.client!.deleteAccount())
  await Promise.all(former.map(gone => gone.close()))
  const isErased = () => world.cluster.call(account.did, 'createSession', {}).catch(() => false)
  await until(async () => unless(await isErased(), `${account.name} is not erased`))
  const anew = world.install(account)
  await until(() => unless(anew.client, `${anew.name} does not open`))
  const { id } = await direct(world, anew, device)
  await until(() =>
    world.devicesOf(device.account).flatMap(({ name, client }) => {
      const shown = client?.inbox().flatMap(chat => (chat.info.directWith === account.did ? [chat.id] : []))
      return unless(shown?.join() === id, `${name} shows ${String(shown)} for ${account.name}`)
    }),
  )
  await checkRefused(world, device, old)
}

async function forget(world: World, until: Until, device: Device): Promise<void> {
  const client = device.client!
  const left = world.random('forget').pick(client.inbox().filter(({ id }) => world.groups.has(id)))
  if (left) await must(world, device, `leaves ${left.id}`, () => left.leave())
  const siblings = world.devicesOf(device.account).filter(d => d !== device)
  const counts = siblings.flatMap(d => d.client!.conversations().map(chat => ({ d, id: chat.id, info: chat.info })))
  const before = client.conversations().map(({ id }) => id)
  for (const chat of client.conversations().filter(({ info }) => info.status === 'removed'))
    await must(world, device, `forgets ${chat.id}`, () => chat.forget())
  const forgotten = before.filter(id => !device.chat(id))
  // The next start lists the account's conversations and welcomes, before it learns of a new one.
  await device.close()
  await until(() => unless(device.client?.online, `${device.name} is not online`))
  await must(world, device, 'writes a note', async () => (await device.client!.create()).post('note'))
  await until(() => [
    ...unless(!left || forgotten.includes(left.id), `${device.name} has not forgotten ${String(left?.id)}`),
    ...forgotten.flatMap(id => unless(!device.chat(id), `${device.name} has the forgotten ${id} again`)),
    ...[...device.values.keys()].flatMap(key =>
      unless(!forgotten.some(id => key.includes(id)), `${device.name} keeps ${key}`),
    ),
    ...counts.flatMap(({ d, id, info }) =>
      unless((d.chat(id)?.info.messageCount ?? -1) >= info.messageCount, `${d.name} has lost messages of ${id}`),
    ),
  ])
}
