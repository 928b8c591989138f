import { accountInLink, readJoinLink, repositoryIdentity } from '@catbird/client'
import { useState } from 'preact/hooks'
import { HomeScreenHint, isOnHomeScreen, needsHomeScreen } from '../install/Install.js'
import { isInsideApp, LeaveApp, PasteLink, TakeLinkHome } from '../join/Browser.js'
import { Introduction } from '../join/Join.js'
import { obstacleOf, useLinkCheck } from '../join/status.js'
import { useLocale } from '../platform/locale.js'
import { explainIncomplete, isIncomplete } from '../text/ownlinks.js'
import { isolate, plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { Form, Problem, VerbatimField } from '../ui/Form.js'
import { useAction, useRoute } from '../ui/hooks.js'
import { Screen } from '../ui/Screen.js'
import { isEmailAddress, type OAuth } from './oauth.js'

function SignUp({ oauth, url, isFirst }: { oauth: OAuth; url: string; isFirst: boolean }) {
  const action = useAction()
  return (
    <>
      <button
        class={isFirst ? 'primary' : undefined}
        autofocus={isFirst}
        aria-disabled={action.busy}
        onClick={() => {
          action.run(() => oauth.signUp(url))
        }}
      >
        {t('I am new here')}
      </button>
      <Problem text={action.error} />
      <small>
        {t(
          'On the next pages, which {host} may show in English, you choose a user name and a password, enter your email address, and tap “Authorize” to return here.',
          { host: new URL(url).host },
        )}{' '}
        {t('If they report too many attempts, turn Wi-Fi off and use mobile data.')}
      </small>
    </>
  )
}

/** Asks for a handle. `problem` says why the last sign-in has failed. */
export function SignIn({ oauth, problem }: { oauth: OAuth; problem?: string }) {
  useLocale()
  const [handle, setHandle] = useState('')
  const [stays, setStays] = useState(false)
  const action = useAction()
  const { signUpUrl, signUpNeedsLink } = oauth.config
  const route = useRoute()
  const followed = readJoinLink(route)
  const checked = useLinkCheck(followed && route, () => Promise.resolve(oauth.config))
  const obstacle = obstacleOf(checked)
  const link = checked.hasEnded ? undefined : followed
  const signUpAt = link || !(signUpNeedsLink || checked.hasEnded) ? signUpUrl : undefined
  const isInvited = (link ?? accountInLink(route)) !== undefined
  const signUpIsFirst = signUpAt !== undefined && isInvited && !problem && !obstacle
  const putRecord = () => Promise.reject(new Error('nobody is signed in'))
  const identity = () => Promise.resolve(repositoryIdentity({ ...oauth.config, putRecord }))
  const stay = () => {
    setStays(true)
  }
  const title = !link
    ? t('Sign in to Catbird')
    : link.name
      ? t('Join “{group}”', { group: isolate(plain(link.name)) })
      : t('Join a group')
  const introduction = link && <Introduction link={link} identity={identity} own={signUpUrl} />
  if (!stays && !problem && (isInsideApp() || (link && needsHomeScreen())))
    return (
      <Screen key="advice" title={title}>
        {introduction}
        <Problem text={obstacle} />
        {isInsideApp() ? <LeaveApp onStay={stay} /> : <TakeLinkHome onStay={stay} />}
      </Screen>
    )
  return (
    <Screen title={title}>
      {introduction ?? (
        <p class="muted">{t('End-to-end encrypted chat for your Bluesky or other AT Protocol account.')}</p>
      )}
      <Problem text={obstacle} />
      {isIncomplete(location.hash) && <Problem text={explainIncomplete()} />}
      {accountInLink(location.hash) && <p>{t('This link starts a chat. Sign in to see with whom.')}</p>}
      {!link && !stays && (isOnHomeScreen() ? <PasteLink /> : <HomeScreenHint />)}
      {signUpIsFirst && <SignUp oauth={oauth} url={signUpAt} isFirst />}
      {link && (
        <p>
          {signUpIsFirst ? t('If you have an account, sign in.') : t('Sign in to send your request.')}{' '}
          {t('A Bluesky account works here.')}
        </p>
      )}
      <Form action={action} label={t('Continue')} secondary={signUpIsFirst} onSubmit={() => oauth.signInAs(handle)}>
        <VerbatimField
          label={t('Your handle')}
          placeholder={t('you.bsky.social')}
          value={handle}
          onChange={setHandle}
        />
        {signUpUrl && (
          <small>
            {isEmailAddress(handle)
              ? t(
                  'On the next page, which {host} may show in English, you enter this address again, with your password.',
                  { host: new URL(signUpUrl).host },
                )
              : t('For an account at {host}, your user name or email address works too.', {
                  host: new URL(signUpUrl).host,
                })}
          </small>
        )}
        {!handle && <Problem text={problem} />}
      </Form>
      {signUpAt && !signUpIsFirst && <SignUp oauth={oauth} url={signUpAt} isFirst={false} />}
      <small>{t('You enter your password at your account’s own server. Catbird never sees it.')}</small>
      <a href="help.html" target="_blank">
        {t('Help')}
      </a>
    </Screen>
  )
}
