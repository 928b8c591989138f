import type { ComponentChildren } from 'preact'
import { navigate } from '../platform/route.js'

/** A link to a pane. `route` is the current one. */
export function Link({ to, route, children }: { to: string; route: string; children: ComponentChildren }) {
  const onClick = (event: MouseEvent) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return
    event.preventDefault()
    navigate(to)
  }
  return (
    <a class="inbox-link" href={to} aria-current={to === route ? 'page' : undefined} onClick={onClick}>
      {children}
    </a>
  )
}
