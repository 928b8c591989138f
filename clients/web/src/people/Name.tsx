import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'

/**
 * An account's name and handle, or with `short` only its name. It cannot change the direction of the text around it.
 */
export function Name({ did, short }: { did: string; short?: boolean }) {
  const { me, nameOf, shortNameOf } = useSession()
  return <bdi>{did === me.did ? t('You') : short ? shortNameOf(did) : nameOf(did)}</bdi>
}
