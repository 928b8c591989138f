import { accountInLink, readJoinLink, repositoryIdentity } from '@catbird/client'
import { useState } from 'preact/hooks'
import { HomeScreenHint } from '../install/Install.js'
import { Introduction } from '../join/Join.js'
import { useLocale } from '../platform/locale.js'
import { explainIncomplete, isIncomplete } from '../text/ownlinks.js'
import { t } from '../text/translate.js'
import { Form, Problem, VerbatimField } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Screen } from '../ui/Screen.js'
import type { OAuth } from './oauth.js'

/** Asks for a handle. `problem` says why the last sign-in has failed. */
export function SignIn({ oauth, problem }: { oauth: OAuth; problem?: string }) {
  useLocale()
  const [handle, setHandle] = useState('')
  const action = useAction()
  const signUp = useAction()
  const { signUpUrl, signUpNeedsLink } = oauth.config
  const link = readJoinLink(location.hash)
  const putRecord = () => Promise.reject(new Error('nobody is signed in'))
  const identity = () => Promise.resolve(repositoryIdentity({ ...oauth.config, allowPrivate: false, putRecord }))
  return (
    <Screen title={t('Sign in to Catbird')}>
      <p class="muted">{t('End-to-end encrypted chat for your Bluesky or other AT Protocol account.')}</p>
      {isIncomplete(location.hash) && <Problem text={explainIncomplete()} />}
      {accountInLink(location.hash) && <p>{t('This link starts a chat. Sign in to see with whom.')}</p>}
      {/* An app on the Home Screen would start without the link. */}
      {link ? <Introduction link={link} identity={identity} /> : <HomeScreenHint />}
      {link && <p>{t('Sign in to send your request.')}</p>}
      <Form action={action} label={t('Continue')} onSubmit={() => oauth.signIn(handle)}>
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
