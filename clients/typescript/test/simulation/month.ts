// An ordinary month has default settings, only everyday faults, a day for each step, and no excuse for a loss.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { pickChat } from './actions.js'
import { faults, type Fault } from './faults.js'
import { install, MAX_INSTALLATIONS } from './lacks.js'
import { finish, PATIENCE, pause, waitFor } from './steps.js'
import { stories, type Story } from './stories.js'

export const DAY_MS = 86_400_000

const NODES = ['dev-1', 'dev-2', 'dev-3']

function only<T>(table: Record<string, T>, ...names: string[]): Record<string, T> {
  return Object.fromEntries(names.map(name => [name, table[name] ?? assert.fail(`there is no ${name}`)]))
}

const serverDown: Fault = async ({ cluster }, _, random) => {
  for (const node of NODES) await cluster.control(node, 'kill')
  await sleep(random.between(0, 3000))
  for (const node of NODES) await cluster.control(node, 'start')
}

/** A device is off for two to five weeks. */
const weeksAway: Story = function* (world, random) {
  const device = random.pick(world.remaining.filter(({ client }) => client))
  if (!device) return
  const days = random.between(14, 35)
  world.note(`${device.name}: away for ${String(days)} days`)
  device.running = false
  yield* finish(device.close().then(() => world.cluster.age(device.account.did, device.deviceId, days)))
  yield* pause(days)
  world.note(`${device.name}: back`)
  device.running = !device.retired
}

/** A member's PDS is down for longer than a message waits for it. Another member writes, from a new phone if possible. */
const pdsDownAllEvening: Story = function* (world, random) {
  const choice = pickChat(world, random)
  if (!choice) return
  const { device, chat } = choice
  const account = random.pick(world.accounts.filter(a => a !== device.account && chat.info.members.includes(a.did)))
  if (account?.pds !== 'up') return
  world.note(`the PDS of ${account.name} is down for the evening`)
  world.beginOutage(account, 'unreachable')
  const writer = world.devices.length < MAX_INSTALLATIONS ? install(world, device) : device
  const mayWrite = () => !writer.retired && writer.chat(chat.id)?.info.accepted
  yield* waitFor(mayWrite)
  if (mayWrite()) yield* finish(writer.send(chat.id), PATIENCE)
  world.note(`the PDS of ${account.name} is back`)
  account.pds = 'up'
}

export const everydayFaults: typeof faults = {
  ...only(faults, 'offline', 'proxyErrors', 'lostResponses', 'restartClient', 'quitApp'),
  ...only(faults, 'pdsUnreachable', 'restartNode'),
  serverDown,
}

export const everydayStories: typeof stories = {
  ...only(stories, 'signOut', 'reinstall', 'onlyDeviceLost', 'renameFromNewDevice'),
  ...only(stories, 'secondInvitation', 'secondThoughts', 'frozenTab'),
  weeksAway,
  pdsDownAllEvening,
}
