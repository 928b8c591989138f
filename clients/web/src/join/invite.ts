import { inviteEach } from '@catbird/client'
import { completeName } from '../people/Suggestions.js'
import { NOT_FOUND } from '../session/resolve.js'
import type { Session } from '../session/session.js'
import { codeOf } from '../text/errors.js'
import { formatList } from '../text/format.js'
import { isolate } from '../text/text.js'
import { t } from '../text/translate.js'

/** The maximum number of members with whom a group can be created. */
export const MAX_FOUNDERS = 99
/** Limits the typed names, because each needs a lookup. DIDs from the checklist need none. */
const MAX_TYPED = 99

const isDid = (account: string) => account.startsWith('did:')

export interface Outcome {
  /** Whether any of the names belongs to an account. */
  foundAny: boolean
  /** The names that were not added, as they were typed. */
  missing: string[]
  /** Sentences that name the missing people, and explain why they were not added. */
  reasons: string[]
}

type Reason = (who: { names: string; count: number }) => string

const notFound: Reason = who => t('No account was found for {names}.', who)
const notSignedIn: Reason = who => t('{names} {count, plural, one {must} other {must}} first sign in to this app.', who)
const cannotLookUp: Reason = who =>
  t('{names} {count, plural, one {cannot} other {cannot}} be looked up at the moment. Try again later.', who)
export const cannotAdd: Reason = who =>
  t('{names} {count, plural, one {cannot} other {cannot}} be added at the moment. Try again later.', who)
export const wereRemoved: Reason = who =>
  t('{names} {count, plural, one {was} other {were}} removed from this group. Only an admin can undo that.', who)
export const wereMembers: Reason = who =>
  t('{names} {count, plural, one {was} other {were}} in this group before. Only an admin can add them again.', who)

function reasonFor(error: unknown): Reason {
  const code = codeOf(error) ?? ''
  if (NOT_FOUND.includes(code)) return notFound
  if (code === 'NoKeyPackages') return notSignedIn
  return code === 'IdentityUnavailable' ? cannotLookUp : cannotAdd
}

/** Calls `invite` with the accounts that can be reached, and describes the others. */
export async function inviteTyped(
  session: Session,
  typed: string[],
  invite: (dids: string[]) => Promise<unknown>,
  batchSize?: number,
): Promise<Outcome> {
  const { me, nameOf } = session
  if (typed.filter(name => !isDid(name)).length > MAX_TYPED)
    throw new Error(t('Invite at most {max} people at once, and add more later.', { max: MAX_TYPED }))
  const errors = new Map<string, unknown>()
  const dids = await Promise.all(
    typed.map(name =>
      me
        .resolve(isDid(name) ? name : completeName(session, name))
        .catch((error: unknown) => void errors.set(name, error)),
    ),
  )
  const foundAny = errors.size < new Set(typed).size
  const failures = await inviteEach(
    dids.flatMap(did => (did && did !== me.did ? did : [])),
    invite,
    batchSize,
  )
  for (const [i, name] of typed.entries())
    if (failures.has(dids[i] ?? '')) errors.set(name, failures.get(dids[i] ?? ''))
  const missing = [...new Set(typed)].filter(name => errors.has(name))
  const kindOf = (name: string) => reasonFor(errors.get(name))
  const label = (name: string) =>
    isDid(name) && kindOf(name) !== notFound ? nameOf(name) : t('“{name}”', { name: isolate(name) })
  const reasons = missing.map(name => {
    const alike = missing.filter(other => kindOf(other) === kindOf(name))
    const names = formatList(alike.map(label))
    return kindOf(name)({ names, count: alike.length })
  })
  if (missing.some(name => /\s/.test(name) && kindOf(name) === notFound))
    reasons.push(t('Only people you already chat with are found by name. Enter the handle of anybody else.'))
  return { foundAny, missing, reasons: [...new Set(reasons)] }
}
