// Distinguishes the account's other devices from those whose data this browser has lost. The server lists both.
import type { Catbird, DeviceInfo } from '@catbird/client'
import { useEffect } from 'preact/hooks'
import { noteDevices } from '../text/devicenames.js'
import { useLoaded } from '../ui/hooks.js'
import type { Account } from './account.js'
import { preference, setPreference, usePreference } from './preferences.js'
import { useSession } from './session.js'
import { useShell } from './shell.js'

const MAX_REMEMBERED = 10
const MAX_UNANSWERED = 10
const COOKIE_SECONDS = 400 * 86_400
const CHANGED = 'catbird-devices'

/**
 * Names the cookie with this browser's device ids. A cookie survives the eviction of IndexedDB and localStorage. The
 * host receives it, so its name contains no DID.
 */
function cookieName({ storeName }: Account): string {
  let hash = 0
  for (const char of storeName) hash = (hash * 31 + char.charCodeAt(0)) % 0x10000
  return `catbird-devices-${hash.toString(16)}`
}

function remembered(account: Account): string[] {
  const cookie = document.cookie.split('; ').find(pair => pair.startsWith(`${cookieName(account)}=`))
  return cookie?.split('=')[1]?.split('|') ?? []
}

function store(account: Account, ids: string[]): void {
  const age = ids.length > 0 ? COOKIE_SECONDS : 0
  document.cookie = `${cookieName(account)}=${ids.join('|')}; max-age=${String(age)}; samesite=strict; secure`
}

export function rememberDevice(account: Account, deviceId: string): void {
  store(account, [...remembered(account).filter(id => id !== deviceId), deviceId].slice(-MAX_REMEMBERED))
}

export function forgetDevice(account: Account, deviceId: string): void {
  store(
    account,
    remembered(account).filter(id => id !== deviceId),
  )
}

export interface OwnDevices {
  all: DeviceInfo[]
  /** The devices that may still exist, other than this one. */
  others: DeviceInfo[]
  /** Those of `others` that were registered before this one. */
  older: DeviceInfo[]
  /** Earlier devices of this browser. */
  lost: DeviceInfo[]
}

/** Returns the devices that were never set up in this browser. */
export const othersAmong = (devices: DeviceInfo[], account: Account) =>
  devices.filter(({ deviceId }) => !remembered(account).includes(deviceId))

export async function loadDevices(me: Catbird, account: Account): Promise<OwnDevices> {
  const all = noteDevices(await me.listDevices())
  const rest = all.filter(({ deviceId }) => deviceId !== me.deviceId)
  const others = othersAmong(rest, account)
  const since = Date.parse(all.find(({ deviceId }) => deviceId === me.deviceId)?.registeredAt ?? '')
  const older = others.filter(({ registeredAt }) => registeredAt && Date.parse(registeredAt) < since)
  return { all, others, older, lost: rest.filter(device => !others.includes(device)) }
}

/** Makes every `useDevices` load the list again. */
export function devicesChanged(): void {
  dispatchEvent(new Event(CHANGED))
}

export function useDevices() {
  const { me } = useSession()
  const { account } = useShell()
  const loaded = useLoaded(() => loadDevices(me, account), [me])
  useEffect(() => {
    const { reload } = loaded
    const controller = new AbortController()
    const stops = [me.on('device', reload), me.on('online', reload)]
    // No event reports that another device has signed out.
    for (const event of [CHANGED, 'focus']) addEventListener(event, reload, { signal: controller.signal })
    return () => {
      controller.abort()
      for (const stop of stops) stop()
    }
  }, [me])
  return loaded
}

const unanswered = (account: Account) => preference(account, 'newDevices').split('\n').filter(Boolean)

/** Reports whether a stored entry refers to a device. Release 0.3 stored only the start of a random id. */
const isEntryOf = (deviceId: string, entry: string) => [deviceId, `Device ${deviceId.slice(0, 8)}`].includes(entry)

/** Makes the app ask whether these devices are the user's. The ids are stored, because the client reports each once. */
export function askAbout(account: Account, deviceIds: string[]): void {
  const all = new Set([...unanswered(account), ...deviceIds])
  setPreference(account, 'newDevices', [...all].slice(-MAX_UNANSWERED).join('\n'))
}

/** Ends the question about a device that the user has recognized. */
export function recognizeDevice(account: Account, deviceId: string): void {
  const others = unanswered(account).filter(entry => !isEntryOf(deviceId, entry))
  setPreference(account, 'newDevices', others.join('\n'))
}

/** Returns the devices that the user has been asked about, and has not answered for yet. */
export function useUnanswered(devices: DeviceInfo[] = []): DeviceInfo[] {
  const { account } = useShell()
  usePreference(account, 'newDevices')
  return unanswered(account).flatMap(entry => devices.filter(({ deviceId }) => isEntryOf(deviceId, entry)))
}
