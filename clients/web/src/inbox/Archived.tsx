import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { t } from '../text/translate.js'
import { Icon } from '../ui/index.js'

/** Keeps the archived conversations behind a button, unless `shown` is set. */
export function Archived({ count, shown, children }: { count: number; shown: boolean; children: ComponentChildren }) {
  const [open, setOpen] = useState(false)
  if (count === 0) return null
  return (
    <>
      {!shown && (
        <button
          class="archived-toggle"
          aria-expanded={open}
          onClick={() => {
            setOpen(!open)
          }}
        >
          <Icon name="archive" /> <span>{t('Archived ({count})', { count })}</span> <Icon name="down" />
        </button>
      )}
      {(open || shown) && children}
    </>
  )
}
