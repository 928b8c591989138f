import type { ComponentChildren } from 'preact'
import { useTurn, type BarProps } from './OneBar.js'

interface Props extends BarProps {
  label: string
  text: ComponentChildren
  /** The buttons. */
  children?: ComponentChildren
}

/** A bar below a conversation. It shows when `OneBar` chooses it. */
export function Bar({ label, text, children, ...bar }: Props) {
  const { isShown, dismissButton } = useTurn(bar)
  if (!isShown) return null
  return (
    <section class="chat-bar" aria-label={label}>
      <div>{text}</div>
      {children && <div class="chat-bar-actions">{children}</div>}
      {dismissButton}
    </section>
  )
}
