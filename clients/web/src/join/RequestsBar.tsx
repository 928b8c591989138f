import type { Conversation } from '@catbird/client'
import { Name } from '../people/Name.js'
import { usePeopleSearch } from '../people/PeopleSearch.js'
import { may } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { formatList } from '../text/format.js'
import { t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { confirm, toast } from '../ui/index.js'
import { cannotAdd } from './invite.js'
import { linkIsFull, useRequests, useRequestsFor } from './requests.js'

const MAX_WAITING = 100

const onlyAdminsAdd = () => t('Only admins can add people to this group now. Ask one of them for a link.')

/** Lists who asks to join by the user's or another admin's link. */
export function RequestsBar({ chat }: { chat: Conversation }) {
  const { me, nameOf } = useSession()
  const info = useInfo(chat)
  const requests = useRequestsFor(info)
  const { found, field } = usePeopleSearch(requests.map(({ did }) => did))
  const former = requests.flatMap(({ did, wasMember }) => (wasMember ? did : []))
  const { value: departures } = useLoaded(async () => (former.length > 0 ? chat.departures() : []), [former.join()])
  const { reload } = useRequests()
  const { busy, run } = useAction(toast)
  if (requests.length === 0) return null
  const mayAdd = may(info, me.did, 'add')
  const newcomers = mayAdd ? found.filter(did => !former.includes(did)) : []
  const endedBy = (did: string) => departures?.find(one => one.did === did)?.by
  // A device that has not seen a departure cannot rule out a removal.
  const mayReturn = (did: string) => mayAdd && (info.admins.includes(me.did) || endedBy(did) === did)
  const pastOf = (did: string, by = endedBy(did) ?? did) =>
    by === did
      ? t('was a member before')
      : info.admins.includes(by)
        ? t('was removed by an admin')
        : t('was removed by {name}', { name: nameOf(by) })
  const letIn = async (...dids: string[]) => {
    const failures = await chat.letIn({ all: true }, ...dids)
    const leftOut = dids.filter(did => !chat.info.members.includes(did))
    if (leftOut.length === 0) return
    const who = { names: formatList(leftOut.map(nameOf)), count: leftOut.length }
    if (!may(chat.info, me.did, 'add')) toast(onlyAdminsAdd())
    else toast(failures.size > 0 ? cannotAdd(who) : t('{names} can no longer be let in with this link.', who))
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
      {chat.info.history && <small>{t('They will be able to read earlier messages and pins.')}</small>}
      {requests.length >= MAX_WAITING && <small>{linkIsFull()}</small>}
      {!mayAdd && <small>{onlyAdminsAdd()}</small>}
      {field}
      <ul class="join-requests">
        {found.map(did => (
          <li key={did} class="join-row">
            <p>
              <b>
                <Name did={did} />
              </b>{' '}
              {former.includes(did) && departures && (
                <>
                  <small>{pastOf(did)}</small>
                  {mayAdd && !mayReturn(did) && (
                    <small class="join-note">{t('Only an admin can add them again.')}</small>
                  )}
                </>
              )}
            </p>
            {button(t('Refuse'), did, () => refuse(did), false)}
            {newcomers.includes(did) && button(t('Let in'), did, () => letIn(did))}
            {former.includes(did) && mayReturn(did) && button(t('Add again'), did, () => chat.add(did))}
          </li>
        ))}
      </ul>
    </>
  )
  return (
    <Bar kind="requests" subject={requests.map(({ did }) => did).join()} label={t('Requests to join')} text={text} />
  )
}
