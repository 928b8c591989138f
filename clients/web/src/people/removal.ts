// Removing a member, and what a spammer has written.
import type { Conversation } from '@catbird/client'
import { may } from '../session/rights.js'
import type { Session } from '../session/session.js'
import { t } from '../text/translate.js'
import { confirm, toast } from '../ui/index.js'

const MAX_SEARCHED = 2000
/** The outbox holds 100 changes. */
const BATCH = 50

export const mayRemove = ({ info }: Conversation, self: string, did: string): boolean =>
  may(info, self, 'remove') && info.members.includes(did) && (!info.admins.includes(did) || info.admins.includes(self))

async function recentMessagesOf(chat: Conversation, did: string): Promise<string[]> {
  const timeline = await chat.timeline({ limit: MAX_SEARCHED })
  timeline.close()
  return timeline.entries.flatMap(entry =>
    entry.kind === 'message' && entry.sender === did && !entry.deleted ? entry.id : [],
  )
}

async function deleteAll(chat: Conversation, did: string): Promise<void> {
  const ids = await recentMessagesOf(chat, did) // More may have arrived since the question.
  while (ids.length > 0) await Promise.all(ids.splice(-BATCH).map(id => chat.delete(id)))
}

/** Asks, and removes the member. */
export async function removeMember(
  { me, nameOf }: Session,
  chat: Conversation,
  did: string,
  onConfirmed: () => void,
): Promise<void> {
  const count = chat.info.admins.includes(me.did) ? (await recentMessagesOf(chat, did)).length : 0
  const remove = () => {
    onConfirmed()
    return chat.remove(did)
  }
  const confirmed = await confirm({
    title: t('Remove {name}?', { name: nameOf(did) }),
    text: mayRemove(chat, me.did, did)
      ? t('They keep the messages that they have, but receive no new ones.')
      : t('This works only if no admin has been here for a year. An active member then becomes the admin.'),
    action: t('Remove'),
    instead:
      count > 0
        ? [
            t('Remove, and delete {count, plural, one {their message} other {their last # messages}} for everybody', {
              count,
            }),
            () => void Promise.all([remove(), deleteAll(chat, did)]).catch(toast),
          ]
        : undefined,
  })
  if (confirmed) await remove()
}
