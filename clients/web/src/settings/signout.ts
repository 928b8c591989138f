import type { Catbird, DeviceInfo } from '@catbird/client'
import { listDrafts } from '../drafts/draft.js'
import { countOf, deviceName, formatList } from '../text/format.js'
import { confirm } from '../ui/index.js'

/** How long the question waits for the list of devices, and for the count of unsent messages. */
const PATIENCE_MS = 3000

const LAST = 'Until you sign in again, no message reaches you.'

const MAYBE_UNSENT = 'You would lose any unsent messages and drafts. '

/** Returns undefined if the answer fails or is late. */
function within<T>(ms: number, answer: Promise<T>): Promise<T | undefined> {
  return Promise.race([answer.catch(() => undefined), new Promise<undefined>(resolve => setTimeout(resolve, ms))])
}

async function describeUnsent(me: Catbird): Promise<string> {
  const [messages, { size: drafts }] = await Promise.all([me.countUnsent(), listDrafts(me.did)])
  const parts = [
    messages > 0 ? countOf(messages, 'unsent message') : [],
    drafts > 0 ? countOf(drafts, 'draft') : [],
  ].flat()
  if (parts.length === 0) return ''
  const chance = messages > 0 ? 'Catbird first tries once more to send what is waiting. ' : ''
  return `You would lose ${parts.join(' and ')}. ${chance}`
}

/** `others` are the account's other devices. `me` is the client, if it is running. `aboutBackup` describes its automatic backup. */
export async function confirmSignOut(
  others: Promise<DeviceInfo[]>,
  me?: Catbird,
  backUp?: () => void,
  aboutBackup?: string,
): Promise<boolean> {
  const online = me?.online ?? navigator.onLine
  const [devices, unsent = MAYBE_UNSENT] = await Promise.all([
    within(online ? PATIENCE_MS : 0, others),
    me && within(PATIENCE_MS, describeUnsent(me)),
  ])
  const names = devices?.map(({ deviceId }) => deviceName(deviceId))
  const consequence = !names
    ? 'If this is your only device, no message reaches you until you sign in again, and only a backup keeps your messages.'
    : names.length === 0
      ? `${LAST} ${aboutBackup ?? 'Without a backup, your messages are lost for good.'}`
      : `Your account also lists ${formatList(names)}. ${aboutBackup ?? 'To keep your history, first transfer it or make a backup.'}`
  return confirm({
    title: names?.length === 0 ? 'Sign out of your only device?' : 'Sign out?',
    text:
      `${unsent}Signing out erases all messages and keys from this browser. ${consequence}` +
      (online ? '' : ' You are offline, so this device stays on your account until you sign in again and remove it.'),
    action: 'Sign out and erase',
    instead: backUp && ['Back up first', backUp],
  })
}

/** Asks before a removed device is erased. `action` is the label of the button. */
export function confirmErasing(action: string, backUp?: () => void): Promise<boolean> {
  return confirm({
    title: 'Erase this device?',
    text: 'This erases all messages, drafts and keys from this browser. Only a backup or another device keeps your history.',
    action,
    instead: backUp && ['Back up first', backUp],
  })
}
