// Composes and shows a notification. An open page and the service worker both use this file, so a message alerts once.
import type { MessageSummary, Person } from '@catbird/client'
import { countUnread } from '../text/format.js'
import { lookOf } from '../text/lookalike.js'
import { withNames, wordName } from '../text/names.js'
import { wordSummary } from '../text/summary.js'
import { isolate } from '../text/text.js'
import { t } from '../text/translate.js'
import { display } from './display.js'
import { changeRecipients, inTurn, type Alerted, type Recipient } from './recipients.js'

const MAX_ALERTED = 200
/** A push service keeps a push for this long. */
const REMEMBER_MS = 86_400_000
/**
 * For this long after an alert, a lower seq counts as an earlier message. Later it may be a new message on a restored
 * server.
 */
const OVERTAKEN_MS = 600_000

export interface Alert {
  title: string
  body: string
  /** The user has already read the message, or has muted the conversation. */
  settled?: boolean
  /** The alert is about an invitation, so later messages in that conversation make no sound. */
  once?: boolean
  /** The message is a mention in a muted conversation. */
  passesMute?: boolean
  /** The message could not be read, so an earlier notification of it is better. */
  isGeneral?: boolean
}

/** The `data` of a notification. */
export type AlertData = Pick<Recipient, 'url' | 'storeName'> &
  Pick<Alerted, 'convoId' | 'seq'> & {
    kind?: 'request' | 'mention'
    /** The server's time in the push, if there was one. */
    at?: number
  }

interface Content extends MessageSummary {
  /** The name of the conversation. */
  name: string
  direct: boolean
  invitation: boolean
  /** The number of unread messages in the conversation, of which this message is the last. */
  unread: number
  expiresAt?: string
  /** For a direct invitation, the name of a group that its sender is in. */
  sharedGroup?: string
}

export const countNew = (unread: number): string => (unread > 1 ? countUnread(unread) : t('New message'))

/** Names a person. Without `people` to compare with, any name may be ambiguous, so the handle is included. */
function nameIn(person: Person, people?: Person[]): string {
  const look = lookOf(person.displayName ?? '')
  const hasTwin = people?.some(other => other.did !== person.did && lookOf(other.displayName ?? '') === look) ?? true
  const name = wordName(person, { standIn: t('Somebody'), hasTwin })
  return hasTwin ? name : isolate(name)
}

export function wordAlert(
  content: Content,
  sender: Person,
  { hideText, people }: Pick<Recipient, 'hideText' | 'people'>,
): Alert {
  const { name, direct, invitation, text, files, unread, expiresAt, sharedGroup } = content
  const who = nameIn(sender, people)
  // The text of an invitation is not verified, so none of it is shown.
  if (invitation && sharedGroup !== undefined)
    return {
      title: who,
      body: sharedGroup.trim()
        ? t('Wants to chat with you. You are both in “{group}”.', { group: isolate(sharedGroup) })
        : t('Wants to chat with you. You are both in a group.'),
    }
  if (invitation)
    return { title: 'Catbird', body: direct ? t('Somebody wants to chat with you') : t('New invitation'), once: true }
  const title = direct || !name.trim() ? who : t('{name} in {group}', { name: who, group: isolate(name) })
  if (hideText || (!text.trim() && files === 0)) return { title, body: countNew(unread) }
  const named = withNames(
    content,
    did => people?.find(person => person.did === did),
    person => nameIn(person, people),
  )
  // The text of a disappearing message is hidden, because a closed app cannot remove the notification in time.
  const message = expiresAt ? t('Disappearing message') : wordSummary(named)
  // The count comes first, because the end of a long text is cut off.
  return { title, body: unread > 1 ? t('({count, number} new) {message}', { count: unread, message }) : message }
}

export const dataOf = (notification: Notification): Partial<AlertData> => ({
  ...(notification.data as AlertData | null),
})

function covers(last: Alerted, seq: number): boolean {
  return seq <= last.seq && Date.now() - last.at < (seq === last.seq ? REMEMBER_MS : OVERTAKEN_MS)
}

/**
 * Replaces the notification of a conversation. If the message has already alerted, it only corrects the text. A push
 * must always show a notification, so it otherwise repeats the earlier one silently.
 */
export function showAlert(
  registration: ServiceWorkerRegistration,
  { storeName }: Pick<Recipient, 'storeName'>,
  alert: Alert,
  { convoId, seq, at, navigate }: Pick<AlertData, 'convoId' | 'seq' | 'at'> & { navigate?: string },
  source: 'page' | 'push',
): Promise<void> {
  return changeRecipients(async all => {
    const recipient = all[storeName]
    if (!recipient) throw new Error('notifications are turned off')
    const last = recipient.alerted.find(other => other.convoId === convoId)
    // A push that the mute silences must not replace an unread mention.
    const keepsMention =
      alert.settled &&
      (await registration.getNotifications({ tag: convoId })).some(one => dataOf(one).kind === 'mention')
    const isNew = !keepsMention && (!last || !covers(last, seq))
    const earlier = isNew ? [] : await registration.getNotifications({ tag: convoId })
    // Safari can have several notifications with one tag, because it closes none in its first 30 seconds.
    const [shown] = earlier.sort((a, b) => (dataOf(b).seq ?? 0) - (dataOf(a).seq ?? 0))
    const isOutdated = shown && dataOf(shown).seq === seq && shown.body !== alert.body && !alert.isGeneral
    if (!isNew && source === 'page' && !isOutdated) return
    const { title, body } = isOutdated ? alert : (shown ?? alert)
    const data = shown
      ? { ...dataOf(shown), ...(dataOf(shown).seq === seq && at && { at }) }
      : { url: recipient.url, storeName, convoId, seq, at, ...(alert.passesMute && { kind: 'mention' }) }
    const sound = isNew && !alert.settled ? { renotify: true } : { silent: true }
    await display(registration, title, { body, data, tag: convoId, navigate, ...sound })
    if (!isNew) return
    const others = recipient.alerted.filter(other => other !== last)
    recipient.alerted = [...others, { convoId, seq, at: Date.now() }].slice(-MAX_ALERTED)
  })
}

/** Forgets the alerts of a conversation that the account has left, so that a new invitation to it alerts again. */
export function forgetAlerts(storeName: string, convoId: string): Promise<void> {
  return changeRecipients(({ [storeName]: recipient }) => {
    if (recipient) recipient.alerted = recipient.alerted.filter(other => other.convoId !== convoId)
  })
}

/** Closes the notification of one conversation, or all notifications of the device. */
export async function closeAlerts(
  registration: ServiceWorkerRegistration | undefined,
  storeName: string,
  convoId?: string,
): Promise<void> {
  // Chromium loses track of a notification if the list is read while it is being shown.
  await inTurn(async () => {
    for (const notification of (await registration?.getNotifications({ tag: convoId })) ?? [])
      if ((dataOf(notification).storeName ?? storeName) === storeName) notification.close()
  })
}
