import { useState } from 'preact/hooks'

interface Props {
  /** Handles, DIDs or profile URLs, as the user has typed them. */
  value: string[]
  onChange: (accounts: string[]) => void
  label?: string
}

const split = (text: string) => text.split(/[\s,;]+/).filter(Boolean)

/** A labeled field for accounts that are separated by commas or spaces. */
export function AccountsInput({ value, onChange, label = 'People' }: Props) {
  const [text, setText] = useState('')
  return (
    <label class="field">
      {label}
      <input
        value={split(text).join() === value.join() ? text : value.join(', ')}
        placeholder="Handles, separated by commas"
        autocapitalize="none"
        autocomplete="off"
        spellcheck={false}
        onInput={({ currentTarget }) => {
          setText(currentTarget.value)
          onChange(split(currentTarget.value))
        }}
      />
    </label>
  )
}
