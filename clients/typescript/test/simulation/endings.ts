// How conversations end and age. Absences happen during a run. The rest destroys what the ledger checks, so it comes
// last, on the stores that the faults have left.
import type { Conversation } from '@catbird/client'
import { codeOf, type Device } from './device.js'
import type { Random } from './random.js'
import type { Steps } from './stories.js'
import type { World } from './world.js'

/** Waits until there are no problems. */
type Until = (problems: () => string[] | Promise<string[]>) => Promise<void>

const unless = (holds: unknown, problem: string) => (holds ? [] : [problem])

/** A device is not seen for more than a year. When it returns, nobody may be asked anything. */
export function* absence(world: World, random: Random): Steps {
  const device = random.pick(world.remaining.filter(d => d.client))
  if (!device) return
  world.note(`${device.name} is away for a year`)
  world.count('absence')
  world.ledger.causes.push({ kind: 'absence', device: device.name })
  device.running = false
  const progress = { aged: false }
  const aging = device.close().then(async () => {
    await world.cluster.age(device.account.did, device.deviceId, random.between(366, 800))
    progress.aged = true
  })
  while (!progress.aged) yield aging
  for (let steps = random.between(2, 8); steps > 0; steps--) yield undefined
  world.note(`${device.name} returns`)
  yield device.close() // A fault may have started it, and no session lasts a year.
  device.running = true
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
  await must(world, device, `blocks ${other.account.name}`, () => device.client!.block(other.account.did))
  const isOpen = (d: Device) => d.client?.inbox().some(({ id }) => id === chat.id) !== false
  await until(() => [
    ...world.devicesOf(device.account).flatMap(d => unless(!isOpen(d), `${d.name} still has the blocked ${chat.id}`)),
    ...unless(chat.info.members.length === 1, `${other.name} still has a partner in ${chat.id}`),
  ])
  await checkRefused(world, other, chat)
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
