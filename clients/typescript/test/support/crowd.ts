// Accounts that have a device and a key package, but no running client.
import { tsMls } from '@catbird/client'
import { toBase64 } from '../../src/base/bytes.js'
import { newDid } from './clients.js'
import type { Cluster } from './cluster.js'

const engine = await tsMls()

/** Registers a device, and returns its account. */
export async function registerDevice(cluster: Cluster, did = newDid(), deviceId = 'laptop'): Promise<string> {
  const { message } = await engine.createKeyPackage(await engine.createSigner(did, deviceId))
  const keyPackages = [{ keyPackage: toBase64(message), cipherSuite: engine.cipherSuite, lastResort: true }]
  await cluster.call(did, 'publishKeyPackages', { deviceId, keyPackages })
  return did
}

export const crowd = (cluster: Cluster, size: number) =>
  Promise.all(Array.from({ length: size }, () => registerDevice(cluster)))
