import type { Conversation } from '@catbird/client'
import { useEffect, useMemo } from 'preact/hooks'
import { Name } from '../people/Name.js'
import { ChatName, Who } from '../people/Person.js'
import { useRefresh } from '../platform/refresh.js'
import { routeOf } from '../platform/route.js'
import { showResult } from '../session/jump.js'
import { contactsIn } from '../session/names.js'
import { useSession } from '../session/session.js'
import { describe } from '../text/errors.js'
import { shortTime } from '../text/format.js'
import { t } from '../text/translate.js'
import { Marked, matchesIn } from '../ui/Marked.js'
import { Finder, MAX_RESULTS, type Result } from './finder.js'

/** A search starts when the user has stopped typing for this long. */
const DELAY_MS = 150
/** The search finds mentions by name for at most this many people, because each name can need a lookup. */
const MAX_NAMED = 500

function statusOf({ state, results, failure }: Finder): string {
  if (failure !== undefined) return describe(failure)
  if (state === 'searching') return t('Searching…')
  if (results.length >= MAX_RESULTS) return t('There may be more. Add a word to find them.')
  if (state === 'paused')
    return t('The newest {count, plural, one {# result} other {# results}}', { count: results.length })
  return results.length > 0
    ? t('{count, plural, one {# result} other {# results}}', { count: results.length })
    : t('No message on this device has these words.')
}

/** The messages that match, in one conversation or in all. */
export function Results({ chat, query }: { chat?: Conversation; query: string }) {
  const session = useSession()
  const { me } = session
  const refresh = useRefresh()
  const contacts = new Set((chat ? [chat] : me.inbox()).flatMap(({ info }) => contactsIn(info)))
  const people = [...contacts].slice(0, MAX_NAMED).map(session.personOf)
  // A name that is looked up later restarts the search if it matches a part of the query.
  const named = people.filter(({ displayName = '' }) => matchesIn(displayName, query).length > 0)
  const namedKey = named.map(({ handle }) => handle).join()
  const finder = useMemo(() => new Finder(session, named, chat, query, refresh), [me, chat, query, namedKey])
  useEffect(() => {
    let stop: (() => void) | undefined
    const timer = setTimeout(() => (stop = finder.start()), DELAY_MS)
    return () => {
      clearTimeout(timer)
      stop?.()
    }
  }, [finder])
  const { results, state } = finder
  return (
    <div class="results">
      {results.length > 0 && (
        <ul aria-label={t('Search results')}>
          {results.map(result => (
            <Row key={`${result.chat.id}/${result.key}`} result={result} query={query} titled={!chat} />
          ))}
        </ul>
      )}
      <p class="results-status">
        <small role="status">{statusOf(finder)}</small>
        {state !== 'done' && results.length > 0 && results.length < MAX_RESULTS && (
          <button
            class="text-button"
            aria-disabled={state === 'searching'}
            onClick={() => {
              if (state === 'paused') void finder.more()
            }}
          >
            {t('More results')}
          </button>
        )}
      </p>
    </div>
  )
}

function Row({ result, query, titled }: { result: Result; query: string; titled: boolean }) {
  const { chat, id, sender, at, excerpt } = result
  const marked = useMemo(() => <Marked text={excerpt} query={query} />, [excerpt, query])
  const onClick = (event: MouseEvent) => {
    event.preventDefault()
    showResult(chat, id, query)
  }
  return (
    <li>
      <a class="inbox-link" href={routeOf(chat.id)} onClick={onClick}>
        <span class="inbox-text">
          <span>
            <strong class="result-title">{titled ? <ChatName info={chat.info} /> : <Who did={sender} />}</strong>
            <time dateTime={at}>{shortTime(at)}</time>
          </span>
          <span class="result-text">
            {titled && sender !== chat.info.directWith && (
              <>
                <Name did={sender} short />:{' '}
              </>
            )}
            <bdi>{marked}</bdi>
          </span>
        </span>
      </a>
    </li>
  )
}
