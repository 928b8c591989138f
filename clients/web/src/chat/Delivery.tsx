// The bars that say who may have missed messages.
import type { Conversation } from '@catbird/client'
import { CopiesBar } from '../message/Copies.js'
import { Name } from '../people/Name.js'
import { useInfo } from '../session/session.js'
import { t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { useAction } from '../ui/hooks.js'
import { toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'

export function DeliveryBar({ chat }: { chat: Conversation }) {
  const { toSendAgain, directWith } = useInfo(chat)
  const { busy, run } = useAction(toast)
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
    { name: <Name did={directWith} short />, count: toSendAgain },
  )
  return (
    <Bar kind="missed" label={t('Missed messages')} text={text}>
      {button(t('Do not send'), () => chat.skipSendAgain())}
      {button(t('Send again'), () => chat.sendAgain(), true)}
    </Bar>
  )
}
