import { contactsIn } from '../session/names.js'
import { useSession, type Session } from '../session/session.js'
import { lookOf } from '../text/lookalike.js'
import { t } from '../text/translate.js'
import { byName, findPeople } from './find.js'
import { Face, Who } from './Person.js'

const MAX_SHOWN = 5
/** Limits the known people, because each person whose name is not stored yet needs a lookup. */
const MAX_KNOWN = 500

/** Returns the people with whom the user shares a conversation, those of the most recent ones first. */
export function knownPeople({ me }: Session): string[] {
  const dids = new Set(me.inbox().flatMap(({ info }) => contactsIn(info)))
  dids.delete(me.did)
  return [...dids].slice(0, MAX_KNOWN)
}

/** Returns the only known person who has this whole name. What looks like a handle is no name. */
export function personNamed(session: Session, typed: string): string | undefined {
  const look = /[.:]\S/.test(typed) ? '' : lookOf(typed)
  const [did, other] = knownPeople(session).filter(did => lookOf(session.personOf(did).displayName ?? '') === look)
  return look === '' || other ? undefined : did
}

/** Returns the only known person with this user name, such as anna for anna.test, or name, or else what was typed. */
export function completeName(session: Session, typed: string): string {
  const name = typed.replace(/^[@＠]/, '').toLowerCase()
  const [did, other] = knownPeople(session).filter(did => session.personOf(did).handle?.split('.')[0] === name)
  return (did ? !other && did : personNamed(session, typed)) || typed
}

/** The known people who match a part of a name or a handle, or the most recent ones. */
export function Suggestions({ typed, onPick }: { typed: string; onPick: (handle: string) => void }) {
  const session = useSession()
  const known = knownPeople(session)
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
