import type { Conversation } from '@catbird/client'
import { useReminder } from '../message/Copies.js'
import { NameList } from '../people/NameList.js'
import { useInfo } from '../session/session.js'
import { t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { useAction } from '../ui/hooks.js'
import { toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'

/** Suggests sharing the earlier messages with members' new devices, and with new members who received too few. */
export function ShareBar({ chat }: { chat: Conversation }) {
  const info = useInfo(chat)
  const dids = info.toShareWith
  const [, dismissCopies] = useReminder(info)
  const { busy, run } = useAction(toast)
  if (!dids) return null
  const text = rich('Earlier messages and pins may be missing for {names}.', {
    names: <NameList dids={dids} first={3} />,
  })
  const skip = () => {
    dismissCopies() // Otherwise CopiesBar would appear next, about the same device.
    chat.skipShareHistory().catch(toast)
  }
  return (
    <Bar kind="share" onDismiss={skip} label={t('Earlier messages')} text={<p>{text}</p>}>
      <button
        class="primary"
        aria-disabled={busy}
        onClick={() => {
          run(() => chat.shareHistory(dids))
        }}
      >
        {t('Share earlier messages')}
      </button>
    </Bar>
  )
}
