import { useSession } from '../session.js'

/** The name of an account, which cannot change the direction of the text around it. */
export function Name({ did, you = 'You' }: { did: string; you?: string }) {
  const { me, nameOf } = useSession()
  return <bdi>{did === me.did ? you : nameOf(did)}</bdi>
}
