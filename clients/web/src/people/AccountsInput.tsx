import { useId, useRef, useState } from 'preact/hooks'
import { resolveTyped } from '../session/resolve.js'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { PENDING } from '../text/unknown.js'
import { useLoaded } from '../ui/hooks.js'
import { Avatar, Icon } from '../ui/index.js'
import { Checklist } from './Checklist.js'
import { byName, findPeople } from './find.js'
import { Face } from './Person.js'
import { completeName, knownPeople, personNamed } from './Suggestions.js'

interface Props {
  /** The DIDs of known people, and the handles or profile URLs of others as the user has typed them. */
  value: string[]
  onChange: (accounts: string[]) => void
  label?: string
  /** The group's members, who are not suggested. If this is set, the list appears only once the field is used. */
  members?: readonly string[]
}

const COMMA = /[,;、，；]/
const split = (text: string) => text.split(/[\s,;、，；]+/).filter(Boolean)

/**
 * A checklist of known people, below a field that searches it. Any other account in the field becomes a chip.
 * `value` includes what the user is still typing.
 */
export function AccountsInput({ value, onChange, label = t('People'), members }: Props) {
  const session = useSession()
  const [typed, setTyped] = useState({ text: '', accounts: new Array<string>() })
  const [isUsed, setUsed] = useState(!members)
  const field = useRef<HTMLInputElement>(null)
  const id = useId()
  const before = value.slice(0, value.length - typed.accounts.length)
  const [text, chosen] = [...before, ...typed.accounts].join() === value.join() ? [typed.text, before] : ['', value]
  const everybody = knownPeople(session)
  const known = isUsed ? everybody.filter(did => !members?.includes(did)) : []
  const chips = chosen.filter(account => !known.includes(account))
  const found = findPeople(byName(known, session), text, session)
  const didOf = (account: string) =>
    account.startsWith('did:')
      ? account
      : (known.find(did => session.personOf(did).handle === account.replace(/^[@＠]/, '').toLowerCase()) ??
        completeName(session, account))
  /** A name stands for one person. Its words are taken singly only if that cannot choose a namesake by accident. */
  const accountsIn = (item: string) => {
    const named = personNamed(session, item)
    const words = split(item)
    const isKnown = (word: string) => completeName(session, word) !== word
    const looksLikeName = words.some(isKnown) || words.every(word => /^\p{Lu}/u.test(word))
    const isName = !/[.:]\S/.test(item) && looksLikeName && !words.every(isKnown)
    return named && words.length > 1 ? [named] : isName ? [item.trim()] : words
  }
  const change = (accounts: string[], rest = '') => {
    setTyped({ text: rest, accounts: accountsIn(rest) })
    onChange([...new Set(accounts.map(didOf)), ...accountsIn(rest)])
  }
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.isComposing) return
    const only = found.length === 1 && !/[.:]/.test(text) ? found[0] : undefined
    if (event.key === 'Enter' && text.trim()) change(only ? [...chosen, only] : value)
    else if (event.key === 'Backspace' && !text && !event.repeat) change(chosen.filter(one => one !== chips.at(-1)))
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
                  chosen.filter(other => other !== account),
                  text,
                )
                field.current?.focus()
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
              change([...chosen, ...ended.split(COMMA).flatMap(accountsIn)], rest)
            }}
          />
        </div>
      </div>
      {known.length > 0 && <Checklist found={found} chosen={chosen} members={members ?? []} onChange={change} />}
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
