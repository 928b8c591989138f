import type { ConversationInfo } from '@catbird/client'
import { useSession } from '../session/session.js'
import { titleOf } from '../session/titles.js'
import { Avatar, hueOf } from '../ui/Avatar.js'

/** The picture of an account, or else its initial. */
export function Face({ did, hue = hueOf(did) }: { did: string; hue?: number }) {
  const { handle = '', displayName = handle, picture } = useSession().personOf(did)
  return <Avatar name={displayName} picture={picture} hue={hue} />
}

/** The picture of a conversation. */
export function ChatFace({ info }: { info: ConversationInfo }) {
  const session = useSession()
  if (info.directWith) return <Face did={info.directWith} />
  return <Avatar name={titleOf(info, session)} picture={info.picture} />
}

/** A conversation's title in a list to choose from. The title of a direct conversation has the whole handle. */
export function ChatName({ info }: { info: ConversationInfo }) {
  const session = useSession()
  if (info.directWith) return <Who did={info.directWith} stacked />
  return <bdi class="ellipsis">{titleOf(info, session)}</bdi>
}

/** The display name with the handle, or only the handle. If space is short, the name is cut off, never the handle. */
export function Who({ did, stacked }: { did: string; stacked?: boolean }) {
  const { handleOf, personOf } = useSession()
  const { displayName } = personOf(did)
  return (
    <span class={stacked ? 'who stacked' : 'who'}>
      {displayName ? (
        <>
          <bdi class="ellipsis">{displayName}</bdi> <Handle did={did} />
        </>
      ) : (
        <bdi>{handleOf(did)}</bdi>
      )}
    </span>
  )
}

/** The handle beside a display name. It renders nothing without a display name, because the handle then replaces it. */
export function Handle({ did }: { did?: string }) {
  const { handleOf, personOf } = useSession()
  const { handle, displayName } = did ? personOf(did) : {}
  return did && displayName ? <bdi class="handle">{handle ? `@${handle}` : handleOf(did)}</bdi> : null
}
