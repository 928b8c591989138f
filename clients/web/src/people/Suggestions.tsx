import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { hasWords } from '../text/words.js'
import { Face, Who } from './Person.js'

const MAX_SHOWN = 5
/** Each one costs a lookup. */
const MAX_SEARCHED = 200

type Found = { did: string; handle: string }[]

/**
 * Returns the people with whom the user shares a conversation, the most recent first. `typed` is a part of a name or a
 * handle, and `without` has the DIDs and handles to leave out.
 */
export function useSuggestions(typed: string | undefined, without: readonly string[] = []): Found {
  const { me, personOf } = useSession()
  if (typed === undefined) return []
  const known = me
    .inbox()
    .flatMap(({ info }) => (info.accepted ? info.members.filter(did => !info.unconfirmed?.members.includes(did)) : []))
  const wanted = typed.trim().replace(/^@/, '')
  return [...new Set(known)]
    .filter(did => did !== me.did && !without.includes(did))
    .slice(0, MAX_SEARCHED)
    .flatMap(did => {
      const { handle, displayName = '' } = personOf(did)
      const isNew = handle !== undefined && handle !== wanted && !without.includes(handle)
      return isNew && (!wanted || hasWords(`${displayName} ${handle}`, wanted)) ? { did, handle } : []
    })
}

export function Suggestions({ found, onPick }: { found: Found; onPick: (handle: string) => void }) {
  if (found.length === 0) return null
  return (
    <ul class="suggestions" aria-label={t('Suggestions')}>
      {found.slice(0, MAX_SHOWN).map(({ did, handle }) => (
        <li key={did}>
          <button
            type="button"
            onClick={() => {
              onPick(handle)
            }}
          >
            <Face did={did} />
            <Who did={did} stacked />
          </button>
        </li>
      ))}
    </ul>
  )
}
