import type { ConversationInfo } from '@catbird/client'
import { isProfileLost } from './lacks.js'
import type { World } from './world.js'

type Member = { did: string; admin?: boolean }

const sorted = (dids: string[]) => [...dids].sort().join()
const settingsOf = (info: ConversationInfo) =>
  JSON.stringify([
    info.protected,
    info.policy,
    info.name,
    info.description,
    info.picture?.data.join(),
    info.pins,
    info.history,
  ])

/** Returns where the devices of a conversation differ from each other or the server, once everything has settled. */
export async function disagreements(world: World): Promise<string[]> {
  const problems: string[] = []
  const first = new Map<string, string>()
  for (const { account, name, client } of world.remaining) {
    for (const id of await world.writableBy(account)) {
      const info = client?.conversations().find(chat => chat.id === id)?.info
      if (!info) continue // The ledger reports the missing messages.
      const { members } = await world.cluster.call<{ members: Member[] }>(account.did, 'getMembers', { convoId: id })
      const expect = (what: string, found: unknown, expected: unknown) => {
        if (found !== expected) problems.push(`${name} in ${id}: ${what} ${found}, expected ${expected}`)
      }
      if (!first.has(id)) first.set(id, settingsOf(info))
      if (!isProfileLost(world, id)) expect('policy and profile are', settingsOf(info), first.get(id))
      expect('the members are', sorted(info.members), sorted(members.map(m => m.did)))
      // Apps see no admin in a direct conversation.
      const admins = info.direct ? [] : members.filter(m => m.admin).map(m => m.did)
      expect('the admins are', sorted(info.admins), sorted(admins))
      const heir = world.wasRestored ? undefined : world.heirs.get(id)
      if (heir) expect('the successor is', sorted(info.admins), heir.did)
      expect('having an admin is', info.admins.length > 0, !info.direct)
      expect('unconfirmed is', JSON.stringify(info.unconfirmed), undefined)
      if (world.kind === 'plain') expect('protected is', info.protected, false)
      else if (world.mustBeProtected(id)) expect('protected is', info.protected, true)
    }
  }
  return problems
}
