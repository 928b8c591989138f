import type { Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { mayChangeTimer } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { formatTimer } from '../text/format.js'
import { t } from '../text/translate.js'
import { Icon, toast } from '../ui/index.js'
import { Menu, MenuItem } from '../ui/Menu.js'

const CHOICES = [0, 30, 300, 3600, 86_400, 604_800]

/** Adds the current timer to the choices, because another app can set any duration. */
const choicesWith = (timer: number) => [...new Set([...CHOICES, timer])].sort((a, b) => a - b)

/** The timer in a group's details. */
export function TimerField({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const { timer = 0 } = chat.info
  return (
    <div class="details-section">
      <label class="details-row">
        {t('Disappearing messages')}
        <select
          value={timer}
          disabled={!mayChangeTimer(chat.info, me.did)}
          onChange={event => void chat.setTimer(Number(event.currentTarget.value)).catch(toast)}
        >
          {choicesWith(timer).map(seconds => (
            <option key={seconds} value={seconds}>
              {formatTimer(seconds)}
            </option>
          ))}
        </select>
      </label>
    </div>
  )
}

/** Shows and sets the timer for disappearing messages. In a group, the button appears only while a timer is set. */
export function TimerButton({ chat, disabled }: { chat: Conversation; disabled: boolean }) {
  const [anchor, setAnchor] = useState<Element>()
  const { me } = useSession()
  const { timer = 0, direct } = chat.info
  const maySet = mayChangeTimer(chat.info, me.did)
  const label = t('Disappearing messages: {duration}', { duration: formatTimer(timer) })
  if (!direct && !timer) return null
  return (
    <>
      <button
        type="button"
        class={timer ? 'icon-button timer-on' : 'icon-button'}
        aria-label={label}
        title={label}
        aria-haspopup={maySet && 'menu'}
        disabled={disabled}
        onClick={event => {
          if (maySet) setAnchor(event.currentTarget)
          else toast(label)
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
          {choicesWith(timer).map(seconds => (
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
