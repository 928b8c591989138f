import type { Conversation } from '@catbird/client'
import { cannotAdd } from '../join/invite.js'
import { linkIsFull, useRequests, useRequestsFor } from '../join/requests.js'
import { Name } from '../people/Name.js'
import { usePeopleSearch } from '../people/PeopleSearch.js'
import { mayBringBack } from '../people/removal.js'
import { may } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { formatList } from '../text/format.js'
import { t } from '../text/translate.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { confirm, toast } from '../ui/index.js'
import { WhatTheyRead } from './UnsharedPins.js'

const MAX_WAITING = 100

const onlyAdminsAdd = () => t('Only admins can add people to this group now. Ask one of them for a link.')

/** Lists the people who ask to join through the link of the user or of another admin. */
export function Requests({ chat }: { chat: Conversation }) {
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
  // Without a commit, a removal looks to a device as if the account had left.
  const wasRemoved = (did: string) => requests.some(request => request.did === did && request.wasRemoved)
  const endedBy = (did: string) => departures?.find(one => one.did === did && !(one.by === did && wasRemoved(did)))?.by
  const mayReturn = (did: string) => mayAdd && mayBringBack(info, me.did, { did, by: endedBy(did) })
  const pastOf = (did: string, by = endedBy(did) ?? did) => {
    if (by === did) return wasRemoved(did) ? t('was removed') : t('was a member before')
    return info.admins.includes(by) ? t('was removed by an admin') : t('was removed by {name}', { name: nameOf(by) })
  }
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
  // It follows the first answers, so that those stay in sight with large text.
  const whatTheyRead = mayAdd && info.history && <WhatTheyRead chat={chat} />
  return (
    <div class="join-panel">
      <p>{t('{count, plural, one {# person asks} other {# people ask}} to join.', { count: requests.length })}</p>
      {!mayAdd && <small>{onlyAdminsAdd()}</small>}
      {mayAdd && requests.length >= MAX_WAITING && <small>{linkIsFull()}</small>}
      {(field || newcomers.length > 1) && (
        <div class="join-all">
          {field}
          {newcomers.length > 1 && button(t('Let all in'), undefined, () => letIn(...newcomers))}
        </div>
      )}
      {requests.length > 1 && whatTheyRead}
      <ul class="join-requests">
        {found.map(did => (
          <li key={did}>
            <p>
              <b>
                <Name did={did} />
              </b>{' '}
              {former.includes(did) && departures && (
                <>
                  <small>{pastOf(did)}</small>{' '}
                  {mayAdd && !mayReturn(did) && <small>{t('Only an admin can add them again.')}</small>}
                </>
              )}
            </p>
            <div>
              {button(t('Refuse'), did, () => refuse(did), false)}
              {newcomers.includes(did) && button(t('Let in'), did, () => letIn(did))}
              {former.includes(did) && mayReturn(did) && button(t('Add again'), did, () => chat.add(did))}
            </div>
          </li>
        ))}
      </ul>
      {requests.length === 1 && whatTheyRead}
    </div>
  )
}
