import type { Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { may } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { toast } from '../ui/index.js'

/** Without `onChange`, it only shows the setting. */
export function HistorySwitch({ isOn, onChange }: { isOn: boolean; onChange?: (isOn: boolean) => void }) {
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={isOn}
        disabled={!onChange}
        onChange={({ currentTarget }) => onChange?.(currentTarget.checked)}
      />
      {t('New members can read earlier messages')}
    </label>
  )
}

/** The setting that lets new members read earlier messages. */
export function History({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const info = useInfo(chat)
  const [unsaved, setUnsaved] = useState<boolean>()
  const isOn = unsaved ?? info.history === true
  const change = async (history: boolean) => {
    setUnsaved(history)
    await chat.setProfile({ history }).catch(toast)
    setUnsaved(before => (before === history ? undefined : before))
  }
  return (
    <>
      <HistorySwitch isOn={isOn} onChange={may(info, me.did, 'profile') ? on => void change(on) : undefined} />
      <small>
        {t('They get the pins, the open polls and the recent messages that were written while this was on.')}
      </small>
    </>
  )
}
