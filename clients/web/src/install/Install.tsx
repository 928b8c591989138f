import { useRefresh } from '../platform/refresh.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { Dialog, toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'

let installPrompt: { prompt(): Promise<unknown> } | undefined

// Only Chromium has this event.
addEventListener('beforeinstallprompt', event => {
  installPrompt = event as unknown as typeof installPrompt
})

/** Reports whether this is a browser on an iPhone or iPad, where only apps on the Home Screen can notify. */
export const needsHomeScreen = (): boolean =>
  Reflect.get(navigator, 'standalone') === false && navigator.maxTouchPoints > 0

export const isOnHomeScreen = (): boolean => Reflect.get(navigator, 'standalone') === true

export function HomeScreenSteps({ last }: { last?: string }) {
  return (
    <ol class="steps">
      <li>{rich('Tap the browser’s <b>Share</b> button.')}</li>
      <li>{rich('Choose <b>Add to Home Screen</b>.')}</li>
      <li>{last ?? t('Open Catbird from there, sign in, and turn on notifications.')}</li>
    </ol>
  )
}

/** For the sign-in page. An app on the Home Screen shares no data with the browser, so it is best added first. */
export function HomeScreenHint() {
  return needsHomeScreen() ? (
    <div class="home-screen-hint">
      <p>{t('To get notifications on this device, first add Catbird to your Home Screen:')}</p>
      <HomeScreenSteps />
    </div>
  ) : null
}

export function HomeScreen() {
  const { hide } = useShell()
  return (
    <Dialog title={t('Add to Home Screen')} onClose={hide}>
      <p>{t('On an iPhone or iPad, only apps on the Home Screen can notify you.')}</p>
      <HomeScreenSteps />
      <p class="muted">
        {t(
          'The app starts as a new device. To keep your messages, make a backup in the settings here, and restore it there.',
        )}
      </p>
    </Dialog>
  )
}

/** An item of the settings, if the browser can install the app. */
export function InstallItem() {
  const { show } = useShell()
  const refresh = useRefresh()
  if (!installPrompt && !needsHomeScreen()) return null
  const install = () => {
    if (installPrompt) installPrompt.prompt().catch(toast)
    else show(<HomeScreen />)
    installPrompt = undefined // It works once.
    refresh()
  }
  return (
    <li>
      <div>
        <strong>{t('Install Catbird')}</strong>
        <small>{t('It gets its own icon, with the number of unread messages.')}</small>
      </div>
      <button onClick={install}>{t('Install')}</button>
    </li>
  )
}
