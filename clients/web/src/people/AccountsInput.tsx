import { useId, useRef, useState } from 'preact/hooks'
import { resolveTyped } from '../session/resolve.js'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { PENDING } from '../text/unknown.js'
import { useLoaded } from '../ui/hooks.js'
import { Avatar, Icon } from '../ui/index.js'
import { Face } from './Person.js'
import { Suggestions, useSuggestions } from './Suggestions.js'

interface Props {
  /** Handles, DIDs or profile URLs, as the user has typed them. */
  value: string[]
  onChange: (accounts: string[]) => void
  label?: string
  /** The accounts not to suggest. */
  members?: readonly string[]
}

const split = (text: string) => text.split(/[\s,;、，；]+/).filter(Boolean)

/** A labeled field in which each account becomes a chip. `value` includes what the user is still typing. */
export function AccountsInput({ value, onChange, label = t('People'), members = [] }: Props) {
  const [typed, setTyped] = useState('')
  const [isUsed, setUsed] = useState(false)
  const field = useRef<HTMLInputElement>(null)
  const id = useId()
  const words = split(typed)
  const text = value.slice(value.length - words.length).join() === words.join() ? typed : ''
  const chips = value.slice(0, value.length - split(text).length)
  const found = useSuggestions(isUsed ? text : undefined, [...members, ...chips])
  const change = (accounts: string[], rest = '') => {
    setTyped(rest)
    onChange([...new Set(accounts), ...split(rest)])
    field.current?.focus()
  }
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.isComposing) return
    const only = found.length === 1 && !/[.:]/.test(text) ? found[0] : undefined
    if (event.key === 'Enter' && text.trim()) change(only ? [...chips, only.handle] : value)
    else if (event.key === 'Backspace' && !text && !event.repeat) change(chips.slice(0, -1))
    else return
    event.preventDefault()
  }
  return (
    <>
      <div class="field">
        <label for={id}>{label}</label>
        <div class="chips">
          {chips.map(account => (
            <Chip
              key={account}
              account={account}
              onRemove={() => {
                change(
                  chips.filter(other => other !== account),
                  text,
                )
              }}
            />
          ))}
          <input
            ref={field}
            id={id}
            value={text}
            placeholder={t('Name or handle')}
            autocapitalize="none"
            autocomplete="off"
            spellcheck={false}
            onFocus={() => {
              setUsed(true)
            }}
            onKeyDown={onKeyDown}
            onInput={({ currentTarget: { value: next } }) => {
              // A name can have spaces, so only a comma or the space after a handle ends an account.
              const [, ended = '', rest = next] = /^(.*(?:[,;、，；]|[.:]\S+\s))\s*(.*)$/.exec(next) ?? []
              change([...chips, ...split(ended)], rest)
            }}
          />
        </div>
      </div>
      <Suggestions
        found={found}
        onPick={handle => {
          change([...chips, handle])
        }}
      />
    </>
  )
}

function Chip({ account, onRemove }: { account: string; onRemove: () => void }) {
  const { me, shortNameOf } = useSession()
  const { value: did, error } = useLoaded(() => resolveTyped(me, account), [account])
  const name = did && shortNameOf(did) !== PENDING ? shortNameOf(did) : account
  return (
    <span class={error ? 'chip danger' : 'chip'} title={error ?? account}>
      {did ? <Face did={did} /> : error ? <Icon name="warning" /> : <Avatar name={account} />}
      <bdi>{name}</bdi>
      <button type="button" class="icon-button" aria-label={t('Remove {name}', { name })} onClick={onRemove}>
        <Icon name="close" />
      </button>
    </span>
  )
}
