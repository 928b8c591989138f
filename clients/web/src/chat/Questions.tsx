// The bars that ask the user who belongs in a conversation. Each names the people, and says what the choices do.
import type { Conversation, ConversationInfo, Policy, Unconfirmed } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { GroupName } from '../join/Join.js'
import { byName } from '../people/find.js'
import { Name } from '../people/Name.js'
import { useDismissals, useDismissed } from '../session/dismissed.js'
import { canWrite, may, mayChangeTimer } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { titleOf } from '../session/titles.js'
import { countOthers, formatTimer } from '../text/format.js'
import { sentences, t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { confirm, toast } from '../ui/index.js'
import type { BarProps } from '../ui/OneBar.js'
import { rich, richList } from '../ui/rich.js'

/** Each name that is shown costs a lookup. */
const NAMED_IN_INVITATION = 5

const unseenPermissions = (): Record<keyof Policy, string> => ({
  add: t('This device did not see an admin allow everybody to add people.'),
  remove: t('This device did not see an admin allow everybody to remove people.'),
  profile: t('This device did not see an admin allow everybody to edit the group.'),
})

type Choice = [label: string, action: () => Promise<unknown>, style?: 'primary' | 'danger']

interface QuestionProps extends BarProps {
  label: string
  choices: Choice[]
  children: ComponentChildren
}

function Question({ choices, children, ...bar }: QuestionProps) {
  const { busy, run } = useAction(toast)
  return (
    <Bar {...bar} text={children}>
      {choices.map(([name, action, style]) => (
        <button
          key={name}
          class={style}
          aria-disabled={busy}
          onClick={() => {
            run(action)
          }}
        >
          {name}
        </button>
      ))}
    </Bar>
  )
}

/** Lists up to `max` names. A question about membership must pass no `max`, or a stranger could stay unnamed. */
function Names({ dids, max = Infinity }: { dids: string[]; max?: number }) {
  const session = useSession()
  const names = byName(dids.slice(0, max), session).map(did => <bdi key={did}>{session.nameOf(did)}</bdi>)
  return <b>{richList(dids.length > max ? [...names, countOthers(dids.length - max)] : names)}</b>
}

async function leave(chat: Conversation, onLeft: () => void): Promise<void> {
  const text = t('You leave it on all your devices, and somebody has to invite you again.')
  if (!(await confirm({ title: t('Leave this conversation?'), text, action: t('Leave') }))) return
  await chat.leave()
  onLeft()
}

/**
 * Shows the inviter and the group's name on a device that is newer than the invitation. The device cannot verify them,
 * because they come from the server or from the link.
 */
function Claims({ chat, needsLink }: { chat: Conversation; needsLink?: boolean }) {
  const { inviter, name } = useLoaded(() => chat.claims(), [chat]).value ?? {}
  if (needsLink && !name) return null
  if (!inviter) return <p>{rich('{name} invited you to this group.', { name: <b>{t('Somebody')}</b> })}</p>
  const values = { name: <Names dids={[inviter]} />, group: <GroupName name={name ?? ''} /> }
  return (
    <p>
      {name ? rich('{name} invited you to {group}.', values) : rich('{name} invited you to this group.', values)}{' '}
      {t('This device cannot verify that.')}
    </p>
  )
}

export function InvitationBar({ chat, onDeclined }: { chat: Conversation; onDeclined: () => void }) {
  const session = useSession()
  const { me, nameOf } = session
  const { value: shared } = useLoaded(() => chat.sharedGroup(), [chat, chat.info.invitedBy])
  const { acceptedElsewhere, direct, directWith, invitedBy, members } = useInfo(chat)
  const [showsAll, setShowsAll] = useState(false)
  const others = members.filter(did => did !== me.did)
  const inviter = direct ? directWith : invitedBy
  const decline = async (block: boolean) => {
    const title = inviter ? t('Block {name}?', { name: nameOf(inviter) }) : t('Block the sender?')
    const text = t(
      'This declines the invitation, and they cannot invite you again. You can unblock them in the settings.',
    )
    if (block && !(await confirm({ title, text, action: t('Block') }))) return
    await chat.decline({ block })
    onDeclined()
  }
  const max = acceptedElsewhere || showsAll ? Infinity : NAMED_IN_INVITATION
  const readers = { count: others.length, names: <Names dids={others} max={max} /> }
  const name = <b>{inviter ? <Name did={inviter} /> : t('Somebody')}</b>
  if (acceptedElsewhere) {
    const choices: Choice[] = [
      [t('Leave'), () => leave(chat, onDeclined), 'danger'],
      [t('Continue'), () => chat.accept(), 'primary'],
    ]
    return (
      <Question kind="closed" label={t('Check the members')} choices={choices}>
        {!direct && !chat.info.name && <Claims chat={chat} needsLink />}
        <p>
          {rich(
            'This conversation is new on this device. Is it yours, with {count, plural, =0 {nobody else} other {{names}}}?',
            readers,
          )}
        </p>
        <small>
          {t(
            'If you continue, they can read what you write. If a name is unfamiliar, first compare the members on another device, or ask a member.',
          )}
        </small>
      </Question>
    )
  }
  const choices: Choice[] = [
    [t('Block'), () => decline(true), 'danger'],
    [t('Decline'), () => decline(false)],
    [t('Accept'), () => chat.accept(), 'primary'],
  ]
  return (
    <Question kind="closed" label={t('Invitation')} choices={choices}>
      {direct || inviter ? (
        <p>
          {direct
            ? rich('{name} wants to chat with you.', { name })
            : rich('{name} invited you to this group.', { name })}
        </p>
      ) : (
        <Claims chat={chat} />
      )}
      {shared && <p>{rich('You are both in “{name}”.', { name: <bdi>{titleOf(shared.info, session)}</bdi> })}</p>}
      {!direct && (
        <p>
          {rich(
            'If you accept, its members can read what you write. Members when you were invited: {count, plural, =0 {nobody else} other {{names}}}.',
            readers,
          )}
        </p>
      )}
      {others.length > NAMED_IN_INVITATION && (
        <p>
          <label class="check">
            <input
              type="checkbox"
              checked={showsAll}
              onChange={() => {
                setShowsAll(!showsAll)
              }}
            />{' '}
            {t('Name all members')}
          </label>
        </p>
      )}
      <small>{t('Until you accept, nobody sees whether you are online.')}</small>
    </Question>
  )
}

export function UnconfirmedBar({ chat, unconfirmed }: { chat: Conversation; unconfirmed: Unconfirmed }) {
  const { me } = useSession()
  const { members, admins, permissions } = unconfirmed
  const mayRemove = members.length > 0 && may(chat.info, me.did, 'remove')
  const removeAll = async () => {
    for (const did of members) await chat.remove(did)
  }
  const approve: Choice = [t('Approve'), () => chat.approve(unconfirmed)]
  return (
    <Question
      kind={members.length > 0 ? 'strangers' : 'unconfirmed'}
      subject={[...admins, ...permissions].join()}
      label={t('Unconfirmed changes')}
      choices={mayRemove ? [[t('Remove'), removeAll, 'danger'], approve] : [approve]}
    >
      {members.length > 0 && (
        <p>
          {rich('This device did not see who added {names}. If you approve, they can read what you write.', {
            names: <Names dids={members} />,
          })}{' '}
          {sentences(
            mayRemove ? t('If you remove them, they leave the group.') : t('An admin can remove them.'),
            t('Until then, you cannot send messages.'),
          )}
        </p>
      )}
      {admins.length > 0 && (
        <p>
          {rich(
            'This device did not see an admin appoint {names}. If you approve, they can add people and delete anybody’s messages.',
            { names: <Names dids={admins} /> },
          )}
        </p>
      )}
      {permissions.length > 0 && (
        <p>
          {sentences(...permissions.map(name => unseenPermissions()[name]), t('If you approve, it follows that rule.'))}
        </p>
      )}
      <small>
        {t(
          'That is normal if it happened while you were signed out. It can also be the server’s doing, so ask a member if you are unsure.',
        )}
      </small>
    </Question>
  )
}

/** Reports whether the inviter is an admin of `shared`, and every member of the new group is also in `shared`. */
const isAdminOfShared = (did: string, { members }: ConversationInfo, shared: ConversationInfo) =>
  canWrite(shared) &&
  !shared.direct &&
  shared.admins.includes(did) &&
  !shared.unconfirmed?.admins.includes(did) &&
  members.every(member => shared.members.includes(member))

/**
 * Names who added the user to a group that was accepted automatically. The bar is skipped if that person is an admin of
 * a group with all these members, and is dismissed when the user writes in the new group.
 */
export function AddedBar({ chat, onLeft }: { chat: Conversation; onLeft: () => void }) {
  const { me, nameOf } = useSession()
  const { acceptedFrom: did, lastMessage } = useInfo(chat)
  const [isDismissed, dismiss] = useDismissed('added', chat.id)
  const hasStayedIn = useDismissals('added')
  // Anybody can become an admin by creating a subgroup. An automatically accepted group therefore counts only after the
  // user has chosen to stay in it.
  const isChosen = ({ id, acceptedFrom }: ConversationInfo) => !acceptedFrom || hasStayedIn(id)
  const isOpen = did !== undefined && !isDismissed
  const isNeedless =
    isOpen &&
    (lastMessage?.sender === me.did ||
      me.conversations().some(({ info }) => isChosen(info) && isAdminOfShared(did, chat.info, info)))
  useEffect(() => {
    if (isNeedless) dismiss()
  }, [isNeedless])
  if (!isOpen || isNeedless) return null
  const block = async () => {
    const text = t('You leave this group, and they cannot add you again. You can unblock them in the settings.')
    if (!(await confirm({ title: t('Block {name}?', { name: nameOf(did) }), text, action: t('Block') }))) return
    await me.block(did)
    await chat.leave()
    onLeft()
  }
  const choices: Choice[] = [
    [t('Block'), block, 'danger'],
    [t('Leave'), () => leave(chat, onLeft)],
    [t('Stay'), () => Promise.resolve().then(dismiss), 'primary'],
  ]
  return (
    <Question kind="added" onDismiss={dismiss} label={t('New group')} choices={choices}>
      <p>{rich('{name} added you to this group.', { name: <Names dids={[did]} /> })}</p>
    </Question>
  )
}

/**
 * Asks about a timer that was set by somebody who may no longer change it. “Keep” sets the timer again, which ends the
 * question for all admins.
 */
export function TimerBar({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const info = useInfo(chat)
  const { timer, timerSetBy: did } = info
  if (!timer || !did || info.direct || !mayChangeTimer(info, me.did)) return null
  if (info.members.includes(did) && mayChangeTimer(info, did)) return null
  const choices: Choice[] = [
    [t('Keep'), () => chat.setTimer(timer)],
    [t('Turn off'), () => chat.setTimer(0), 'primary'],
  ]
  return (
    <Question kind="timer" label={t('Disappearing messages')} choices={choices}>
      <p>
        {rich('New messages disappear after {duration}. That was set by {name}, who cannot edit this group.', {
          duration: formatTimer(timer),
          name: <Names dids={[did]} />,
        })}
      </p>
    </Question>
  )
}
