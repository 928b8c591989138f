import type { ComponentChildren } from 'preact'
import { Icon, type IconName } from './Icon.js'
import { useTurn, type BarProps } from './OneBar.js'

interface Props extends BarProps {
  icon: IconName
  action?: [label: string, onClick: () => void]
  /** The other answer to a question. */
  instead?: Props['action']
  children: ComponentChildren
}

/** A banner above both panes. It shows when `OneBar` chooses it. */
export function Banner({ icon, action, instead, children, ...bar }: Props) {
  const isUrgent = bar.kind === 'disconnected' // A phone shows no other banner inside a conversation.
  const { isShown, dismissButton } = useTurn(bar, !isUrgent)
  if (!isShown) return null
  return (
    <div class={isUrgent ? 'app-banner urgent' : 'app-banner'}>
      <Icon name={icon} />
      <p>{children}</p>
      {(action ?? dismissButton) && (
        <div class="app-banner-actions">
          {action && <button onClick={action[1]}>{action[0]}</button>}
          {instead && <button onClick={instead[1]}>{instead[0]}</button>}
          {dismissButton}
        </div>
      )}
    </div>
  )
}
