// The names of the account's devices. Events and transfers identify a device only by its id.
import type { DeviceInfo } from '@catbird/client'

let listed: DeviceInfo[] = []

/** Records the latest list of devices, and returns it. */
export const noteDevices = (devices: DeviceInfo[]): DeviceInfo[] => (listed = devices)

/** Returns the name of a listed device. Two with the same name also get the start of their ids. */
export function listedName(deviceId: string): string | undefined {
  const name = listed.find(device => device.deviceId === deviceId)?.name
  const hasTwin = listed.some(device => device.name === name && device.deviceId !== deviceId)
  return name && hasTwin ? `${name} (${deviceId.replace(/^([\da-f]{8})[\da-f-]{16,}$/, '$1')})` : name
}
