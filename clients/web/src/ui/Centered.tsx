import type { ComponentChildren } from 'preact'
import { t } from '../text/translate.js'
import { Icon } from './Icon.js'

/** A pane with one thing in its middle. */
export function Centered({
  title,
  onBack,
  children,
}: {
  title: string
  onBack: () => void
  children: ComponentChildren
}) {
  return (
    <div class="start-chat">
      <header class="bar">
        <button class="icon-button narrow-only" aria-label={t('Back')} onClick={onBack}>
          <Icon name="back" />
        </button>
        <h2>{title}</h2>
      </header>
      <div class="start-chat-body">{children}</div>
    </div>
  )
}
