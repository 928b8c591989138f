import { useEffect } from 'preact/hooks'
import { HomeScreen, InstallItem, needsHomeScreen } from '../install/Install.js'
import type { Account } from '../session/account.js'
import { keptNames } from '../session/kept.js'
import { preference, setPreference, usePreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { currentLanguage, t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { useEvents, useLoaded } from '../ui/hooks.js'
import { Icon, toast } from '../ui/index.js'
import { check, pushProblems } from './check.js'
import { addRecipient, canNotify, removeRecipient } from './subscription.js'
import { TestItem } from './TestItem.js'
import { watchUnsent } from './unsent.js'
import { watchConversations } from './watch.js'

const blockedText = () => t('Your browser blocks notifications. Allow them in its settings for this site.')

function useIsOn(account: Account): boolean {
  return usePreference(account, 'notifications') === 'on' && canNotify() && Notification.permission === 'granted'
}

/** Turns notifications on. Call it from a click, or the browser does not ask for permission. */
async function turnOn(account: Account): Promise<void> {
  const permission = await Notification.requestPermission()
  if (permission === 'denied') toast(blockedText())
  setPreference(account, 'notifications', permission === 'granted' ? 'on' : 'off')
}

/** Keeps the subscription and the alerts in line with the user's settings. */
function useNotifications(): void {
  const { me } = useSession()
  const { account } = useShell()
  const { storeName, url } = account
  const on = useIsOn(account)
  const hideText = usePreference(account, 'hideText') === 'on'
  const askForGroups = usePreference(account, 'askForGroups') === 'on'
  const language = currentLanguage()
  const names = usePreference(account, 'names')
  const recipient = () => ({
    did: me.did,
    deviceId: me.deviceId,
    storeName,
    url,
    hideText,
    askForGroups,
    language,
    people: keptNames(account),
  })
  useEvents(me, 'online')
  useEffect(() => {
    if (!on) {
      removeRecipient(storeName).catch(console.warn)
      return undefined
    }
    return watchConversations(me, recipient)
  }, [me, on, hideText, language])
  useEffect(() => (on ? watchUnsent(me, storeName) : undefined), [me, on])
  useEffect(() => {
    if (on) addRecipient(recipient()).catch(toast)
  }, [me, on, hideText, askForGroups, language, names])
  useLoaded(
    async signal => {
      if (!on && (await me.pushSubscribed())) await me.unsubscribePush()
      if (on && me.online) await check(me, account, signal)
    },
    [me, on, me.online],
  )
}

/** Runs the notifications, and says what keeps the device from getting them. */
export function NotificationBanner() {
  const { me } = useSession()
  const { account, show } = useShell()
  const choice = usePreference(account, 'notifications')
  const problem = usePreference(account, 'pushProblem')
  useNotifications()
  useEvents(me, 'conversation')
  const dismiss = () => {
    setPreference(account, 'notifications', 'off')
  }
  if (choice === 'on' && canNotify() && (Notification.permission !== 'granted' || problem === 'stopped')) {
    // Safari subscribes only after a click.
    const retry = async () => {
      await turnOn(account)
      if (Notification.permission === 'granted') await check(me, account)
      if (preference(account, 'pushProblem') === 'stopped') toast(t('That did not work. Try again later.'))
    }
    return (
      <Banner
        kind="notificationsStopped"
        icon="warning"
        action={[t('Turn on'), () => void retry().catch(toast)]}
        instead={[t('Turn off'), dismiss]}
      >
        {t('Your notifications have stopped.')}
      </Banner>
    )
  }
  if (choice || me.conversations().length === 0 || !needsHomeScreen()) return null
  return (
    <Banner
      kind="homeScreen"
      icon="bell"
      action={[
        t('Show how'),
        () => {
          show(<HomeScreen />)
        },
      ]}
      onDismiss={dismiss}
    >
      {t('To get notifications, add Catbird to your Home Screen.')}
    </Banner>
  )
}

/** The button that turns notifications on. It appears below the chats until the user has decided. */
export function NotificationButton() {
  const { account } = useShell()
  const choice = usePreference(account, 'notifications')
  const { value: worker } = useLoaded(async () => canNotify() && navigator.serviceWorker.ready, [])
  if (choice || !worker || Notification.permission === 'denied') return null
  return (
    <button class="inbox-notify" onClick={() => void turnOn(account).catch(toast)}>
      <Icon name="bell" /> {t('Turn on notifications')}
    </button>
  )
}

/** Suggests notifications to a user who waits to be let in, and may have no conversation yet. */
export function NotifyMe() {
  const { account, show } = useShell()
  const on = useIsOn(account)
  const problem = usePreference(account, 'pushProblem')
  if (on && !problem) return <p class="muted">{t('Turning notifications on…')}</p>
  if (on && problem === 'none') return <p class="muted">{t('You can close Catbird. It notifies you.')}</p>
  const showHow = () => {
    show(<HomeScreen />)
  }
  if (needsHomeScreen()) return <button onClick={showHow}>{t('How to get notified')}</button>
  if (on || !canNotify() || Notification.permission === 'denied')
    return <p class="muted">{t('Come back to this page later.')}</p>
  return (
    <button class="primary" onClick={() => void turnOn(account).catch(toast)}>
      {t('Notify me')}
    </button>
  )
}

/** Suggests notifications to a user who shares a link, because a phone shows no banner inside a conversation. */
export function NotifyOfRequests() {
  const { account } = useShell()
  if (useIsOn(account) || !canNotify() || Notification.permission === 'denied') return null
  return <button onClick={() => void turnOn(account).catch(toast)}>{t('Notify me when somebody asks')}</button>
}

function explain(on: boolean, problem: string, hasTestFailed: boolean): string {
  if (!canNotify())
    return needsHomeScreen()
      ? t('Add Catbird to your Home Screen first.')
      : t('This browser cannot show notifications.')
  if (Notification.permission === 'denied') return blockedText()
  if (on && problem && problem !== 'none') return pushProblems()[problem as keyof ReturnType<typeof pushProblems>]
  return hasTestFailed
    ? t('The last test failed. Perhaps only while Catbird is open.')
    : t('Also when Catbird is closed.')
}

/** The section of the settings for notifications. */
export function NotificationSettings() {
  const { me } = useSession()
  const { account } = useShell()
  const on = useIsOn(account)
  const hideText = usePreference(account, 'hideText') === 'on'
  const problem = usePreference(account, 'pushProblem')
  const hasTestFailed = usePreference(account, 'pushTest') === 'failed'
  useLoaded(async signal => {
    if (on && me.online) await check(me, account, signal)
  }, [])
  return (
    <>
      <h3>{t('Notifications')}</h3>
      <ul class="card">
        <li>
          <label for="notifications">
            <strong>{t('Notify me on this device')}</strong>
            <small>{explain(on, problem, hasTestFailed)}</small>
          </label>
          <input
            id="notifications"
            type="checkbox"
            role="switch"
            checked={on}
            disabled={!canNotify()}
            onChange={() => {
              if (on) setPreference(account, 'notifications', 'off')
              else turnOn(account).catch(toast)
            }}
          />
        </li>
        {on && (
          <li>
            <label for="hide-text">
              <strong>{t('Hide the text')}</strong>
              <small>{t('Notifications show only who has written.')}</small>
            </label>
            <input
              id="hide-text"
              type="checkbox"
              role="switch"
              checked={hideText}
              onChange={() => {
                setPreference(account, 'hideText', hideText ? 'off' : 'on')
              }}
            />
          </li>
        )}
        {on && problem !== 'server' && problem !== 'browser' && <TestItem />}
        <InstallItem />
      </ul>
    </>
  )
}
