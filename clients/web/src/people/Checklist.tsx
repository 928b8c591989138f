import type { Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { contactsIn } from '../session/names.js'
import { useSession } from '../session/session.js'
import { shortTitleOf } from '../session/titles.js'
import { t } from '../text/translate.js'
import { useLoaded } from '../ui/hooks.js'
import { Face, Who } from './Person.js'

const PAGE = 100

interface Props {
  /** The DIDs that have a row. */
  found: string[]
  chosen: string[]
  /** The accounts that cannot be chosen. */
  members: readonly string[]
  onChange: (chosen: string[]) => void
}

/** A checklist of known people, in which the user selects single people or a whole group. */
export function Checklist({ found, chosen, members, onChange }: Props) {
  const session = useSession()
  const { me } = session
  const [limit, setLimit] = useState(PAGE)
  const { value: blocked = [] } = useLoaded(() => me.blocks(), [me])
  const excluded = new Set([me.did, ...members, ...blocked])
  const peopleIn = ({ info }: Conversation) => contactsIn(info).filter(did => !excluded.has(did))
  const groups = me.inbox().filter(chat => !chat.info.direct && peopleIn(chat).length > 0)
  return (
    <div class="checklist">
      {groups.length > 0 && (
        <select
          aria-label={t('Everybody from …')}
          value=""
          onChange={({ currentTarget }) => {
            onChange([...chosen, ...groups.filter(({ id }) => id === currentTarget.value).flatMap(peopleIn)])
            currentTarget.value = ''
          }}
        >
          <option value="">{t('Everybody from …')}</option>
          {groups.map(({ id, info }) => (
            <option key={id} value={id}>
              {shortTitleOf(info, session)}
            </option>
          ))}
        </select>
      )}
      {found.length > 0 && (
        <div class="checklist-rows" role="group" aria-label={t('Suggestions')}>
          {found.slice(0, limit).map(did => (
            <label key={did}>
              <Face did={did} />
              <Who did={did} stacked />
              {blocked.includes(did) && <small class="member-badge">{t('Blocked')}</small>}
              <input
                type="checkbox"
                checked={chosen.includes(did)}
                onChange={() => {
                  onChange(chosen.includes(did) ? chosen.filter(other => other !== did) : [...chosen, did])
                }}
              />
            </label>
          ))}
          {found.length > limit && (
            <button
              type="button"
              onClick={() => {
                setLimit(limit + PAGE)
              }}
            >
              {t('Show more')}
            </button>
          )}
        </div>
      )}
      {/* The count always takes up its space, so that no row moves under the finger. */}
      <div class="checklist-count">
        <small role="status">
          {chosen.length > 0 && t('{count, plural, one {# person} other {# people}} chosen', { count: chosen.length })}
        </small>
        {chosen.length > 0 && (
          <button
            type="button"
            class="text-button"
            onClick={() => {
              onChange([])
            }}
          >
            {t('Choose nobody')}
          </button>
        )}
      </div>
    </div>
  )
}
