// Members and roles as one kind of value, so that the same rules protect all of them.
import { ACTIONS } from '../model/limits.js'
import type { Policy, Unconfirmed } from '../model/types.js'
import { minus, type Standing } from './extension.js'

/** A member, an admin, or an action that is open to all members. */
export type Grant = `${'member' | 'admin' | 'open'} ${string}`

export const member = (did: string): Grant => `member ${did}`
export const admin = (did: string): Grant => `admin ${did}`
export const open = (action: keyof Policy): Grant => `open ${action}`

const named = (grants: readonly Grant[], prefix: Grant) =>
  grants.filter(grant => grant.startsWith(prefix)).map(grant => grant.slice(prefix.length))

export const membersIn = (grants: readonly Grant[]) => named(grants, member(''))
export const adminsIn = (grants: readonly Grant[]) => named(grants, admin(''))
export const isRole = (grant: Grant) => !grant.startsWith(member(''))

export const fromLists = ({ members, admins, permissions }: Unconfirmed): Grant[] => [
  ...members.map(member),
  ...admins.map(admin),
  ...permissions.map(open),
]

export const toLists = (grants: readonly Grant[]): Unconfirmed => ({
  members: membersIn(grants),
  admins: adminsIn(grants),
  permissions: ACTIONS.filter(action => grants.includes(open(action))),
})

export const grantsOf = ({ members, admins, policy }: Standing): Grant[] =>
  fromLists({ members, admins, permissions: ACTIONS.filter(action => policy[action] === 'members') })

export function changesOf(from: Standing, to: Standing) {
  const [before, after] = from === to ? [[], []] : [grantsOf(from), grantsOf(to)]
  return { gained: minus(after, before), lost: minus(before, after) }
}

export function standingOf(grants: readonly Grant[]): Standing {
  const of = (action: keyof Policy) => (grants.includes(open(action)) ? 'members' : 'admins')
  const policy: Policy = { add: of('add'), remove: of('remove'), profile: of('profile') }
  return { members: membersIn(grants), admins: adminsIn(grants), policy }
}
