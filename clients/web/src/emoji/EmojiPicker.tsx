import { useState } from 'preact/hooks'
import { setPreference, usePreference } from '../session/preferences.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { Problem } from '../ui/Form.js'
import { Dialog } from '../ui/index.js'
import { usePart } from '../ui/Part.js'
import { findEmoji, loadEmoji, type Emoji } from './data.js'

const COLUMNS = 8
const MAX_RECENT = 4 * COLUMNS
const MAX_FOUND = 25 * COLUMNS
const recentName = () => t('Recently used')
const toneNames = () => [
  t('✋ Default'),
  t('✋🏻 Light'),
  t('✋🏼 Medium light'),
  t('✋🏽 Medium'),
  t('✋🏾 Medium dark'),
  t('✋🏿 Dark'),
]
const STEPS: Partial<Record<string, number>> = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -COLUMNS, ArrowDown: COLUMNS }

/** A dialog with all emoji, by category or by search. */
export function EmojiPicker({ onPick, onClose }: { onPick: (emoji: string) => void; onClose: () => void }) {
  const { account } = useShell()
  const { value: categories = [], error, reload } = usePart(loadEmoji)
  const [query, setQuery] = useState('')
  const [chosen, setChosen] = useState<string>()
  const tone = Number(usePreference(account, 'skinTone'))
  const recent = usePreference(account, 'recentEmoji').split(' ')
  const all = categories.flatMap(({ emoji }) => emoji)
  const used = recent.flatMap(text => all.find(emoji => emoji.text === text) ?? [])
  const tabs = used.length > 0 ? [{ name: recentName(), emoji: used }, ...categories] : categories
  const shown = query.trim()
    ? { name: t('Results'), emoji: findEmoji(all, query).slice(0, MAX_FOUND) }
    : (tabs.find(({ name }) => name === chosen) ?? tabs[0])
  const toned = ({ text, tones }: Emoji) => tones?.[tone - 1] ?? text
  const pick = (emoji: Emoji) => {
    setPreference(account, 'recentEmoji', [...new Set([emoji.text, ...recent])].slice(0, MAX_RECENT).join(' '))
    onClose()
    onPick(toned(emoji))
  }
  return (
    <Dialog title={t('Emoji')} onClose={onClose} focusField={matchMedia('(hover: hover)').matches}>
      <div class="emoji-picker">
        <div class="emoji-search">
          <input
            aria-label={t('Search emoji')}
            placeholder={t('Search')}
            autocomplete="off"
            value={query}
            onInput={event => {
              setQuery(event.currentTarget.value)
            }}
            onKeyDown={event => {
              if (event.key !== 'Enter' || event.isComposing || !query.trim() || !shown?.emoji[0]) return
              event.preventDefault() // The key would reach the element that gets the focus back.
              pick(shown.emoji[0])
            }}
          />
          <select
            aria-label={t('Skin tone')}
            value={tone}
            onChange={event => {
              setPreference(account, 'skinTone', event.currentTarget.value)
            }}
          >
            {toneNames().map((label, i) => (
              <option key={label} value={i}>
                {label}
              </option>
            ))}
          </select>
        </div>
        <div class="emoji-categories" role="group" aria-label={t('Categories')}>
          {tabs.map(({ name, emoji }) => (
            <button
              key={name}
              type="button"
              aria-label={name}
              title={name}
              aria-pressed={name === shown?.name}
              onClick={() => {
                setQuery('')
                setChosen(name)
              }}
            >
              {name === recentName() ? '🕘' : emoji[0]?.text}
            </button>
          ))}
        </div>
        <div key={`${shown?.name ?? ''}/${query}`} class="emoji-list">
          <Problem text={error} />
          {error && (
            <button type="button" onClick={reload}>
              {t('Try again')}
            </button>
          )}
          {all.length > 0 && shown && <Grid {...shown} textOf={toned} onPick={pick} />}
        </div>
        <small>{t('Names from Emojibase and Unicode CLDR')}</small>
      </div>
    </Dialog>
  )
}

interface GridProps {
  name: string
  emoji: Emoji[]
  textOf: (emoji: Emoji) => string
  onPick: (emoji: Emoji) => void
}

/** A grid of emoji. It is one stop for the Tab key, and the arrow keys move within it. */
function Grid({ name, emoji, textOf, onPick }: GridProps) {
  const onKeyDown = (event: KeyboardEvent & { currentTarget: HTMLElement }) => {
    const step = STEPS[event.key]
    if (!step) return
    event.preventDefault()
    const buttons = [...event.currentTarget.querySelectorAll('button')]
    buttons[buttons.findIndex(button => button === event.target) + step]?.focus()
  }
  return (
    <>
      <h3 aria-live="polite">{emoji.length > 0 ? name : t('No emoji has this name.')}</h3>
      <div class="emoji-grid" role="group" aria-label={name} onKeyDown={onKeyDown}>
        {emoji.map((one, i) => (
          <button
            key={one.text}
            type="button"
            tabIndex={i === 0 ? 0 : -1}
            aria-label={one.label}
            title={one.label}
            onClick={() => {
              onPick(one)
            }}
          >
            {textOf(one)}
          </button>
        ))}
      </div>
    </>
  )
}
