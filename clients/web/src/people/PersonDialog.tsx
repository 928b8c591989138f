import type { Conversation } from '@catbird/client'
import { navigate, routeOf } from '../platform/route.js'
import { openDirect } from '../session/block.js'
import { mayGovern } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { Form } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Dialog, toast } from '../ui/index.js'
import { Face, Who } from './Person.js'
import { deleteMessages, mayRemove, removeMember } from './removal.js'

/** The dialog about a person who has written in a group. */
export function PersonDialog({ chat, did }: { chat: Conversation; did: string }) {
  const session = useSession()
  const { hide } = useShell()
  const { admins, members } = chat.info
  async function write(signal: AbortSignal) {
    const direct = await openDirect(session.me, did)
    if (!direct || signal.aborted) return
    hide()
    navigate(routeOf(direct.id))
  }
  const danger = (label: string, ask: typeof removeMember) => (
    <button type="button" class="danger" onClick={() => void ask(session, chat, did, hide).catch(toast)}>
      {label}
    </button>
  )
  const remove = mayRemove(chat, session.me.did, did)
    ? danger(t('Remove from group'), removeMember)
    : !members.includes(did) &&
      mayGovern(chat.info, session.me.did) &&
      danger(t('Delete their messages'), deleteMessages)
  return (
    <Dialog
      title={admins.includes(did) ? t('Admin') : members.includes(did) ? t('Member') : t('Former member')}
      onClose={hide}
    >
      <Form action={useAction()} label={t('Message')} other={remove} onSubmit={write}>
        <div class="details-profile">
          <Face did={did} />
          <h3>
            <Who did={did} stacked />
          </h3>
        </div>
      </Form>
    </Dialog>
  )
}
