import type { ComponentChildren } from 'preact'
import { t } from '../text/translate.js'
import { Icon, type IconName } from './Icon.js'

interface Props {
  icon: IconName
  action?: [label: string, onClick: () => void]
  /** The other answer to a question. */
  instead?: Props['action']
  /** A phone also shows it inside a conversation. */
  urgent?: boolean
  onDismiss?: () => void
  children: ComponentChildren
}

/** A banner above both panes. Only the first of several is visible. */
export function Banner({ icon, action, instead, urgent, onDismiss, children }: Props) {
  return (
    <div class={urgent ? 'app-notice urgent' : 'app-notice'}>
      <Icon name={icon} />
      <p>{children}</p>
      {(action ?? onDismiss) && (
        <div class="app-notice-actions">
          {action && <button onClick={action[1]}>{action[0]}</button>}
          {instead && <button onClick={instead[1]}>{instead[0]}</button>}
          {onDismiss && (
            <button class="icon-button" aria-label={t('Dismiss')} onClick={onDismiss}>
              <Icon name="close" />
            </button>
          )}
        </div>
      )}
    </div>
  )
}
