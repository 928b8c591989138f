// The bars that ask the user who belongs in a conversation. Each names the people, and says what the choices do.
import type { Conversation, Policy, Unconfirmed } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { Name } from '../people/Name.js'
import { may } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { titleOf } from '../session/titles.js'
import { formatList } from '../text/format.js'
import { Bar } from '../ui/Bar.js'
import { useLoaded, useToastAction } from '../ui/hooks.js'
import { confirm } from '../ui/index.js'

const PERMISSIONS: Record<keyof Policy, string> = {
  add: 'add people',
  remove: 'remove people',
  profile: 'edit the group',
}

type Choice = [label: string, action: () => Promise<unknown>, style?: 'primary' | 'danger']

function Question({ label, choices, children }: { label: string; choices: Choice[]; children: ComponentChildren }) {
  const [busy, run] = useToastAction()
  return (
    <Bar label={label} text={children}>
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

/** It leaves nobody out, because a stranger could hide among many members. */
function Names({ dids }: { dids: string[] }) {
  return (
    <b>
      {dids.map((did, i) => (
        <span key={did}>
          {i > 0 && (i === dids.length - 1 ? ' and ' : ', ')}
          <Name did={did} you="you" />
        </span>
      ))}
    </b>
  )
}

export function InvitationBar({ chat, onDeclined }: { chat: Conversation; onDeclined: () => void }) {
  const session = useSession()
  const { me, nameOf } = session
  const { value: shared } = useLoaded(() => chat.sharedGroup(), [chat, chat.info.invitedBy])
  const { acceptedElsewhere, direct, directWith, invitedBy, members } = useInfo(chat)
  const others = members.filter(did => did !== me.did)
  const inviter = direct ? directWith : invitedBy
  const decline = async (block: boolean) => {
    const title = `Block ${inviter ? nameOf(inviter) : 'the sender'}?`
    const text = 'This declines the invitation, and they cannot invite you again. You can unblock them in the settings.'
    if (block && !(await confirm({ title, text, action: 'Block' }))) return
    await chat.decline({ block })
    onDeclined()
  }
  const leave = async () => {
    const text = 'You leave it on all your devices, and somebody has to invite you again.'
    if (!(await confirm({ title: 'Leave this conversation?', text, action: 'Leave' }))) return
    await chat.leave()
    onDeclined()
  }
  const readers = others.length > 0 ? <Names dids={others} /> : 'nobody else'
  if (acceptedElsewhere) {
    const choices: Choice[] = [
      ['Leave', leave, 'danger'],
      ['Continue', () => chat.accept(), 'primary'],
    ]
    return (
      <Question label="Check the members" choices={choices}>
        <p>This conversation is new on this device. Is it yours, with {readers}?</p>
        <small>
          If you continue, they can read what you write. If a name is unfamiliar, first compare the members on another
          device, or ask a member.
        </small>
      </Question>
    )
  }
  const choices: Choice[] = [
    ['Block', () => decline(true), 'danger'],
    ['Decline', () => decline(false)],
    ['Accept', () => chat.accept(), 'primary'],
  ]
  return (
    <Question label="Invitation" choices={choices}>
      <p>
        <b>{inviter ? <Name did={inviter} /> : 'Somebody'}</b>{' '}
        {direct ? 'wants to chat with you.' : 'invited you to this group.'}
      </p>
      {shared && (
        <p>
          You are both in “<bdi>{titleOf(shared.info, session)}</bdi>”.
        </p>
      )}
      {!direct && <p>If you accept, its members can read what you write. Members when you were invited: {readers}.</p>}
      <small>Until you accept, nobody sees whether you are online.</small>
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
  const approve: Choice = ['Approve', () => chat.approve(unconfirmed)]
  return (
    <Question label="Unconfirmed changes" choices={mayRemove ? [['Remove', removeAll, 'danger'], approve] : [approve]}>
      {members.length > 0 && (
        <p>
          This device did not see who added <Names dids={members} />. If you approve, they can read what you write.{' '}
          {mayRemove ? 'If you remove them, they leave the group.' : 'An admin can remove them.'} Until then, you cannot
          send messages.
        </p>
      )}
      {admins.length > 0 && (
        <p>
          This device did not see an admin appoint <Names dids={admins} />. If you approve, they can add people and
          delete anybody’s messages.
        </p>
      )}
      {permissions.length > 0 && (
        <p>
          This device did not see an admin allow everybody to {formatList(permissions.map(name => PERMISSIONS[name]))}.
          If you approve, it follows that rule.
        </p>
      )}
      <small>
        That is normal if it happened while you were signed out. It can also be the server’s doing, so ask a member if
        you are unsure.
      </small>
    </Question>
  )
}
