import type { Conversation } from '@catbird/client'
import { NotifyOfRequests } from '../notifications/Notifications.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { formatDate } from '../text/format.js'
import { sentences, t } from '../text/translate.js'
import { Problem } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { confirm, Dialog, toast } from '../ui/index.js'
import { PartProblem, usePart } from '../ui/Part.js'
import { useFormerLeftOut } from './former.js'
import { linkIsFull } from './requests.js'
import { whomToAsk } from './status.js'

async function copy(url: string): Promise<void> {
  try {
    await navigator.clipboard.writeText(url)
  } catch (cause) {
    throw new Error(t('The browser does not let Catbird copy. Select the link, and copy it yourself.'), { cause })
  }
  toast(t('The link is copied.'))
}

/** Closing the phone's share sheet is no error. */
const share = (url: string) =>
  navigator.share({ url }).catch((error: unknown) => {
    if (!(error instanceof DOMException && error.name === 'AbortError')) return copy(url)
  })

/** Shows the link with which people ask to join. `leftOut` says who could not be added, and why. */
export function LinkDialog({ chat, leftOut = [] }: { chat: Conversation; leftOut?: string[] }) {
  const { account, hide } = useShell()
  const isShared = chat.info.admins.length > 1 && chat.info.admins.includes(account.did)
  const action = useAction()
  const { me } = useSession()
  // The link appears only together with its warning.
  const load = () => Promise.all([chat.link(location.origin + location.pathname), me.privateService()])
  const { value: [link, privateService] = [], error } = useLoaded(load, [chat])
  const { value: qr, error: qrError } = usePart(() => import('../ui/Qr.js'))
  const formerLeftOut = useFormerLeftOut(chat)
  const canShare = 'share' in navigator
  const turnOff = async () => {
    const text = sentences(
      t('Nobody can ask with it any more, and the requests that wait are deleted. You can make a new link.'),
      isShared && t('The links of the other admins end too.'),
    )
    if (!(await confirm({ title: t('Turn the link off?'), text, action: t('Turn off') }))) return
    await chat.turnOffLinks({ all: true })
    hide()
  }
  const button = (label: string, work: () => Promise<unknown>, style?: string) => (
    <button
      class={style}
      aria-disabled={action.busy}
      onClick={() => {
        action.run(work)
      }}
    >
      {label}
    </button>
  )
  return (
    <Dialog title={leftOut.length > 0 ? t('Not everybody was added') : t('Invite with a link')} onClose={hide}>
      {leftOut.map(text => (
        <p key={text}>{text}</p>
      ))}
      <p class="muted">
        {sentences(
          leftOut.length > 0 && t('Send them this link.'),
          t('Whoever opens it can ask to join, and you let them in.'),
          chat.info.history
            ? t('They get the earlier messages and pins that your device has.')
            : t('They see only what is written after that.'),
          formerLeftOut,
          isShared && t('The other admins can let them in too.'),
        )}
      </p>
      <Problem text={error ?? (action.error || (link?.full && linkIsFull()))} />
      {privateService?.mayInvite === false && (
        <Problem
          text={sentences(
            t(
              'This service is private, and your link works only for people who already use it. You need permission to invite others.',
            ),
            whomToAsk(privateService),
          )}
        />
      )}
      {link && (
        <>
          <div class="dialog-actions">
            {button(t('Copy link'), () => copy(link.url), canShare ? undefined : 'primary')}
            {canShare && button(t('Share'), () => share(link.url), 'primary')}
          </div>
          <NotifyOfRequests />
          {qr && <qr.Qr text={link.url} />}
          <PartProblem text={qrError && sentences(t('The QR code is missing.'), qrError)} />
          <input
            readOnly
            aria-label={t('Link')}
            value={link.url}
            onFocus={({ currentTarget }) => {
              currentTarget.select()
            }}
          />
          <div class="join-row">
            <small>{t('It works until {date}.', { date: formatDate(link.expiresAt, 'dayOfMonth') })}</small>
            {button(t('Turn off'), turnOff)}
          </div>
        </>
      )}
    </Dialog>
  )
}
