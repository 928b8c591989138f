// The bars that say who does not get a message, or may have missed some.
import type { Conversation } from '@catbird/client'
import { CopiesBar } from '../message/Copies.js'
import { Name } from '../people/Name.js'
import { useInfo, useSession } from '../session/session.js'
import { countOthers, formatList } from '../text/format.js'
import { t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { useAction } from '../ui/hooks.js'
import { toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'

const MAX_NAMED = 3

export function DeliveryBar({ chat }: { chat: Conversation }) {
  const { nameOf } = useSession()
  const { unreachable, toSendAgain, directWith } = useInfo(chat)
  const { busy, run } = useAction(toast)
  if (unreachable) {
    const more = unreachable.length - MAX_NAMED
    const names = [...unreachable.slice(0, MAX_NAMED).map(nameOf), ...(more > 0 ? [countOthers(more)] : [])]
    const text = (
      <>
        <p>
          {rich(
            '{names} {count, plural, one {has} other {have}} no device in this conversation, and cannot read what you send now. Ask them to open Catbird.',
            { names: <bdi>{formatList(names)}</bdi>, count: unreachable.length },
          )}
        </p>
        {directWith && <small>{t('You can send it again once they have signed in.')}</small>}
      </>
    )
    return (
      <>
        <Bar label={t('No device')} text={text} />
        <CopiesBar chat={chat} />
      </>
    )
  }
  if (!toSendAgain || !directWith) return <CopiesBar chat={chat} />
  const button = (label: string, work: () => Promise<void>, primary = false) => (
    <button
      class={primary ? 'primary' : undefined}
      aria-disabled={busy}
      onClick={() => {
        run(work)
      }}
    >
      {label}
    </button>
  )
  const text = rich(
    '{name} has a new device, which did not get {count, plural, one {# unanswered message} other {# unanswered messages}} of yours.',
    { name: <Name did={directWith} />, count: toSendAgain },
  )
  return (
    <Bar label={t('Missed messages')} text={text}>
      {button(t('Do not send'), () => chat.skipSendAgain())}
      {button(t('Send again'), () => chat.sendAgain(), true)}
    </Bar>
  )
}
