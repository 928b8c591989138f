import { useRef, useState } from 'preact/hooks'
import { t } from '../text/translate.js'
import { Suggestions } from './Suggestions.js'

interface Props {
  /** Handles, DIDs or profile URLs, as the user has typed them. */
  value: string[]
  onChange: (accounts: string[]) => void
  label?: string
  /** The accounts not to suggest. */
  members?: readonly string[]
}

const split = (text: string) => text.split(/[\s,;、，；]+/).filter(Boolean)

/** A labeled field for accounts that are separated by commas or spaces. It suggests people for the last one. */
export function AccountsInput({ value, onChange, label = t('People'), members = [] }: Props) {
  const [typed, setTyped] = useState('')
  const [isUsed, setUsed] = useState(false)
  const field = useRef<HTMLInputElement>(null)
  const text = split(typed).join() === value.join() ? typed : value.join(', ')
  // A name can have spaces, so it starts after the last comma or handle.
  const [, before = '', last = text] = /^(.*(?:[,;、，；]|[.:]\S+\s))(.*)$/.exec(text) ?? []
  const change = (next: string) => {
    setTyped(next)
    onChange(split(next))
  }
  const pick = (handle: string) => {
    change([...split(before), handle, ''].join(', '))
    field.current?.focus()
  }
  return (
    <>
      <label class="field">
        {label}
        <input
          ref={field}
          value={text}
          placeholder={t('Type handles, or pick by name')}
          autocapitalize="none"
          autocomplete="off"
          spellcheck={false}
          onFocus={() => {
            setUsed(true)
          }}
          onInput={({ currentTarget }) => {
            change(currentTarget.value)
          }}
        />
      </label>
      {isUsed && <Suggestions typed={last} without={[...members, ...split(before)]} onPick={pick} />}
    </>
  )
}
