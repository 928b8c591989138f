import type { Conversation } from '@catbird/client'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { t } from '../text/translate.js'
import { MAX_QUERY_LENGTH } from '../text/words.js'
import { useBack } from '../ui/hooks.js'
import { Icon } from '../ui/index.js'
import { Results } from './Results.js'

/** Searches one conversation, above its messages. */
export function ChatSearch({ chat, onClose }: { chat: Conversation; onClose: () => void }) {
  const [query, setQuery] = useState('')
  const panel = useRef<HTMLDivElement>(null)
  useBack(onClose)
  useLayoutEffect(() => {
    const opener = document.activeElement
    panel.current?.querySelector('input')?.focus()
    return () => {
      if (opener instanceof HTMLElement) opener.focus()
    }
  }, [])
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.isComposing) return // These keys also choose and confirm Chinese and Japanese words.
    const stops = [...(panel.current?.querySelectorAll<HTMLElement>('input, a') ?? [])]
    const at = stops.findIndex(stop => stop === event.target)
    if (event.key === 'Escape') onClose()
    else if (event.key === 'Enter' && at === 0) stops[1]?.click()
    else if (event.key === 'ArrowDown' || event.key === 'ArrowUp')
      stops[at + (event.key === 'ArrowUp' ? -1 : 1)]?.focus()
    else return
    event.preventDefault()
  }
  return (
    <div ref={panel} class="chat-search" role="search" aria-label={t('This conversation')} onKeyDown={onKeyDown}>
      <div class="chat-search-field">
        <input
          type="search"
          dir="auto"
          aria-label={t('Search this conversation')}
          placeholder={t('Search this conversation')}
          maxLength={MAX_QUERY_LENGTH}
          value={query}
          onInput={({ currentTarget }) => {
            setQuery(currentTarget.value)
          }}
        />
        <button class="icon-button" aria-label={t('Close the search')} onClick={onClose}>
          <Icon name="close" />
        </button>
      </div>
      {query.trim() && <Results chat={chat} query={query.trim()} />}
    </div>
  )
}
