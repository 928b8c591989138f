// Members that have keys, but no running client.
import { tsMls } from '@catbird/client'
import { toBase64 } from '../../src/base/bytes.js'
import type { Cluster } from './cluster.js'

const engine = await tsMls()

/** Registers a device, and returns its keys. */
export async function registerMember(cluster: Cluster, did: string, deviceId = 'laptop') {
  const signer = await engine.createSigner(did, deviceId)
  const keyPackage = await engine.createKeyPackage(signer)
  const keyPackages = [{ keyPackage: toBase64(keyPackage.message), cipherSuite: engine.cipherSuite, lastResort: true }]
  await cluster.call(did, 'publishKeyPackages', { deviceId, keyPackages })
  return { signer, keyPackage }
}
