import type { Conversation } from '@catbird/client'
import { loadDetails } from '../details/load.js'
import { useRequestsFor } from '../join/requests.js'
import { useInfo } from '../session/session.js'
import { t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { PartProblem, usePart } from '../ui/Part.js'

/** Shows the requests to join. After a dismissal, they are still in the details. */
export function RequestsBar({ chat }: { chat: Conversation }) {
  const requests = useRequestsFor(useInfo(chat))
  const { value: part, error } = usePart(loadDetails)
  if (requests.length === 0 || !(part ?? error)) return null
  const text = part ? <part.Requests chat={chat} /> : <PartProblem text={error} />
  return (
    <Bar kind="requests" subject={requests.map(({ did }) => did).join()} label={t('Requests to join')} text={text} />
  )
}
