import { accountInLink, readJoinLink, repositoryIdentity } from '@catbird/client'
import { useState } from 'preact/hooks'
import { HomeScreenHint, isOnHomeScreen, needsHomeScreen } from '../install/Install.js'
import { isInsideApp, LeaveApp, PasteLink, TakeLinkHome } from '../join/Browser.js'
import { Introduction } from '../join/Join.js'
import { useLocale } from '../platform/locale.js'
import { explainIncomplete, isIncomplete } from '../text/ownlinks.js'
import { isolate, plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { Form, Problem, VerbatimField } from '../ui/Form.js'
import { useAction, useRoute } from '../ui/hooks.js'
import { Screen } from '../ui/Screen.js'
import type { OAuth } from './oauth.js'

const EMAIL = /^[^\s@/\p{Cf}]+@[^\s@/]+$/u

/** Asks for a handle. `problem` says why the last sign-in has failed. */
export function SignIn({ oauth, problem }: { oauth: OAuth; problem?: string }) {
  useLocale()
  const [handle, setHandle] = useState('')
  const [stays, setStays] = useState(false)
  const action = useAction()
  const signUp = useAction()
  const { signUpUrl, signUpNeedsLink } = oauth.config
  const link = readJoinLink(useRoute())
  const putRecord = () => Promise.reject(new Error('nobody is signed in'))
  const identity = () => Promise.resolve(repositoryIdentity({ ...oauth.config, putRecord }))
  const stay = () => {
    setStays(true)
  }
  async function signIn() {
    if (!EMAIL.test(handle.trim())) return oauth.signIn(handle)
    throw new Error(
      t(
        'That is an email address. Your handle is your user name, such as you.bsky.social. In Bluesky, it is below the name on your profile.',
      ),
    )
  }
  const title = !link
    ? t('Sign in to Catbird')
    : link.name
      ? t('Join “{group}”', { group: isolate(plain(link.name)) })
      : t('Join a group')
  const introduction = link && <Introduction link={link} identity={identity} />
  if (!stays && !problem && (isInsideApp() || (link && needsHomeScreen())))
    return (
      <Screen key="advice" title={title}>
        {introduction}
        {isInsideApp() ? <LeaveApp onStay={stay} /> : <TakeLinkHome onStay={stay} />}
      </Screen>
    )
  return (
    <Screen title={title}>
      {introduction ?? (
        <p class="muted">{t('End-to-end encrypted chat for your Bluesky or other AT Protocol account.')}</p>
      )}
      {isIncomplete(location.hash) && <Problem text={explainIncomplete()} />}
      {accountInLink(location.hash) && <p>{t('This link starts a chat. Sign in to see with whom.')}</p>}
      {!link && !stays && (isOnHomeScreen() ? <PasteLink /> : <HomeScreenHint />)}
      {link && (
        <p>
          {t('Sign in to send your request.')} {t('A Bluesky account works here.')}{' '}
          {t('Once you are let in, you are a member.')}
        </p>
      )}
      <Form action={action} label={t('Continue')} onSubmit={signIn}>
        <VerbatimField
          label={t('Your handle')}
          placeholder={t('you.bsky.social')}
          value={handle}
          onChange={setHandle}
        />
        {!handle && <Problem text={problem} />}
      </Form>
      {signUpUrl && (link !== undefined || !signUpNeedsLink) && (
        <>
          <button
            aria-disabled={signUp.busy}
            onClick={() => {
              signUp.run(() => oauth.signUp(signUpUrl))
            }}
          >
            {t('Create an account')}
          </button>
          <Problem text={signUp.error} />
          <small>{t('You create it at {host}, and then return here.', { host: new URL(signUpUrl).host })}</small>
        </>
      )}
      <small>{t('You enter your password at your account’s own server. Catbird never sees it.')}</small>
      <a href="help.html" target="_blank">
        {t('Help')}
      </a>
    </Screen>
  )
}
