import type { Catbird, DeviceInfo } from '@catbird/client'
import { listDrafts } from '../drafts/draft.js'
import { deviceName, formatList } from '../text/format.js'
import { sentences, t } from '../text/translate.js'
import { confirm } from '../ui/index.js'

/** How long the question waits for the list of devices, and for the count of unsent messages. */
const PATIENCE_MS = 3000

/** Returns undefined if the answer fails or is late. */
function within<T>(ms: number, answer: Promise<T>): Promise<T | undefined> {
  return Promise.race([answer.catch(() => undefined), new Promise<undefined>(resolve => setTimeout(resolve, ms))])
}

async function describeUnsent(me: Catbird): Promise<string> {
  const [messages, { size: drafts }] = await Promise.all([me.countUnsent(), listDrafts(me.did)])
  if (messages === 0)
    return drafts > 0 ? t('You would lose {drafts, plural, one {# draft} other {# drafts}}.', { drafts }) : ''
  return sentences(
    t(
      'You would lose {messages, plural, one {# unsent message} other {# unsent messages}}{drafts, plural, =0 {} one { and # draft} other { and # drafts}}.',
      { messages, drafts },
    ),
    t('Catbird first tries once more to send what is waiting.'),
  )
}

/** `others` are the account's other devices. `me` is the client, if it is running. `aboutBackup` describes its automatic backup. */
export async function confirmSignOut(
  others: Promise<DeviceInfo[]>,
  me?: Catbird,
  backUp?: () => void,
  aboutBackup?: string,
): Promise<boolean> {
  const online = me?.online ?? navigator.onLine
  const [devices, unsent = t('You would lose any unsent messages and drafts.')] = await Promise.all([
    within(online ? PATIENCE_MS : 0, others),
    me && within(PATIENCE_MS, describeUnsent(me)),
  ])
  const names = devices?.map(({ deviceId }) => deviceName(deviceId))
  const consequence = !names
    ? sentences(
        t(
          'If this is your only device, no message reaches you until you sign in again, and only a backup keeps your messages.',
        ),
        aboutBackup,
      )
    : names.length === 0
      ? sentences(
          t('Until you sign in again, no message reaches you.'),
          aboutBackup ?? t('Without a backup, your messages are lost for good.'),
        )
      : sentences(
          t('Your account also lists {names}.', { names: formatList(names) }),
          aboutBackup ?? t('To keep your history, first transfer it or make a backup.'),
        )
  return confirm({
    title: names?.length === 0 ? t('Sign out of your only device?') : t('Sign out?'),
    text: sentences(
      unsent,
      t('Signing out erases all messages and keys from this browser.'),
      consequence,
      !online && t('You are offline, so this device stays on your account until you sign in again and remove it.'),
    ),
    action: t('Sign out and erase'),
    instead: backUp && [t('Back up first'), backUp],
  })
}

/** Asks before a removed device is erased. `action` is the label of the button. */
export function confirmErasing(action: string, backUp?: () => void, aboutBackup?: string): Promise<boolean> {
  return confirm({
    title: t('Erase this device?'),
    text: sentences(
      t(
        'This erases all messages, drafts and keys from this browser. Only a backup or another device keeps your history.',
      ),
      aboutBackup,
    ),
    action,
    instead: backUp && [t('Back up first'), backUp],
  })
}
