// Takes the text of a deleted message off the screen. Browsers require a notification for each push, so it is replaced.
import type { Options } from '@catbird/client'
import { findOutdated, readGroupName, readPush, type Push } from '@catbird/client/push'
import { countNew, dataOf, type AlertData } from '../notifications/alert.js'
import { display } from '../notifications/display.js'
import { inTurn, type Recipient } from '../notifications/recipients.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { worker } from './scope.js'
import { shownFor } from './upkeep.js'

/** If the server does not report within this time which message was deleted, the text is removed anyway. */
const CHECK_MS = 3000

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

/** Shows the conversation's notification again without a sound, and without its text if that is outdated. */
export async function showDeletion(
  push: Push,
  recipient: Recipient,
  options: Options,
  { tidying, navigate }: { tidying: Promise<void>; navigate?: string },
): Promise<void> {
  const { at, convoId, unread } = push
  const checked = await inTurn(() => newestFor(recipient, convoId))
  const limit = { timeoutMs: CHECK_MS }
  const [outdated, name] = await Promise.all([
    checked && findOutdated(options, [checked], { push, ...limit }).catch(() => [checked]),
    readGroupName(options, convoId).catch(() => ''),
    readPush(options, push, limit),
    tidying,
  ])
  await inTurn(async () => {
    const shown = await newestFor(recipient, convoId)
    const kept = outdated?.some(({ seq }) => seq === shown?.seq) ? undefined : shown?.notification
    const data: AlertData = { url: recipient.url, storeName: recipient.storeName, convoId, seq: 0, at }
    await display(worker.registration, kept?.title ?? (plain(name).trim() || 'Catbird'), {
      body: kept?.body ?? (unread > 0 ? countNew(unread) : t('This message was deleted.')),
      data: kept ? dataOf(kept) : data,
      tag: convoId,
      silent: true,
      navigate,
    })
  })
}
