import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Action } from './hooks.js'

/**
 * Shows an error, if there is one. It scrolls into view unless it is `unasked`, which means no user action caused it.
 */
export function Problem({ text, unasked }: { text?: string; unasked?: boolean }) {
  const ref = useRef<HTMLParagraphElement>(null)
  useLayoutEffect(() => {
    if (!unasked) ref.current?.scrollIntoView({ block: 'nearest' })
  }, [text])
  return text ? (
    <p ref={ref} class="problem" role="alert">
      {text}
    </p>
  ) : null
}

interface Props {
  action: Action
  /** The label of the submit button. */
  label: string
  danger?: boolean
  /** Another button on the page is the main one. */
  secondary?: boolean
  /** A second button. */
  other?: ComponentChildren
  onSubmit: (signal: AbortSignal) => Promise<unknown>
  children: ComponentChildren
}

/** Fields, the error of the last attempt, and a submit button. */
export function Form({ action, label, danger, secondary, other, onSubmit, children }: Props) {
  return (
    <form
      class="stack"
      onSubmit={event => {
        event.preventDefault()
        action.run(onSubmit)
      }}
    >
      {children}
      <Problem text={action.error} />
      <div class="dialog-actions">
        {other}
        <button class={danger ? 'primary danger' : secondary ? undefined : 'primary'} aria-disabled={action.busy}>
          {action.busy && <span class="spinner" />}
          {label}
        </button>
      </div>
    </form>
  )
}

interface FieldProps {
  label: string
  value: string
  onChange: (value: string) => void
  placeholder?: string
}

/** A required field for a handle or a code, which the browser must not correct. */
export function VerbatimField({ label, value, onChange, placeholder }: FieldProps) {
  return (
    <label class="field">
      {label}
      <input
        required
        value={value}
        placeholder={placeholder}
        autocapitalize="none"
        autocomplete="off"
        spellcheck={false}
        onInput={event => {
          onChange(event.currentTarget.value)
        }}
      />
    </label>
  )
}
