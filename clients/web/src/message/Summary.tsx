import type { MessageSummary } from '@catbird/client'
import { useSession } from '../session/session.js'
import { wordSummary } from '../text/summary.js'

/** A quoted message on one line. Words that are not its sender's are in italics. */
export function Summary({ of }: { of: Partial<MessageSummary> }) {
  const words = wordSummary(useSession().withNames(of))
  return of.text?.trim() ? <>{words}</> : <i>{words}</i>
}
