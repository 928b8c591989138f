import { navigate, routeOf } from '../platform/route.js'
import { openDirect } from '../session/block.js'
import { resolveTyped } from '../session/resolve.js'
import { useSession } from '../session/session.js'
import { cannotInvite, codeOf } from '../text/errors.js'
import { t } from '../text/translate.js'
import { Centered } from '../ui/Centered.js'
import { Form } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Avatar } from '../ui/index.js'
import { OwnLink } from './OwnLink.js'
import { Face, Who } from './Person.js'

/** The page of a link that starts a chat. Any site can open it, so it does nothing until the user clicks. */
export function StartChat({ account, onBack }: { account: string; onBack: () => void }) {
  const { me, nameOf, handleOf } = useSession()
  const action = useAction()
  const isDid = account.startsWith('did:')
  const isOwn = account === me.did || account === handleOf(me.did)
  async function start(signal: AbortSignal) {
    const did = await resolveTyped(me, account)
    const chat = await openDirect(me, did).catch((cause: unknown) => {
      if (codeOf(cause) !== 'NoKeyPackages') throw cause
      throw new Error(cannotInvite(nameOf(did)), { cause })
    })
    if (chat && !signal.aborted) navigate(routeOf(chat.id))
  }
  return (
    <Centered title={isOwn ? t('This is your link') : t('Start a chat')} onBack={onBack}>
      {isDid ? <Face did={account} /> : <Avatar name={account} />}
      <h3>{isDid ? <Who did={account} stacked /> : account}</h3>
      {isOwn ? (
        <ul class="card">
          <OwnLink />
        </ul>
      ) : (
        <Form action={action} label={t('Start chat')} onSubmit={start}>
          <p class="muted">{t('They get an invitation from you.')}</p>
        </Form>
      )}
    </Centered>
  )
}
