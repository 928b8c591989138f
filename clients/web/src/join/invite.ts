import { inviteEach, type Catbird } from '@catbird/client'
import { NOT_FOUND } from '../session/resolve.js'
import { codeOf } from '../text/errors.js'
import { formatList } from '../text/format.js'
import { isolate } from '../text/text.js'

const MAX_TYPED = 99

export interface Outcome {
  /** Whether any of the names belongs to an account. */
  foundAny: boolean
  /** The names that were not added, as they were typed. */
  missing: string[]
  /** Sentences that name them, and say why. */
  reasons: string[]
}

function reasonFor(error: unknown): (names: string) => string {
  const code = codeOf(error) ?? ''
  if (NOT_FOUND.includes(code)) return names => `No account was found for ${names}.`
  if (code === 'NoKeyPackages') return names => `${names} must first sign in to this app.`
  if (code === 'IdentityUnavailable') return names => `${names} cannot be looked up at the moment. Try again later.`
  return names => `${names} cannot be added at the moment. Try again later.`
}

/** Calls `invite` with the accounts that can be reached, and describes the others. */
export async function inviteTyped(
  me: Catbird,
  typed: string[],
  invite: (dids: string[]) => Promise<unknown>,
): Promise<Outcome> {
  if (typed.length > MAX_TYPED)
    throw new Error(`Invite at most ${String(MAX_TYPED)} people at once, and add more later.`)
  const errors = new Map<string, unknown>()
  const dids = await Promise.all(
    typed.map(name => me.resolve(name).catch((error: unknown) => void errors.set(name, error))),
  )
  const foundAny = errors.size < new Set(typed).size
  const failures = await inviteEach(
    dids.flatMap(did => (did && did !== me.did ? did : [])),
    invite,
  )
  for (const [i, name] of typed.entries())
    if (failures.has(dids[i] ?? '')) errors.set(name, failures.get(dids[i] ?? ''))
  const missing = [...new Set(typed)].filter(name => errors.has(name))
  const kindOf = (name: string) => reasonFor(errors.get(name))('')
  const reasons = missing.map(name => {
    const alike = missing.filter(other => kindOf(other) === kindOf(name))
    return reasonFor(errors.get(name))(formatList(alike.map(other => `“${isolate(other)}”`)))
  })
  return { foundAny, missing, reasons: [...new Set(reasons)] }
}
