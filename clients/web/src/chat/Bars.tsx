// The bars that explain why the user cannot write.
import type { Conversation } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import { draftOf } from '../drafts/draft.js'
import { joinLines } from '../drafts/field.js'
import { Name } from '../people/Name.js'
import { useRefresh } from '../platform/refresh.js'
import { navigate, routeOf } from '../platform/route.js'
import { openDirect } from '../session/block.js'
import { isDeserted } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { Bar } from '../ui/Bar.js'
import { useEvents, useToastAction } from '../ui/hooks.js'

/** Takes the composer's place in a conversation whose members are only the server's word. */
export function UnprotectedBar() {
  const text = (
    <>
      <p>You cannot write here yet, because the server could add a reader to this conversation.</p>
      <small>Ask its members to update their apps, and the one who started it to open theirs.</small>
    </>
  )
  return <Bar label="Not protected" text={text} />
}

/** Takes the composer's place in a conversation that is removed, replaced or broken. */
export function ClosedBar({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const info = useInfo(chat)
  const [busy, run] = useToastAction()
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
      <Bar
        label="Replaced"
        text={`This conversation continues in a new one${successor ? '' : ', which you are not in'}.`}
      >
        {successor && button('Open it', () => Promise.resolve(successor))}
      </Bar>
    )
  }
  if (info.status === 'broken') {
    const mayReplace = info.direct || !info.protected || info.admins.includes(me.did)
    const text = `This device cannot join the conversation. ${mayReplace ? 'You can' : 'Ask an admin to'} restart it with the same members, who keep their messages.`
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

/** Shows the text that the user was writing when the composer went away. */
export function UnsentBar({ chat }: { chat: Conversation }) {
  const draft = draftOf(chat, useSession().me)
  const refresh = useRefresh()
  useLayoutEffect(() => draft.subscribe(refresh), [draft])
  if (draft.text.trim() === '' && draft.files.length === 0) return null
  const text = (
    <>
      <small>Not sent</small>
      <p class="unsent" dir="auto">
        {joinLines(draft.text, ...draft.files.map(({ file }) => file.name))}
      </p>
    </>
  )
  return (
    <Bar label="Not sent" text={text}>
      <button
        onClick={() => {
          if (draft.editing) draft.cancel()
          else draft.discard()
        }}
      >
        Discard
      </button>
    </Bar>
  )
}

/** Takes the composer's place in a direct conversation that the other account has left. */
export function AloneBar({ did }: { did: string }) {
  const { me } = useSession()
  const [busy, run] = useToastAction()
  useEvents(me, 'change')
  const hasNew = me.inbox().some(({ info }) => info.directWith === did && !isDeserted(info))
  const invite = async () => {
    const opened = await openDirect(me, did)
    if (opened) navigate(routeOf(opened.id))
  }
  return (
    <Bar
      label="Left"
      text={
        <>
          <Name did={did} /> {hasNew ? 'has a new chat with you.' : 'is not in this conversation.'}
        </>
      }
    >
      <button
        aria-disabled={busy}
        onClick={() => {
          run(invite)
        }}
      >
        {hasNew ? 'Open it' : 'Invite again'}
      </button>
    </Bar>
  )
}
