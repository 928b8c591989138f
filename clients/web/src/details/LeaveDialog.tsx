import type { Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { useRequestsFor } from '../join/requests.js'
import { whomToAsk } from '../join/status.js'
import { usePeopleSearch } from '../people/PeopleSearch.js'
import { may, mayGovern } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { sentences, t } from '../text/translate.js'
import { Form, Problem } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { Dialog } from '../ui/index.js'

/** Says what ends with the user's membership, and has the only admin choose the next one. */
export function LeaveDialog({
  chat,
  onLeft,
  onClose,
}: {
  chat: Conversation
  onLeft: () => void
  onClose: () => void
}) {
  const { me, nameOf } = useSession()
  const info = useInfo(chat)
  const action = useAction()
  const [successor, setSuccessor] = useState('')
  const waiting = useRequestsFor(info).filter(({ creator }) => !creator).length
  const isOnlyAdmin = mayGovern(info, me.did) && info.admins.length === 1
  const { value: invitees = [] } = useLoaded(async () => (isOnlyAdmin ? chat.invitees() : []), [isOnlyAdmin])
  const { value: privateService } = useLoaded(
    async () => (may(info, me.did, 'add') ? me.privateService() : undefined),
    [],
  )
  const unfit = [me.did, ...invitees, ...(info.unreachable ?? []), ...(info.unconfirmed?.members ?? [])]
  const candidates = isOnlyAdmin ? info.members.filter(did => !unfit.includes(did)) : []
  const chosen = candidates.find(did => did === successor || candidates.length === 1)
  const { found, field } = usePeopleSearch(candidates)
  const leave = async () => {
    if (chosen) await chat.appoint(chosen)
    await chat.leave()
    onLeft()
  }
  const cancel = (
    <button type="button" autofocus onClick={onClose}>
      {t('Cancel')}
    </button>
  )
  return (
    <Dialog title={t('Leave this conversation?')} onClose={onClose} focusField={false}>
      <Form action={action} label={t('Leave')} danger other={cancel} onSubmit={leave}>
        <p>
          {t(
            'You receive no more messages on any of your devices. Those that you have stay until you delete the conversation.',
          )}
        </p>
        {info.history && <p>{t('People who join later will get none of your messages, not even pinned ones.')}</p>}
        {waiting > 0 && (
          <p>
            {t(
              'Your invitation link ends too. {count, plural, one {# person still waits} other {# people still wait}} to be let in, and would need a new link.',
              { count: waiting },
            )}
          </p>
        )}
        {waiting === 0 && may(info, me.did, 'add') && (
          <p>{t('If you have shared an invitation link, it stops working.')}</p>
        )}
        {privateService?.mayInvite && (
          <Problem
            text={sentences(
              t(
                'This service is private, and your permission to invite new people does not pass to anybody. Before you leave, make sure that another admin has it.',
              ),
              whomToAsk(privateService),
            )}
          />
        )}
        {field}
        {candidates.length > 0 && (
          <label class="field">
            {t('You are the only admin. Who takes over?')}
            <select
              required
              value={chosen ?? ''}
              onChange={event => {
                setSuccessor(event.currentTarget.value)
              }}
            >
              <option value="" disabled>
                {t('Choose a member')}
              </option>
              {[...(chosen && !found.includes(chosen) ? [chosen] : []), ...found].map(did => (
                <option key={did} value={did}>
                  {nameOf(did)}
                </option>
              ))}
            </select>
          </label>
        )}
      </Form>
    </Dialog>
  )
}
