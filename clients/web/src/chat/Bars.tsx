// The bars that explain why the user cannot write.
import type { Conversation } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { navigate, routeOf } from '../route.js'
import { useInfo, useSession } from '../session.js'
import { openDirect } from './block.js'
import { useAction } from './hooks.js'
import { Name } from './Name.js'

export function Bar({
  label,
  text,
  children,
}: {
  label: string
  text: ComponentChildren
  children?: ComponentChildren
}) {
  return (
    <section class="chat-bar" aria-label={label}>
      <div>{text}</div>
      {children && <div class="chat-bar-actions">{children}</div>}
    </section>
  )
}

/** Takes the composer's place in a conversation whose members are only the server's word. */
export function UnprotectedBar() {
  const text = (
    <>
      <p>You cannot write here yet, because the server could add a reader to this conversation.</p>
      <small>It becomes protected once all members have updated their apps, and its creator has been online.</small>
    </>
  )
  return <Bar label="Not protected" text={text} />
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
