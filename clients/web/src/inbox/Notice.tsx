import type { ComponentChildren } from 'preact'
import { Icon, type IconName } from '../ui/index.js'

interface Props {
  icon: IconName
  action?: [label: string, onClick: () => void]
  onDismiss?: () => void
  children: ComponentChildren
}

/** A line above both panes. */
export function Notice({ icon, action, onDismiss, children }: Props) {
  return (
    <div class="app-notice">
      <Icon name={icon} />
      <p>{children}</p>
      {action && <button onClick={action[1]}>{action[0]}</button>}
      {onDismiss && (
        <button class="icon-button" aria-label="Dismiss" onClick={onDismiss}>
          <Icon name="close" />
        </button>
      )}
    </div>
  )
}
