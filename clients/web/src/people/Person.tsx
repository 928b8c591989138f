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

/** The title of a conversation where the user chooses one. That of a direct one has the whole handle. */
export function ChatName({ info }: { info: ConversationInfo }) {
  const session = useSession()
  if (info.directWith) return <Who did={info.directWith} stacked />
  return <bdi class="ellipsis">{titleOf(info, session)}</bdi>
}

/** The display name with the handle, or only the handle. The name is shortened first, and the handle never. */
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

/** The handle that belongs beside a display name. Without such a name, it is already shown in its place. */
export function Handle({ did }: { did?: string }) {
  const { handleOf, personOf } = useSession()
  const { handle, displayName } = did ? personOf(did) : {}
  return did && displayName ? <bdi class="handle">{handle ? `@${handle}` : handleOf(did)}</bdi> : null
}
