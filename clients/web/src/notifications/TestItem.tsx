import type { PushOutcome } from '@catbird/client'
import { useState } from 'preact/hooks'
import { setPreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { describe } from '../text/errors.js'
import { t } from '../text/translate.js'
import { check } from './check.js'

const testResults = (): Record<PushOutcome, string> => ({
  sent: t('Sent. If nothing appears within a minute, check the notification settings of this device.'),
  failed: t('The notification service of this browser did not take it. Try again later.'),
  refused: t('The notification service of this browser refused it. Tell whoever runs this chat.'),
  gone: t('It could not be sent. Turn notifications off and on, and try again.'),
})

/** The push takes the whole way, through the browser's push service. */
export function TestItem() {
  const { me } = useSession()
  const { account } = useShell()
  const [result, setResult] = useState<string>()
  const [busy, setBusy] = useState(false)
  const send = async () => {
    const outcome = await me.testPush()
    if (outcome !== 'gone') return outcome
    await check(me, account)
    return me.testPush()
  }
  const onClick = () => {
    if (busy) return
    setBusy(true)
    setResult(t('Sending…'))
    void send()
      .then(outcome => {
        // The server does not keep a device's refusals.
        setPreference(account, 'pushTest', outcome === 'sent' ? '' : 'failed')
        return testResults()[outcome]
      }, describe)
      .then(text => {
        setResult(text)
        setBusy(false)
      })
  }
  return (
    <li>
      <div>
        <strong>{t('Test notification')}</strong>
        <small aria-live="polite">{result ?? t('Checks that they reach this device.')}</small>
      </div>
      <button aria-label={t('Send a test notification')} aria-disabled={busy} onClick={onClick}>
        {t('Send')}
      </button>
    </li>
  )
}
