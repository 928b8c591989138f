import { useState } from 'preact/hooks'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { MAX_QUERY_LENGTH } from '../text/words.js'
import { byName, findPeople } from './find.js'

/** A list with more people than this gets a search field. */
export const SHORT_LIST = 10

/** Returns people in the order of their names, and for a long list a field that narrows it. */
export function usePeopleSearch(dids: readonly string[]) {
  const session = useSession()
  const [query, setQuery] = useState('')
  const found = findPeople(byName(dids, session), query, session)
  const field = (dids.length > SHORT_LIST || query !== '') && (
    <>
      <SearchField label={t('Find somebody')} value={query} onChange={setQuery} />
      {found.length === 0 && <small role="status">{t('Nobody was found.')}</small>}
    </>
  )
  return { found, field }
}

interface Props {
  label: string
  value: string
  onChange: (value: string) => void
}

export function SearchField({ label, value, onChange }: Props) {
  return (
    <input
      type="search"
      dir="auto"
      aria-label={label}
      placeholder={label}
      maxLength={MAX_QUERY_LENGTH}
      value={value}
      onInput={event => {
        onChange(event.currentTarget.value)
      }}
      onKeyDown={event => {
        if (event.key === 'Enter') event.preventDefault() // Enter would submit a form around the list.
      }}
    />
  )
}
