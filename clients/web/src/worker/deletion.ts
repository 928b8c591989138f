// Takes a deleted or edited text off the screen. Browsers require a notification for each push, so it is replaced.
import { findOutdated, type Push } from '@catbird/client/push'
import { countNew, dataOf, type Alert, type AlertData } from '../notifications/alert.js'
import { display } from '../notifications/display.js'
import { inTurn, type Recipient } from '../notifications/recipients.js'
import { t } from '../text/translate.js'
import { worker } from './scope.js'
import { shownFor, type OptionsOf } from './upkeep.js'

/** What a push has to show. It is `deleted` if a deletion has left nothing unread. */
export type Decrypted = (Alert & { seq?: number }) | 'deleted' | undefined

/** If the server does not report within this time which message was deleted, the text is removed anyway. */
const CHECK_MS = 3000
/**
 * How long a notification stays that only reports a deletion. Chromium looks for a push's notification when the event
 * ends, and Firefox 3 seconds after the push. Safari does not close it this early.
 */
const PLACEHOLDER_MS = 5000

const running = new Map<Promise<void>, Push | undefined>()

/**
 * Runs `work` for a push. A deletion and the other pushes of its conversation run in order, so that none of them brings
 * the deleted text back.
 */
export function afterDeletions(push: Push | undefined, work: () => Promise<void>): Promise<void> {
  const conflicts = (other?: Push) =>
    other?.convoId === push?.convoId && (other?.kind === 'deletion' || push?.kind === 'deletion')
  const done = Promise.allSettled([...running].flatMap(([earlier, other]) => (conflicts(other) ? [earlier] : [])))
    .then(work)
    .finally(() => running.delete(done))
  running.set(done, push)
  return done
}

/** Returns a conversation's newest notification. Safari can have several: it closes none in its first 30 seconds. */
async function newestFor(recipient: Recipient, convoId: string) {
  const all = (await shownFor(recipient)).filter(({ notification }) => notification.tag === convoId)
  return all.sort((a, b) => (b.at ?? Infinity) - (a.at ?? Infinity) || b.seq - a.seq)[0]
}

/** What has become of the message with `seq`, which a notification shows. */
export interface Checked {
  seq: number
  /** The server has not confirmed that the message is still there, and unread. */
  isOutdated: boolean
  /** The current text of a mention. Unlike other notified messages, it need not be the latest unread one. */
  mention?: Decrypted
}

/** Checks the conversation's notification, if it has one. */
export async function checkShown(
  { convoId }: Push,
  recipient: Recipient,
  optionsOf: OptionsOf,
  read: (seq: number) => Promise<Decrypted>,
): Promise<Checked | undefined> {
  const shown = await inTurn(() => newestFor(recipient, convoId))
  if (!shown) return undefined
  const [outdated, mention] = await Promise.all([
    findOutdated(await optionsOf(recipient), [shown], { timeoutMs: CHECK_MS }).catch(() => [shown]),
    shown.kind === 'mention' ? read(shown.seq) : undefined,
  ])
  return { seq: shown.seq, isOutdated: outdated.length > 0, mention }
}

export const wordDeletion = ({ edited }: Partial<Push>): string =>
  edited ? t('This message was edited.') : t('This message was deleted.')

/** Closes the notification that only reports a deletion, unless another one has replaced it. */
const closePlaceholder = ({ convoId, at }: Push, recipient: Recipient) =>
  inTurn(async () => {
    const shown = await newestFor(recipient, convoId)
    if (shown?.seq === 0 && shown.at === at) shown.notification.close()
  })

/**
 * Replaces the conversation's notification without a sound: with the latest unread message, or with the current text of
 * its own, or else with a general text. It keeps the old text only if that has appeared since the check.
 */
export function showDeletion(
  push: Push,
  recipient: Recipient,
  { alert, name, checked, navigate }: { alert: Decrypted; name: string; checked?: Checked; navigate?: string },
): Promise<void> {
  const { at, convoId } = push
  const data: AlertData = { url: recipient.url, storeName: recipient.storeName, convoId, seq: 0, at }
  const show = (title: string, body: string, data: Partial<AlertData>) =>
    display(worker.registration, title, { body, data, tag: convoId, silent: true, navigate })
  return inTurn(async () => {
    const shown = await newestFor(recipient, convoId)
    const isChecked = checked && shown?.seq === checked.seq
    const kept = isChecked && checked.isOutdated ? undefined : shown
    if (alert !== 'deleted' && alert?.seq && !alert.settled && alert.seq >= (kept?.seq ?? 0))
      return show(alert.title, alert.body, { ...data, seq: alert.seq, ...(alert.passesMute && { kind: 'mention' }) })
    if (kept) {
      const { notification, seq } = kept
      const current = typeof checked?.mention === 'object' ? checked.mention.body : countNew(push.unread)
      return show(notification.title, isChecked && seq > 0 ? current : notification.body, dataOf(notification))
    }
    const title = shown?.notification.title ?? (name || 'Catbird')
    if (!alert && push.unread > 0) return show(title, countNew(push.unread), data)
    await show(title, wordDeletion(push), data)
    // The push event must not wait for this, or the browser would find no notification.
    setTimeout(() => void closePlaceholder(push, recipient).catch(console.warn), PLACEHOLDER_MS)
  })
}
