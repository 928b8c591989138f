import type { Conversation } from '@catbird/client'
import type { RefObject } from 'preact'
import { useId, useLayoutEffect, useState } from 'preact/hooks'
import { Face, Who } from '../people/Person.js'
import { useRefresh } from '../platform/refresh.js'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { search } from '../text/words.js'
import { isComposing } from './keys.js'
import { mentionable } from './mentionable.js'

const MAX_SHOWN = 6
/** A part of a handle or a name, or a first name and the start of a surname. */
const TYPED = /(?<![a-zA-Z\d/@])[@＠]([^\s@＠]{0,64}|[^\s@＠.]{1,32} \p{Lu}\p{L}{0,32})$/u

/** Offers the members while the cursor follows an @. The focus stays in the field. */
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
  const query = isClosed ? undefined : TYPED.exec(before)?.[1]
  const people = query === undefined ? [] : mentionable(chat, session)
  const found = search(people, ({ handle = '', displayName = '' }) => `${displayName} ${handle}`, query ?? '')
    .sort((a, b) => Number(b.handle === query) - Number(a.handle === query))
    .slice(0, MAX_SHOWN)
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
    else if (event.key === 'Tab' || (event.key === 'Enter' && chosen.handle !== query)) pick(chosen.handle)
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
