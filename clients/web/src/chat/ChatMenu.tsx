import type { Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { useNeedsUser } from '../join/attention.js'
import { isMember } from '../session/rights.js'
import { useInfo } from '../session/session.js'
import { sentences, t } from '../text/translate.js'
import { Icon, toast } from '../ui/index.js'
import { Menu, MenuItem } from '../ui/Menu.js'

/** The menu in a conversation's header, with which the user mutes, archives or blocks. */
export function ChatMenu({
  chat,
  onDetails,
  onArchived,
  onBlock,
}: {
  chat: Conversation
  onDetails: () => void
  onArchived: () => void
  onBlock: (did: string) => Promise<void>
}) {
  const info = useInfo(chat)
  const { directWith } = info
  const [anchor, setAnchor] = useState<Element>()
  const needsUser = useNeedsUser()
  if (!info.accepted || !isMember(info)) return null
  const mute = async (exceptMentions = !info.direct) => {
    await chat.mute({ exceptMentions })
    toast(sentences(t('Muted on all your devices.'), chat.info.exceptMentions && t('Mentions still notify you.')))
  }
  const archive = async () => {
    await chat.archive()
    toast(
      sentences(
        info.muted ? t('Archived.') : t('Archived until the next message.'),
        needsUser(info) && t('It stays in the list while something there needs you.'),
      ),
    )
    onArchived()
  }
  return (
    <>
      <button
        class="icon-button"
        aria-label={t('Conversation actions')}
        title={t('More')}
        aria-haspopup="menu"
        onClick={event => {
          setAnchor(event.currentTarget)
        }}
      >
        <Icon name="more" />
      </button>
      {anchor && (
        <Menu
          label={t('Conversation actions')}
          anchor={anchor}
          onClose={() => {
            setAnchor(undefined)
          }}
        >
          <MenuItem icon="info" onClick={onDetails}>
            {t('Details')}
          </MenuItem>
          <MenuItem
            icon={info.muted ? 'bell' : 'muted'}
            onClick={() => void (info.muted ? chat.unmute() : mute()).catch(toast)}
          >
            {info.muted ? t('Unmute') : t('Mute')}
          </MenuItem>
          {info.exceptMentions && (
            <MenuItem icon="muted" onClick={() => void mute(false).catch(toast)}>
              {t('Silence mentions too')}
            </MenuItem>
          )}
          <MenuItem icon="archive" onClick={() => void (info.archived ? chat.unarchive() : archive()).catch(toast)}>
            {info.archived ? t('Unarchive') : t('Archive')}
          </MenuItem>
          {directWith && (
            <MenuItem icon="block" danger onClick={() => void onBlock(directWith)}>
              {t('Block')}
            </MenuItem>
          )}
        </Menu>
      )}
    </>
  )
}
