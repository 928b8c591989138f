import type { Conversation } from '@catbird/client'
import { Name } from '../people/Name.js'
import { useInfo, useSession } from '../session/session.js'
import { formatList } from '../text/format.js'
import { t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { useAction } from '../ui/hooks.js'
import { confirm, toast } from '../ui/index.js'
import { cannotAdd } from './invite.js'
import { linkIsFull, useRequests, useRequestsFor } from './requests.js'

const MAX_WAITING = 100

/** Lists who asks to join by the user's or another admin's link. It shows only handles, because anybody can choose any name. */
export function RequestsBar({ chat }: { chat: Conversation }) {
  const { nameOf } = useSession()
  const requests = useRequestsFor(useInfo(chat))
  const { reload } = useRequests()
  const { busy, run } = useAction(toast)
  if (requests.length === 0) return null
  const newcomers = requests.filter(({ wasMember }) => !wasMember).map(({ did }) => did)
  const letIn = async (...dids: string[]) => {
    const waiting = [...(await chat.letIn({ all: true }, ...dids)).keys()].map(nameOf)
    if (waiting.length > 0) toast(cannotAdd({ names: formatList(waiting), count: waiting.length }))
  }
  const refuse = async (did: string) => {
    const text = t('They are not told, and cannot ask again with this link. You can still add them by their handle.')
    if (await confirm({ title: t('Refuse {name}?', { name: nameOf(did) }), text, action: t('Refuse') }))
      await chat.refuse(did)
  }
  const button = (label: string, did: string | undefined, action: () => Promise<unknown>, admits = true) => (
    <button
      class={did === undefined || (requests.length === 1 && newcomers.length === 1 && admits) ? 'primary' : undefined}
      aria-label={did && `${label}: ${nameOf(did)}`}
      aria-disabled={busy}
      onClick={() => {
        run(() => action().finally(reload))
      }}
    >
      {label}
    </button>
  )
  const text = (
    <>
      <div class="join-row">
        <p>{t('{count, plural, one {# person asks} other {# people ask}} to join.', { count: requests.length })}</p>
        {newcomers.length > 1 && button(t('Let all in'), undefined, () => letIn(...newcomers))}
      </div>
      {requests.length >= MAX_WAITING && <small>{linkIsFull()}</small>}
      <ul class="join-requests">
        {requests.map(({ did, wasMember }) => (
          <li key={did} class="join-row">
            <p>
              <b>
                <Name did={did} />
              </b>{' '}
              {wasMember && <small>{t('was a member before')}</small>}
            </p>
            {button(t('Refuse'), did, () => refuse(did), false)}
            {wasMember ? button(t('Add again'), did, () => chat.add(did)) : button(t('Let in'), did, () => letIn(did))}
          </li>
        ))}
      </ul>
    </>
  )
  return (
    <Bar kind="requests" subject={requests.map(({ did }) => did).join()} label={t('Requests to join')} text={text} />
  )
}
