// Gets a visitor to the browser in which they will use the app. Each one is a device with its own messages.
import { readJoinLink, routeInLink } from '@catbird/client'
import { useState } from 'preact/hooks'
import { HomeScreenSteps } from '../install/Install.js'
import { navigate } from '../platform/route.js'
import { t } from '../text/translate.js'
import { Problem } from '../ui/Form.js'

/** Android marks the web views of all other apps with “wv”. */
const INSIDE_APPS =
  /FBAN|FBAV|FB_IAB|Instagram|Barcelona|Line\/|Snapchat|musical_ly|Bytedance|LinkedInApp|MicroMessenger|; wv\)/

export const isInsideApp = (): boolean => INSIDE_APPS.test(navigator.userAgent)

/** Shows the address instead if the browser refuses to copy it. */
function CopyAddress() {
  const [isCopied, setCopied] = useState<boolean>()
  const copy = async () => {
    await navigator.clipboard.writeText(location.href)
    return true
  }
  if (isCopied === false) return <input readOnly aria-label={t('Link')} value={location.href} />
  return (
    <button
      aria-live="polite"
      onClick={() =>
        void copy()
          .catch(() => false)
          .then(setCopied)
      }
    >
      {isCopied ? t('The link is copied.') : t('Copy link')}
    </button>
  )
}

export function LeaveApp({ onStay }: { onStay?: () => void }) {
  const { href, protocol } = location
  const outside = navigator.userAgent.includes('Android')
    ? `intent:${href.slice(protocol.length)}#Intent;scheme=${protocol.slice(0, -1)};end`
    : `x-safari-${href}`
  return (
    <>
      <p>
        {t('This page is open inside another app. Here you would get no notifications, and could lose your messages.')}
      </p>
      <a class="leave-app" href={outside}>
        {t('Open in your browser')}
      </a>
      <small>{t('If nothing happens, look for that in this app’s menu, or paste the link into your browser.')}</small>
      <CopyAddress />
      {onStay && <button onClick={onStay}>{t('Continue here')}</button>}
    </>
  )
}

/** An app on the Home Screen starts without the link. */
export function TakeLinkHome({ onStay }: { onStay: () => void }) {
  return (
    <>
      <div class="home-screen-hint">
        <p>{t('To get notifications on this device, copy the link and add Catbird to your Home Screen:')}</p>
        <CopyAddress />
        <HomeScreenSteps last={t('Open Catbird from there, and paste the link.')} />
      </div>
      <button onClick={onStay}>{t('Continue here')}</button>
    </>
  )
}

/** Opens an invitation link as soon as it is pasted. */
export function PasteLink() {
  const [text, setText] = useState('')
  return (
    <>
      <label class="field">
        {t('Have an invitation link? Paste it here.')}
        <input
          type="url"
          value={text}
          onInput={({ currentTarget: { value } }) => {
            const route = readJoinLink(value) && routeInLink(value)
            if (route) navigate(route)
            else setText(value)
          }}
        />
      </label>
      <Problem text={text && t('This is not a whole invitation link.')} />
    </>
  )
}
