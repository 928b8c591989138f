// What goes wrong. A fault that lasts returns the function that ends it.
import { tsMls } from '@catbird/client'
import { toBase64 } from '../../src/base/bytes.js'
import type { Device } from './device.js'
import type { Random } from './random.js'
import type { World } from './world.js'

export type End = () => unknown
export type Fault = (world: World, device: Device, random: Random) => End | void | Promise<End | void>

const DAY_MS = 86_400_000
const CIPHER_SUITE = 'MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519'

/** Sets a property until the fault ends. */
function set<T, K extends keyof T>(target: T, key: K, during: T[K], after: T[K]): End {
  target[key] = during
  return () => (target[key] = after)
}

function outage(state: 'unreachable' | 'deactivated'): Fault {
  return (world, { account }) => {
    world.beginOutage(account, state)
    return () => (account.pds = 'up')
  }
}

/** Returns a check whether the device's app has been started again since this call, and is online. */
export function restartOf(device: Device): () => boolean {
  const { client } = device
  return () => device.client !== client && device.client?.online === true
}

/** Takes a backup, and restores it when the fault ends. */
const restoreDatabase: Fault = async world => {
  const { ledger, cluster } = world
  if (world.backup) return undefined
  const from = ledger.now()
  const backup = (world.backup = await cluster.backup())
  return async () => {
    const cause = { kind: 'restore' as const, from, to: Infinity }
    ledger.causes.push(cause)
    for (const membership of world.memberships) membership.restored(from)
    // The backup may lack a device, or offer key packages that it has used.
    for (const device of world.devices) device.impair()
    await cluster.restore(backup)
    cause.to = ledger.now()
    world.backup = undefined
    world.trace('the database is restored')
    await world.noteRestoredRoles()
  }
}

/** Copies a store, and goes back to the copy when the fault ends. */
const restoreStore: Fault = (world, device) => {
  if (!device.client) return undefined // A store without keys would be a new device.
  const copy = new Map(device.values)
  const copiedAt = world.ledger.now()
  return () => {
    device.impair()
    // The copy cannot open a welcome that the device has used since, so even older messages can be lost.
    world.begin({ kind: 'rollback', device: device.name, at: world.ledger.now() }, restartOf(device), 0)
    for (const membership of world.memberships) membership.rolledBack(device, copiedAt)
    device.rollBack(copy)
  }
}

const expiry: Fault = async (world, _, random) => {
  const entry = random.pick(world.ledger.stored.slice(-3))
  if (!entry) return
  world.ledger.causes.push({ kind: 'expiry', convo: entry.convo, upToSeq: entry.seq })
  await world.cluster.expire(entry.convo, entry.seq)
  world.trace(`${entry.convo} expires up to ${entry.seq}`)
}

/** Replaces a device's key packages with one whose key the PDS does not have. */
const badKeyPackages: Fault = async (world, device) => {
  const { cluster } = world
  const { did } = device.account
  if (!device.client) return // It may not be registered.
  const engine = await tsMls()
  const { message } = await engine.createKeyPackage(await engine.createSigner(did, device.deviceId))
  let isRepaired = () => false
  world.begin({ kind: 'badKeyPackages', device: device.name }, () => isRepaired())
  device.impair()
  const bad = { keyPackage: toBase64(message), cipherSuite: CIPHER_SUITE, lastResort: true }
  await cluster.call(did, 'publishKeyPackages', { deviceId: device.deviceId, replace: true, keyPackages: [bad] })
  return () => {
    isRepaired = restartOf(device)
    void device.close() // A client repairs its key packages and its record when it opens.
  }
}

export const faults: Record<string, Fault> = {
  offline: (_, { link }) => set(link, 'offline', true, false),
  proxyErrors: (_, { link }) => set(link, 'proxyErrors', true, false),
  lostResponses: (_, { link }) => set(link, 'lossy', true, false),
  tokenHangs: (_, device) => failToken(device, 'hangs'),
  tokenThrows: (_, device) => failToken(device, 'throws'),
  fullStore(world, device, random) {
    world.ledger.causes.push({ kind: 'fullStore', device: device.name })
    return set(device, 'writesLeft', random.between(0, 6), Infinity)
  },
  restartClient: (_, device) => void device.close(),
  quitApp(_, device) {
    const end = set(device, 'running', false, true)
    void device.close()
    return end
  },
  wrongClock(world, device, random) {
    device.clock.offsetMs = random.pick([-400, -2, 2, 8, 400])! * DAY_MS
    world.trace(`the clock is off by ${device.clock.offsetMs / DAY_MS} days`)
  },
  pdsUnreachable: outage('unreachable'),
  pdsDeactivated: outage('deactivated'),
  deletedRecord(world, device) {
    world.loseKeys('deletedRecord', device)
    device.impair()
    device.account.records.delete(device.deviceId)
    return () => void device.close()
  },
  async restartNode({ cluster }, _, random) {
    const node = `dev-${random.between(1, 3)}`
    await cluster.control(node, random.chance(0.7) ? 'kill' : 'stop')
    await cluster.control(node, 'start')
  },
  badKeyPackages,
  expiry,
  restoreDatabase,
  restoreStore,
}

/** The client calls token() when it opens. */
function failToken(device: Device, how: Device['token']): End {
  const end = set(device, 'token', how, 'works')
  void device.close()
  return end
}
