import type { Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { formatTimer } from '../text/format.js'
import { t } from '../text/translate.js'
import { Icon, toast } from '../ui/index.js'
import { Menu, MenuItem } from '../ui/Menu.js'

const CHOICES = [0, 30, 300, 3600, 86_400, 604_800]

/** Shows and sets the conversation's timer for disappearing messages. */
export function TimerButton({ chat, disabled }: { chat: Conversation; disabled: boolean }) {
  const [anchor, setAnchor] = useState<Element>()
  const { timer = 0 } = chat.info
  const label = t('Disappearing messages: {duration}', { duration: formatTimer(timer) })
  // Another app can set any time.
  const choices = [...new Set([...CHOICES, timer])].sort((a, b) => a - b)
  return (
    <>
      <button
        type="button"
        class={timer ? 'icon-button timer-on' : 'icon-button'}
        aria-label={label}
        title={label}
        aria-haspopup="menu"
        disabled={disabled}
        onClick={event => {
          setAnchor(event.currentTarget)
        }}
      >
        <Icon name="clock" />
      </button>
      {anchor && (
        <Menu
          label={t('Disappearing messages')}
          anchor={anchor}
          onClose={() => {
            setAnchor(undefined)
          }}
        >
          <small class="menu-title">{t('Everybody’s new messages disappear after')}</small>
          {choices.map(seconds => (
            <MenuItem
              key={seconds}
              checked={seconds === timer}
              onClick={() => {
                if (seconds !== timer) chat.setTimer(seconds).catch(toast)
              }}
            >
              {formatTimer(seconds)}
            </MenuItem>
          ))}
        </Menu>
      )}
    </>
  )
}
