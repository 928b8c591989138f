// Confirms the deletion of an account. The confirmation appears only after the reload that ends the session. If the
// user closed the page before that, the remaining session would create the account again.
import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { t } from '../text/translate.js'
import { Screen } from '../ui/Screen.js'

const KEY = 'catbird/deleted'

export function noteDeletion(): void {
  sessionStorage.setItem(KEY, 'yes')
}

/** Shows the confirmation once after noteDeletion(), and otherwise its children. */
export function Deleted({ children }: { children: ComponentChildren }) {
  const [isShown, setShown] = useState(() => sessionStorage.getItem(KEY) !== null)
  useEffect(() => {
    sessionStorage.removeItem(KEY)
  }, [])
  if (!isShown) return <>{children}</>
  const close = () => {
    setShown(false)
  }
  return (
    <Screen title={t('Your chat account was deleted')}>
      <p class="muted">
        {t('This browser has erased its messages. If you have other devices, open Catbird there to erase theirs.')}
      </p>
      <button class="primary" onClick={close}>
        {t('OK')}
      </button>
    </Screen>
  )
}
