import { CatbirdError } from '@catbird/client'
import { openDirect } from '../chat/block.js'
import { cannotInvite } from '../errors.js'
import { useAction } from '../hooks.js'
import { navigate, routeOf } from '../route.js'
import { useSession } from '../session.js'
import { resolveAll } from '../resolve.js'
import { Form } from '../ui/Form.js'
import { Avatar, Icon } from '../ui/index.js'
import { OwnLink } from './OwnLink.js'
import { Face, Who } from './Person.js'

/** The page of a link that starts a chat. Any site can open it, so it does nothing until the user clicks. */
export function StartChat({ account, onBack }: { account: string; onBack: () => void }) {
  const { me, nameOf } = useSession()
  const action = useAction()
  const isDid = account.startsWith('did:')
  const isOwn = account === me.did || account === nameOf(me.did)
  async function start(signal: AbortSignal) {
    const [did = ''] = (await resolveAll(me, [account])).keys()
    const chat = await openDirect(me, did).catch((cause: unknown) => {
      if (!(cause instanceof CatbirdError) || !cause.dids?.length) throw cause
      throw new Error(cannotInvite(nameOf(did)), { cause })
    })
    if (chat && !signal.aborted) navigate(routeOf(chat.id))
  }
  return (
    <div class="start-chat">
      <header class="bar">
        <button class="icon-button narrow-only" aria-label="Back" onClick={onBack}>
          <Icon name="back" />
        </button>
        <h2>{isOwn ? 'This is your link' : 'Start a chat'}</h2>
      </header>
      <div class="start-chat-body">
        {isDid ? <Face did={account} /> : <Avatar name={account} />}
        <h3>{isDid ? <Who did={account} stacked /> : account}</h3>
        {isOwn ? (
          <ul class="card">
            <OwnLink />
          </ul>
        ) : (
          <Form action={action} label="Start chat" onSubmit={start}>
            <p class="muted">They get an invitation from you.</p>
          </Form>
        )}
      </div>
    </div>
  )
}
