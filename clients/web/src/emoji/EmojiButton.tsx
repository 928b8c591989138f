import type { RefObject } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { Icon } from '../ui/index.js'
import { EmojiDialog } from './EmojiDialog.js'

/** Inserts an emoji at the cursor of a field. */
export function EmojiButton({ field }: { field: RefObject<HTMLTextAreaElement | null> }) {
  const { show, hide } = useShell()
  const [picks, setPicks] = useState(0)
  // The field cannot take the focus until the dialog has closed.
  useLayoutEffect(() => {
    if (picks > 0) field.current?.focus()
  }, [picks])
  const insert = (emoji: string) => {
    const input = field.current
    input?.setRangeText(emoji, input.selectionStart, input.selectionEnd, 'end')
    input?.dispatchEvent(new Event('input'))
    setPicks(picks + 1)
  }
  const open = () => {
    show(<EmojiDialog onPick={insert} onClose={hide} />)
  }
  return (
    <button type="button" class="icon-button emoji-button" aria-label={t('Emoji')} title={t('Emoji')} onClick={open}>
      <Icon name="smile" />
    </button>
  )
}
