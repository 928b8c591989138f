import { useSession } from '../session/session.js'

/** The handle of an account, or with `short` its display name. It cannot change the direction of the text around it. */
export function Name({ did, you = 'You', short }: { did: string; you?: string; short?: boolean }) {
  const { me, nameOf, shortNameOf } = useSession()
  return <bdi>{did === me.did ? you : short ? shortNameOf(did) : nameOf(did)}</bdi>
}
