// The bars that say who does not get a message, or may have missed some.
import type { Conversation } from '@catbird/client'
import { Name } from '../people/Name.js'
import { useInfo, useSession } from '../session/session.js'
import { count, formatList } from '../text/format.js'
import { Bar } from '../ui/Bar.js'
import { useToastAction } from '../ui/hooks.js'

const MAX_NAMED = 3

export function DeliveryBar({ chat }: { chat: Conversation }) {
  const { nameOf } = useSession()
  const { unreachable, toSendAgain, directWith } = useInfo(chat)
  const [busy, run] = useToastAction()
  if (unreachable) {
    const more = unreachable.length - MAX_NAMED
    const names = [...unreachable.slice(0, MAX_NAMED).map(nameOf), ...(more > 0 ? [count(more, 'other')] : [])]
    const text = (
      <>
        <p>
          <bdi>{formatList(names)}</bdi> {names.length > 1 ? 'have' : 'has'} no device in this conversation, and cannot
          read what you send now. Ask them to open Catbird.
        </p>
        {directWith && <small>You can send it again once they have signed in.</small>}
      </>
    )
    return <Bar label="No device" text={text} />
  }
  if (!toSendAgain || !directWith) return null
  const button = (label: string, work: () => Promise<void>, primary = false) => (
    <button
      class={primary ? 'primary' : undefined}
      aria-disabled={busy}
      onClick={() => {
        run(work)
      }}
    >
      {label}
    </button>
  )
  const text = (
    <>
      <Name did={directWith} /> has a new device, which did not get {count(toSendAgain, 'unanswered message')} of yours.
    </>
  )
  return (
    <Bar label="Missed messages" text={text}>
      {button('Do not send', () => chat.skipSendAgain())}
      {button('Send again', () => chat.sendAgain(), true)}
    </Bar>
  )
}
