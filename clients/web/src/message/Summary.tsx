import type { MessageSummary } from '@catbird/client'
import { wordSummary } from '../text/summary.js'

/** A quoted message on one line. Words that are not its sender's are in italics. */
export function Summary({ of }: { of: Partial<MessageSummary> }) {
  return of.text?.trim() ? <>{wordSummary(of)}</> : <i>{wordSummary(of)}</i>
}
