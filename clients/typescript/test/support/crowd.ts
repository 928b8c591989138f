// Accounts that have a device and a key package, but no running client.
import { registerMember } from './baremembers.js'
import { newDid } from './clients.js'
import type { Cluster } from './cluster.js'

/** Registers a device, and returns its account. */
export async function registerDevice(cluster: Cluster, did = newDid(), deviceId = 'laptop'): Promise<string> {
  await registerMember(cluster, did, deviceId)
  return did
}

export const crowd = (cluster: Cluster, size: number) =>
  Promise.all(Array.from({ length: size }, () => registerDevice(cluster)))
