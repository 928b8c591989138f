import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { codeOf } from '../text/errors.js'
import { t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { toast } from '../ui/index.js'
import { titleOf } from './Failure.js'

/** The banner for an open client that cannot connect, or needs a sign-in. Its messages stay readable. */
export function Trouble({ error, onExplain }: { error: unknown; onExplain: () => void }) {
  const { me } = useSession()
  const { account } = useShell()
  if (codeOf(error) !== 'SignedOut')
    return (
      <Banner kind="disconnected" icon="warning" action={[t('Details'), onExplain]}>
        {t('{problem}. You can still read your messages.', { problem: titleOf(error) })}
      </Banner>
    )
  return (
    <Banner
      kind={me.signedOut ? 'disconnected' : 'signIn'}
      icon="warning"
      action={[t('Sign in'), () => void account.signInAgain().catch(toast)]}
    >
      {me.signedOut
        ? t('Confirm that it is you, to send and receive messages again.')
        : t('Confirm that it is you, to update your list of devices.')}
    </Banner>
  )
}
