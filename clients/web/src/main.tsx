import './main.css'
import { render } from 'preact'
import { Client } from './Client.js'
import { setFileLimit } from './drafts/filelimit.js'
import { agreeToAsk } from './join/Join.js'
import { preparePage } from './platform/page.js'
import { registerWorker } from './platform/register.js'
import type { Account } from './session/account.js'
import { loadConfig } from './signin/config.js'
import { Deleted } from './signin/Deleted.js'
import { OAuth } from './signin/oauth.js'
import { SignIn } from './signin/SignIn.js'
import { describeForHost } from './text/errors.js'
import { t } from './text/translate.js'
import { Screen, Waiting } from './ui/Screen.js'

async function askForName({ profile }: Account): Promise<void> {
  if (!profile) return
  const { FirstProfile } = await import('./settings/OwnProfile.js')
  await new Promise<void>(onDone => {
    render(<FirstProfile profile={profile} onDone={onDone} />, document.body)
  })
}

async function start() {
  // A policy in the page cannot forbid frames, and a static host may send no headers.
  if (window.top !== window.self) throw new Error(t('It does not run inside another page.'))
  if (!isSecureContext) throw new Error(t('Open this page with HTTPS.'))
  registerWorker()
  const config = await loadConfig()
  setFileLimit(config.maxFileBytes)
  const oauth = await OAuth.load(config)
  const { problem, pending, isNew } = await oauth.finishSignIn()
  if (isNew) agreeToAsk()
  const account = oauth.account()
  if (!account)
    return (
      <Deleted>
        <SignIn oauth={oauth} problem={problem} />
      </Deleted>
    )
  if (oauth.needsName)
    await askForName(account).then(() => {
      oauth.finishSignUp()
    }, console.warn)
  return <Client account={account} problem={problem} pending={pending} />
}

if (await preparePage()) {
  render(<Waiting text={t('Loading…')} />, document.body)
  const page = await start().catch((error: unknown) => (
    <Screen title={t('Catbird cannot start')}>
      <p class="muted">{describeForHost(error)}</p>
    </Screen>
  ))
  render(page, document.body)
}
