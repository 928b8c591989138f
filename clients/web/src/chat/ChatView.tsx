import type { Conversation } from '@catbird/client'
import { useInfo, useSession } from '../session.js'
import { titleOf } from '../titles.js'
import { Icon } from '../ui/index.js'
import './chat.css'

/** One conversation. It fills its parent. Below a width of 45rem, it is the only pane and needs the back button. */
export function ChatView({ chat, onBack }: { chat: Conversation; onBack: () => void }) {
  return (
    <header>
      <button class="icon-button" aria-label="Back" onClick={onBack}>
        <Icon name="back" />
      </button>
      <h2>{titleOf(useInfo(chat), useSession())}</h2>
    </header>
  )
}
