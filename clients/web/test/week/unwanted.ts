// Judges what follows when somebody is unwanted: the request of a removed member, and a block.
import type { Viewer } from './lines.js'
import type { Screen } from './screen.js'
import { isOrdinary } from './calm.js'
import type { Chat } from './truth.js'

/** Returns the rows of requests to join from people whose removal the device has seen. */
function returning({ requests = [] }: Screen, chat: Chat, { truth, device }: Viewer): string[] {
  const removed = truth
    .in(chat, 'removed')
    .filter(fact => truth.witnessed(device, chat, fact))
    .map(({ who }) => who)
  return requests.filter(row => [...truth.names].some(([name, who]) => removed.includes(who) && row.includes(name)))
}

/** Returns the requests that pass a removal off as leaving, or that let an ordinary member undo it. */
export const falseRequests = (screen: Screen, chat: Chat, viewer: Viewer): string[] =>
  returning(screen, chat, viewer).filter(
    row =>
      /was a member before|Let in/.test(row) ||
      (row.includes('Add again') && isOrdinary(viewer.device.person, viewer.truth)),
  )

/** Returns the requests that have yet to say that the person was removed. */
export const unlabeledRequests = (screen: Screen, chat: Chat, viewer: Viewer): string[] =>
  returning(screen, chat, viewer).filter(row => !row.includes('was removed by'))

/** The app does not tell somebody that they are blocked. */
export const CANNOT_INVITE = 'This account cannot be invited at the moment.'

export const isBlocked = ({ truth, device }: Viewer): boolean =>
  truth.all('blocked').some(({ who }) => who === device.person)
