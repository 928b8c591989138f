import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

/** A page that replaces the app while no client is open. A button with `autofocus`, its field or else its title gets the focus. */
export function Screen({ title, children }: { title: string; children: ComponentChildren }) {
  const ref = useRef<HTMLElement>(null)
  useLayoutEffect(() => {
    document.title = 'Catbird'
    const target = ref.current?.querySelector<HTMLElement>('[autofocus], input') ?? ref.current?.querySelector('h1')
    target?.focus()
  }, [title])
  return (
    <main ref={ref} class="screen">
      <div class="stack">
        <img src="icon.svg" alt="" width="56" height="56" />
        <h1 tabindex={-1}>{title}</h1>
        {children}
      </div>
    </main>
  )
}

export function Waiting({ text }: { text: string }) {
  return (
    <main class="screen">
      <p class="waiting" role="status">
        <span class="spinner" />
        {text}
      </p>
    </main>
  )
}
