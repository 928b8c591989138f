import type { DeviceInfo } from '@catbird/client'
import { formatList } from '../chat/format.js'
import { deviceName } from '../format.js'
import { confirm } from '../ui/index.js'

/** How long the question waits for the list of devices. */
const PATIENCE_MS = 3000

const LAST = 'Until you sign in again, no message reaches you. Without a backup, your messages are lost for good.'

/** `others` are the account's other devices. Without a connection, signing out cannot remove this one at the server. */
export async function confirmSignOut(
  others: Promise<DeviceInfo[]>,
  online = navigator.onLine,
  backUp?: () => void,
): Promise<boolean> {
  const late = new Promise<undefined>(resolve => setTimeout(resolve, online ? PATIENCE_MS : 0))
  const names = (await Promise.race([others.catch(() => undefined), late]))?.map(({ deviceId }) => deviceName(deviceId))
  const consequence = !names
    ? 'If this is your only device, no message reaches you until you sign in again, and only a backup keeps your messages.'
    : names.length === 0
      ? LAST
      : `Your account also lists ${formatList(names)}. To keep your history, first transfer it or make a backup.`
  return confirm({
    title: names?.length === 0 ? 'Sign out of your only device?' : 'Sign out?',
    text:
      `This erases all messages and keys from this browser. ${consequence}` +
      (online ? '' : ' You are offline, so this device stays on your account until you sign in again and remove it.'),
    action: 'Sign out and erase',
    instead: backUp && ['Back up first', backUp],
  })
}
