// The bars that ask for a decision, or explain why the user cannot write.
import type { Conversation, Policy, Unconfirmed } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { navigate, routeOf } from '../route.js'
import { useInfo, useSession } from '../session.js'
import { confirm } from '../ui/index.js'
import { openDirect } from './block.js'
import { formatList } from './format.js'
import { useAction } from './hooks.js'
import { Name } from './Name.js'
import { may } from './rights.js'

const PERMISSIONS: Record<keyof Policy, string> = {
  add: 'add people',
  remove: 'remove people',
  profile: 'edit the group',
}

function Bar({ label, text, children }: { label: string; text: ComponentChildren; children?: ComponentChildren }) {
  return (
    <section class="chat-bar" aria-label={label}>
      <div>{text}</div>
      {children && <div class="chat-bar-actions">{children}</div>}
    </section>
  )
}

export function InvitationBar({ chat, onDeclined }: { chat: Conversation; onDeclined: () => void }) {
  const { nameOf } = useSession()
  const { invitedBy, direct } = useInfo(chat)
  const [busy, run] = useAction()
  const decline = async (block: boolean) => {
    const title = `Block ${invitedBy ? nameOf(invitedBy) : 'the sender'}?`
    const text = 'This declines the invitation, and they cannot invite you again. You can unblock them in the settings.'
    if (block && !(await confirm({ title, text, action: 'Block' }))) return
    await chat.decline({ block })
    onDeclined()
  }
  const text = (
    <>
      <p>
        <b>{invitedBy ? <Name did={invitedBy} /> : 'Somebody'}</b>{' '}
        {direct ? 'wants to chat with you.' : 'invited you to this group.'}
      </p>
      <small>Until you accept, nobody sees whether you are online.</small>
    </>
  )
  return (
    <Bar label="Invitation" text={text}>
      <button
        class="danger"
        aria-disabled={busy}
        onClick={() => {
          run(() => decline(true))
        }}
      >
        Block
      </button>
      <button
        aria-disabled={busy}
        onClick={() => {
          run(() => decline(false))
        }}
      >
        Decline
      </button>
      <button
        class="primary"
        aria-disabled={busy}
        onClick={() => {
          run(() => chat.accept())
        }}
      >
        Accept
      </button>
    </Bar>
  )
}

export function UnconfirmedBar({ chat, unconfirmed }: { chat: Conversation; unconfirmed: Unconfirmed }) {
  const { me, nameOf } = useSession()
  const [busy, run] = useAction()
  const { members, admins, permissions } = unconfirmed
  const names = (dids: string[]) => <b>{formatList(dids.map(nameOf))}</b>
  const removeAll = async () => {
    for (const did of members) await chat.remove(did)
  }
  const text = (
    <>
      {members.length > 0 && (
        <p>This device has no proof that a member added {names(members)}. It sends them nothing until you approve.</p>
      )}
      {admins.length > 0 && <p>This device has no proof that an admin appointed {names(admins)}.</p>}
      {permissions.length > 0 && (
        <p>
          This device has no proof that an admin allowed everybody to{' '}
          {formatList(permissions.map(name => PERMISSIONS[name]))}.
        </p>
      )}
      <small>If you are unsure, ask a member that you trust.</small>
    </>
  )
  return (
    <Bar label="Unconfirmed changes" text={text}>
      {members.length > 0 && may(chat.info, me.did, 'remove') && (
        <button
          class="danger"
          aria-disabled={busy}
          onClick={() => {
            run(removeAll)
          }}
        >
          Remove
        </button>
      )}
      <button
        aria-disabled={busy}
        onClick={() => {
          run(() => chat.approve(unconfirmed))
        }}
      >
        Approve
      </button>
    </Bar>
  )
}

/** Takes the composer's place in a conversation that is removed, replaced or broken. */
export function ClosedBar({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const info = useInfo(chat)
  const [busy, run] = useAction()
  const button = (label: string, next: () => Promise<Conversation | undefined>) => (
    <button
      class="primary"
      aria-disabled={busy}
      onClick={() => {
        run(async () => {
          const opened = await next()
          if (opened) navigate(routeOf(opened.id))
        })
      }}
    >
      {label}
    </button>
  )
  if (info.status === 'replaced') {
    const successor = me.conversations().find(({ id }) => id === info.replacedBy)
    return (
      <Bar label="Replaced" text="This conversation continues in a new one.">
        {successor && button('Open it', () => Promise.resolve(successor))}
      </Bar>
    )
  }
  if (info.status === 'broken') {
    const mayReplace = info.direct || !info.protected || info.admins.includes(me.did)
    const text = `This device cannot join the conversation. ${mayReplace ? 'You' : 'An admin'} can restart it with the same members, who keep their messages.`
    return (
      <Bar label="Broken" text={text}>
        {mayReplace && button('Restart conversation', () => chat.replace())}
      </Bar>
    )
  }
  const { directWith } = info
  return (
    <Bar label="Removed" text="You are no longer a member of this conversation.">
      {directWith && button('Start a new chat', () => openDirect(me, directWith))}
    </Bar>
  )
}

/** Says that nobody receives the messages of a direct conversation. */
export function AloneBar({ did }: { did: string }) {
  const { me } = useSession()
  const [busy, run] = useAction()
  const invite = async () => {
    const opened = await openDirect(me, did)
    if (opened) navigate(routeOf(opened.id))
  }
  return (
    <Bar
      label="Left"
      text={
        <>
          <Name did={did} /> is not in this conversation, and does not receive your messages.
        </>
      }
    >
      <button
        aria-disabled={busy}
        onClick={() => {
          run(invite)
        }}
      >
        Invite again
      </button>
    </Bar>
  )
}
