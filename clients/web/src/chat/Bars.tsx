// The bars that explain why the user cannot write.
import type { Conversation } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import { draftOf, joinLines } from '../drafts/draft.js'
import { wordPoll } from '../drafts/poll.js'
import { Name } from '../people/Name.js'
import { useRefresh } from '../platform/refresh.js'
import { navigate, routeOf } from '../platform/route.js'
import { openDirect } from '../session/block.js'
import { isDeserted } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { sentences, t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { useAction, useEvents } from '../ui/hooks.js'
import { toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'

/** Replaces the composer in a conversation that is not protected, where the device cannot verify the members. */
export function UnprotectedBar() {
  const text = (
    <>
      <p>{t('You cannot write here yet, because the server could add a reader to this conversation.')}</p>
      <small>{t('Ask its members to update their apps, and the one who started it to open theirs.')}</small>
    </>
  )
  return <Bar kind="closed" label={t('Not protected')} text={text} />
}

/** Takes the composer's place in a conversation that is removed, replaced or broken. */
export function ClosedBar({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const info = useInfo(chat)
  const { busy, run } = useAction(toast)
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
        kind="closed"
        label={t('Replaced')}
        text={
          successor
            ? t('This conversation continues in a new one.')
            : t('This conversation continues in a new one, which you are not in.')
        }
      >
        {successor && button(t('Open it'), () => Promise.resolve(successor))}
      </Bar>
    )
  }
  if (info.status === 'broken') {
    const mayReplace = info.direct || !info.protected || info.admins.includes(me.did)
    const text = sentences(
      t('This device cannot join the conversation.'),
      mayReplace
        ? t('You can restart it with the same members, who keep their messages.')
        : t('Ask an admin to restart it with the same members, who keep their messages.'),
    )
    return (
      <Bar kind="closed" label={t('Broken')} text={text}>
        {mayReplace && button(t('Restart conversation'), () => chat.replace())}
      </Bar>
    )
  }
  const { directWith } = info
  const text = t('You are no longer a member of this conversation.')
  if (!directWith) return <p class="read-only">{text}</p>
  return (
    <Bar kind="closed" label={t('Removed')} text={text}>
      {button(t('Start a new chat'), () => openDirect(me, directWith))}
    </Bar>
  )
}

/** Shows the text that the user was writing when the composer went away. */
export function Unsent({ chat }: { chat: Conversation }) {
  const draft = draftOf(chat, useSession().me)
  const refresh = useRefresh()
  useLayoutEffect(() => draft.subscribe(refresh), [draft])
  const poll = wordPoll(draft.poll) ? [draft.poll?.question ?? '', ...(draft.poll?.options ?? [])] : []
  if (draft.text.trim() === '' && draft.files.length + poll.length === 0) return null
  return (
    <section class="unsent" aria-label={t('Not sent')}>
      <div>
        <small>{t('Not sent')}</small>
        <p dir="auto">{joinLines(draft.text, ...poll, ...draft.files.map(({ file }) => file.name))}</p>
      </div>
      <button
        onClick={() => {
          if (draft.editing) draft.cancel()
          else draft.discard()
        }}
      >
        {t('Discard')}
      </button>
    </section>
  )
}

/** Takes the composer's place in a direct conversation that the other account has left. */
export function AloneBar({ did }: { did: string }) {
  const { me } = useSession()
  const { busy, run } = useAction(toast)
  useEvents(me, 'change')
  const hasNew = me.inbox().some(({ info }) => info.directWith === did && !isDeserted(info))
  const invite = async () => {
    const opened = await openDirect(me, did)
    if (opened) navigate(routeOf(opened.id))
  }
  return (
    <Bar
      kind="closed"
      label={t('Left')}
      text={
        hasNew ? (
          <>{rich('{name} has a new chat with you.', { name: <Name did={did} short /> })}</>
        ) : (
          <>{rich('{name} is not in this conversation.', { name: <Name did={did} short /> })}</>
        )
      }
    >
      <button
        aria-disabled={busy}
        onClick={() => {
          run(invite)
        }}
      >
        {hasNew ? t('Open it') : t('Invite again')}
      </button>
    </Bar>
  )
}
