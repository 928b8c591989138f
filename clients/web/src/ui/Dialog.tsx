import type { ComponentChildren } from 'preact'
import { useId, useLayoutEffect, useRef } from 'preact/hooks'
import { closesDialogs } from '../platform/route.js'
import { t } from '../text/translate.js'
import { useBack } from './hooks.js'
import { Icon } from './Icon.js'
import { Toasts } from './Toasts.js'

interface Props {
  title: string
  onClose: () => void
  /** False for a dialog that is mostly read: a focused field would scroll it, and open a phone's keyboard. */
  focusField?: boolean
  /** Buttons beside the title. */
  actions?: ComponentChildren
  children: ComponentChildren
}

/** A modal dialog that is open while it is rendered. Its first text field or `autofocus` element gets the focus. */
export function Dialog({ title, onClose, focusField = true, actions, children }: Props) {
  const ref = useRef<HTMLDialogElement>(null)
  const id = useId()
  useBack(onClose, !closesDialogs())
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
  // With large text, focusing can scroll the question out of sight, so each new title scrolls the dialog to the top.
  useLayoutEffect(() => {
    ref.current?.scrollTo(0, 0)
  }, [title])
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
        {actions}
        <button type="button" class="icon-button" aria-label={t('Close')} onClick={onClose}>
          <Icon name="close" />
        </button>
      </header>
      <div class="dialog-body">{children}</div>
      <Toasts />
    </dialog>
  )
}
