// Shows a notification for each push, and opens its conversation on a click.
import { parsePush, readGroupName, readPerson, readPush, type Push } from '@catbird/client/push'
import { closeAlerts, countNew, dataOf, showAlert, wordAlert, type AlertData } from '../notifications/alert.js'
import { setBadge } from '../notifications/badge.js'
import { display } from '../notifications/display.js'
import { inTurn, recipients, type Recipient } from '../notifications/recipients.js'
import type { Unsent } from '../notifications/unsent.js'
import { LIST, routeOf } from '../platform/route.js'
import { askToJoin } from '../text/format.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { afterDeletions, checkShown, showDeletion, wordDeletion, type Decrypted } from './deletion.js'
import { loadCachedLanguage } from './offline.js'
import { worker } from './scope.js'
import { resubscribe, shownFor, tagOf, tidy, type OptionsOf } from './upkeep.js'

/**
 * How long a push waits for its text. WebKit may end the worker after 10 seconds, and iOS guarantees not even those.
 * Other browsers allow more. Chromium's user agent names the version 537 of WebKit.
 */
const patienceMs = () => (navigator.userAgent.includes('AppleWebKit/6') ? 4000 : 20_000)
const MARGIN_MS = 500
/** A page that has just been left gets this long to send its messages. */
const SENDING_MS = 3000
/**
 * Limits readPush(). Its lookup of the sender's handle can use all of its time, so a margin is left to show the result.
 */
const readLimit = () => ({ timeoutMs: patienceMs() - MARGIN_MS })

const after = (ms: number) => new Promise<undefined>(resolve => setTimeout(resolve, ms))

/** Returns the `navigate` of a notification, which only a declarative push has. */
type Navigate = (url: string) => string | undefined

async function decrypt(push: Push, recipient: Recipient, optionsOf: OptionsOf): Promise<Decrypted> {
  const options = {
    ...(await optionsOf(recipient)),
    acceptSubgroups: !recipient.askForGroups,
  }
  const content = await readPush(options, push, readLimit())
  if (!content) return undefined
  if (content.deleted) return 'deleted'
  if (content.joined) return { title: plain(content.name) || 'Catbird', body: t('You are now a member.'), once: true }
  const person = await readPerson(options, content.sender)
  const unread = (content.settled ?? content.passesMute) ? 0 : (content.latest ?? push).unread
  const alert = wordAlert(
    { ...content, unread },
    { ...person, handle: content.handle ?? person.handle, displayName: content.displayName ?? person.displayName },
    recipient,
  )
  return { ...alert, settled: content.settled, passesMute: content.passesMute, seq: content.latest?.seq }
}

async function groupName(push: Push, recipient: Recipient, optionsOf: OptionsOf): Promise<string> {
  return plain((await readPush(await optionsOf(recipient), push, readLimit()))?.name ?? '')
}

/** Returns the title for a message that cannot be read in time. */
async function storedName(push: Push, recipient: Recipient, optionsOf: OptionsOf): Promise<string> {
  return push.kind !== 'invitation' ? plain(await readGroupName(await optionsOf(recipient), push.convoId)).trim() : ''
}

async function showRequests(push: Push, { url, storeName }: Recipient, title: string, navigate?: string) {
  const data: AlertData = { url, storeName, convoId: push.convoId, seq: 0, kind: 'request' }
  const options = { body: askToJoin(push.unread), data, tag: tagOf(push), renotify: true, navigate }
  await inTurn(() => display(worker.registration, title || 'Catbird', options))
}

async function appPages() {
  const windows = await worker.clients.matchAll({ type: 'window', includeUncontrolled: true })
  return windows.filter(page => page.url.replace(/(index\.html)?([?#].*)?$/, '') === worker.registration.scope)
}

const isInUse = async () => (await appPages()).some(page => page.focused)

function generalText({ kind = 'message', unread = 1, edited }: Partial<Push> = {}): string {
  if (kind === 'test') return t('Notifications work on this device.')
  if (kind === 'message') return countNew(unread)
  if (kind === 'deletion') return wordDeletion({ edited })
  return kind === 'invitation' ? t('New invitation') : t('New request')
}

const routeTo = (convoId?: string) => (convoId ? routeOf(convoId) : LIST)

/** Repeats the notification of a later push for the conversation, without a sound. It reports whether there is one. */
async function repeatLater({ kind, convoId, seq, at }: Push, recipient: Recipient, navigate?: string) {
  if (kind !== 'message' || at === undefined) return false
  return inTurn(async () => {
    const all = await shownFor(recipient)
    const later = all.find(one => one.convoId === convoId && one.seq > seq && (one.at ?? 0) > at)?.notification
    if (!later) return false
    const options = { body: later.body, data: dataOf(later), tag: convoId, silent: true, navigate }
    await display(worker.registration, later.title, options)
    return true
  })
}

async function showPush(push: Push, recipient: Recipient, optionsOf: OptionsOf, navigate?: string): Promise<void> {
  if (await repeatLater(push, recipient, navigate)) return
  // The clean-up must end before the notification is shown, because Safari may then stop the worker.
  const tidying = tidy(optionsOf, push)
  if (push.kind === 'request') {
    const [name] = await Promise.all([groupName(push, recipient, optionsOf).catch(() => ''), tidying])
    return showRequests(push, recipient, name, navigate)
  }
  const inTime = <T>(work: Promise<T>) =>
    Promise.race([
      work.catch((error: unknown) => {
        console.warn(error)
        return undefined
      }),
      after(patienceMs()),
    ])
  const check = () =>
    checkShown(push, recipient, optionsOf, seq =>
      inTime(decrypt({ kind: 'message', did: push.did, convoId: push.convoId, seq, unread: 1 }, recipient, optionsOf)),
    )
  const [alert, name = '', deletionCheck] = await Promise.all([
    inTime(decrypt(push, recipient, optionsOf)),
    inTime(storedName(push, recipient, optionsOf)),
    push.kind === 'deletion' && check(),
  ])
  await tidying
  if (push.kind === 'deletion' || alert === 'deleted') {
    const checked = deletionCheck === false ? await check() : deletionCheck
    await showDeletion(push, recipient, { alert, name, checked, navigate })
    if (await isInUse()) await closeAlerts(worker.registration, recipient.storeName, push.convoId)
    else if (push.kind === 'deletion' && push.badge !== undefined) setBadge(push.badge)
    return
  }
  // A push can be hours old, so its count is not used while the app is in use and keeps its own.
  const isUsed = await isInUse()
  if (push.badge !== undefined && !alert?.settled && !isUsed) setBadge(push.badge)
  const seq = push.kind === 'invitation' && (!alert || alert.once) ? 0 : (alert?.seq ?? push.seq)
  const shown = alert ?? { title: name || 'Catbird', body: generalText(push), isGeneral: true }
  await showAlert(worker.registration, recipient, shown, { convoId: push.convoId, seq, at: push.at, navigate }, 'push')
  if (alert?.settled && isUsed) await closeAlerts(worker.registration, recipient.storeName, push.convoId)
}

/** Handles a push. It always shows a notification in time: Safari cancels a subscription whose pushes show nothing. */
async function onPush(push: Push | undefined, optionsOf: OptionsOf, navigate: Navigate): Promise<void> {
  const route = routeTo(push?.convoId)
  const options = push?.kind === 'deletion' ? { tag: push.convoId, silent: true } : { tag: 'general', renotify: true }
  const showGeneral = () =>
    display(worker.registration, 'Catbird', {
      ...options,
      body: generalText(push),
      navigate: navigate(worker.registration.scope + route),
    })
  const show = async () => {
    const all = await recipients()
    const recipient = all.find(({ did }) => did === push?.did)
    await loadCachedLanguage((recipient ?? all[0])?.language).catch(console.warn)
    if (push && push.kind !== 'test' && recipient)
      return showPush(push, recipient, optionsOf, navigate(recipient.url + route))
    await tidy(optionsOf)
    await inTurn(showGeneral)
  }
  const shown = afterDeletions(push, show).catch((error: unknown) => {
    console.warn(error)
    return inTurn(showGeneral)
  })
  // A store or a lock can hang too.
  const isShown = await Promise.race([shown.then(() => true, console.warn), after(patienceMs() + MARGIN_MS)])
  if (!isShown) await showGeneral()
}

/** What each device has last reported. */
const reports = new Map<string, Unsent>()

/** Shows or closes the notification that the user has left something unsent. */
async function onUnsent(report: Unsent): Promise<void> {
  const { storeName, alert } = report
  const tag = `unsent/${storeName}`
  reports.set(storeName, report)
  if (!alert) return closeAlerts(worker.registration, storeName, tag)
  await after(SENDING_MS)
  const recipient = (await recipients()).find(one => one.storeName === storeName)
  if (!recipient || (await isInUse())) return
  const data: Partial<AlertData> = { url: recipient.url, storeName, convoId: alert.convoId }
  await inTurn(async () => {
    if (reports.get(storeName) === report)
      await display(worker.registration, alert.title, { body: alert.body, data, tag })
  })
}

async function open({ url = worker.registration.scope, convoId }: Partial<AlertData>): Promise<void> {
  const route = routeTo(convoId)
  const pages = await appPages()
  const page = pages.find(other => other.url.split('#')[0] === url) ?? pages[0]
  // Navigating from here would reload the page, which drops the files of a draft.
  page?.postMessage({ route })
  await (page?.focus() ?? worker.clients.openWindow(url + route))
}

export function serveNotifications(optionsOf: OptionsOf): void {
  worker.addEventListener('push', event => {
    const navigate = (url: string) => (event.notification ? url : undefined)
    event.waitUntil(onPush(parsePush(event.notification?.data ?? event.data?.text()), optionsOf, navigate))
  })
  worker.addEventListener('message', event => {
    if (event.data?.unsent) event.waitUntil(onUnsent(event.data.unsent).catch(console.warn))
  })
  worker.addEventListener('notificationclick', event => {
    event.notification.close()
    event.waitUntil(open({ ...(event.notification.data as Partial<AlertData> | null) }).then(() => tidy(optionsOf)))
  })
  worker.addEventListener('notificationclose', event => {
    event.waitUntil(tidy(optionsOf))
  })
  worker.addEventListener('pushsubscriptionchange', event => {
    event.waitUntil(Promise.allSettled([resubscribe(optionsOf), tidy(optionsOf)]))
  })
  // This does not use waitUntil(), because pages would have to wait for the activation to end.
  worker.addEventListener('activate', () => void tidy(optionsOf))
}
