// What the visitor of an invitation link sees. Any site can open a link, so no request to join is sent before a click.
import { Catbird, readJoinLink, toDisplayName, type Identity, type JoinLink } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import { Name } from '../people/Name.js'
import { forgetLink, keepLink } from '../platform/keptlink.js'
import { navigate, routeOf, WAITING } from '../platform/route.js'
import type { Account } from '../session/account.js'
import { isOpen } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { codeOf } from '../text/errors.js'
import { lookOf } from '../text/lookalike.js'
import { wordName } from '../text/names.js'
import { plain } from '../text/text.js'
import { sentences, t } from '../text/translate.js'
import { Centered } from '../ui/Centered.js'
import { Form, Problem } from '../ui/Form.js'
import { useAction, useEvents, useLoaded } from '../ui/hooks.js'
import { Avatar, toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'
import { Screen } from '../ui/Screen.js'
import { useRequests } from './requests.js'
import { linkHasEnded, obstacleOf, useLinkCheck } from './status.js'

/** The secret of the link with which the user has already agreed to ask to join, on a page before the app opened. */
let agreed: string | undefined

/** Records the user's consent to ask to join. Call it when the user continues from a page that explained the link. */
export function agreeToAsk(): void {
  agreed = readJoinLink(location.hash)?.secret
}

export const GroupName = ({ name }: { name: string }) => <b>{rich('“{name}”', { name: <bdi>{plain(name)}</bdi> })}</b>

/** Explains whom the link asks, and for which group. */
function Purpose({ link, creator }: { link: JoinLink; creator?: ComponentChildren }) {
  const values = { name: <b>{creator}</b>, group: <GroupName name={link.name} /> }
  if (!creator)
    return link.name
      ? rich('With this link, you ask <b>its creator</b> to let you into {group}.', values)
      : rich('With this link, you ask <b>its creator</b> to let you into a group.')
  return link.name
    ? rich('With this link, you ask {name} to let you into {group}.', values)
    : rich('With this link, you ask {name} to let you into a group.', values)
}

interface IntroductionProps {
  link: JoinLink
  identity: () => Promise<Identity>
  /** The user's account, or the PDS that would create it. The creator's name is requested only from that PDS. */
  own?: string
}

/** Explains a link while no client is open. It looks up no did:web, whose host would learn the visitor's IP address. */
export function Introduction({ link, identity, own }: IntroductionProps) {
  const lookUp = async () =>
    link.creator.startsWith('did:plc:') ? (await identity()).handleOf?.(link.creator) : undefined
  const { value: handle } = useLoaded(lookUp, [link.creator])
  const readProfile = async () => (own ? (await identity()).neighborProfileOf?.(link.creator, own) : undefined)
  const displayName = toDisplayName(useLoaded(readProfile, [link.creator]).value?.displayName)
  const name = handle && wordName({ did: link.creator, handle, displayName }, { standIn: handle, withHandle: true })
  return (
    <p>
      <Purpose link={link} creator={name} />
    </p>
  )
}

function AskForm({
  link,
  ask,
  children,
}: {
  link: JoinLink
  ask: (signal: AbortSignal) => Promise<void>
  children: ComponentChildren
}) {
  const action = useAction()
  useEffect(() => {
    if (agreed === link.secret) action.run(ask)
  }, [])
  return (
    <Form action={action} label={t('Ask to join')} onSubmit={ask}>
      {children}
      <p>{t('Once you are let in, you are a member.')}</p>
    </Form>
  )
}

export function Join({ link, onBack }: { link: JoinLink; onBack: () => void }) {
  const { me } = useSession()
  const { own, reload } = useRequests()
  const hasAsked = own?.some(({ creator, name, ended }) => !ended && creator === link.creator && name === link.name)
  const { isDone, hasEnded, status } = useLinkCheck(location.hash, useShell().account.options)
  useEvents(me, 'conversation', 'change')
  const isOwn = link.creator === me.did
  const groups = me.conversations().filter(({ info }) => isOpen(info) && !info.direct)
  // The server has forgotten the group of an ended link, so only the link's name can lead there.
  const named = groups.filter(({ info }) => hasEnded && link.name !== '' && lookOf(info.name) === lookOf(link.name))
  const joined = named.length === 1 ? named[0] : groups.find(({ id }) => !isOwn && id === status?.convoId)
  // The user may have been removed while the app was closed.
  const inbox = useLoaded(() => me.loadInbox(), [me])
  const isCurrent = !!(inbox.value ?? inbox.error)
  useEffect(() => {
    if (!joined || !isCurrent) return
    if (hasEnded) toast(t('That link has ended. You are in a group of that name.'))
    navigate(routeOf(joined.id))
  }, [joined, isCurrent])
  useLayoutEffect(
    () => () => {
      if (readJoinLink(location.hash)?.secret !== link.secret) forgetLink(link.secret)
    },
    [],
  )
  async function ask(signal: AbortSignal) {
    agreed = undefined
    const convoId = await me.askToJoin(location.hash)
    reload()
    if (!signal.aborted) navigate(convoId ? routeOf(convoId) : WAITING)
  }
  return (
    <Centered title={t('Join a group')} onBack={onBack}>
      <Avatar name={link.name} />
      {hasEnded && !joined ? (
        <Problem
          text={sentences(linkHasEnded(), groups.length > 0 && t('If you are a member, the group is in your list.'))}
        />
      ) : isOwn && !joined ? (
        <p>
          {link.name
            ? rich('This is your link to {group}. Send it to those who should join.', {
                group: <GroupName name={link.name} />,
              })
            : t('This is your link to a group. Send it to those who should join.')}
        </p>
      ) : !isDone || joined ? (
        <p class="muted">{t('Loading…')}</p>
      ) : (
        <AskForm link={link} ask={ask}>
          <p>
            <Purpose link={link} creator={<Name did={link.creator} />} />
          </p>
          {hasAsked && <p class="muted">{t('You have asked already.')}</p>}
        </AskForm>
      )}
    </Centered>
  )
}

interface ScreenProps {
  link: JoinLink
  account: Account
  onAdmitted: () => void
  onSignOut: () => void
  /** What to show if the link does not admit the account to the service. */
  children: ComponentChildren
}

/** The screen on which an account asks to join with a link. A private service refuses the account until then. */
export function JoinService({ link, account, onAdmitted, onSignOut, children }: ScreenProps) {
  const [isRefused, setRefused] = useState(false)
  const checked = useLinkCheck(location.hash, account.options)
  useLayoutEffect(keepLink, [])
  async function ask() {
    try {
      await Catbird.askToJoin(await account.options(), location.hash)
      agreeToAsk()
      onAdmitted()
    } catch (error) {
      if (codeOf(error) !== 'AccountNotAllowed') throw error
      setRefused(true)
    }
  }
  if (isRefused) return <>{children}</>
  return (
    <Screen title={t('Join a group')}>
      <Problem text={obstacleOf(checked)} />
      {!checked.hasEnded && (
        <AskForm link={link} ask={ask}>
          <Introduction link={link} identity={async () => (await account.options()).identity} own={account.did} />
        </AskForm>
      )}
      <button onClick={onSignOut}>{t('Sign out')}</button>
    </Screen>
  )
}
