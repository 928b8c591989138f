import type { ComponentChildren } from 'preact'
import { useId, useLayoutEffect, useRef } from 'preact/hooks'
import { t } from '../text/translate.js'
import { Icon } from './Icon.js'

interface Props {
  title: string
  onClose: () => void
  /** False for a dialog that is mostly read: a focused field would scroll it, and open a phone's keyboard. */
  focusField?: boolean
  children: ComponentChildren
}

/** A modal dialog that is open while it is rendered. Its first text field or `autofocus` element gets the focus. */
export function Dialog({ title, onClose, focusField = true, children }: Props) {
  const ref = useRef<HTMLDialogElement>(null)
  const id = useId()
  useLayoutEffect(() => {
    const dialog = ref.current
    const opener = document.activeElement
    dialog?.showModal()
    if (focusField) dialog?.querySelector<HTMLElement>('[autofocus], input:not([type]), textarea')?.focus()
    return () => {
      dialog?.close()
      if (opener instanceof HTMLElement) opener.focus()
    }
  }, [])
  return (
    <dialog
      ref={ref}
      class="dialog"
      aria-labelledby={id}
      onCancel={event => {
        if (event.target !== ref.current) return // A file input also fires this event.
        event.preventDefault()
        onClose()
      }}
    >
      <header class="dialog-header">
        <h2 id={id}>{title}</h2>
        <button type="button" class="icon-button" aria-label={t('Close')} onClick={onClose}>
          <Icon name="close" />
        </button>
      </header>
      <div class="dialog-body">{children}</div>
    </dialog>
  )
}
