// Judges how people learn of news: the list of chats with its unread counts, and the notifications.
import type { Finding } from './judge.js'
import { personIn, type Viewer } from './lines.js'
import type { Row, ShownNotification } from './screen.js'
import type { Chat, Said, Truth } from './truth.js'

/** Returns when a chat was last on any screen of the viewer. */
export type LastOpen = (chat: Chat) => number

/** Returns the messages that may be the last one. There are several if they were written at the same time. */
const newest = (messages: Said[]) => messages.filter(said => !messages.some(({ start }) => start > said.end))

const labelsOf = (person: string, { names }: Truth) =>
  [...names].flatMap(([label, named]) => (named === person ? [label] : []))

/** Returns a text as the list and notifications show it: with the names of those whom it mentions. */
const withNames = (text: string, truth: Truth) =>
  text.replace(/@([\w.-]*\w)/g, (typed, handle: string) => {
    const name = labelsOf(truth.names.get(handle) ?? '', truth).at(-1)
    return name ? `@${name}` : typed
  })

/** Returns the messages of others that the person cannot have seen. */
const unseen = (chat: Chat, { truth, device }: Viewer, lastOpen: LastOpen) =>
  truth
    .messagesFor(device, chat)
    .filter(said => said.by !== device.person && said.start > lastOpen(chat) && truth.witnessed(device, chat, said))

/** Returns the highest unread count that can be true. A short look at a chat need not mark anything. */
function mostUnread(chat: Chat, { truth, device }: Viewer): number {
  const read = truth.in(chat, 'read').findLast(fact => fact.device === device)?.start ?? 0
  return truth
    .in(chat, 'said')
    .filter(said => said.by !== device.person && said.end > read)
    .filter(said => truth.witnessed(device, chat, said) || truth.hasReached(device, said))
    .filter(said => truth.currentVersions(device, said).length > 0).length
}

export function isTitleOf(chat: Chat, title: string, viewer: Viewer): boolean {
  const { truth, device } = viewer
  const name = truth.nameOf(chat)
  const other = truth.in(chat, 'added').find(({ who }) => who !== device.person)?.who
  return name ? title === name : personIn(title, viewer) === other
}

/** Judges the list of a device that has caught up. */
export function judgeList(rows: Row[], viewer: Viewer, lastOpen: LastOpen): Finding[] {
  const { truth, device } = viewer
  const findings: Finding[] = []
  const wrong = (detail: string) => findings.push({ kind: 'wrong list', detail })
  for (const [i, { route, title }] of rows.entries())
    if (!truth.chatAt(route) || rows.findIndex(row => row.route === route) < i) wrong(`a row too many: ${title}`)
  for (const chat of truth.chatsOf(device.person)) {
    const row = rows.find(({ route }) => route === chat.route)
    if (!row) wrong(`no row for ${truth.nameOf(chat) ?? 'a direct chat'}`)
    if (!row || truth.isInvited(chat, device.person)) continue
    if (!isTitleOf(chat, row.title, viewer)) wrong(`the title ${row.title}`)
    const last = newest(truth.messagesFor(device, chat))
    const isShown = (said: Said) =>
      truth.currentVersions(device, said).some(text => withNames(text, truth) === row.text) &&
      personIn(row.sender || row.title, viewer) === said.by
    if (last.length > 0 && !last.some(isShown)) wrong(`${row.title} ends with ${row.sender}: ${row.text}`)
    const [least, most] = [unseen(chat, viewer, lastOpen).length, mostUnread(chat, viewer)]
    if (row.unread < least || row.unread > most)
      findings.push({ kind: 'wrong unread count', detail: `${row.unread} in ${row.title}, not ${least} to ${most}` })
  }
  return findings
}

/** Judges the notifications of a device whose app is closed, and which has received its pushes. */
export function judgeNotifications(notifications: ShownNotification[], viewer: Viewer, lastOpen: LastOpen): Finding[] {
  const { truth, device } = viewer
  const findings: Finding[] = []
  const since = truth.all('subscribed').find(fact => fact.device === device)?.end ?? Infinity
  const isAbout = ({ route, title, body }: ShownNotification, said: Said) =>
    route === said.chat.route &&
    said.by !== device.person &&
    labelsOf(said.by, truth).some(label => title.startsWith(label)) &&
    title.endsWith(truth.nameOf(said.chat) ?? '') &&
    (truth.timerOf(said)
      ? ['Disappearing message']
      : truth.versionsOf(said).map(text => withNames(text, truth))
    ).includes(body.replace(/^\(\d+ new\) /, ''))
  /** The push about the deletion of an unseen message has taken the text away, and no message has come since. */
  const isReplaced = ({ route, body }: ShownNotification) =>
    truth
      .all('deleted')
      .filter(({ chat, message }) => chat.route === route && message.end > lastOpen(chat))
      .some(({ chat, end }) => !unseen(chat, viewer, lastOpen).some(({ start }) => start > end)) &&
    /^(This message was deleted\.|New message|\d+ new messages)$/.test(body)

  for (const notification of notifications.filter(notification => !isReplaced(notification))) {
    const [chat, detail] = [
      truth.chatAt(notification.route.replace('requests/', '')),
      `${notification.title}: ${notification.body}`,
    ]
    const said =
      chat && truth.in(chat, 'said').find(said => truth.witnessed(device, chat, said) && isAbout(notification, said))
    const isInvitation =
      chat && truth.isInvited(chat, device.person) && /invitation|wants to chat/i.test(notification.body)
    const isTrue =
      chat &&
      notification.title === truth.nameOf(chat) &&
      (notification.body === 'You are now a member.'
        ? truth.needsNoAnswer(chat, device.person)
        : /asks? to join$/.test(notification.body) && truth.in(chat, 'asked').length > 0)
    if (!said && !isInvitation && !isTrue) findings.push({ kind: 'false notification', detail })
    if (said && !notification.title.startsWith(labelsOf(said.by, truth).at(-1)!))
      findings.push({ kind: 'handle for a name', detail })
  }
  for (const { chat, end } of truth.all('appointed').filter(({ who }) => who === device.person)) {
    const asking = truth
      .in(chat, 'asked')
      .find(f => f.start > Math.max(since, end) && !truth.members(chat).includes(f.who))
    if (asking && !notifications.some(({ body }) => body.endsWith('to join')))
      findings.push({ kind: 'missing notification', detail: `the request of ${asking.who}` })
  }
  for (const chat of truth.chatsOf(device.person)) {
    const last = newest(unseen(chat, viewer, lastOpen).filter(({ start }) => start > since))
    const shown = notifications.filter(({ route }) => route === chat.route)
    if (
      !last[0] ||
      shown.some(notification => isReplaced(notification) || last.some(said => isAbout(notification, said)))
    )
      continue
    const isInvitation = truth.isInvited(chat, device.person)
    const detail = `${last[0].text} (shown: ${shown.map(({ body }) => body).join(', ') || 'nothing'})`
    findings.push({ kind: isInvitation ? 'no text for an invitee' : 'missing notification', detail })
  }
  return findings
}
