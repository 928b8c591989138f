// Tells the author of a group's message that a member's new device may lack it, and sends it again.
import { mayPost, type Conversation, type ConversationInfo, type MessageEntry } from '@catbird/client'
import { NameList } from '../people/NameList.js'
import { useDismissed } from '../session/dismissed.js'
import { isSmall } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { codeOf } from '../text/errors.js'
import { t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'

const DAY_MS = 86_400_000

/**
 * Reports whether the user gets reminders about delivery. In a large group only admins do, because somebody there
 * always has a new device.
 */
export const mindsDelivery = (info: ConversationInfo, did: string): boolean =>
  info.admins.includes(did) || isSmall(info)

/** Returns whether to remind the user of messages that a member may lack, and a function to dismiss that for a day. */
export function useReminder(info: ConversationInfo): [isDue: boolean, dismiss: () => void] {
  const { me } = useSession()
  const [isDismissed, dismiss] = useDismissed('copies', info.id, DAY_MS)
  return [info.mayLack !== undefined && !isDismissed && mindsDelivery(info, me.did), dismiss]
}

/**
 * Returns the offer for one message or for all, a note to show with it, and the button. The button sends copies first.
 * Posting messages anew takes another tap, because members who joined later can read those too.
 */
function useOffer(chat: Conversation, entry?: MessageEntry) {
  const { me } = useSession()
  const info = useInfo(chat)
  const { busy, run } = useAction(toast)
  const inputs = [info.members, entry ?? info.messageCount, info.mayLack?.join()]
  const { value: offer, reload } = useLoaded(() => chat.offerAgain(entry && [entry.id]), inputs)
  if (!offer || !mayPost(info, me.did)) return undefined
  const { ids, anew, newcomers } = offer
  const hasCopies = ids.length > 0
  if (!hasCopies && anew.length === 0) return undefined
  const sendCopies = () =>
    chat.sendAgain(offer).catch((cause: unknown) => {
      if (codeOf(cause) !== 'NotAuthorized') throw cause
      throw new Error(t('Somebody has just joined. Check who gets it, and try again.'), { cause })
    })
  const postAnew = async () => {
    for (const id of anew) await chat.postAnew(id)
  }
  const note = hasCopies
    ? t('A copy causes no notification.')
    : newcomers.length > 0 &&
      rich('{names} joined later, and would read it too.', { names: <NameList dids={newcomers} /> })
  const button = (
    <button
      class={hasCopies && !entry ? 'primary' : undefined}
      aria-disabled={busy}
      onClick={() => {
        run(() => (hasCopies ? sendCopies() : postAnew()).finally(reload))
      }}
    >
      {hasCopies ? t('Send again') : t('Post as new')}
    </button>
  )
  return { offer, note, button }
}

export function MayLack({ chat, entry }: { chat: Conversation; entry: MessageEntry }) {
  const { note, button } = useOffer(chat, entry) ?? {}
  return (
    <div class="failure muted may-lack">
      <span>
        {rich('{names} may not have this.', { names: <NameList dids={entry.mayLack ?? []} first={3} /> })} {note}
      </span>
      {button}
    </div>
  )
}

/** The bar for sending copies. It waits while a share is due, because a share usually includes the same messages. */
export function CopiesBar({ chat }: { chat: Conversation }) {
  const info = useInfo(chat)
  const [isDue, dismiss] = useReminder(info)
  return isDue && !info.toShareWith ? <OfferBar chat={chat} dismiss={dismiss} /> : null
}

function OfferBar({ chat, dismiss }: { chat: Conversation; dismiss: () => void }) {
  const shown = useOffer(chat)
  if (!shown) return null
  const { offer, note, button } = shown
  const text = (
    <>
      <p>
        {rich('{names} may not have {count, plural, one {# message} other {# messages}} of yours.', {
          names: <NameList dids={offer.mayLack} first={3} />,
          count: offer.ids.length || offer.anew.length,
        })}
      </p>
      <small>{note}</small>
    </>
  )
  return (
    <Bar kind="missed" onDismiss={dismiss} label={t('Missed messages')} text={text}>
      {button}
    </Bar>
  )
}
