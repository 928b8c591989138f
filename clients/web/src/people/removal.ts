// Removing a member, and what a spammer has written.
import type { Conversation, ConversationInfo, Departure } from '@catbird/client'
import { may } from '../session/rights.js'
import type { Session } from '../session/session.js'
import { t } from '../text/translate.js'
import { confirm, toast } from '../ui/index.js'

export const mayRemove = ({ info }: Conversation, self: string, did: string): boolean =>
  may(info, self, 'remove') && info.members.includes(did) && (!info.admins.includes(did) || info.admins.includes(self))

/** Removes a member after the user has confirmed. */
export async function removeMember(
  { me, nameOf }: Session,
  chat: Conversation,
  did: string,
  onConfirmed: () => void,
): Promise<void> {
  const remove = (deleteMessages = false) => {
    onConfirmed()
    return chat.remove(did, { deleteMessages })
  }
  const confirmed = await confirm({
    title: t('Remove {name}?', { name: nameOf(did) }),
    text: mayRemove(chat, me.did, did)
      ? t('They keep the messages that they have, but receive no new ones.')
      : t('This works only if no admin has been here for a year. An active member then becomes the admin.'),
    action: t('Remove'),
    instead: chat.info.admins.includes(me.did)
      ? [t('Remove, and delete all their messages for everybody'), () => void remove(true).catch(toast)]
      : undefined,
  })
  if (confirmed) await remove()
}

/** Deletes a former member's messages after the user has confirmed. */
export async function deleteMessages(
  { nameOf }: Session,
  chat: Conversation,
  did: string,
  onConfirmed: () => void,
): Promise<void> {
  const title = t('Delete the messages of {name}?', { name: nameOf(did) })
  const text = t('All their messages and reactions are deleted for everybody. You cannot undo this.')
  if (!(await confirm({ title, text, action: t('Delete') }))) return
  onConfirmed()
  await chat.deleteMessagesOf(did)
}

/**
 * Reports whether the user may add a former member again. Only an admin may undo a removal. If the device has not seen
 * how the membership ended, it assumes a removal.
 */
export const mayBringBack = ({ admins }: ConversationInfo, self: string, { did, by }: Departure): boolean =>
  admins.includes(self) || by === did

/** Returns the departures of those accounts that the user must not bring back. */
export async function barredAmong(chat: Conversation, self: string, dids: string[]): Promise<Departure[]> {
  if (chat.info.admins.includes(self)) return []
  return (await chat.departures(dids)).filter(departure => !mayBringBack(chat.info, self, departure))
}
