// The names of the account's devices. Events and transfers identify a device only by its id.
import { readBrowserName, type DeviceInfo } from '@catbird/client'
import { isolate } from './text.js'
import { dateLocale, t } from './translate.js'

let listed: DeviceInfo[] = []

/** Records the latest list of devices, and returns it. */
export const noteDevices = (devices: DeviceInfo[]): DeviceInfo[] => (listed = devices)

function translated(name: string): string {
  const parts = readBrowserName(name)
  return parts ? t('{browser} on {system}', { browser: parts.browser, system: parts.system }) : isolate(name)
}

/** Returns a device's name, or else `nameOfId`. If two devices share a name, it includes when each was added. */
export function listedName(deviceId: string, nameOfId: (deviceId: string) => string): string {
  const nameOf = (device: DeviceInfo) => (device.name ? translated(device.name) : nameOfId(device.deviceId))
  const device = listed.find(other => other.deviceId === deviceId) ?? { deviceId }
  const twins = listed.filter(other => other !== device && nameOf(other) === nameOf(device))
  if (twins.length === 0 || !device.registeredAt) return nameOf(device)
  const added = ({ registeredAt = '' }: DeviceInfo, timeStyle?: 'short' | 'medium') =>
    new Date(registeredAt).toLocaleString(dateLocale(), { dateStyle: 'medium', timeStyle })
  const isShared = (timeStyle?: 'short') => twins.some(twin => added(twin, timeStyle) === added(device, timeStyle))
  return t('{device} (added {date})', {
    device: nameOf(device),
    date: added(device, isShared('short') ? 'medium' : isShared() ? 'short' : undefined),
  })
}
