// Keeps the notifications and the subscription in order while the app is closed.
import type { Options } from '@catbird/client'
import { findOutdated, resubscribePush, type Push } from '@catbird/client/push'
import { dataOf } from '../notifications/alert.js'
import { inTurn, recipients, type Recipient } from '../notifications/recipients.js'
import { pushOptions, renewIn } from '../notifications/subscription.js'
import { worker } from './scope.js'

/** How long a new notification waits for the clean-up. */
const TIDY_MS = 4000

export type OptionsOf = (recipient: Recipient) => Promise<Options>

/** The requests to join a group have one notification, beside that of its messages. */
export const tagOf = ({ kind, convoId }: Push) => (kind === 'request' ? `requests/${convoId}` : convoId)

export async function shownFor({ storeName }: Recipient) {
  return (await worker.registration.getNotifications()).flatMap(notification => {
    const { convoId, seq, kind, at, storeName: owner } = dataOf(notification)
    return owner === storeName && convoId && seq !== undefined ? [{ notification, convoId, seq, kind, at }] : []
  })
}

async function tidyFor(recipient: Recipient, optionsOf: OptionsOf, push?: Push): Promise<void> {
  const except = push && tagOf(push)
  const shown = (await inTurn(() => shownFor(recipient))).filter(({ notification }) => notification.tag !== except)
  if (shown.length === 0) return
  const outdated = await findOutdated(await optionsOf(recipient), shown, { push })
  // List the notifications again, because closing an outdated one would also close a newer one that has replaced it.
  await inTurn(async () => {
    for (const { notification, seq } of await shownFor(recipient))
      if (outdated.some(one => one.notification.tag === notification.tag && one.seq === seq)) notification.close()
  })
}

/** Closes the notifications of what was read, deleted or answered, except the one that `push` replaces. It never fails. */
export async function tidy(optionsOf: OptionsOf, push?: Push): Promise<void> {
  const work = recipients().then(all => Promise.all(all.map(recipient => tidyFor(recipient, optionsOf, push))))
  await Promise.race([work.catch(console.warn), new Promise(resolve => setTimeout(resolve, TIDY_MS))])
}

/** Registers a new subscription. If that fails, the app does it when it next connects. */
export async function resubscribe(optionsOf: OptionsOf): Promise<void> {
  const renewPush = (serverKey: string, ended?: string) => renewIn(worker.registration, serverKey, ended)
  for (const recipient of await recipients())
    await resubscribePush({ ...(await optionsOf(recipient)), renewPush }, pushOptions(recipient.url)).catch(
      console.warn,
    )
}
