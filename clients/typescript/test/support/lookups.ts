import type { DeviceKey, Identity } from '@catbird/client'
import { identity as repository } from './clients.js'

/** Returns the Identity of the tests, and the keys whose lookup it has started. */
export function recordLookups(): { identity: Identity; lookups: DeviceKey[] } {
  const lookups: DeviceKey[] = []
  const verify: Identity['verify'] = (device, store) => {
    lookups.push(device)
    return repository.verify(device, store)
  }
  return { identity: { ...repository, verify }, lookups }
}
