// Alerts from an open page, which is faster than a push and also works without one.
import {
  showsMention,
  summarize,
  type Catbird,
  type Conversation,
  type ConversationInfo,
  type Person,
} from '@catbird/client'
import { isAttended } from '../platform/attention.js'
import { entriesOf } from '../session/entries.js'
import { isInvitation } from '../session/rights.js'
import { closeAlerts, forgetAlerts, showAlert, wordAlert } from './alert.js'
import type { Recipient } from './recipients.js'

/** Another tab may have the focus, and marks the message as read within this time. */
const DELAY_MS = 1000

/** Counts as the server does for the badge. */
export const countWaiting = (info: ConversationInfo): number =>
  info.muted || info.status === 'removed' ? 0 : info.accepted ? info.unread : 1

async function senderOf(me: Catbird, did: string): Promise<Person> {
  const person = await me.person(did)
  return { ...person, handle: person.handle ?? (await me.handleOf(did).catch(() => undefined)) }
}

async function alertFor(me: Catbird, chat: Conversation, recipient: Recipient): Promise<void> {
  if (chat.info.exceptMentions) return alertForMention(me, chat, recipient)
  const { accepted, lastMessage } = chat.info
  // The lookup can take seconds, in which the message may be read or deleted. So it comes first.
  const sharedGroup = accepted ? undefined : (await chat.sharedGroup())?.info.name
  const did = accepted ? lastMessage?.sender : sharedGroup !== undefined && chat.info.directWith
  const sender = did ? await senderOf(me, did) : { did: '' }
  const { id: convoId, info } = chat
  if (info.lastMessage?.id !== lastMessage?.id) return
  if (isAttended() || countWaiting(info) === 0 || info.acceptedElsewhere) return
  const invitation = isInvitation(info)
  const entry = invitation ? undefined : info.lastMessage && (await chat.entry(info.lastMessage.id))
  if (!invitation && (entry?.convoId !== convoId || entry.own)) return
  const summary = entry ? summarize(entry) : { text: '', files: 0 }
  const alert = wordAlert(
    { ...info, ...summary, invitation, sharedGroup, expiresAt: entry?.expiresAt },
    sender,
    recipient,
  )
  await showAlert(await navigator.serviceWorker.ready, recipient, alert, { convoId, seq: entry?.seq ?? 0 }, 'page')
}

/** Alerts for the newest unread message that passes the mute. */
async function alertForMention(me: Catbird, chat: Conversation, recipient: Recipient): Promise<void> {
  const self = await senderOf(me, me.did)
  const blocked = await me.blocks().catch((): string[] => [])
  const entry = (await entriesOf(chat, chat.info.unreadMentions)).findLast(
    one => showsMention(one, self) && !blocked.includes(one.sender),
  )
  const sender = entry && (await senderOf(me, entry.sender))
  if (!sender || isAttended() || !chat.info.unreadMentions?.includes(entry.id)) return
  const content = { ...chat.info, ...summarize(entry), invitation: false, unread: 1, expiresAt: entry.expiresAt }
  const alert = { ...wordAlert(content, sender, recipient), passesMute: true }
  await showAlert(
    await navigator.serviceWorker.ready,
    recipient,
    alert,
    { convoId: chat.id, seq: entry.seq ?? 0 },
    'page',
  )
}

/** The count alone does not tell, because a message may have been deleted or read at the same time. */
function hasNews(before: ConversationInfo | undefined, info: ConversationInfo): boolean {
  if (info.exceptMentions) return info.unreadMentions?.some(id => !before?.unreadMentions?.includes(id)) ?? false
  if (before?.muted || countWaiting(info) === 0) return false
  if (!before || countWaiting(info) > countWaiting(before)) return true
  const [was, is] = [before.lastMessage, info.lastMessage]
  return was?.id === is?.id ? was?.text !== is?.text : (is?.at ?? '') >= (was?.at ?? '')
}

/** Shows a notification for what arrives while nobody is at the page. It returns a function that stops. */
export function watchConversations(me: Catbird, recipient: () => Recipient): () => void {
  const known = new Map(me.conversations().map(({ id, info }) => [id, info]))
  const timers = new Map<string, number>()
  const close = (convoId?: string) =>
    void navigator.serviceWorker.ready
      .then(registration => closeAlerts(registration, recipient().storeName, convoId))
      .catch(console.warn)
  // An app that is offline lacks the messages that have come by push, so only their notifications have the text.
  const closeAll = () => {
    if (me.online && document.hasFocus()) close()
  }
  const onChange = (chat: Conversation) => {
    const { id, info } = chat
    const before = known.get(id)
    known.set(id, info)
    const [was, is] = [before ? countWaiting(before) : 0, countWaiting(info)]
    const mention = before?.exceptMentions && before.unreadMentions?.at(-1)
    const isGone = mention
      ? !info.unreadMentions?.includes(mention)
      : (info.lastMessage?.at ?? '') < (before?.lastMessage?.at ?? '')
    if ((was > 0 && is === 0) || isGone) close(id)
    if (info.status === 'removed' && before?.status !== 'removed')
      forgetAlerts(recipient().storeName, id).catch(console.warn)
    if (!hasNews(before, info) || timers.has(id)) return
    const alert = () => {
      timers.delete(id)
      alertFor(me, chat, recipient()).catch(console.warn)
    }
    timers.set(id, window.setTimeout(alert, DELAY_MS))
  }
  const stops = [me.on('change', onChange), me.on('forgotten', ({ id }) => known.delete(id)), me.on('online', closeAll)]
  addEventListener('focus', closeAll)
  closeAll()
  return () => {
    for (const stop of stops) stop()
    for (const timer of timers.values()) clearTimeout(timer)
    removeEventListener('focus', closeAll)
  }
}
