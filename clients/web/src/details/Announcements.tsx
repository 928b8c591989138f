import type { Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { mayGovern } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { toast } from '../ui/index.js'

/** The setting that turns a group into an announcement group. */
export function Announcements({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const { announce = false, policy } = chat.info
  const [unsaved, setUnsaved] = useState<boolean>()
  const isLocked = policy?.profile === 'admins'
  const isOn = unsaved ?? (announce && isLocked)
  const change = async (on: boolean) => {
    setUnsaved(on)
    await Promise.all([
      on && !isLocked && chat.setPolicy({ profile: 'admins' }),
      chat.setProfile({ announce: on }),
    ]).catch(toast)
    setUnsaved(before => (before === on ? undefined : before))
  }
  return (
    <>
      <label class="details-row">
        {t('Who can write')}
        <select
          value={isOn ? 'admins' : 'members'}
          disabled={!mayGovern(chat.info, me.did)}
          onChange={event => void change(event.currentTarget.value === 'admins')}
        >
          <option value="members">{t('Everybody')}</option>
          <option value="admins">{t('Admins')}</option>
        </select>
      </label>
      {isOn && (
        <small>
          {t(
            'This holds while only admins can edit the group. Everybody can react and vote. Older apps can still write.',
          )}
        </small>
      )}
    </>
  )
}
