// A device that runs the client of the previous release, and is then updated.
import { Account } from './account.js'
import { Device } from './device.js'
import type { Sent } from './ledger.js'
import { amend } from './posts.js'
import type { Random } from './random.js'
import { finish, PATIENCE, waitFor, type Steps } from './steps.js'
import type { World } from './world.js'

/**
 * Erin starts a group with the previous release, and writes and receives there. Her device joins the run with the update,
 * so the old release meets only the server's faults. Then the authors delete messages of that time.
 */
export function* oldRelease(world: World, random: Random): Steps {
  const partner = random.pick(world.remaining.filter(device => device.client))
  if (!partner || world.veteran) return
  const account = new Account('erin')
  const veteran = (world.veteran = new Device(world, account, 'erin1'))
  veteran.isOutdated = true
  world.note(`${veteran.name} is installed with the previous release`)
  world.everybody.push(account)
  world.consent.give(account)
  const from = world.ledger.now()
  const invited = [partner.account, ...world.accounts.filter(a => a !== partner.account && random.chance(0.5))].filter(
    other => world.devicesOf(other).length > 0,
  )
  const created: { id?: string } = {}
  const create = async () => {
    created.id = (await veteran.client!.create({ name: 'Climbing', members: invited.map(({ did }) => did) })).id
  }
  veteran.tend()
  yield* waitFor(() => veteran.client)
  if (veteran.client)
    yield* finish(
      world.call(veteran, 'creates a conversation', () => true, create),
      PATIENCE,
    )
  const { id } = created
  const written = id === undefined ? [] : yield* exchange(world, id, veteran, partner)

  world.note(`${veteran.name} is updated`)
  veteran.abandonSends()
  yield* finish(veteran.close())
  veteran.isOutdated = false
  world.accounts.push(account)
  world.devices.push(veteran)
  if (id === undefined) return
  world.addGroup(id, veteran, [account, ...invited], from)
  yield* waitFor(() => veteran.shown.get(id)?.length)
  for (const sent of written) {
    const device = sent.device === veteran.name ? veteran : partner
    const [chat, message] = [device.chat(id), device.shown.get(id)?.find(({ text }) => text === sent.text)]
    if (!chat || !message || device.retired || random.chance(0.2)) continue
    sent.withdrawn = true
    yield amend(world, { device, chat, message, sent }, 'delete', target => chat.delete(target))
  }
}

/** Returns the messages. Those of send() and post() have different kinds of ids. */
function* exchange(world: World, id: string, veteran: Device, partner: Device) {
  const written: Sent[] = []
  yield* waitFor(() => partner.chat(id)?.info.accepted)
  for (const [device, draft] of [[veteran], [partner, false], [partner, {}]] as const) {
    if (device.retired || !device.chat(id)?.info.accepted) continue
    const sending = device.send(id, false, draft)
    written.push([...world.ledger.sent.values()].at(-1)!)
    yield sending
  }
  yield* waitFor(() => written.every(({ text }) => veteran.hasText(text)))
  return written
}
