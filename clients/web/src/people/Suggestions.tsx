import { contactsIn } from '../session/names.js'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { byName, findPeople } from './find.js'
import { Face, Who } from './Person.js'

const MAX_SHOWN = 5
/** Each one whose name the device has yet to store costs a lookup. */
const MAX_KNOWN = 500

/** Returns the people with whom the user shares a conversation, those of the most recent ones first. */
export function useKnownPeople(): string[] {
  const { me } = useSession()
  const dids = new Set(me.inbox().flatMap(({ info }) => contactsIn(info)))
  dids.delete(me.did)
  return [...dids].slice(0, MAX_KNOWN)
}

/** The known people who match a part of a name or a handle, or the most recent ones. */
export function Suggestions({ typed, onPick }: { typed: string; onPick: (handle: string) => void }) {
  const session = useSession()
  const known = useKnownPeople()
  const candidates = byName(typed.trim() ? known : known.slice(0, MAX_SHOWN), session)
  const found = findPeople(candidates, typed, session).flatMap(did => {
    const { handle } = session.personOf(did)
    return handle === undefined || handle === typed ? [] : { did, handle }
  })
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
