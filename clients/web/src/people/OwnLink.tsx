import { chatLink } from '@catbird/client'
import { useSession } from '../session.js'
import { toast } from '../ui/index.js'

/** An item of a card, with the link that starts a chat with the user. */
export function OwnLink() {
  const link = chatLink(location.origin + location.pathname, useSession().me.did)
  const copy = async () => {
    await navigator.clipboard.writeText(link)
    toast('Your link is copied.')
  }
  return (
    <li>
      <div>
        <strong>Your chat link</strong>
        <small>Anybody who opens it can start a chat with you.</small>
        <small class="own-link">{link}</small>
      </div>
      <button aria-label="Copy your chat link" onClick={() => void copy().catch(toast)}>
        Copy
      </button>
    </li>
  )
}
