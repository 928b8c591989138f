import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { closesDialogs } from '../platform/route.js'
import { useBack } from './hooks.js'
import { Icon, type IconName } from './Icon.js'
import { Toasts } from './Toasts.js'

const MARGIN = 8
const STEPS: Record<string, number | undefined> = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1 }

interface Props {
  label: string
  /** The element next to which it opens. On a phone, it is a sheet at the bottom. */
  anchor: Element
  onClose: () => void
  children: ComponentChildren
}

function place(menu: HTMLElement, anchor: Element): void {
  const { left, top, bottom } = anchor.getBoundingClientRect()
  const clamp = (at: number, room: number) => `${String(Math.max(MARGIN, Math.min(at, room - MARGIN)))}px`
  const y = bottom + menu.offsetHeight + MARGIN < innerHeight ? bottom : top - menu.offsetHeight
  menu.style.setProperty('--x', clamp(left, innerWidth - menu.offsetWidth))
  menu.style.setProperty('--y', clamp(y, innerHeight - menu.offsetHeight))
}

/** A modal menu that is open while it is rendered. A click on an item or outside closes it. */
export function Menu({ label, anchor, onClose, children }: Props) {
  const ref = useRef<HTMLDialogElement>(null)
  const items = () => [...(ref.current?.querySelectorAll('button') ?? [])]
  useLayoutEffect(() => ref.current?.showModal(), [])
  useLayoutEffect(() => {
    const menu = ref.current
    if (!menu?.open) return
    if (!menu.contains(document.activeElement)) items()[0]?.focus()
    place(menu, anchor)
  })
  useLayoutEffect(() => {
    const menu = ref.current
    if (!menu) return undefined
    // An item can appear after a query.
    const observer = new ResizeObserver(() => {
      if (menu.open) place(menu, anchor)
    })
    observer.observe(menu)
    return () => {
      observer.disconnect()
    }
  }, [anchor])
  const close = () => {
    ref.current?.close() // This returns the focus, before an item moves it elsewhere.
    onClose()
  }
  useBack(close, !closesDialogs())
  const onKeyDown = (event: KeyboardEvent) => {
    const all = items()
    const step = STEPS[event.key]
    const at = all.findIndex(item => item === document.activeElement)
    const next = step ? (at + step) % all.length : { Home: 0, End: -1 }[event.key]
    if (next === undefined) return
    event.preventDefault()
    all.at(next)?.focus()
  }
  return (
    <dialog
      ref={ref}
      class="menu"
      aria-label={label}
      onCancel={close}
      onKeyDown={onKeyDown}
      onClickCapture={({ target }) => {
        if (target === ref.current || (target as Element).closest('button:not([aria-haspopup])')) ref.current?.close()
      }}
      onClick={({ target }) => {
        if (target === ref.current || !ref.current?.open) close()
      }}
    >
      <div role="menu" aria-label={label}>
        {children}
      </div>
      <Toasts />
    </dialog>
  )
}

interface ItemProps {
  icon?: IconName
  danger?: boolean
  /** Makes the item one of several choices. */
  checked?: boolean
  onClick: () => void
  children: ComponentChildren
}

export function MenuItem({ icon, danger, checked, onClick, children }: ItemProps) {
  const content = (
    <>
      {icon && <Icon name={icon} />}
      <span>{children}</span>
      {checked && <Icon name="check" />}
    </>
  )
  return checked === undefined ? (
    <button type="button" role="menuitem" class={danger ? 'menu-item danger' : 'menu-item'} onClick={onClick}>
      {content}
    </button>
  ) : (
    <button type="button" role="menuitemradio" class="menu-item" aria-checked={checked} onClick={onClick}>
      {content}
    </button>
  )
}
