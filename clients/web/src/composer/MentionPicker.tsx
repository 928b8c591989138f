import type { Conversation } from '@catbird/client'
import type { RefObject } from 'preact'
import { useId, useLayoutEffect, useState } from 'preact/hooks'
import { Face, Who } from '../people/Person.js'
import { useRefresh } from '../platform/refresh.js'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { isComposing } from './keys.js'
import { mentionable } from './mentionable.js'
import { suggest, typedName } from './suggest.js'

const MAX_SHOWN = 6

/** Suggests the members while the cursor follows an @. The focus stays in the field. */
export function MentionPicker({
  chat,
  field: { current: field },
}: {
  chat: Conversation
  field: RefObject<HTMLTextAreaElement | null>
}) {
  const session = useSession()
  const [id, refresh] = [useId(), useRefresh()]
  const [state, setState] = useState({ before: '', at: 0, isClosed: false })
  const before = field?.value.slice(0, field.selectionEnd) ?? ''
  const { at, isClosed } = state.before === before ? state : { at: 0, isClosed: false }
  const query = isClosed ? undefined : typedName(before)
  const found = query === undefined ? [] : suggest(mentionable(chat, session), query).slice(0, MAX_SHOWN)
  const pick = (handle = '') => {
    field?.setRangeText(`@${handle} `, before.length - (query?.length ?? 0) - 1, before.length, 'end')
    field?.dispatchEvent(new Event('input'))
  }
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key]
    const chosen = found[at]
    if (!chosen || isComposing(event) || event.shiftKey) return
    if (step !== undefined) setState({ before, at: (at + step) % found.length, isClosed })
    else if (event.key === 'Escape') setState({ before, at, isClosed: true })
    else if (event.key === 'Tab' || (event.key === 'Enter' && chosen.handle !== query?.split(' ')[0]))
      pick(chosen.handle)
    else return
    event.preventDefault()
    event.stopImmediatePropagation()
  }
  useLayoutEffect(() => {
    const listening = new AbortController()
    const options = { signal: listening.signal, capture: true }
    const attributes: Record<string, string> = found[at]
      ? { 'aria-controls': id, 'aria-activedescendant': id + String(at) }
      : {}
    field?.addEventListener('keydown', onKeyDown, options)
    for (const type of ['keyup', 'click']) field?.addEventListener(type, refresh, options)
    for (const [name, value] of Object.entries(attributes)) field?.setAttribute(name, value)
    document.getElementById(id + String(at))?.scrollIntoView({ block: 'nearest' })
    if (state.before && state.before !== before) setState({ before: '', at: 0, isClosed: false })
    return () => {
      listening.abort()
      for (const name of Object.keys(attributes)) field?.removeAttribute(name)
    }
  })
  if (found.length === 0) return null
  return (
    <div
      id={id}
      class="mentions"
      role="listbox"
      aria-label={t('Mention somebody')}
      tabIndex={0}
      onMouseDown={event => {
        event.preventDefault()
      }}
    >
      {found.map(({ did, handle }, i) => (
        <div
          key={did}
          id={id + String(i)}
          class="choice"
          role="option"
          aria-selected={i === at}
          onClick={() => {
            pick(handle)
          }}
        >
          <Face did={did} />
          <Who did={did} stacked />
        </div>
      ))}
    </div>
  )
}
