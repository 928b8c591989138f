import type { ComponentChildren } from 'preact'

export function Bar({
  label,
  text,
  children,
}: {
  label: string
  text: ComponentChildren
  children?: ComponentChildren
}) {
  return (
    <section class="chat-bar" aria-label={label}>
      <div>{text}</div>
      {children && <div class="chat-bar-actions">{children}</div>}
    </section>
  )
}
