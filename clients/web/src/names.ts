import type { Catbird } from '@catbird/client'
import { useMemo, useState } from 'preact/hooks'
import type { Session } from './session.js'

const MAX_NAMES = 10_000
const RETRY_MS = 30_000
const REFRESH_MS = 3_600_000

/** Returns the session of a client. It is a new object whenever a handle has changed, so that its users render again. */
export function useNamedSession(me: Catbird): Session {
  const [version, setVersion] = useState(0)
  const names = useMemo(() => new Map<string, { handle?: string; staleAt: number }>(), [me.did])

  async function lookUp(did: string, known?: string) {
    if (names.size >= MAX_NAMES) names.clear()
    names.set(did, { handle: known, staleAt: Infinity })
    const handle = await me.handleOf(did).catch(() => known)
    names.set(did, { handle, staleAt: Date.now() + (handle ? REFRESH_MS : RETRY_MS) })
    if (handle !== known) setVersion(count => count + 1)
  }

  function nameOf(did: string) {
    const name = names.get(did)
    if (!name || name.staleAt < Date.now()) void lookUp(did, name?.handle)
    return name?.handle ?? did
  }

  return useMemo(() => ({ me, nameOf }), [me, version])
}
