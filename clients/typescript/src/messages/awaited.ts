import { LIFETIME_SECONDS } from '../content/pointer.js'
import { MAIN } from './rows.js'
import type { Scrollback } from './scrollback.js'

/** Reports whether a newcomer's share may still come. Nothing announces it in advance, or says that there is none. */
export async function awaitsShare({ rows, state }: Scrollback): Promise<boolean> {
  const { history, status } = state.current.info
  if (!history || status !== 'active' || rows.progress.imports.messages > 0 || rows.count(MAIN) === 0) return false
  const first = await rows.get(MAIN, 0)
  return (
    first.kind === 'joined' && !!first.earlierMessages && state.now() < Date.parse(first.at) + 1000 * LIFETIME_SECONDS
  )
}
